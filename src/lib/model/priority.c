// SPDX-License-Identifier: ISC
#include "lib/model/priority.h"

#include <stdlib.h>
#include <string.h>

struct ppn_claim ppn_claim_of(const struct ppn_request_id *id, const struct ppn_demand *demand,
                              bool automatic)
{
    return (struct ppn_claim){.priority = demand->priority,
                              .automatic = automatic,
                              .memory_bytes = demand->memory_bytes,
                              .id = *id};
}

int ppn_claim_compare(const struct ppn_claim *a, const struct ppn_claim *b)
{
    if (a->priority != b->priority)
        return a->priority > b->priority ? -1 : 1;
    if (a->automatic != b->automatic)
        return a->automatic ? -1 : 1;
    if (a->memory_bytes != b->memory_bytes)
        return a->memory_bytes < b->memory_bytes ? -1 : 1;

    return memcmp(&a->id, &b->id, sizeof(a->id)); /* an id begins with the time of its creation */
}

static int compare(const void *a, const void *b)
{
    return ppn_claim_compare(a, b);
}

uint64_t ppn_claims_grant(struct ppn_claim *claims, size_t count, uint64_t free_bytes)
{
    uint64_t taken = 0;

    qsort(claims, count, sizeof(*claims), compare);
    for (size_t i = 0; i < count; i++)
        if (claims[i].need_bytes <= free_bytes - taken)
            taken += claims[i].need_bytes;
    return taken;
}
