// SPDX-License-Identifier: ISC
#include "services/failover/takeover_orphans.h"

#include "node/vms/directory.h"
#include "services/failover/orphan_survey.h"
#include "services/failover/takeover.h"
#include "vm/core/vm_msg.h"

struct search {
    const struct node_pool *pool;
    struct node_orphans *orphans;
    uint32_t count;
};

static void count(struct search *search, const struct ppn_node_id *node, const char *name)
{
    uint32_t at = 0;
    while (at < search->count && !ppn_node_id_equal(&search->orphans[at].node, node))
        at++;
    if (at == NODE_ORPHANS_MAX)
        return;
    if (at == search->count) {
        search->orphans[search->count++] = (struct node_orphans){.node = *node};
        (void)ppn_text_copy(search->orphans[at].first, sizeof(search->orphans[at].first), name);
    }
    search->orphans[at].count++;
}

static bool visit_vm(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    const struct node_pool *pool = search->pool;
    struct node_member target;
    if (vm->info.status.state != PPN_VM_TRASHED && node_vm_has_copy(vm) &&
        node_machine_is_gone(pool, &vm->node) &&
        node_member_by_name(pool, vm->info.status.protection.replica_node, &target) &&
        (ppn_node_id_equal(&target.id, &pool->identity.id) || node_member_alive(pool, &target.id)))
        count(search, &vm->node, vm->info.config.name);
    return true;
}

static void visit_unlisted(void *context, const struct node_unlisted_vm *vm)
{
    struct search *search = context;
    struct node_member member;
    bool is_member = node_member_now(search->pool, &vm->owner, &member);

    count(search, is_member ? &member.id : &vm->owner, vm->name);
}

static void visit_held(void *context, const struct node_unlisted_vm *vm)
{
    struct search *search = context;
    struct node_member member;

    search->count += ppn_node_id_equal(&vm->replica_node, &search->pool->identity.id) &&
                     !node_member_now(search->pool, &vm->owner, &member);
}

bool node_takeover_holds_orphan(const struct node_flows *flows)
{
    struct search search = {.pool = flows->pool};
    node_orphan_survey_each(node_takeovers_survey(flows->takeovers), visit_held, &search);
    return search.count > 0;
}

uint32_t node_takeover_orphans(const struct node_flows *flows,
                               struct node_orphans orphans[static NODE_ORPHANS_MAX])
{
    struct search search = {flows->pool, orphans, 0};
    node_vm_each(flows->directory, visit_vm, &search);
    if (flows->takeovers != NULL)
        node_orphan_survey_each(node_takeovers_survey(flows->takeovers), visit_unlisted, &search);
    return search.count;
}
