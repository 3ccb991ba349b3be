// SPDX-License-Identifier: ISC
#include "node/pool/loans.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"

static bool has_record(const void *context, const struct ppn_request_id *vm)
{
    return node_owner_of(context, vm) != NULL;
}

/* The caller frees the result, which is the list of `records`. Like the log, it cannot go on
 * without memory: with old loans a rented machine could keep a trusted address. */
static struct admission_vm *read_records(const struct node_pool *pool,
                                         struct admission_records *records)
{
    const struct ppn_ownership_record *record;
    uint32_t count = 0;
    for (uint32_t cursor = 0; node_owner_next(pool, &cursor) != NULL;)
        count++;
    struct admission_vm *vms = calloc(count + 1, sizeof(*vms));
    PPN_ASSERT(vms != NULL);
    *records = (struct admission_records){.vms = vms, .context = pool, .has = has_record};
    for (uint32_t cursor = 0; (record = node_owner_next(pool, &cursor)) != NULL;)
        vms[records->count++] = (struct admission_vm){
            .id = record->vm, .home = record->home, .to = record->node, .number = record->number};
    return vms;
}

void node_loans_read(struct node_pool *pool)
{
    struct admission_records records;
    struct admission_vm *vms = read_records(pool, &records);
    node_loans_free(pool);
    pool->loan_count = admission_loans(pool->log, &records, &pool->loans);
    free(vms);
}

void node_loans_lent(const struct node_pool *pool, bool lent[static ADMISSION_VM_LAST + 1])
{
    struct admission_records records;
    struct admission_vm *vms = read_records(pool, &records);
    admission_numbers_lent(pool->log, &records, &pool->identity.id, lent);
    free(vms);
}

void node_loans_free(struct node_pool *pool)
{
    free(pool->loans);
    pool->loans = NULL;
    pool->loan_count = 0;
}

const struct admission_loan *node_loan_at(const struct node_pool *pool,
                                          const uint8_t address[static 16])
{
    for (uint32_t i = 0; i < pool->loan_count; i++) {
        const struct admission_loan *loan = &pool->loans[i];
        if (memcmp(loan->ipv6, address, 16) == 0 || memcmp(loan->ipv4, address, 16) == 0)
            return loan;
    }
    return NULL;
}
