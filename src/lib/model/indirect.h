// SPDX-License-Identifier: ISC
#pragma once

/* The set of members that a node does not reach directly. It must fit into the load, so it names a
 * member by the first two bytes of its id. It may therefore contain more members than were added,
 * but never fewer. */

#include "lib/base/id.h"
#include "lib/model/facts.h"

static inline uint16_t ppn_indirect_tag(const struct ppn_node_id *id)
{
    return (uint16_t)(id->bytes[0] << 8 | id->bytes[1]);
}

static inline bool ppn_indirect_any(const struct ppn_indirect *set)
{
    return set->all || set->count > 0;
}

static inline bool ppn_indirect_has(const struct ppn_indirect *set, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < set->count; i++)
        if (set->tags[i] == ppn_indirect_tag(id))
            return true;
    return set->all;
}

static inline void ppn_indirect_add(struct ppn_indirect *set, const struct ppn_node_id *id)
{
    if (set->count == PPN_INDIRECT_MAX)
        *set = (struct ppn_indirect){.all = true};
    else if (!set->all)
        set->tags[set->count++] = ppn_indirect_tag(id);
}
