// SPDX-License-Identifier: ISC
#include "node/reach/answering.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/pool/rented.h"
#include "node/vms/vm_owner.h"

struct node_lan node_publication_lan(const struct ppn_publication *publication)
{
    struct node_lan lan = {.bits = publication->address_bits};
    memcpy(lan.address, publication->address, sizeof(lan.address));
    return lan;
}

bool node_publication_sound(const struct ppn_publication *publication)
{
    struct node_lan lan = node_publication_lan(publication);
    return ppn_node_id_is_zero(&publication->node)
               ? node_lan_has(&lan, lan.address)
               : ppn_address_is_zero(lan.address) && lan.bits == 0;
}

/* Only guests of the pool: no port of a machine, and nothing in its LAN. */
static bool leads_to_guest(const struct node_pool *pool, const struct ppn_publication *publication)
{
    uint8_t range4[16], range4_bits, network6[16];
    const uint8_t *ipv4 = publication->ipv4, *ipv6 = publication->ipv6;
    node_guest_ranges(pool, range4, &range4_bits, network6);
    bool inside4 = ppn_address_is_ipv4(ipv4) && ipv4[15] > 1;
    for (uint32_t bit = 0; inside4 && bit < range4_bits; bit++)
        inside4 = ((ipv4[12 + bit / 8] ^ range4[12 + bit / 8]) & 0x80U >> bit % 8) == 0;
    return (inside4 || ppn_address_is_zero(ipv4)) && memcmp(ipv6, network6, 6) == 0;
}

bool node_publication_counts(const struct node_pool *pool,
                             const struct ppn_publication *publication,
                             const struct ppn_node_id *node)
{
    struct node_member signer;
    return leads_to_guest(pool, publication) &&
           (node_member_was(pool, node, &publication->signer) ||
            (node_member_now(pool, &publication->signer, &signer) &&
             (signer.rights & PPN_RIGHT_OPERATE) != 0));
}

bool node_domain_is_reserved(const char *domain)
{
    const char *last = strrchr(domain, '.');
    return last != NULL && strcmp(last, ".ppn") == 0;
}

bool node_publication_is_named(const struct node_pool *pool,
                               const struct ppn_publication *publication)
{
    struct node_member signer;
    return ppn_publication_is_internal(publication) &&
           !node_domain_is_reserved(publication->domain) &&
           node_member_now(pool, &publication->signer, &signer) &&
           (signer.rights & PPN_RIGHT_OPERATE) != 0;
}

bool node_router_closes(const struct node_pool *pool, const struct ppn_node_id *member)
{
    return ppn_router_closes(node_load_by_id(pool, member).router);
}

/* Such a machine's ports are meant for the internet, and its provider may replace its router. */
static bool is_hosted(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct ppn_profile profile;
    return node_profile_by_id(pool, id, &profile) && profile.cloud[0] != '\0';
}

/* For a publication on one machine. A domain is public wherever that machine is. */
static bool is_closed_on(const struct node_pool *pool, const struct ppn_publication *publication,
                         const struct ppn_node_id *id)
{
    return publication->domain[0] == '\0' && node_router_closes(pool, id) && !is_hosted(pool, id);
}

/* Whether the member is alive, in that LAN, behind a known router, and not rented. */
static bool can_answer(const struct node_pool *pool, const struct ppn_publication *publication,
                       const struct node_member *member, const struct ppn_profile *host)
{
    struct ppn_profile profile;
    struct node_lan lan = node_publication_lan(publication);
    bool self = ppn_node_id_equal(&member->id, &pool->identity.id);
    return (member->rights & PPN_RIGHT_RENTED) == 0 &&
           (self || node_member_alive(pool, &member->id)) &&
           !node_router_closes(pool, &member->id) &&
           node_publication_counts(pool, publication, &member->id) &&
           node_profile_by_id(pool, &member->id, &profile) && node_lan_in(&lan, &profile, host);
}

static bool is_own_in(const struct node_pool *pool, const struct node_lan *lan,
                      const struct ppn_node_id *id, struct ppn_profile *profile)
{
    return node_member_is_own(pool, id) && !node_router_closes(pool, id) &&
           node_profile_by_id(pool, id, profile) &&
           node_lan_in(lan, profile, profile);
}

/* Many homes have the same prefix. So if the owner's machines have it in several places, only the
 * signer can tell which one was meant. */
bool node_publication_place(const struct node_pool *pool, const struct ppn_publication *publication,
                            const struct ppn_node_id *host, struct ppn_profile *place)
{
    struct node_lan lan = node_publication_lan(publication);
    struct ppn_profile profile;
    struct node_member member;
    uint32_t cursor = 0;
    bool found = false;
    if (is_own_in(pool, &lan, host, place) || is_own_in(pool, &lan, &publication->signer, place))
        return true;
    while (node_member_next(pool, &cursor, &member)) {
        if (!is_own_in(pool, &lan, &member.id, &profile))
            continue;
        if (found && !node_lan_in(&lan, &profile, place))
            return false;
        if (!found || node_lan_is_placed(&lan, &profile))
            *place = profile;
        found = true;
    }
    return found;
}

bool node_publication_answering(const struct node_pool *pool,
                                const struct ppn_publication *publication,
                                const struct ppn_node_id *host, struct node_member *found)
{
    struct ppn_profile profile;
    struct node_member member;
    struct node_lan lan = node_publication_lan(publication);
    uint64_t lowest = 0;
    uint32_t cursor = 0;
    bool any = false;
    if (!node_publication_sound(publication))
        return false;
    if (ppn_address_is_zero(publication->address))
        return node_member_now(pool, &publication->node, found) &&
               node_publication_counts(pool, publication, &found->id) &&
               !is_closed_on(pool, publication, &found->id);
    /* The port stays in the office when a laptop takes the VM away. */
    bool moved = node_owner_of(pool, &publication->vm) != NULL || node_router_closes(pool, host);
    if (moved ? !node_publication_place(pool, publication, host, &profile)
              : !node_profile_by_id(pool, host, &profile))
        return false;
    while (node_member_next(pool, &cursor, &member)) {
        uint64_t rank = node_lan_rank(&lan, &member.id);
        if ((any && rank >= lowest) || !can_answer(pool, publication, &member, &profile))
            continue;
        lowest = rank;
        *found = member;
        any = true;
    }
    return any;
}

bool node_publication_withheld(const struct node_pool *pool,
                               const struct ppn_publication *publication,
                               const struct ppn_node_id *host, struct node_member *found)
{
    struct node_lan lan = node_publication_lan(publication);
    struct ppn_profile profile;
    if (ppn_address_is_zero(publication->address))
        return node_member_now(pool, &publication->node, found) &&
               is_closed_on(pool, publication, &found->id);
    if (node_router_closes(pool, host))
        return node_member_by_id(pool, host, found);

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, found);) {
        if (node_router_closes(pool, &found->id) &&
            node_profile_by_id(pool, &found->id, &profile) && node_lan_in(&lan, &profile, &profile))
            return true;
    }
    return false;
}
