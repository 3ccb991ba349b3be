// SPDX-License-Identifier: ISC
#include "pool/ownership/table.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "pool/ownership/record.h"

enum { FIRST_CAPACITY = 16 };

void ownership_table_free(struct ownership_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        free(table->rows[i]);
    free((void *)table->rows);
    *table = (struct ownership_table){0};
}

static uint32_t ownership_bucket(const struct ppn_request_id *vm)
{
    return vm->bytes[0] / (256 / OWNERSHIP_BUCKETS);
}

uint32_t ownership_table_seek(const struct ownership_table *table, const struct ppn_request_id *vm)
{
    uint32_t low = 0, high = table->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (memcmp(table->rows[middle]->record.vm.bytes, vm->bytes, sizeof(vm->bytes)) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct ownership_row *ownership_table_row(const struct ownership_table *table,
                                          const struct ppn_request_id *vm)
{
    uint32_t at = ownership_table_seek(table, vm);
    if (at == table->count || !ppn_request_id_equal(&table->rows[at]->record.vm, vm))
        return NULL;
    return table->rows[at];
}

const struct ppn_ownership_record *ownership_table_find(const struct ownership_table *table,
                                                        const struct ppn_request_id *vm)
{
    const struct ownership_row *row = ownership_table_row(table, vm);
    return row != NULL ? &row->record : NULL;
}

static bool ended_before(const struct ppn_ownership_record *a, const struct ppn_ownership_record *b)
{
    if (a->ended_unix_ms != b->ended_unix_ms)
        return a->ended_unix_ms < b->ended_unix_ms;
    return memcmp(a->vm.bytes, b->vm.bytes, sizeof(a->vm.bytes)) < 0;
}

/* Returns the index of the row that ended first. The table must have an ended row. */
static uint32_t first_ended(const struct ownership_table *table)
{
    uint32_t first = table->count;
    for (uint32_t i = 0; i < table->count; i++) {
        const struct ppn_ownership_record *record = &table->rows[i]->record;
        if (record->ended_unix_ms != 0 &&
            (first == table->count || ended_before(record, &table->rows[first]->record)))
            first = i;
    }
    PPN_ASSERT(first < table->count);
    return first;
}

static bool is_full(const struct ownership_table *table, const struct ppn_node_id *issuer)
{
    uint32_t live = table->count - table->ended, issued = 0;
    for (uint32_t i = 0; live >= OWNERSHIP_LIVE_PER_ISSUER_MAX && i < table->count; i++) {
        const struct ppn_ownership_record *record = &table->rows[i]->record;
        issued += record->ended_unix_ms == 0 && ppn_node_id_equal(&record->issuer, issuer);
    }
    return live >= OWNERSHIP_LIVE_MAX || issued >= OWNERSHIP_LIVE_PER_ISSUER_MAX;
}

bool ownership_table_may_have_ended(const struct ownership_table *table,
                                    const struct ppn_ownership_record *record)
{
    return table->ended >= OWNERSHIP_ENDED_MAX && ownership_table_row(table, &record->vm) == NULL &&
           record->granted_unix_ms <= table->rows[first_ended(table)]->record.ended_unix_ms;
}

uint32_t ownership_table_differing(const struct ownership_table *table,
                                   const uint64_t digests[static OWNERSHIP_BUCKETS], uint32_t at)
{
    for (; at < table->count; at++) {
        uint32_t bucket = ownership_bucket(&table->rows[at]->record.vm);
        if (table->digests[bucket] != digests[bucket])
            break;
    }
    return at;
}

enum ownership_news ownership_table_news(const struct ownership_table *table,
                                         const struct ppn_ownership_record *record)
{
    const struct ppn_ownership_record *had = ownership_table_find(table, &record->vm);
    int order = had != NULL ? ownership_compare(record, had) : 1;
    if (order <= 0)
        return order == 0 ? OWNERSHIP_KNOWN : OWNERSHIP_OLD;
    if (record->ended_unix_ms != 0) {
        bool forgotten = had == NULL && table->ended >= OWNERSHIP_ENDED_MAX &&
                         ended_before(record, &table->rows[first_ended(table)]->record);
        return forgotten ? OWNERSHIP_OLD : OWNERSHIP_NEW;
    }
    bool grows = had == NULL || had->ended_unix_ms != 0;
    return grows && is_full(table, &record->issuer) ? OWNERSHIP_FULL : OWNERSHIP_NEW;
}

/* Running out of memory ends the program, because a durable record must also be in memory.
 * Otherwise a released copy could run. */
static struct ownership_row *insert(struct ownership_table *table, uint32_t at)
{
    if (table->count == table->capacity) {
        table->capacity = table->capacity == 0 ? FIRST_CAPACITY : 2 * table->capacity;
        void *rows = realloc((void *)table->rows, table->capacity * sizeof(void *));
        PPN_ASSERT(rows != NULL);
        table->rows = (struct ownership_row **)rows;
    }
    memmove((void *)&table->rows[at + 1], (void *)&table->rows[at],
            (table->count - at) * sizeof(void *));
    table->count++;
    table->rows[at] = malloc(sizeof(struct ownership_row));
    PPN_ASSERT(table->rows[at] != NULL);
    return table->rows[at];
}

static void count_out(struct ownership_table *table, const struct ppn_ownership_record *record)
{
    table->digests[ownership_bucket(&record->vm)] ^= ownership_digest(record);
    table->ended -= record->ended_unix_ms != 0;
}

bool ownership_table_put(struct ownership_table *table, const struct ppn_ownership_record *record,
                         struct ppn_request_id *dropped)
{
    uint32_t at = ownership_table_seek(table, &record->vm);
    struct ownership_row *row = ownership_table_row(table, &record->vm);
    if (row != NULL && ownership_compare(record, &row->record) <= 0)
        return false;
    if (row != NULL)
        count_out(table, &row->record);
    else
        row = insert(table, at);
    *row = (struct ownership_row){.record = *record};
    table->digests[ownership_bucket(&record->vm)] ^= ownership_digest(record);
    table->ended += record->ended_unix_ms != 0;
    if (table->ended <= OWNERSHIP_ENDED_MAX)
        return false;
    at = first_ended(table);
    *dropped = table->rows[at]->record.vm;
    count_out(table, &table->rows[at]->record);
    free(table->rows[at]);
    table->count--;
    memmove((void *)&table->rows[at], (void *)&table->rows[at + 1],
            (table->count - at) * sizeof(void *));
    return true;
}
