// SPDX-License-Identifier: ISC
#include "placement/placement.h"

#include <stdlib.h>

#include "lib/base/assert.h"
#include "lib/base/hash.h"

enum {
    SLOTS_MAX = 64,   /* room for more VMs than this does not raise the weight */
    IMAGE_WEIGHT = 3, /* for a node that has the image: fetching is the slowest step */
    LOG_BITS = 24,    /* fraction bits of the logarithm */
    DRAW_SHIFT = 54
};

/* The largest weight, shifted, fits 64 bits. */
_Static_assert((UINT64_C(1) * SLOTS_MAX * IMAGE_WEIGHT) < (UINT64_C(1) << (64 - DRAW_SHIFT)),
               "the draw must not overflow");

/* -log2(u / 2^64) with LOG_BITS fraction bits, at least 1, for u > 0. The fraction comes bit by bit
 * from squaring the mantissa: integers only, so the same everywhere. */
static uint64_t minus_log2(uint64_t u)
{
    unsigned leading = (unsigned)__builtin_clzll(u);
    uint64_t mantissa = (u << leading) >> 32; /* 1.31 bits, in [1, 2) */
    uint64_t fraction = 0;
    for (int bit = 0; bit < LOG_BITS; bit++) {
        mantissa = (mantissa * mantissa) >> 31;
        fraction <<= 1;
        if (mantissa >> 32) {
            fraction |= 1;
            mantissa >>= 1;
        }
    }
    uint64_t log = (((uint64_t)leading + 1) << LOG_BITS) - fraction;
    return log ? log : 1;
}

/* Do not change the hash key: the ranking depends on it. */
static uint64_t rendezvous(uint64_t seed, const struct ppn_node_id *node)
{
    struct ppn_hash_key key = {seed, 0x70706e2d706c6163};
    uint64_t u = ppn_hash64(key, ppn_slice(node->bytes, sizeof(node->bytes)));
    return u ? u : 1;
}

/* How many more VMs of this size the node could take. */
static uint32_t slots(const struct placement_verdict *verdict, const struct ppn_demand *demand)
{
    uint64_t fits = SLOTS_MAX;
    uint64_t by_memory = verdict->memory_free_bytes / verdict->memory_need_bytes;
    if (by_memory < fits)
        fits = by_memory;
    if (demand->vcpus && verdict->vcpus_free / demand->vcpus < fits)
        fits = verdict->vcpus_free / demand->vcpus;
    if (verdict->disk_need_bytes && verdict->disk_free_bytes / verdict->disk_need_bytes < fits)
        fits = verdict->disk_free_bytes / verdict->disk_need_bytes;
    return fits ? (uint32_t)fits : 1;
}

static uint64_t draw(const struct placement_row *row, const struct placement_request *request)
{
    uint64_t weight = slots(&row->verdict, request->demand);
    if (row->verdict.image_present)
        weight *= IMAGE_WEIGHT;
    return (weight << DRAW_SHIFT) / minus_log2(rendezvous(request->seed, &row->node->id));
}

static int compare_rows(const void *left, const void *right)
{
    const struct placement_row *a = left, *b = right;
    bool a_fits = a->verdict.reason == PLACEMENT_FITS, b_fits = b->verdict.reason == PLACEMENT_FITS;
    if (a_fits != b_fits)
        return a_fits ? -1 : 1;
    if (a_fits && a->verdict.class != b->verdict.class)
        return a->verdict.class > b->verdict.class ? -1 : 1;
    if (a_fits && a->draw != b->draw)
        return a->draw > b->draw ? -1 : 1;
    if (a->verdict.reason != b->verdict.reason)
        return a->verdict.reason > b->verdict.reason ? -1 : 1; /* nearest to fitting first */
    if (a->verdict.memory_free_bytes != b->verdict.memory_free_bytes)
        return a->verdict.memory_free_bytes > b->verdict.memory_free_bytes ? -1 : 1;
    return ppn_node_id_compare(&a->node->id, &b->node->id);
}

size_t placement_rank(const struct placement_node *nodes, size_t count,
                      const struct placement_request *request, struct placement_row *rows)
{
    size_t fitting = 0;
    PPN_ASSERT(count <= PPN_MEMBERS_MAX);
    for (size_t i = 0; i < count; i++) {
        rows[i] = (struct placement_row){.node = &nodes[i]};
        if (placement_fit(&nodes[i], request, &rows[i].verdict) == PLACEMENT_FITS) {
            rows[i].draw = draw(&rows[i], request);
            fitting++;
        }
    }
    if (count > 1)
        qsort(rows, count, sizeof(*rows), compare_rows);
    PPN_ASSERT(fitting == 0 || rows[0].verdict.reason == PLACEMENT_FITS);
    return fitting;
}
