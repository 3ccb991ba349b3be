// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "pool/admission/state.h"

struct admission *admission_new(const struct admission_config *config)
{
    struct admission *log = calloc(1, sizeof *log);
    if (log == NULL)
        return NULL;
    log->crypto = config->crypto != NULL ? config->crypto : admission_crypto_sodium();
    log->network = config->network;
    log->table_key = (struct ppn_hash_key){config->seed, ~config->seed};
    log->next_lease_unix_ms = INT64_MAX;
    log->last_lease_unix_ms = INT64_MIN;
    return log;
}

void admission_free(struct admission *log)
{
    if (log == NULL)
        return;
    for (uint32_t i = 0; i < log->count; i++) {
        free(log->items[i].bytes);
        admission_ancestors_free(&log->items[i].ancestors);
    }
    for (uint32_t i = 0; i < log->waiting_count; i++)
        free(log->waiting[i].bytes);
    for (uint32_t i = 0; i < ADMISSION_MEMO; i++) {
        free(log->memo[i].bits);
        admission_authority_free(&log->memo[i].authority);
    }
    admission_authority_free(&log->now);
    struct admission_table *tables[] = {&log->by_id,
                                        &log->by_seq,
                                        &log->by_key,
                                        &log->by_name,
                                        &log->by_member_address,
                                        &log->wg_claims,
                                        &log->address_claims,
                                        &log->device_claims};
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        admission_table_free(tables[i]);
    void *arrays[] = {log->items,   log->identities,      log->waiting,      log->heads,
                      log->admins,  log->control,         log->special,      log->invites,
                      log->members, log->member_identity, log->member_order, log->admin_view,
                      log->facts,   log->contradictions,  log->block_owner,  log->devices,
                      log->vms};
    for (size_t i = 0; i < sizeof arrays / sizeof arrays[0]; i++)
        free(arrays[i]);
    free(log);
}
