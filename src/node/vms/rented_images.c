// SPDX-License-Identifier: ISC
#include "node/vms/rented_images.h"

#include "lib/base/log.h"
#include "lib/model/features.h"
#include "lib/model/rights.h"
#include "node/images/images.h"
#include "node/vms/directory.h"

static bool may_write(const struct node_flows *flows)
{
    return flows->shared != NULL && flows->directory != NULL &&
           node_shared_trusted(flows->pool, &flows->pool->identity.id);
}

/* A rented machine does not count, because it could pretend to be old. */
static bool has_older_own_machine(const struct node_pool *pool)
{
    struct ppn_profile profile;
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if ((member.rights & PPN_RIGHT_RENTED) == 0 &&
            node_profile_by_id(pool, &member.id, &profile) &&
            (profile.features & PPN_FEATURE_ROUTERS) == 0)
            return true;
    return false;
}

static void believe(const struct node_flows *flows, const struct node_vm *vm)
{
    image_shares_add_vm(node_images_shares(flows->images), &vm->node, &vm->info.config.demand,
                        &flows->pool->identity.id);
}

struct adoption {
    const struct node_flows *flows;
    const struct ppn_node_id *member;
};

static bool adopt_vm(void *context, const struct node_vm *vm)
{
    const struct adoption *adoption = context;

    if (ppn_node_id_equal(&vm->node, adoption->member))
        believe(adoption->flows, vm);
    return true;
}

void node_rented_images_adopt(const struct node_flows *flows, const struct ppn_node_id *member)
{
    char name[sizeof(RENTED_IMAGES_PREFIX) + 2 * sizeof(member->bytes)] = RENTED_IMAGES_PREFIX;
    struct ppn_failure failure;
    if (!may_write(flows))
        return;

    ppn_hex(member->bytes, sizeof(member->bytes), name + strlen(RENTED_IMAGES_PREFIX));
    const bool restricted = image_shares_restrict(flows->pool, member);
    if (restricted == (node_shared_get(flows->shared, name) != NULL))
        return;

    json_auto_t *begun = restricted ? json_object() : NULL;
    node_vm_each(flows->directory, adopt_vm, &(struct adoption){flows, member});
    if (node_shared_set(flows->shared, name, begun, NODE_SHARED_ALL, NULL, NULL, &failure) !=
        PPN_OK)
        ppn_log(PPN_LOG_WARN, "setting-unsaved", "name=%s cause=\"%s\"", name, failure.text);
}

void node_rented_images_review(const struct node_flows *flows, const struct node_vm *vm)
{
    const struct node_pool *pool = flows->pool;
    struct node_member replica;
    if (!may_write(flows))
        return;

    if (image_shares_restrict(pool, &vm->node) && has_older_own_machine(pool) &&
        node_vm_trusted(pool, vm))
        believe(flows, vm);

    /* The VM's machine may be unable to write settings, and the replica needs its images after that
     * machine is lost. */
    if (vm->info.config.protection.copy == PPN_REPLICA_ANY &&
        node_member_by_name(pool, vm->info.status.protection.replica_node, &replica))
        image_shares_add_vm(node_images_shares(flows->images), &replica.id, &vm->info.config.demand,
                            &vm->node);
}
