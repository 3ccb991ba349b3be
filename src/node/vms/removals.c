// SPDX-License-Identifier: ISC
#include "node/vms/removals.h"

#include "lib/base/log.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_clock.h"
#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/vms/ownership_internal.h"
#include "pool/ownership/record.h"
#include "pool/ownership/removal.h"
#include "vm/core/vm.h"
#include "vm/core/vm_eviction.h"

enum { HOUR_MS = 3600 * 1000 };

/* Another machine must really own the VM, or it could fill the table with invented ones. */
static bool signs_for(const struct node_pool *pool, const struct node_vm *vm)
{
    if (!node_shared_trusted(pool, &pool->identity.id))
        return false;
    if (ppn_node_id_equal(&vm->node, &pool->identity.id))
        return true;

    const struct ppn_ownership_record *record = node_owner_of(pool, &vm->info.id);
    return !node_shared_trusted(pool, &vm->node) && !vm->info.partial &&
           node_vm_trusted(pool, vm) &&
           ppn_vm_epoch(&vm->info.ownership) == (record != NULL ? record->epoch : 1);
}

static struct ownership_removal_facts facts_of(const struct node_vm *vm, bool removing)
{
    const struct ppn_vm_info *info = &vm->info;
    bool trashed = info->status.state == PPN_VM_TRASHED;
    uint32_t all_hours = vm_config_default().trash_hours, left_hours = info->status.trash_hours;
    int64_t now_ms = os_clock_wall().unix_ms;
    struct vm_trash_entry entry = {
        .trash_hours = trashed && left_hours < all_hours ? all_hours - left_hours : 0,
        .age_hours = (now_ms - info->status.created_unix_ms) / HOUR_MS};

    return (struct ownership_removal_facts){
        .key = ownership_removal_key(&info->id, &vm->node, ppn_vm_epoch(&info->ownership)),
        .revision = info->config.revision,
        .removed = trashed || removing,
        .recent = entry.trash_hours == 0,
        .throwaway = vm_eviction_is_throwaway(&entry),
        .now_unix_ms = now_ms};
}

enum ppn_error node_removals_issue(struct node_ownership *ownership,
                                   struct ppn_ownership_record *record, struct ppn_failure *failure)
{
    const struct node_pool *pool = ownership->config.pool;
    record->issuer = pool->identity.id;
    ownership_sign(&pool->network, record, OWNERSHIP_GRANT, pool->identity.secret_key);

    enum ppn_error error = node_ownership_refuse(node_ownership_check(pool, record, true), failure);
    if (error != PPN_OK)
        return error;
    return node_ownership_write(ownership, record, node_ownership_push, NULL, NULL, failure);
}

void node_removals_review(struct node_ownership *ownership, const struct node_vm *vm, bool removing)
{
    const struct node_pool *pool = ownership->config.pool;
    const struct ppn_vm_info *info = &vm->info;
    if (pool->phase != NODE_MEMBER || info->status.state == PPN_VM_DAMAGED ||
        info->ownership.standing != PPN_STANDING_HELD || ppn_is_selftest_id(&info->id))
        return;

    struct ownership_removal_facts facts = facts_of(vm, removing);
    struct ppn_ownership_record record;
    if (!ownership_removal_due(&ownership->table, &facts, &record) ||
        node_ownership_writing(ownership, &record.vm) || !signs_for(pool, vm) ||
        node_vm_disowned(pool, vm))
        return;

    struct ppn_failure failure = {};
    enum ppn_error error = node_removals_issue(ownership, &record, &failure);
    ppn_log(error == PPN_OK ? PPN_LOG_INFO : PPN_LOG_WARN, "vm-removal",
            "name=%s removed=%d text=\"%s\"", info->config.name, facts.removed, failure.text);
}
