// SPDX-License-Identifier: ISC
#pragma once

/* Memory and hash tables of the log; for this folder only. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/hash.h"

/* Memory filled with zeros; never NULL. If there is none left, the process ends here and starts
 * again from its disk: a log that holds only some of its entries would give wrong members. */
void *admission_take(size_t count, size_t size);

/* Makes room for `needed` items of `size` bytes. The capacity doubles; new room is not zeroed. */
void admission_grow(void **items, uint32_t *capacity, uint32_t needed, size_t size);

/* A table from keyed 64-bit hashes to numbers. Several numbers can have the same hash. So the
 * caller goes through all of them with admission_table_next and compares the real keys. */
struct admission_slot {
    uint64_t hash;
    uint32_t value; /* 0: empty, else value + 1 */
};

struct admission_table {
    struct admission_slot *slots;
    uint32_t capacity; /* a power of two, or 0 */
    uint32_t count;
};

void admission_table_add(struct admission_table *table, uint64_t hash, uint32_t value);

/* Removes the pair; it must be there. */
void admission_table_remove(struct admission_table *table, uint64_t hash, uint32_t value);
void admission_table_clear(struct admission_table *table);
void admission_table_free(struct admission_table *table);

/* Start with *cursor = 0. False: there is no further number with this hash. */
bool admission_table_next(const struct admission_table *table, uint64_t hash, uint32_t *cursor,
                          uint32_t *value);
