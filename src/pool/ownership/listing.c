// SPDX-License-Identifier: ISC
#include "pool/ownership/listing.h"

/* A VM with a trusted owner ranks highest, in a search by name or by id. In a search by name, a
 * rented machine ranks lower, because it can list a VM that was removed long ago. */
static uint32_t rank_of(const struct ownership_listing *listing, bool by_name)
{
    if (!listing->trusted)
        return 0;
    return by_name && listing->rented ? 1 : 2;
}

enum pick { OLD, NEW, UNCLEAR };

/* Chooses between two listings of equal rank. */
static enum pick pick(const struct ownership_listing *old, const struct ownership_listing *new,
                      bool for_person)
{
    if (!ppn_request_id_equal(&old->vm, &new->vm) || old->trashed)
        return UNCLEAR;
    if (old->unclaimed != new->unclaimed)
        return old->unclaimed == for_person ? OLD : NEW;
    if (old->recorded != new->recorded)
        return old->recorded ? OLD : NEW;
    if (ppn_node_id_equal(&old->owner, &new->owner) && old->attempt != new->attempt)
        return old->attempt > new->attempt ? OLD : NEW;
    if (old->here || new->here)
        return old->here ? OLD : NEW;
    if (old->alive != new->alive && old->trusted)
        return old->alive ? OLD : NEW;
    return UNCLEAR;
}

bool ownership_choose(struct ownership_choice *choice, const struct ownership_listing *listing)
{
    uint32_t rank = rank_of(listing, choice->by_name);
    uint32_t best = rank_of(&choice->best, choice->by_name);
    if (choice->count > 0 && rank < best)
        return false;
    enum pick picked = NEW;
    if (choice->count == 0 || rank > best)
        choice->count = 1;
    else
        picked = pick(&choice->best, listing, choice->for_person);
    choice->count += picked == UNCLEAR;
    if (picked == NEW)
        choice->best = *listing;
    return picked == NEW;
}

enum ownership_witness ownership_witness(const struct ownership_listing *listing,
                                         const struct ownership_listing *other)
{
    if (!ppn_request_id_equal(&listing->vm, &other->vm) || listing->trashed || other->trashed ||
        other->unclaimed || listing->recorded || (!other->here && !other->alive))
        return OWNERSHIP_SILENT;
    return ppn_node_id_equal(&listing->owner, &other->owner) ? OWNERSHIP_AGREES
                                                             : OWNERSHIP_CONTRADICTS;
}
