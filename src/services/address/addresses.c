// SPDX-License-Identifier: ISC
#include "services/address/addresses.h"

#include <stdlib.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_poll.h"
#include "services/address/assigned.h"
#include "services/address/core/search.h"
#include "services/address/lan.h"
#include "services/address/neighbours.h"

enum {
    TICK_S = 3,
    LOOK_UP_S = 30,
    LOOKUPS_MAX = OS_WORKER_THREADS_MAX,
    LOOKUPS_FOR_RELAYS = 2, /* how many of the lookups are reserved for relays */
    TEST_OPEN_S = 60,
    TEST_CLOSED_S = 10,
    OUTDATED_S = 15 /* time for a member's new profile to arrive */
};

struct tracked {
    struct node_addresses *addresses;
    struct ppn_node_id id;
    struct address_search search;
    struct ppn_instant look_up_at[SEARCH_HINTS];
    bool resolving;
    enum search_hint resolving_hint;
    struct ppn_instant outdated_at;

    struct port_test test;
    struct ppn_instant test_at;
    bool tested; /* `closed` is known */
    /* the ports that failed the last test, and those that failed the last two */
    uint32_t missed, closed;
};

struct node_addresses {
    const struct node_flows *flows;
    struct node_shared_watch watch;
    struct os_timer timer;
    struct address_own own;
    struct address_lan lan;
    struct address_neighbours neighbours;
    bool settings_changed;
    /* Opened at the first lookup. It is separate from the pool's worker, where a slow DNS lookup
     * would delay disk writes. */
    struct os_worker *resolver;
    uint32_t lookups;
    uint32_t count;
    struct tracked *list[NODE_ADDRESSES_MAX];
};

static struct tracked *find(const struct node_addresses *addresses, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < addresses->count; i++) {
        if (ppn_node_id_equal(&addresses->list[i]->id, id))
            return addresses->list[i];
    }
    return NULL;
}

static void on_tested(void *context)
{
    struct tracked *member = context;
    node_addresses_tested(member->addresses, &member->test);
}

/* Returns NULL for this machine itself, or if the table is full. */
static struct tracked *track(struct node_addresses *addresses, const struct ppn_node_id *id)
{
    struct tracked *member = find(addresses, id);
    if (member != NULL || addresses->count == NODE_ADDRESSES_MAX ||
        ppn_node_id_equal(id, &addresses->flows->pool->identity.id))
        return member;

    member = malloc(sizeof(*member));
    if (member == NULL)
        return NULL;
    *member = (struct tracked){
        .addresses = addresses,
        .id = *id,
        .outdated_at = PPN_NEVER,
        .test = {.flows = addresses->flows, .member = *id, .context = member, .done = on_tested}};
    addresses->list[addresses->count++] = member;
    return member;
}

static void forget(struct node_addresses *addresses, uint32_t index)
{
    port_test_stop(&addresses->list[index]->test);
    free(addresses->list[index]);
    addresses->list[index] = addresses->list[--addresses->count];
}

/* Returns the member's profile without the public addresses of its interfaces. Relaying uses only
 * the advertised addresses, so an interface's address may still be needed as a lead. */
static struct ppn_profile profile_of(const struct node_flows *flows, const struct ppn_node_id *id)
{
    struct ppn_profile profile = address_profile(flows->pool, id);
    struct ppn_endpoint advertised = address_public(&profile);
    for (uint32_t i = profile.candidate_count; advertised.port != 0 && i-- > 0;) {
        struct ppn_candidate *own = &profile.candidates[i];
        if (own->kind == PPN_ENDPOINT_LAN && path_endpoint_of(own, false).class == PATH_PUBLIC &&
            os_endpoint_is_ipv4(&own->endpoint) == os_endpoint_is_ipv4(&advertised))
            *own = profile.candidates[--profile.candidate_count];
    }
    return profile;
}

static struct search_contact contact_with(const struct node_flows *flows,
                                          const struct ppn_node_id *id)
{
    const struct path *core = node_mesh_core(flows->mesh, id);
    const struct path_candidate *used = node_mesh_proven_path(flows->mesh, id);
    if (core == NULL)
        return (struct search_contact){.reached = node_member_alive(flows->pool, id)};
    if (used == NULL || used->class >= PATH_RELAY)
        return (struct search_contact){.reached = used != NULL && used->class == PATH_TCP};

    /* A server may have a second address. The advertised one counts as working if its last ping was
     * answered. */
    struct ppn_profile profile = profile_of(flows, id);
    struct ppn_endpoint advertised = address_public(&profile);
    for (size_t i = 0; !address_is_named(&profile, &used->endpoint) && i < core->candidate_count;
         i++) {
        const struct path_candidate *other = &core->candidates[i];
        if ((other->outcomes & 1) != 0 && ppn_endpoint_equal(&other->endpoint, &advertised))
            used = other;
    }
    return (struct search_contact){.reached = true, .at = used->endpoint};
}

/* ---- the search ---- */

static void on_resolved(void *context, enum ppn_error error, const struct ppn_endpoint *endpoints,
                        uint32_t count)
{
    struct tracked *member = context;
    struct node_addresses *addresses = member->addresses;
    addresses->lookups--;
    member->resolving = false;
    member->look_up_at[member->resolving_hint] =
        ppn_after(os_now(addresses->flows->pool->loop), ppn_seconds(LOOK_UP_S));

    _Static_assert((int)OS_RESOLVED_MAX <= (int)SEARCH_RECORDS, "every record is tried");
    if (error == PPN_OK)
        address_search_hint(&member->search, member->resolving_hint, endpoints, count);
    os_timer_after(&addresses->timer, ppn_ms(0));
}

static void resolve_name(struct tracked *member, const struct ppn_profile *profile,
                         enum search_hint hint, const struct node_host *host)
{
    struct node_addresses *addresses = member->addresses;
    struct os_loop *loop = addresses->flows->pool->loop;
    struct ppn_endpoint endpoint = {.port = 0};
    if (host->host[0] == '\0' || address_literal(host, &endpoint)) {
        address_search_hint(&member->search, hint, &endpoint, endpoint.port != 0);
        return;
    }

    uint32_t limit = LOOKUPS_MAX - (profile->relay_port != 0 ? 0 : LOOKUPS_FOR_RELAYS);
    if (member->resolving || addresses->lookups >= limit ||
        !ppn_due(member->look_up_at[hint], os_now(loop)))
        return;
    if (addresses->resolver == NULL &&
        os_worker_open(loop, LOOKUPS_MAX, &addresses->resolver, NULL) != PPN_OK)
        return;

    member->resolving_hint = hint;
    member->resolving =
        os_resolve(addresses->resolver, host->host, host->port, on_resolved, member) == PPN_OK;
    addresses->lookups += member->resolving;
}

static void gather_hints(struct tracked *member, const struct ppn_profile *profile)
{
    uint16_t port = address_public(profile).port;
    struct node_host host = {.port = port != 0 ? port : PPN_PORT_PUBLIC};
    (void)ppn_text_copy(host.host, sizeof(host.host), profile->dns_name);
    resolve_name(member, profile, SEARCH_DNS, &host);

    if (address_assigned(member->addresses->flows->shared, &member->id, &host) == 0)
        host.host[0] = '\0';
    resolve_name(member, profile, SEARCH_ASSIGNED, &host);
}

static void search(struct tracked *member, const struct ppn_profile *profile)
{
    const struct node_flows *flows = member->addresses->flows;
    struct search_contact contact = contact_with(flows, &member->id);
    struct ppn_instant now = os_now(flows->pool->loop);
    if (!contact.reached || (contact.at.port != 0 && !address_is_named(profile, &contact.at)))
        gather_hints(member, profile);
    address_search_step(&member->search, now, profile, &contact);
    node_mesh_lead(flows->mesh, &member->id, &member->search.lead);

    /* A machine that advertises a name corrects its profile at its own next lookup. */
    bool outdated = contact.reached && address_search_public_lead(&member->search).port != 0 &&
                    address_public(profile).port != 0 && profile->dns_name[0] == '\0';
    member->outdated_at =
        outdated ? ppn_earlier(member->outdated_at, ppn_after(now, ppn_seconds(OUTDATED_S)))
                 : PPN_NEVER;
}

static void add_hint(struct node_addresses *addresses, const struct ppn_node_id *id,
                     enum search_hint hint, const struct ppn_endpoint *endpoint)
{
    struct tracked *member = track(addresses, id);
    if (member == NULL || !node_mesh_dialable(addresses->flows->mesh, endpoint))
        return;

    address_search_hint(&member->search, hint, endpoint, 1);
    os_timer_after(&addresses->timer, ppn_ms(0));
}

static void on_found(void *context, const struct ppn_node_id *id, const struct ppn_endpoint *at)
{
    add_hint(context, id, SEARCH_LAN, at);
}

void node_addresses_suggest(struct node_addresses *addresses, const struct ppn_node_id *id,
                            const struct ppn_endpoint *endpoint)
{
    add_hint(addresses, id, SEARCH_LOCAL, endpoint);
}

struct ppn_endpoint node_addresses_current(const struct node_addresses *addresses,
                                           const struct ppn_node_id *id)
{
    const struct tracked *member = find(addresses, id);
    struct ppn_profile profile = profile_of(addresses->flows, id);
    struct search_contact contact = contact_with(addresses->flows, id);
    if (member != NULL && contact.reached && address_search_public_lead(&member->search).port != 0)
        return member->search.lead;

    /* This machine may have no IPv4, so an endpoint that works comes first. */
    return address_is_advertised(&profile, &contact.at) ? contact.at : address_public(&profile);
}

bool node_addresses_outdated(const struct node_addresses *addresses, const struct ppn_node_id *id)
{
    const struct tracked *member = find(addresses, id);
    return member != NULL && ppn_due(member->outdated_at, os_now(addresses->flows->pool->loop));
}

bool node_addresses_lost_on_lan(const struct node_addresses *addresses,
                                const struct ppn_node_id *id)
{
    const struct path *core = node_mesh_core(addresses->flows->mesh, id);
    if (core == NULL || path_state(core) != PATH_UNANSWERED)
        return false;

    for (size_t i = 0; i < core->candidate_count; i++) {
        if (core->candidates[i].bound)
            return false;
    }
    return address_neighbours_outdated(&addresses->neighbours, addresses->flows->pool, id);
}

/* ---- the ports of relays ---- */

/* Only a test from outside the relay's network passes through its firewall. */
static bool can_evaluate(const struct tracked *member, const struct ppn_endpoint *at)
{
    const struct node_flows *flows = member->addresses->flows;
    struct search_contact contact = contact_with(flows, &member->id);
    return at->port != 0 && contact.reached && !node_mesh_on_link(flows->mesh, at->address) &&
           (contact.at.port == 0 || ppn_endpoint_equal(&contact.at, at));
}

static void test_ports(struct tracked *member, const struct ppn_profile *profile)
{
    struct ppn_instant now = os_now(member->addresses->flows->pool->loop);
    struct ppn_endpoint at = node_addresses_current(member->addresses, &member->id);
    if (profile->relay_port == 0 || !can_evaluate(member, &at)) {
        port_test_stop(&member->test);
        member->tested = false;
        member->missed = 0;
        member->test_at = now;
    } else if (!member->test.running && ppn_due(member->test_at, now)) {
        port_test_start(&member->test, &at);
    }
}

void node_addresses_tested(struct node_addresses *addresses, const struct port_test *test)
{
    struct tracked *member = find(addresses, &test->member);
    if (member == NULL)
        return;

    /* If no port answers, the machine is off or elsewhere, which says nothing about a firewall. */
    uint32_t missed = test->tested & ~test->open;
    member->test_at = ppn_after(os_now(addresses->flows->pool->loop),
                                ppn_seconds(missed != 0 ? TEST_CLOSED_S : TEST_OPEN_S));
    if (test->open == 0 || !can_evaluate(member, &test->at))
        return;

    member->closed = missed & member->missed;
    member->missed = missed;
    member->tested = member->tested || member->closed == missed;
    os_timer_after(&addresses->timer, ppn_ms(0));
}

/* A profile has space for only one port report, so a relay with closed ports takes priority. */
static void publish_report(const struct node_addresses *addresses)
{
    struct node_pool *pool = addresses->flows->pool;
    uint32_t report = 0;
    for (uint32_t i = 0; i < addresses->count; i++) {
        const struct tracked *member = addresses->list[i];
        if (member->tested && (report == 0 || member->closed != 0))
            report = address_report(&member->id, member->closed);
    }
    if (report == pool->profile.port_report)
        return;

    pool->profile.port_report = report;
    node_tell_self(pool);
    node_tell_alarms(pool);
}

uint32_t node_addresses_blocked(const struct node_addresses *addresses,
                                const struct ppn_node_id *relay)
{
    const struct node_flows *flows = addresses->flows;
    const struct tracked *own = find(addresses, relay);
    bool tested = own != NULL && own->tested;
    uint32_t blocked = tested ? own->closed : ADDRESS_ALL, closed = 0;

    struct node_member other;
    for (uint32_t cursor = 0; blocked != 0 && node_member_next(flows->pool, &cursor, &other);) {
        if (node_member_alive(flows->pool, &other.id) &&
            node_shared_trusted(flows->pool, &other.id) &&
            address_report_read(profile_of(flows, &other.id).port_report, relay, &closed)) {
            tested = true;
            blocked &= closed;
        }
    }
    return tested ? blocked : 0;
}

/* ---- the timer ---- */

static void update_list(struct node_addresses *addresses)
{
    const struct node_flows *flows = addresses->flows;
    struct node_member member;
    struct node_host host;
    for (uint32_t i = addresses->count; i-- > 0;) {
        if (!addresses->list[i]->resolving &&
            !node_member_by_id(flows->pool, &addresses->list[i]->id, &member))
            forget(addresses, i);
    }

    for (uint32_t cursor = 0; node_member_next(flows->pool, &cursor, &member);) {
        struct ppn_profile profile = profile_of(flows, &member.id);
        if (profile.relay_port != 0 || profile.dns_name[0] != '\0' ||
            (addresses->settings_changed &&
             address_assigned(flows->shared, &member.id, &host) != 0))
            (void)track(addresses, &member.id);
    }
    addresses->settings_changed = false;
}

static void on_tick(void *context)
{
    struct node_addresses *addresses = context;
    os_timer_poll(&addresses->timer, ppn_seconds(TICK_S));
    if (addresses->flows->pool->gossip == NULL)
        return;

    update_list(addresses);
    for (uint32_t i = 0; i < addresses->count; i++) {
        struct ppn_profile profile = profile_of(addresses->flows, &addresses->list[i]->id);
        search(addresses->list[i], &profile);
        test_ports(addresses->list[i], &profile);
    }
    publish_report(addresses);
    address_neighbours_update(&addresses->neighbours, addresses->flows);
    address_lan_tick(&addresses->lan);
}

static void on_settings(void *context)
{
    struct node_addresses *addresses = context;
    addresses->settings_changed = true;
    address_own_follow(&addresses->own, addresses->flows);
}

struct node_addresses *node_addresses_open(const struct node_flows *flows)
{
    struct node_addresses *addresses = calloc(1, sizeof(*addresses));
    if (addresses == NULL)
        return NULL;

    addresses->flows = flows;
    addresses->watch = (struct node_shared_watch){.changed = on_settings, .context = addresses};
    node_shared_watch(flows->shared, &addresses->watch);
    address_own_load(&addresses->own, flows->pool);
    address_neighbours_load(&addresses->neighbours, flows->pool);
    on_settings(addresses);

    addresses->lan = (struct address_lan){.flows = flows, .context = addresses, .found = on_found};
    address_lan_start(&addresses->lan);

    os_timer_init(&addresses->timer, flows->pool->loop, on_tick, addresses);
    os_timer_after(&addresses->timer, ppn_seconds(TICK_S));
    return addresses;
}

void node_addresses_close(struct node_addresses *addresses)
{
    if (addresses == NULL)
        return;

    node_shared_unwatch(addresses->flows->shared, &addresses->watch);
    address_lan_stop(&addresses->lan);
    if (addresses->resolver != NULL)
        os_worker_close(addresses->resolver);
    os_timer_stop(&addresses->timer);
    while (addresses->count > 0)
        forget(addresses, 0);
    free(addresses);
}
