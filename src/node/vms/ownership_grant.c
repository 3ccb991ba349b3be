// SPDX-License-Identifier: ISC

#include "lib/os/os_clock.h"
#include "node/pool/owners.h"
#include "node/vms/assignment.h"
#include "node/vms/ownership_internal.h"
#include "pool/admission/admission.h"
#include "pool/ownership/record.h"

/* ---- records ---- */

/* Only a node's current identity has permissions, because an earlier identity may be on a stolen
 * disk. */
static uint32_t rights_of(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    return node_member_by_id(pool, id, &member) ? member.rights : 0;
}

enum ownership_fault node_ownership_check(const struct node_pool *pool,
                                          const struct ppn_ownership_record *record,
                                          bool accepted_before)
{
    struct ownership_signers signers = {.issuer_rights = rights_of(pool, &record->issuer),
                                        .from_rights = rights_of(pool, &record->from),
                                        .accepted_before = accepted_before,
                                        .may_have_ended =
                                            ownership_table_may_have_ended(pool->owners, record),
                                        .log_entries = admission_entry_count(pool->log)};
    return ownership_check(record, &signers);
}

static bool is_ended_by_owner(const struct node_pool *pool,
                              const struct ppn_ownership_record *record)
{
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];
    struct node_member receiver = {.id = record->node};
    if (!node_member_now(pool, &record->node, &receiver))
        receiver.id = record->node;
    uint32_t count = admission_identities(pool->log, &receiver.id, ids);
    for (uint32_t i = 0; i < count; i++) {
        if (ownership_signed(&pool->network, record, OWNERSHIP_END, &ids[i]))
            return true;
    }
    return false;
}

bool node_ownership_signed(const struct node_pool *pool, const struct ppn_ownership_record *record)
{
    if (!ownership_signed(&pool->network, record, OWNERSHIP_GRANT, &record->issuer))
        return false;
    if (record->kind == PPN_OWNERSHIP_MOVE &&
        !ownership_signed(&pool->network, record, OWNERSHIP_RELEASE, &record->from))
        return false;
    return record->ended_unix_ms == 0 || record->kind == PPN_OWNERSHIP_LOST ||
           is_ended_by_owner(pool, record);
}

struct ppn_ownership_record node_ownership_begin(const struct node_pool *pool,
                                                 const struct ppn_vm_info *info,
                                                 enum ppn_ownership_kind kind)
{
    const uint8_t *ipv6 = info->status.address.ipv6;
    int64_t now_ms = os_clock_wall().unix_ms;
    struct ppn_ownership_record record = {
        .vm = info->id,
        .epoch = ownership_next_epoch(&info->ownership, node_owner_highest(pool, &info->id)),
        .kind = kind,
        .requester = *ppn_vm_requester(&info->ownership),
        .attempt = info->ownership.assignment.attempt,
        .granted_unix_ms = now_ms > 0 ? now_ms : 1,
        .issuer = pool->identity.id};
    if (ipv6[15] >= ADMISSION_VM_FIRST && ipv6[15] <= ADMISSION_VM_LAST &&
        admission_guest_home(pool->log, ipv6, &record.home))
        record.number = ipv6[15];
    ownership_set_key_id(&record, info->config.lock.key_id);
    return record;
}

enum ppn_error node_ownership_refuse(enum ownership_fault fault, struct ppn_failure *failure)
{
    if (fault == OWNERSHIP_SOUND)
        return PPN_OK;
    return ppn_fail(failure,
                    fault == OWNERSHIP_NO_RIGHT ? PPN_ERROR_UNAUTHORIZED : PPN_ERROR_CONFLICT, "%s",
                    ownership_fault_text(fault));
}

/* ---- assignments ---- */

static void assign(const struct node_pool *pool, const struct ppn_request_id *vm, const char *name,
                   const char *group, const struct ppn_node_id *node, uint32_t attempt,
                   struct ppn_vm_assignment *assignment)
{
    struct node_assignment_about about = {&pool->network, vm, name, group, node};
    node_assignment_sign(&about, &pool->identity.id, attempt, pool->identity.secret_key,
                         assignment);
}

void node_ownership_first(const struct node_pool *pool, const struct ppn_request_id *vm,
                          const char *name, const char *group, const struct ppn_node_id *node,
                          struct ppn_vm_ownership *first)
{
    *first = (struct ppn_vm_ownership){.node = *node};
    assign(pool, vm, name, group, node, 0, &first->assignment);
}

bool node_ownership_check_first(const struct node_pool *pool, const struct ppn_request_id *vm,
                                const char *name, const char *group,
                                const struct ppn_node_id *asker,
                                const struct ppn_vm_ownership *first)
{
    struct node_assignment_about about = {&pool->network, vm, name, group, &pool->identity.id};
    return ppn_vm_epoch(first) == 1 && first->standing == PPN_STANDING_HELD &&
           node_owner_highest(pool, vm) == NULL &&
           ppn_node_id_equal(ppn_vm_requester(first), asker) &&
           ppn_node_id_equal(&first->assignment.owner, asker) &&
           node_assignment_check(&about, &first->assignment);
}

void node_ownership_sign_naming(const struct node_pool *pool, const struct node_vm *vm,
                                const char *name, const char *group,
                                struct ppn_vm_assignment *assignment)
{
    assign(pool, &vm->info.id, name, group, &vm->node, vm->info.ownership.assignment.attempt,
           assignment);
}

static enum ppn_error refuse_signer(const struct node_pool *pool, const struct ppn_vm_info *info,
                                    const struct ppn_node_id *signer, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                    "%s did not request %s, and does not have the `operate` permission",
                    node_member_name(pool, signer, scratch), info->config.name);
}

static bool may_sign(const struct node_pool *pool, const struct ppn_vm_info *info,
                     const struct ppn_node_id *signer)
{
    struct node_member member;
    return node_member_by_id(pool, signer, &member) && node_vm_allows(pool, info, signer);
}

enum ppn_error node_ownership_check_naming(const struct node_pool *pool,
                                           const struct ppn_vm_info *info, const char *name,
                                           const char *group,
                                           const struct ppn_vm_assignment *assignment,
                                           struct ppn_vm_ownership *next,
                                           struct ppn_failure *failure)
{
    struct node_assignment_about about = {&pool->network, &info->id, name, group,
                                          &pool->identity.id};
    struct ownership_copy facts =
        node_vm_facts_here(pool, &info->id, &info->config, &info->ownership);
    enum ownership_verdict verdict = ownership_judge(&facts);
    if (verdict != OWNERSHIP_MAY_RUN)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "%s cannot be changed here: %s",
                        info->config.name, ownership_verdict_text(verdict));
    if (!may_sign(pool, info, &assignment->owner))
        return refuse_signer(pool, info, &assignment->owner, failure);
    if (assignment->attempt != info->ownership.assignment.attempt ||
        !node_assignment_check(&about, assignment))
        return node_ownership_refuse(OWNERSHIP_STALE, failure);
    *next = info->ownership;
    next->requester = *ppn_vm_requester(&info->ownership);
    next->assignment = *assignment;
    return PPN_OK;
}

/* ---- grants ---- */

enum ppn_error node_ownership_grant(const struct node_pool *pool, const struct node_vm *vm,
                                    const struct ppn_node_id *target,
                                    const struct ppn_request_id *task, struct ppn_vm_grant *grant,
                                    struct ppn_failure *failure)
{
    const struct ppn_vm_info *info = &vm->info;
    struct ppn_ownership_record *record = &grant->record;
    if (!may_sign(pool, info, &pool->identity.id))
        return refuse_signer(pool, info, &pool->identity.id, failure);
    if (ppn_node_id_equal(target, &vm->node))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "%s is already there", info->config.name);
    *record = node_ownership_begin(pool, info, PPN_OWNERSHIP_MOVE);
    record->node = *target;
    record->from = vm->node;
    if ((rights_of(pool, &vm->node) & PPN_RIGHT_RENTED) != 0) {
        /* a rented node can forge its VM list, but not the record */
        uint8_t key_id[PPN_KEY_ID_SIZE];
        ownership_key_id(node_owner_highest(pool, &info->id), key_id);
        ownership_set_key_id(record, key_id);
    }
    record->task = *task;
    record->naming = ownership_naming(info->config.name, info->config.group);
    record->attempt = ownership_move_attempt(&info->ownership, node_owner_highest(pool, &info->id));
    if (record->attempt < node_vm_next_attempt(pool, &info->id))
        record->attempt = node_vm_next_attempt(pool, &info->id);
    ownership_sign(&pool->network, record, OWNERSHIP_GRANT, pool->identity.secret_key);
    assign(pool, &info->id, info->config.name, info->config.group, target, record->attempt,
           &grant->assignment);
    return node_ownership_refuse(node_ownership_check(pool, record, false), failure);
}

/* Whether the record names the VM's own address. A record without an address always passes. */
static bool has_its_address(const struct node_pool *pool, const struct ppn_ownership_record *record,
                            const struct ppn_vm_info *local)
{
    struct node_member self;
    struct ppn_vm_info own = *local;
    if (record->number == 0 || !node_member_by_id(pool, &pool->identity.id, &self))
        return record->number == 0;
    node_vm_own_addresses(pool, &self, &own);
    struct ppn_ownership_record expected = node_ownership_begin(pool, &own, record->kind);
    return record->number == expected.number && ppn_node_id_equal(&record->home, &expected.home);
}

static enum ppn_error check_at_source(const struct node_pool *pool,
                                      const struct ppn_vm_grant *grant,
                                      const struct ppn_vm_info *local, struct ppn_failure *failure)
{
    const struct ppn_ownership_record *record = &grant->record;
    struct node_assignment_about about = {&pool->network, &local->id, local->config.name,
                                          local->config.group, &record->node};
    struct ownership_copy facts =
        node_vm_facts_here(pool, &local->id, &local->config, &local->ownership);
    enum ownership_fault fault =
        ownership_check_release(&facts, node_owner_highest(pool, &local->id), record);
    if (!may_sign(pool, local, &record->issuer))
        return refuse_signer(pool, local, &record->issuer, failure);
    bool fits = ppn_request_id_equal(&record->vm, &local->id) &&
                ppn_node_id_equal(&record->requester, ppn_vm_requester(&local->ownership)) &&
                record->attempt >= node_vm_next_attempt(pool, &local->id) &&
                has_its_address(pool, record, local) &&
                ppn_node_id_equal(&grant->assignment.owner, &record->issuer) &&
                grant->assignment.attempt == record->attempt &&
                node_assignment_check(&about, &grant->assignment);
    return node_ownership_refuse(fault == OWNERSHIP_SOUND && !fits ? OWNERSHIP_STALE : fault,
                                 failure);
}

enum ppn_error node_ownership_check_grant(const struct node_pool *pool,
                                          const struct ppn_vm_grant *grant,
                                          const struct ppn_vm_config *config,
                                          const struct ppn_vm_info *local,
                                          struct ppn_failure *failure)
{
    const struct ppn_ownership_record *record = &grant->record;
    struct ppn_hash naming = ownership_naming(config->name, config->group);
    enum ownership_fault fault = node_ownership_check(pool, record, false);
    if (fault != OWNERSHIP_SOUND)
        return node_ownership_refuse(fault, failure);
    if (record->kind != PPN_OWNERSHIP_MOVE || record->ended_unix_ms != 0 ||
        !ppn_node_id_equal(local != NULL ? &record->from : &record->node, &pool->identity.id) ||
        !ownership_signed(&pool->network, record, OWNERSHIP_GRANT, &record->issuer))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED, "this move was not signed for %s",
                        pool->name);
    if (!ownership_extension_known(record))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED, "%s needs a newer PPN for this move",
                        pool->name);
    if (ownership_table_news(pool->owners, record) == OWNERSHIP_FULL)
        return ppn_fail(failure, PPN_ERROR_FULL, "too many VMs have moved; remove some");
    if (!ppn_hash_equal(&naming, &record->naming) ||
        node_ownership_grant_state(pool, grant) != NODE_GRANT_OPEN)
        return node_ownership_refuse(OWNERSHIP_STALE, failure);
    return local != NULL ? check_at_source(pool, grant, local, failure) : PPN_OK;
}

struct ppn_vm_grant node_ownership_offer(const struct ppn_vm_grant *grant)
{
    return (struct ppn_vm_grant){.record = grant->record};
}

enum node_grant_state node_ownership_grant_state(const struct node_pool *pool,
                                                 const struct ppn_vm_grant *grant)
{
    static const enum node_grant_state states[] = {[OWNERSHIP_GRANT_OPEN] = NODE_GRANT_OPEN,
                                                   [OWNERSHIP_GRANT_RELEASED] = NODE_GRANT_RELEASED,
                                                   [OWNERSHIP_GRANT_OVERTAKEN] =
                                                       NODE_GRANT_OVERTAKEN};
    const struct ppn_request_id *vm = &grant->record.vm;
    enum ownership_grant_state state =
        ownership_grant_state(&grant->record, node_owner_highest(pool, vm));
    if (state == OWNERSHIP_GRANT_RELEASED && node_owner_of(pool, vm) == NULL)
        return NODE_GRANT_OVERTAKEN;
    return states[state];
}

struct ppn_vm_ownership node_ownership_of_grant(const struct node_pool *pool,
                                                const struct ppn_vm_grant *grant)
{
    const struct ppn_ownership_record *highest = node_owner_highest(pool, &grant->record.vm);
    bool released = highest != NULL && ownership_same_grant(highest, &grant->record);
    return ownership_of_record(released ? highest : &grant->record);
}

/* ---- takeovers ---- */

enum ppn_error
node_ownership_grant_takeover(const struct node_pool *pool, const struct ppn_vm_info *info,
                              enum ppn_ownership_kind kind, const struct ppn_node_id *receiver,
                              const struct ppn_request_id *task, struct ppn_vm_grant *grant,
                              struct ppn_failure *failure)
{
    const struct ppn_ownership_record *highest = node_owner_highest(pool, &info->id);
    struct ppn_ownership_record *record = &grant->record;
    *record = node_ownership_begin(pool, info, kind);
    record->node = *receiver;
    record->task = *task;
    record->naming = ownership_naming(info->config.name, info->config.group);
    record->attempt = ownership_takeover_attempt(&info->ownership, highest);
    if (record->attempt < node_vm_next_attempt(pool, &info->id))
        record->attempt = node_vm_next_attempt(pool, &info->id);
    ownership_sign(&pool->network, record, OWNERSHIP_GRANT, pool->identity.secret_key);
    assign(pool, &info->id, info->config.name, info->config.group, receiver, record->attempt,
           &grant->assignment);
    return node_ownership_refuse(node_ownership_check(pool, record, false), failure);
}

enum ppn_error node_ownership_check_takeover(const struct node_pool *pool,
                                             const struct ppn_vm_grant *grant, const char *name,
                                             const char *group, struct ppn_failure *failure)
{
    const struct ppn_ownership_record *record = &grant->record;
    struct node_assignment_about about = {&pool->network, &record->vm, name, group,
                                          &pool->identity.id};
    enum ownership_fault fault = node_ownership_check(pool, record, false);
    if (fault != OWNERSHIP_SOUND)
        return node_ownership_refuse(fault, failure);
    if ((record->kind != PPN_OWNERSHIP_TAKEOVER && record->kind != PPN_OWNERSHIP_FAILOVER) ||
        record->ended_unix_ms != 0 || !ownership_extension_known(record) ||
        !ppn_node_id_equal(&record->node, &pool->identity.id) ||
        !node_ownership_signed(pool, record) ||
        !ppn_node_id_equal(&grant->assignment.owner, &record->issuer) ||
        grant->assignment.attempt != record->attempt ||
        !node_assignment_check(&about, &grant->assignment))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED, "this takeover was not signed for %s",
                        pool->name);
    if (ownership_table_news(pool->owners, record) == OWNERSHIP_FULL)
        return ppn_fail(failure, PPN_ERROR_FULL, "too many VMs have moved; remove some");
    return node_ownership_grant_state(pool, grant) == NODE_GRANT_OPEN
               ? PPN_OK
               : node_ownership_refuse(OWNERSHIP_STALE, failure);
}
