// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "node/pool/owners.h"
#include "node/vms/ownership_internal.h"
#include "pool/ownership/record.h"

enum ownership_verdict node_ownership_judge(const struct node_ownership *ownership,
                                            const struct ppn_request_id *vm,
                                            const struct ppn_vm_config *config,
                                            const struct ppn_vm_ownership *local)
{
    struct ownership_copy facts = node_vm_facts_here(ownership->config.pool, vm, config, local);
    facts.writing = node_ownership_writing(ownership, vm);
    return ownership_judge(&facts);
}

bool node_ownership_may_run(const struct node_ownership *ownership, const struct ppn_request_id *vm,
                            const struct ppn_vm_config *config,
                            const struct ppn_vm_ownership *local, struct ppn_failure *why)
{
    enum ownership_verdict verdict = node_ownership_judge(ownership, vm, config, local);
    if (verdict != OWNERSHIP_MAY_RUN)
        (void)ppn_fail(why, PPN_ERROR_REFUSED, "%s", ownership_verdict_text(verdict));
    return verdict == OWNERSHIP_MAY_RUN;
}

static void publish(struct node_ownership *ownership, const struct ppn_ownership_record *record)
{
    static const char *const kinds[] = {[PPN_OWNERSHIP_MOVE] = "move",
                                        [PPN_OWNERSHIP_CLAIM] = "claim",
                                        [PPN_OWNERSHIP_FAILOVER] = "failover",
                                        [PPN_OWNERSHIP_TAKEOVER] = "takeover",
                                        [PPN_OWNERSHIP_LOST] = "lost"};
    char vm[PPN_UUID_TEXT], scratch[PPN_FINGERPRINT_TEXT];
    bool ended = record->ended_unix_ms != 0;
    node_ownership_push(ownership, record);
    ppn_request_id_text(&record->vm, vm);
    ppn_log(PPN_LOG_INFO, "owner", "vm=%s epoch=%llu by=%s node=%s", vm,
            (unsigned long long)record->epoch, kinds[record->kind],
            ended ? "none" : node_member_name(ownership->config.pool, &record->node, scratch));
}

enum ppn_error node_ownership_release(struct node_ownership *ownership,
                                      const struct ppn_vm_grant *grant,
                                      const struct ppn_vm_info *local, node_ownership_fn *done,
                                      void *context, struct ppn_failure *failure)
{
    const struct node_pool *pool = ownership->config.pool;
    struct ppn_ownership_record record = grant->record;
    enum ppn_error error = node_ownership_check_grant(pool, grant, &local->config, local, failure);
    if (error != PPN_OK)
        return error;
    memcpy(record.assignment, grant->assignment.signature, sizeof(record.assignment));
    ownership_sign(&pool->network, &record, OWNERSHIP_RELEASE, pool->identity.secret_key);
    return node_ownership_write(ownership, &record, publish, done, context, failure);
}

enum ppn_error node_ownership_accept(struct node_ownership *ownership,
                                     const struct ppn_vm_grant *grant,
                                     const struct ppn_ownership_record *record,
                                     node_ownership_fn *done, void *context,
                                     struct ppn_failure *failure)
{
    const struct node_pool *pool = ownership->config.pool;
    /* Permissions were checked with the grant. The VM must arrive even if they have been lost
     * since. */
    if (!ownership_same_grant(record, &grant->record) ||
        node_ownership_check(pool, record, true) != OWNERSHIP_SOUND ||
        !ppn_node_id_equal(&record->issuer, &grant->record.issuer) ||
        !node_ownership_signed(pool, record))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "that release record does not belong to this move");
    /* The source has stored the record, so the guest's addresses can move before this write. */
    if (ownership_table_news(&ownership->table, record) != OWNERSHIP_KNOWN)
        node_ownership_learn(ownership, record);
    return node_ownership_write(ownership, record, publish, done, context, failure);
}

static enum ppn_error force(struct node_ownership *ownership, struct ppn_ownership_record *record,
                            node_ownership_fn *done, void *context, struct ppn_failure *failure)
{
    const struct node_pool *pool = ownership->config.pool;
    enum ppn_error error =
        node_ownership_refuse(node_ownership_check(pool, record, false), failure);
    if (error != PPN_OK)
        return error;
    ownership_sign(&pool->network, record, OWNERSHIP_GRANT, pool->identity.secret_key);
    if (ownership_table_news(&ownership->table, record) == OWNERSHIP_FULL)
        return ppn_fail(failure, PPN_ERROR_FULL, "too many VMs have moved; remove some");
    return node_ownership_write(ownership, record, publish, done, context, failure);
}

enum ppn_error node_ownership_claim(struct node_ownership *ownership,
                                    const struct ppn_vm_info *local,
                                    const struct ppn_vm_ownership *next, node_ownership_fn *done,
                                    void *context, struct ppn_failure *failure)
{
    const struct node_pool *pool = ownership->config.pool;
    struct ppn_ownership_record record = node_ownership_begin(pool, local, PPN_OWNERSHIP_CLAIM);
    record.epoch = next->epoch;
    record.node = pool->identity.id;
    record.requester = *ppn_vm_requester(next);
    record.attempt = next->assignment.attempt;
    return force(ownership, &record, done, context, failure);
}

enum ppn_error node_ownership_lose(struct node_ownership *ownership, const struct node_vm *vm,
                                   node_ownership_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    struct ppn_ownership_record record =
        node_ownership_begin(ownership->config.pool, &vm->info, PPN_OWNERSHIP_LOST);
    record.ended_unix_ms = record.granted_unix_ms;
    return force(ownership, &record, done, context, failure);
}

enum ppn_error node_ownership_take(struct node_ownership *ownership,
                                   const struct ppn_vm_grant *grant, node_ownership_fn *done,
                                   void *context, struct ppn_failure *failure)
{
    return node_ownership_write(ownership, &grant->record, publish, done, context, failure);
}

void node_ownership_end(struct node_ownership *ownership, const struct ppn_request_id *vm)
{
    const struct node_pool *pool = ownership->config.pool;
    struct ppn_ownership_record record = *node_owner_highest(pool, vm);
    struct ppn_failure failure = {0};
    int64_t now_ms = os_clock_wall().unix_ms;
    if (node_ownership_writing(ownership, vm))
        return;
    record.ended_unix_ms = now_ms > record.granted_unix_ms ? now_ms : record.granted_unix_ms;
    ownership_sign(&pool->network, &record, OWNERSHIP_END, pool->identity.secret_key);
    if (node_ownership_write(ownership, &record, publish, NULL, NULL, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "owner-unended", "text=\"%s\"", failure.text);
}

enum ppn_error node_ownership_open(const struct node_ownership_config *config,
                                   struct node_ownership **out, struct ppn_failure *failure)
{
    struct node_ownership *ownership = calloc(1, sizeof(*ownership));
    if (ownership == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    ownership->config = *config;
    *out = ownership;
    node_ownership_sync_open(ownership);
    return node_ownership_store_open(ownership, failure);
}

void node_ownership_close(struct node_ownership *ownership)
{
    if (ownership == NULL)
        return;
    node_ownership_sync_close(ownership);
    node_ownership_store_close(ownership);
    free(ownership);
}
