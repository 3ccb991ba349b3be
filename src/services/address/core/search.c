// SPDX-License-Identifier: ISC
#include "services/address/core/search.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"

static const struct ppn_endpoint none = {.port = 0};

bool address_is_advertised(const struct ppn_profile *profile, const struct ppn_endpoint *endpoint)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        if (profile->candidates[i].kind == PPN_ENDPOINT_PUBLIC &&
            ppn_endpoint_equal(&profile->candidates[i].endpoint, endpoint))
            return true;
    }
    return false;
}

bool address_is_named(const struct ppn_profile *profile, const struct ppn_endpoint *endpoint)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        if (ppn_endpoint_equal(&profile->candidates[i].endpoint, endpoint))
            return true;
    }
    return false;
}

const struct ppn_endpoint *address_seen_as(const struct ppn_profile *profile,
                                           const uint8_t source[static 16])
{
    bool ipv4 = ppn_address_is_ipv4(source);
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        const struct ppn_endpoint *own = &profile->candidates[i].endpoint;
        if (ppn_address_is_ipv4(own->address) == ipv4 &&
            memcmp(own->address, source, ipv4 ? 16 : 8) == 0)
            return own;
    }
    return NULL;
}

struct ppn_endpoint address_public(const struct ppn_profile *profile)
{
    struct ppn_endpoint first = none;
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        const struct ppn_candidate *candidate = &profile->candidates[i];
        if (candidate->kind != PPN_ENDPOINT_PUBLIC)
            continue;
        if (ppn_address_is_ipv4(candidate->endpoint.address))
            return candidate->endpoint;
        if (first.port == 0)
            first = candidate->endpoint;
    }
    return first;
}

static bool contains(const struct ppn_endpoint *list, uint32_t count,
                     const struct ppn_endpoint *endpoint)
{
    for (uint32_t i = 0; i < count; i++) {
        if (ppn_endpoint_equal(&list[i], endpoint))
            return true;
    }
    return false;
}

/* Known endpoints keep their slots, because DNS servers shuffle their answers. */
void address_search_hint(struct address_search *search, enum search_hint hint,
                         const struct ppn_endpoint *endpoints, uint32_t count)
{
    const uint32_t first = (uint32_t)hint * SEARCH_RECORDS;
    struct ppn_endpoint *slots = search->hints + first;
    PPN_ASSERT(count <= SEARCH_RECORDS);

    for (uint32_t slot = 0; slot < SEARCH_RECORDS; slot++) {
        if (!contains(endpoints, count, &slots[slot]))
            slots[slot] = none;
    }

    for (uint32_t i = 0, slot = 0, added = 0; i < count; i++) {
        if (contains(slots, SEARCH_RECORDS, &endpoints[i]))
            continue;
        while (slots[slot].port != 0)
            slot++;
        slots[slot] = endpoints[i];

        if (added++ == 0) {
            search->turn = first + slot;
            search->turn_at = (struct ppn_instant){0};
        }
    }
}

static struct ppn_endpoint take_turn(struct address_search *search,
                                     const struct ppn_profile *profile)
{
    for (uint32_t tried = 0; tried <= SEARCH_SLOTS; tried++) {
        uint32_t turn = search->turn;
        search->turn = (turn + 1) % (SEARCH_SLOTS + 1);

        /* A lead only ever displaces a public endpoint, so a profile without one needs no turn of
         * its own. */
        if (turn == SEARCH_SLOTS && address_public(profile).port != 0)
            return none;
        if (turn < SEARCH_SLOTS && search->hints[turn].port != 0 &&
            !address_is_named(profile, &search->hints[turn]))
            return search->hints[turn];
    }
    return none;
}

void address_search_step(struct address_search *search, struct ppn_instant now,
                         const struct ppn_profile *profile, const struct search_contact *contact)
{
    if (contact->reached) {
        bool elsewhere = contact->at.port != 0 && !ppn_endpoint_equal(&contact->at, &search->lead);
        if (elsewhere || address_is_named(profile, &search->lead))
            search->lead = none;

        /* WireGuard may have found the endpoint first. Relaying still needs it as the lead. */
        if (contact->at.port != 0 && contains(search->hints, SEARCH_SLOTS, &contact->at) &&
            !address_is_named(profile, &contact->at))
            search->lead = contact->at;

        if (search->lead.port == 0)
            address_search_hint(search, SEARCH_LAN, NULL, 0);
    } else if (ppn_due(search->turn_at, now)) {
        search->lead = take_turn(search, profile);
        search->turn_at = ppn_after(now, ppn_seconds(SEARCH_TURN_S));
    }
}

struct ppn_endpoint address_search_public_lead(const struct address_search *search)
{
    const struct ppn_endpoint *found = search->hints + (size_t)SEARCH_LAN * SEARCH_RECORDS;
    return contains(found, SEARCH_RECORDS, &search->lead) ? none : search->lead;
}
