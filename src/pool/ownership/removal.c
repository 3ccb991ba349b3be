// SPDX-License-Identifier: ISC
#include "pool/ownership/removal.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/slice.h"
#include "pool/ownership/table.h"

static const char domain[] = "ppn-vm-removal-1";

enum { FIRST_EPOCH = 2 };

struct ppn_request_id ownership_removal_key(const struct ppn_request_id *vm,
                                            const struct ppn_node_id *node, uint64_t epoch)
{
    uint8_t facts[sizeof(domain) + PPN_REQUEST_ID_SIZE + PPN_ID_SIZE + sizeof(epoch)];
    struct ppn_writer writer = ppn_writer(facts, sizeof(facts));
    ppn_write(&writer, ppn_slice(domain, sizeof(domain)));
    ppn_write(&writer, ppn_slice(vm->bytes, PPN_REQUEST_ID_SIZE));
    ppn_write(&writer, ppn_slice(node->bytes, PPN_ID_SIZE));
    ppn_write_u64(&writer, epoch);

    uint8_t hash[crypto_hash_sha256_BYTES];
    struct ppn_request_id key;
    crypto_hash_sha256(hash, facts, sizeof(facts));
    memcpy(key.bytes, hash, sizeof(key.bytes));
    return key;
}

/* At the same revision the removal wins, because a VM is listed for a while as it shuts down. */
static uint64_t epoch_of(uint32_t revision, bool removed)
{
    return FIRST_EPOCH + (2 * (uint64_t)revision) + removed;
}

static bool says_removed(const struct ppn_ownership_record *record)
{
    return record != NULL && record->kind == PPN_OWNERSHIP_LOST && record->epoch % 2 == 1;
}

uint32_t ownership_removal_revision(const struct ppn_ownership_record *record)
{
    return (uint32_t)((record->epoch - FIRST_EPOCH) / 2);
}

bool ownership_removal_covers(const struct ppn_ownership_record *record, uint32_t revision)
{
    return says_removed(record) && revision < ownership_removal_revision(record);
}

/* The table forgets the record that ended first, so a throwaway's record is dated in 1970. Its
 * time in seconds keeps the order among throwaways. */
static int64_t end_of(const struct ownership_removal_facts *facts)
{
    int64_t ended = facts->throwaway ? facts->now_unix_ms / 1000 : facts->now_unix_ms;
    return ended > 0 ? ended : 1;
}

bool ownership_removal_due(const struct ownership_table *table,
                           const struct ownership_removal_facts *facts,
                           struct ppn_ownership_record *record)
{
    const struct ppn_ownership_record *had = ownership_table_find(table, &facts->key);
    uint64_t epoch = epoch_of(facts->revision, facts->removed);
    if (facts->revision == 0 || (had != NULL && had->epoch >= epoch))
        return false;
    if (!facts->removed && !says_removed(had))
        return false;
    /* Signing a forgotten record again would only make the table forget the next one. */
    if (had == NULL && !facts->recent && table->ended >= OWNERSHIP_ENDED_MAX)
        return false;

    int64_t ended = facts->removed ? end_of(facts) : had->ended_unix_ms;
    *record = (struct ppn_ownership_record){.vm = facts->key,
                                            .epoch = epoch,
                                            .kind = PPN_OWNERSHIP_LOST,
                                            .granted_unix_ms = ended,
                                            .ended_unix_ms = ended};
    return ownership_table_news(table, record) == OWNERSHIP_NEW;
}
