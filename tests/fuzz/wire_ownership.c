// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "pool/ownership/ownership.h"
#include "pool/ownership/record.h"
#include "pool/ownership/table.h"
#include "pool/wire/ownership.h"

/* Input that decodes is handled like a member's records, except that signatures are not checked. */
static void take(struct ppn_slice input)
{
    static const struct ppn_hash network;
    static const struct ownership_signers signers = {.accepted_before = true, .log_entries = 1};
    static struct wire_owners owners;
    struct ownership_table table = {0};
    struct ppn_request_id dropped;
    if (wire_owners_decode(input, &owners) != PPN_OK)
        return;
    for (uint32_t i = 0; i < owners.count; i++) {
        const struct ppn_ownership_record *record = &owners.records[i];
        if (ownership_table_news(&table, record) != OWNERSHIP_NEW ||
            ownership_check(record, &signers) != OWNERSHIP_SOUND)
            continue;
        (void)ownership_signed(&network, record, OWNERSHIP_RELEASE, &record->from);
        (void)ownership_table_put(&table, record, &dropped);
        if (ownership_table_news(&table, record) != OWNERSHIP_KNOWN)
            __builtin_trap();
    }
    ownership_table_free(&table);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(struct ppn_ownership_record, wire_ownership_record_decode,
                    wire_ownership_record_encode, WIRE_OWNERSHIP_RECORD_MAX, input);
    FUZZ_ROUND_TRIP(struct ppn_vm_grant, wire_vm_grant_decode, wire_vm_grant_encode,
                    WIRE_VM_GRANT_MAX, input);
    FUZZ_ROUND_TRIP(struct wire_owners_want, wire_owners_want_decode, wire_owners_want_encode,
                    WIRE_OWNERSHIP_BATCH_MAX, input);
    FUZZ_ROUND_TRIP(struct wire_owners, wire_owners_decode, wire_owners_encode,
                    WIRE_OWNERSHIP_BATCH_MAX, input);
    take(input);
    return 0;
}
