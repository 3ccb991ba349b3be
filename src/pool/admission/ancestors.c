// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/state.h"
#include "lib/base/assert.h"

/* An author nearly always names all heads as parents. Then the ancestors are all entries that this
 * log had: a prefix. So the set is a full prefix, and bits for the entries after it that are only
 * partly ancestors. That happens after a partition, or when an entry comes late. */
void admission_ancestors_of(const struct admission *log, const uint32_t *parents, uint32_t count,
                            struct admission_ancestors *ancestors)
{
    *ancestors = (struct admission_ancestors){0};
    uint32_t end = 0;
    for (uint32_t i = 0; i < count; i++) {
        PPN_ASSERT(parents[i] < log->count);
        uint32_t base = log->items[parents[i]].ancestors.base;
        ancestors->base = base > ancestors->base ? base : ancestors->base;
        end = parents[i] + 1 > end ? parents[i] + 1 : end;
    }
    if (end <= ancestors->base)
        return;
    uint32_t words = (end - ancestors->base + 63) / 64;
    uint64_t *bits = admission_take(words, sizeof *bits);
    for (uint32_t i = 0; i < count; i++) {
        const struct admission_ancestors *from = &log->items[parents[i]].ancestors;
        uint32_t skip = (ancestors->base - from->base) / 64;
        for (uint32_t w = skip; w < from->words; w++)
            bits[w - skip] |= from->bits[w];
        if (parents[i] >= ancestors->base) {
            uint32_t at = parents[i] - ancestors->base;
            bits[at / 64] |= 1ull << (at % 64);
        }
    }
    uint32_t full = 0;
    while (full < words && bits[full] == UINT64_MAX)
        full++;
    memmove(bits, bits + full, (words - full) * sizeof *bits);
    ancestors->base += 64 * full;
    ancestors->words = words - full;
    ancestors->bits = bits;
    if (ancestors->words == 0) {
        free(bits);
        ancestors->bits = NULL;
    }
}

void admission_ancestors_free(struct admission_ancestors *ancestors)
{
    free(ancestors->bits);
    *ancestors = (struct admission_ancestors){0};
}
