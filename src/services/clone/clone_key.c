// SPDX-License-Identifier: ISC
#include "services/clone/clone_key.h"

#include <sodium.h>

#include "lib/base/step.h"
#include "node/keys/keys.h"
#include "node/keys/new_vms.h"
#include "node/tasks/tasks.h"
#include "node/vms/vm_owner.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/vm_firewall.h"

/* A VM that is imported from a raw disk has no key yet. Its arrival creates one. */
static bool brings_key(const struct ppn_vm_config *config)
{
    return config->demand.encrypted &&
           !ppn_all_zero(config->lock.key_id, sizeof(config->lock.key_id));
}

bool node_clone_key_is_foreign(const struct node_flows *flows, const struct ppn_vm_config *config)
{
    return brings_key(config) && !node_keys_fit(flows->keys, &config->lock);
}

static enum ppn_error needs_recovery_phrase(const struct node_flows *flows,
                                            struct ppn_failure *failure)
{
    return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED,
                         PPN_NEXT(UNLOCK_PHRASE, flows->pool->name),
                         "it was encrypted in another pool, and needs that pool's recovery phrase. "
                         "Run {next} on %s, enter that phrase, and try again",
                         flows->pool->name);
}

/* The key is sealed again even if it belongs to this pool. Having the key in memory does not prove
 * that the sealed key from the file is valid, and the VM would depend on the sealed key after the
 * next power cut. */
enum ppn_error node_clone_key_need(const struct node_flows *flows, struct ppn_vm_config *config,
                                   bool claims_internet, struct ppn_failure *failure)
{
    struct keys_pool_public pool;
    struct vm_key key;
    if (!brings_key(config))
        return PPN_OK;
    enum ppn_error error =
        claims_internet ? vm_host_check_online_lock(flows->host, &config->lock, failure) : PPN_OK;
    if (error == PPN_OK)
        error = vm_keys_need(flows->host, &config->lock, &key, failure);
    if (error == PPN_ERROR_UNAUTHORIZED && node_clone_key_is_foreign(flows, config))
        return needs_recovery_phrase(flows, failure);
    /* A sealed VM from another pool gets this pool's key only while that pool's recovery phrase is
     * entered. */
    bool stays = ppn_config_sealed(config) && node_clone_key_is_foreign(flows, config);
    if (error == PPN_OK && !stays &&
        node_keys_public(node_keys_for(flows->keys, &config->lock), &pool) &&
        vm_key_lock(&key, &pool, ppn_vm_lock_sealed(&config->lock), &config->lock) != PPN_OK)
        error = ppn_fail(failure, PPN_ERROR_INVALID, "the key of this pool is damaged");
    sodium_memzero(&key, sizeof(key));
    return error;
}

/* A replica's machine has the disk and the sealed key. It must not be able to open them by
 * importing them as its own VM. */
static enum ppn_error check_asker(const struct node_flows *flows, const struct ppn_node_id *asker,
                                  struct ppn_failure *failure)
{
    struct node_member member;
    if (ppn_node_id_equal(asker, &flows->pool->identity.id))
        return PPN_OK;
    if (node_member_by_id(flows->pool, asker, &member) && (member.rights & PPN_RIGHT_RENTED) == 0 &&
        node_member_operates(flows->pool, asker))
        return node_keys_allows(flows->keys, asker, failure);
    return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                    "the VM is encrypted: run this on one of your own machines that has the "
                    "`operate` permission");
}

enum ppn_error node_clone_key_check(const struct node_flows *flows, const struct ppn_node_id *asker,
                                    const struct ppn_vm_config *config, struct ppn_failure *failure)
{
    static struct keys_view view;
    if (!brings_key(config))
        return PPN_OK;
    enum ppn_error error = check_asker(flows, asker, failure);
    if (error != PPN_OK || !node_clone_key_is_foreign(flows, config))
        return error;
    node_keys_view(node_keys_for(flows->keys, &config->lock), &view);
    if (view.phrase_s > 0 || vm_keys_need(flows->host, &config->lock, NULL, NULL) == PPN_OK)
        return PPN_OK;
    return needs_recovery_phrase(flows, failure);
}

void node_clone_key_notes(struct node_task *task, const struct node_flows *flows,
                          const struct ppn_vm_config *config)
{
    if (!config->demand.encrypted && node_new_vms_encrypted(flows))
        node_task_advise(
            task, PPN_NEXT(ENCRYPT, config->name),
            "%s is not encrypted, because the original was not. To encrypt it, run: {next}",
            config->name);
    if (config->demand.encrypted && !node_keys_public(flows->keys, NULL))
        node_task_advise(
            task, PPN_NEXT_OR(PPN_STEP(ENCRYPTION_ON), PPN_STEP(UNLOCK_PHRASE)),
            "This pool has no key, so %s needs the old recovery phrase whenever its machine has "
            "been off. To avoid that, run {next}, and then {other} with the old phrase.",
            config->name);
}
