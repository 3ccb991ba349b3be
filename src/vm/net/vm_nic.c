// SPDX-License-Identifier: ISC
#include "vm/net/vm_nic.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/hash.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/retry.h"
#include "lib/os/os_child.h"
#include "lib/os/os_net.h"
#include "lib/os/os_nft_table.h"
#include "lib/os/os_process.h"
#include "lib/os/os_random.h"
#include "vm/net/vm_filter_rules.h"
#include "vm/net/vm_forward6.h"
#include "vm/net/vm_lan.h"
#include "vm/net/vm_lan_problem.h"
#include "vm/net/vm_lan_watch.h"
#include "vm/net/vm_nic_forward.h"
#include "vm/net/vm_nic_rules.h"
#include "vm/net/vm_router.h"
#include "vm/net/vm_tap.h"

enum {
    NFT_TIMEOUT_S = 120,
    LOOK_DELAY_MS = 1000,  /* others change their rules in many steps */
    ROUTER_POLL_MS = 1000, /* no event reports a new MAC address of the router */
    POLLS_PER_RENEWAL = VM_FILTER_RENEWAL_S * 1000 / ROUTER_POLL_MS,
    RULESET_MAX = 1024 * 1024, /* of all programs together; a longer one is not checked */
};

_Static_assert((int)VM_NIC_TEXT_MAX <= (int)OS_NFT_TEXT_MAX, "the largest pool fits");

struct vm_nic {
    struct os_loop *loop;
    os_fn *on_settled;
    void *context;
    struct os_closure begin;
    bool usable;   /* taps and rules can be made here */
    bool standing; /* the rules are in the kernel, whole; else every tap is down */
    bool told;     /* the result of the first load was reported */
    struct os_nft_table *rules;
    struct vm_uplinks given, held; /* in the rules written last; in the active rules */
    bool given6, held6;            /* the same for the rule that limits IPv6 forwarding */
    struct ppn_instant cut_at;
    struct ppn_mends tap_mends;
    struct os_timer mend;       /* delays the repair of taps that others change often */
    struct os_child *look;      /* lists everybody's rules, or adds some to Docker's */
    bool added;                 /* rules were added to Docker's chain and have not helped yet */
    struct os_timer look_again; /* after other programs changed their rules */
    struct ppn_mends looks;
    struct os_net_watch *watch;
    struct vm_address guests[PPN_VMS_MAX]; /* by slot */
    bool away[PPN_VMS_MAX];
    struct vm_address present[PPN_VMS_MAX]; /* the guests whose taps may be up */
    uint8_t own4[16];                       /* this machine among the guests; zero: none */
    bool ipv4_only[PPN_VMS_MAX];
    /* Closed ports: as set, in the rules written last, in the active rules. */
    bool closed[PPN_VMS_MAX], closed_given[PPN_VMS_MAX], closed_held[PPN_VMS_MAX];
    uint32_t command_gid;
    struct ppn_firewall firewalls[PPN_VMS_MAX];
    /* Filters: as wanted, in the rules written last, in the active rules. */
    struct vm_filter filters[PPN_VMS_MAX], filters_given[PPN_VMS_MAX], filters_held[PPN_VMS_MAX];
    bool narrowed[PPN_VMS_MAX]; /* the settings became stricter since ppn-node started */
    struct vm_pool_addresses pool_addresses;
    struct vm_router router;
    struct os_timer router_poll; /* runs while a guest has outbound rules */
    uint32_t router_polls;
    struct vm_links links;
    bool member;
    struct vm_pool pool;
    struct vm_block *machines; /* of the pool */
    struct vm_pair *pairs;
    uint32_t pair_count;
    struct vm_pair grants[VM_GRANTS_MAX];
    uint32_t grant_count;
    struct vm_block *regrouped;
    uint32_t regrouped_count;
    struct vm_crossings crossings;
    /* Hashes of the crossings: as set, in the rules written last, in the active rules. */
    uint64_t crossings_set, crossings_given, crossings_held;
    struct ppn_hash_key crossings_key;
    os_fn *on_loaded;
    void *loaded_context;
    struct vm_published *published;
    uint32_t published_count;
    struct vm_lan lan;
    char uplink[OS_INTERFACE_NAME_MAX + 1];
    char problem[PPN_FAILURE_TEXT_MAX];
    char forward_problem[PPN_FAILURE_TEXT_MAX]; /* another firewall blocks VMs */
};

/* Packets for VMs come in by the default route's interface and by the mesh, so these must
 * forward. */
static void forward_uplinks(struct vm_nic *nic)
{
    char lan[OS_INTERFACE_NAME_MAX + 1]; /* with a VPN, some traffic may still use the LAN */
    const char *const names[] = {nic->uplink, nic->pool.mesh, lan};
    os_net_default_interface(nic->uplink);
    os_net_lan_interface(lan);
    if (!nic->standing ||
        (!vm_taps_any() && !nic->pool.carries_devices && nic->published_count == 0)) {
        vm_uplinks_stop(NULL);
        vm_forward6_stop();
        return;
    }
    vm_uplinks_stop(&nic->held);
    for (uint32_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        /* Forward only where the rules protect the interface; they cover at most VM_UPLINKS_MAX. */
        if (vm_uplinks_have(&nic->held, names[i]) && os_net_interface_exists(names[i]))
            vm_uplink_forward(names[i]);
    for (uint32_t i = 0; nic->published_count > 0 && i < nic->held.count; i++)
        if (os_net_interface_exists(nic->held.names[i]))
            vm_uplink_forward(nic->held.names[i]);
    if (nic->held6)
        vm_forward6_start();
}

/* ---- the rules ---- */

/* Clients of published ports come in wherever this machine has an address. */
static void add_clients(struct vm_nic *nic)
{
    struct os_net_addresses addresses;
    if (nic->published_count == 0 || os_net_addresses(&addresses, NULL))
        return;
    for (uint32_t i = 0; i < addresses.count; i++) {
        const struct os_net_address *own = &addresses.list[i];
        if (!own->loopback && !own->link_local &&
            strncmp(own->interface, VM_TAP_PREFIX, strlen(VM_TAP_PREFIX)) != 0)
            vm_uplinks_add(&nic->given, own->interface);
    }
}

static size_t write_rules(void *context, char *text, size_t capacity)
{
    struct vm_nic *nic = context;
    char lan[OS_INTERFACE_NAME_MAX + 1];
    os_net_default_interface(nic->uplink);
    os_net_lan_interface(lan);
    vm_uplinks_read(nic->uplink, nic->pool.mesh, &nic->given);
    vm_uplinks_add(&nic->given, lan);
    add_clients(nic);
    nic->crossings_given = nic->crossings_set;
    nic->given6 = !vm_forward6_others();
    struct vm_rules rules = {.forwards6 = nic->given6,
                             .guests = nic->guests,
                             .command_gid = nic->command_gid,
                             .filters = nic->filters,
                             .lan = nic->router.route.interface,
                             .renewals = nic->router_polls / POLLS_PER_RENEWAL,
                             .pool_addresses = &nic->pool_addresses,
                             .pool = nic->member ? &nic->pool : NULL,
                             .pairs = nic->pairs,
                             .pair_count = nic->pair_count,
                             .grants = nic->grants,
                             .grant_count = nic->grant_count,
                             .regrouped = nic->regrouped,
                             .regrouped_count = nic->regrouped_count,
                             .crossings = &nic->crossings,
                             .uplinks = nic->given,
                             .published = nic->published,
                             .published_count = nic->published_count};
    memcpy(rules.ipv4_only, nic->ipv4_only, sizeof(rules.ipv4_only));
    memcpy(rules.closed, nic->closed, sizeof(rules.closed));
    memcpy(nic->closed_given, nic->closed, sizeof(nic->closed_given));
    memcpy(nic->filters_given, nic->filters, sizeof(nic->filters_given));
    return vm_nic_rules(&rules, text, capacity);
}

/* The input of the rules may have changed. */
static void update(struct vm_nic *nic)
{
    if (nic->rules)
        os_nft_table_update(nic->rules);
}

/* ---- the filters of guests ---- */

static bool has_tap(const struct vm_nic *nic, uint32_t slot)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    uint32_t indexes[PPN_VMS_MAX];
    vm_taps_indexes(indexes);
    return nic->usable && indexes[slot] != 0;
}

/* Whether the rules that are in the kernel, or on their way there, allow the guest too much. Until
 * the first load, the kernel has the rules of the previous ppn-node, which fit the stored settings
 * and the LAN of that time. */
static bool is_exposed(const struct vm_nic *nic, uint32_t slot)
{
    if (!nic->told)
        return nic->narrowed[slot] || nic->filters[slot].state == PPN_OUTBOUND_OTHER_LAN;
    return vm_filter_exceeds(&nic->filters_held[slot], &nic->filters[slot]) ||
           vm_filter_exceeds(&nic->filters_given[slot], &nic->filters[slot]);
}

/* Decides whether a guest's tap may be up, and takes it down if it is exposed. */
static void gate(struct vm_nic *nic, uint32_t slot)
{
    bool was_present = vm_address_set(&nic->present[slot]);
    bool exposed = is_exposed(nic, slot);

    nic->present[slot] = nic->away[slot] || exposed ? (struct vm_address){0} : nic->guests[slot];
    if (exposed && was_present && has_tap(nic, slot))
        vm_tap_cut(slot);
}

static void update_filters(struct vm_nic *nic)
{
    bool has_rules = false;

    vm_filters_decide(nic->firewalls, nic->router.name, &nic->pool_addresses, nic->filters);
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        bool was_present = vm_address_set(&nic->present[slot]);
        gate(nic, slot);
        /* No load follows if a restriction is lifted before it has reached the kernel. */
        if (!was_present && vm_address_set(&nic->present[slot]) && nic->standing &&
            has_tap(nic, slot))
            vm_tap_mend(slot, nic->present, nic->own4);
        has_rules |= nic->filters[slot].state != PPN_OUTBOUND_NONE;
    }

    if (has_rules && !os_timer_armed(&nic->router_poll))
        os_timer_after(&nic->router_poll, ppn_ms(ROUTER_POLL_MS));
    update(nic);
}

static void look_at_router(void *context)
{
    struct vm_nic *nic = context;

    if (vm_router_update(&nic->router))
        update_filters(nic);
}

static void poll_router(void *context)
{
    struct vm_nic *nic = context;

    look_at_router(nic);
    if (++nic->router_polls % POLLS_PER_RENEWAL == 0)
        update(nic);

    for (uint32_t slot = 0; slot < PPN_VMS_MAX && !os_timer_armed(&nic->router_poll); slot++)
        if (nic->filters[slot].state != PPN_OUTBOUND_NONE)
            os_timer_after(&nic->router_poll, ppn_ms(ROUTER_POLL_MS));
}

/* ---- after a load ---- */

/* Takes all taps down. Without the rules a VM could reach this machine and its LAN. */
static void cut(struct vm_nic *nic)
{
    uint32_t count = vm_taps_cut();
    if (nic->standing)
        nic->cut_at = os_now(nic->loop);
    nic->standing = false;
    forward_uplinks(nic);
    if (count > 0)
        ppn_log(PPN_LOG_WARN, "vm-network-cut",
                "vms=%u text=\"the firewall rules of VMs are missing, so their network is off\"",
                count);
}

static void rules_stand(struct vm_nic *nic, bool first)
{
    bool before = nic->standing;
    nic->standing = true;
    uint32_t count = vm_taps_mend(nic->present, nic->own4);
    forward_uplinks(nic);
    if (!before && !first && count > 0)
        ppn_log(PPN_LOG_INFO, "vm-network-back", "vms=%u after_ms=%lld", count,
                (long long)ppn_to_ms(ppn_between(nic->cut_at, os_now(nic->loop))));
}

static void on_rules(void *context)
{
    struct vm_nic *nic = context;
    const char *why = os_nft_table_problem(nic->rules);
    nic->problem[0] = 0;
    if (why[0])
        (void)snprintf(nic->problem, sizeof(nic->problem),
                       "the firewall rules that VMs need cannot be loaded (%s); VMs have no "
                       "network until a retry succeeds",
                       why);
    bool stand = os_nft_table_stands(nic->rules);
    if (stand && !why[0]) {
        nic->held = nic->given;
        nic->held6 = nic->given6;
        nic->crossings_held = nic->crossings_given;
        memcpy(nic->closed_held, nic->closed_given, sizeof(nic->closed_held));
        memcpy(nic->filters_held, nic->filters_given, sizeof(nic->filters_held));
    }
    bool first = !nic->told;
    nic->told = true;
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        gate(nic, slot);
    if (stand)
        rules_stand(nic, first);
    else
        cut(nic);
    if (nic->on_loaded)
        nic->on_loaded(nic->loaded_context);
    nic->on_settled(nic->context);
}

/* ---- network changes by other programs ---- */

static void look_soon(void *context);

static void on_added(void *context, const struct os_child_result *result)
{
    struct vm_nic *nic = context;
    nic->look = NULL;
    if (os_child_ok(result))
        ppn_log(PPN_LOG_INFO, "vm-network",
                "text=\"Docker blocks the traffic of VMs: two rules in its chain DOCKER-USER allow "
                "it\"");
    look_soon(nic);
}

/* Not twice in a row: where these rules do not help, a person is told. */
static bool add_to_docker(struct vm_nic *nic, const char *ruleset)
{
    char rules[VM_NIC_DOCKER_TEXT];
    const char *const argv[] = {"nft", rules, NULL};
    struct os_child_config config = {.argv = argv, .timeout = ppn_seconds(NFT_TIMEOUT_S)};
    struct ppn_failure failure = {0};
    if (nic->added || !vm_nic_docker_rules(ruleset, rules))
        return false;
    nic->added = true;
    return os_child_spawn(nic->loop, &config, on_added, nic, &nic->look, &failure) == PPN_OK;
}

static void on_look(void *context, const struct os_child_result *result)
{
    struct vm_nic *nic = context;
    char before[sizeof(nic->forward_problem)];
    memcpy(before, nic->forward_problem, sizeof(before));
    nic->look = NULL;
    nic->forward_problem[0] = 0;
    if (!os_child_ok(result) || result->truncated)
        return;
    const char *ruleset = (const char *)result->out.data;
    if (!vm_nic_forward_problem(ruleset, nic->forward_problem, sizeof(nic->forward_problem)))
        nic->added = false;
    else if (add_to_docker(nic, ruleset))
        nic->forward_problem[0] = 0;
    else if (strcmp(before, nic->forward_problem) != 0)
        ppn_log(PPN_LOG_WARN, "vm-network", "%s", nic->forward_problem);
}

static void look(void *context)
{
    /* Terse: without the elements of sets, which may be many. */
    static const char *const argv[] = {"nft", "-t", "list", "ruleset", NULL};
    struct vm_nic *nic = context;
    struct os_child_config config = {
        .argv = argv, .output_max = RULESET_MAX, .timeout = ppn_seconds(NFT_TIMEOUT_S)};
    struct ppn_failure failure = {0};
    if (!nic->look && os_child_spawn(nic->loop, &config, on_look, nic, &nic->look, &failure))
        ppn_log(PPN_LOG_WARN, "vm-network", "the firewall cannot be read: %s", failure.text);
}

static void look_soon(void *context)
{
    struct vm_nic *nic = context;
    if (os_timer_armed(&nic->look_again))
        return;
    struct ppn_duration wait = ppn_mend_after(&nic->looks, os_now(nic->loop));
    os_timer_after(&nic->look_again, ppn_ms(LOOK_DELAY_MS + ppn_to_ms(wait)));
}

static void mend_taps(void *context)
{
    struct vm_nic *nic = context;
    uint32_t count = nic->standing ? vm_taps_mend(nic->present, nic->own4) : 0;
    if (!vm_taps_drop_default_routes() && count == 0)
        return;
    if (count > 0)
        ppn_log(PPN_LOG_WARN, "vm-network-mended",
                "vms=%u text=\"another program removed the addresses or routes of VMs; they were "
                "restored\"",
                count);
    /* Without the timer, the next change is repaired at once. */
    struct ppn_duration wait = ppn_mend_after(&nic->tap_mends, os_now(nic->loop));
    if (wait.ns > 0)
        os_timer_after(&nic->mend, wait);
}

/* Links, addresses, routes or forwarding changed. The tap of a VM also causes this. */
static void on_net_change(void *context)
{
    struct vm_nic *nic = context;
    look_at_router(nic);
    if (nic->told) /* until then an earlier ppn-node's forwarding stays as it is */
        forward_uplinks(nic);
    update(nic);
    vm_links_update(&nic->links);
    vm_lan_mend(&nic->lan, nic->present);
    if (!os_timer_armed(&nic->mend))
        mend_taps(nic);
}

/* ---- */

/* If the watch fails, VMs still have their network, so only log a warning. */
static void open_watch(struct vm_nic *nic)
{
    struct ppn_failure why = {0};
    if (os_net_watch_open(nic->loop, on_net_change, nic, &nic->watch, &why))
        ppn_log(PPN_LOG_WARN, "vm-network", "cannot watch the network for changes: %s", why.text);
}

/* Only in the next turn of the loop: by then the VMs that run and the pool are known, and the first
 * rules cut no guest off. */
static void begin(void *context)
{
    struct vm_nic *nic = context;
    struct ppn_failure failure = {0};
    struct os_nft_table_config config = {.name = VM_NIC_TABLE,
                                         .text_max = VM_NIC_TEXT_MAX,
                                         .write = write_rules,
                                         .on_change = on_rules,
                                         .on_others = look_soon,
                                         .context = nic};
    if (nic->usable)
        look_at_router(nic);
    if (nic->usable && os_nft_table_open(nic->loop, &config, &nic->rules, &failure) == PPN_OK) {
        open_watch(nic);
        (void)vm_taps_drop_default_routes();
        look_soon(nic);
        vm_links_update(&nic->links);
        vm_lan_mend(&nic->lan, nic->present);
        return;
    }
    if (nic->usable)
        memcpy(nic->problem, failure.text, sizeof(nic->problem));
    nic->usable = false;
    nic->on_settled(nic->context);
}

enum ppn_error vm_nic_open(struct os_loop *loop, os_fn *on_settled, void *context,
                           struct vm_nic **out, struct ppn_failure *failure)
{
    struct vm_nic *nic = calloc(1, sizeof(*nic));
    if (!nic)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    nic->loop = loop;
    nic->on_settled = on_settled;
    nic->context = context;
    nic->cut_at = os_now(loop);
    nic->crossings_key = (struct ppn_hash_key){os_random_u64(), os_random_u64()};
    nic->links.loop = loop;
    nic->links.guests = nic->guests;
    nic->lan.loop = loop;
    os_timer_init(&nic->lan.round, loop, vm_lan_on_round, &nic->lan);
    nic->lan.closed = nic->closed;
    nic->usable = os_process_is_root();
    os_closure_init(&nic->begin, begin, nic);
    os_timer_init(&nic->mend, loop, mend_taps, nic);
    os_timer_init(&nic->look_again, loop, look, nic);
    os_timer_init(&nic->router_poll, loop, poll_router, nic);
    nic->pool_addresses.overflow = true;
    if (!nic->usable)
        (void)ppn_text_copy(nic->problem, sizeof(nic->problem),
                            "VMs have no network, because ppn-node is not running as root");
    os_defer(loop, &nic->begin);
    *out = nic;
    return PPN_OK;
}

void vm_nic_close(struct vm_nic *nic)
{
    if (!nic)
        return;
    os_defer_cancel(nic->loop, &nic->begin);
    os_timer_stop(&nic->mend);
    os_timer_stop(&nic->look_again);
    os_timer_stop(&nic->router_poll);
    os_net_watch_close(nic->watch);
    vm_links_close(&nic->links);
    vm_lan_close(&nic->lan);
    os_nft_table_close(nic->rules);
    os_child_kill(nic->look);
    free(nic->machines);
    free(nic->pairs);
    free(nic->regrouped);
    free(nic->published);
    free(nic);
}

const char *vm_nic_problem(const struct vm_nic *nic)
{
    if (nic->problem[0] || !vm_taps_any())
        return nic->problem;
    return nic->forward_problem[0] ? nic->forward_problem : nic->lan.problem;
}

enum ppn_error vm_nic_pool(struct vm_nic *nic, const struct vm_pool *pool)
{
    struct vm_block *machines = NULL;
    if (pool && pool->machine_count > 0) {
        machines = malloc(pool->machine_count * sizeof(*machines));
        if (!machines)
            return PPN_ERROR_NO_MEMORY;
        memcpy(machines, pool->machines, pool->machine_count * sizeof(*machines));
    }
    free(nic->machines);
    nic->machines = machines;
    nic->member = pool != NULL;
    nic->pool = pool ? *pool : (struct vm_pool){0};
    nic->pool.machines = machines;
    memset(nic->own4, 0, sizeof(nic->own4));
    if (nic->pool.mesh[0] && ppn_address_is_ipv4(nic->pool.own.ipv4)) {
        memcpy(nic->own4, nic->pool.own.ipv4, sizeof(nic->own4));
        nic->own4[15] = 1;
    }
    update(nic);
    return PPN_OK;
}

enum ppn_error vm_nic_pairs(struct vm_nic *nic, const struct vm_pair *pairs, uint32_t count)
{
    struct vm_pair *copy = NULL;
    PPN_ASSERT(count <= VM_PAIRS_MAX);
    if (count == nic->pair_count &&
        (count == 0 || memcmp(pairs, nic->pairs, count * sizeof(*pairs)) == 0))
        return PPN_OK;
    if (count > 0) {
        copy = malloc(count * sizeof(*copy));
        if (!copy)
            return PPN_ERROR_NO_MEMORY;
        memcpy(copy, pairs, count * sizeof(*copy));
    }
    free(nic->pairs);
    nic->pairs = copy;
    nic->pair_count = count;
    update(nic);
    return PPN_OK;
}

void vm_nic_grants(struct vm_nic *nic, const struct vm_pair *grants, uint32_t count)
{
    PPN_ASSERT(count <= VM_GRANTS_MAX);
    if (count == nic->grant_count && memcmp(grants, nic->grants, count * sizeof(*grants)) == 0)
        return;
    memcpy(nic->grants, grants, count * sizeof(*grants));
    nic->grant_count = count;
    update(nic);
}

enum ppn_error vm_nic_regrouped(struct vm_nic *nic, const struct vm_block *guests, uint32_t count)
{
    size_t size = count * sizeof(*guests);
    PPN_ASSERT(count <= VM_REGROUPED_MAX);
    if (count == nic->regrouped_count && (count == 0 || memcmp(guests, nic->regrouped, size) == 0))
        return PPN_OK;
    struct vm_block *copy = malloc(size + 1);
    if (!copy)
        return PPN_ERROR_NO_MEMORY;
    memcpy(copy, guests, size);
    free(nic->regrouped);
    nic->regrouped = copy;
    nic->regrouped_count = count;
    update(nic);
    return PPN_OK;
}

void vm_nic_crossings(struct vm_nic *nic, const struct vm_crossings *crossings, os_fn *on_loaded,
                      void *context)
{
    size_t size = crossings->count * sizeof(*crossings->list);
    uint64_t hash = size > 0 ? ppn_hash64(nic->crossings_key, ppn_slice(crossings->list, size)) : 0;
    hash += crossings->overflow;
    nic->on_loaded = on_loaded;
    nic->loaded_context = context;
    if (hash == nic->crossings_set)
        return;
    nic->crossings_set = hash;
    nic->crossings.overflow = crossings->overflow;
    nic->crossings.count = crossings->count;
    memcpy(nic->crossings.list, crossings->list, size);
    update(nic);
}

bool vm_nic_crossings_loaded(const struct vm_nic *nic)
{
    if (!nic->usable || (nic->told && !nic->standing && nic->problem[0]))
        return true;
    return nic->told && nic->crossings_held == nic->crossings_set &&
           nic->crossings_given == nic->crossings_set;
}

enum ppn_error vm_nic_publish(struct vm_nic *nic, const struct vm_published *published,
                              uint32_t count)
{
    size_t size = count * sizeof(*published);
    struct vm_published *copy = count > 0 ? malloc(size) : NULL;
    PPN_ASSERT(count <= VM_PUBLISHED_MAX);
    if (count > 0 && !copy)
        return PPN_ERROR_NO_MEMORY;
    if (count > 0)
        memcpy(copy, published, size);
    free(nic->published);
    nic->published = copy;
    bool is_first = nic->published_count == 0 && count > 0;
    nic->published_count = count;
    if (is_first && nic->lan.guard != NULL)
        (void)nic->lan.guard(nic->lan.guard_context);
    update(nic);
    return PPN_OK;
}

void vm_nic_guest(struct vm_nic *nic, uint32_t slot, const struct vm_address *address,
                  const struct ppn_firewall *firewall)
{
    static const struct ppn_firewall none;
    PPN_ASSERT(slot < PPN_VMS_MAX);
    if (!vm_address_set(address))
        firewall = &none;
    if (memcmp(&nic->guests[slot], address, sizeof(*address)) == 0 &&
        ppn_firewall_equal(&nic->firewalls[slot], firewall))
        return;

    nic->narrowed[slot] |= vm_address_set(&nic->guests[slot]) && vm_address_set(address) &&
                           vm_firewall_narrows(&nic->firewalls[slot], firewall);
    nic->guests[slot] = *address;
    nic->firewalls[slot] = *firewall;
    update_filters(nic);
}

void vm_nic_no_guest(struct vm_nic *nic, uint32_t slot)
{
    vm_nic_guest(nic, slot, &(struct vm_address){0}, &(struct ppn_firewall){0});
}

void vm_nic_pool_addresses(struct vm_nic *nic, const struct vm_pool_addresses *addresses)
{
    const struct vm_pool_addresses *old = &nic->pool_addresses;
    if (addresses->overflow == old->overflow && addresses->count == old->count &&
        memcmp(addresses->list, old->list, old->count * sizeof(*old->list)) == 0)
        return;

    nic->pool_addresses = *addresses;
    update_filters(nic);
}

const char *vm_nic_router(struct vm_nic *nic)
{
    look_at_router(nic);
    return nic->router.name;
}

enum ppn_outbound_state vm_nic_outbound_state(const struct vm_nic *nic, uint32_t slot)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    return nic->filters[slot].state;
}

void vm_nic_away(struct vm_nic *nic, uint32_t slot, bool away)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    if (nic->away[slot] == away)
        return;
    nic->away[slot] = away;
    gate(nic, slot);
    if (!has_tap(nic, slot))
        return;
    if (away)
        vm_tap_cut(slot);
    else if (nic->standing)
        vm_tap_mend(slot, nic->present, nic->own4);
    if (!nic->told || !vm_address_on_lan(&nic->guests[slot]))
        return;
    vm_lan_mend(&nic->lan, nic->present);
    vm_lan_announce(&nic->lan, slot);
}

void vm_nic_close_ports(struct vm_nic *nic, uint32_t slot, bool closed, uint32_t command_gid)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    if (nic->closed[slot] == closed)
        return;
    nic->closed[slot] = closed;
    nic->command_gid = command_gid;
    update(nic);
    if (nic->rules)
        vm_lan_mend(&nic->lan, nic->present);
}

bool vm_nic_ports_closed(const struct vm_nic *nic, uint32_t slot)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    return nic->closed_held[slot];
}

bool vm_nic_gateway_mac(const struct vm_nic *nic, uint32_t slot, uint8_t mac[static 6])
{
    return has_tap(nic, slot) && vm_tap_mac(slot, mac);
}

bool vm_nic_set_gateway_mac(struct vm_nic *nic, uint32_t slot, const uint8_t mac[static 6])
{
    return has_tap(nic, slot) && vm_tap_set_mac(slot, mac);
}

void vm_nic_ipv4_only(struct vm_nic *nic, uint32_t slot, bool ipv4_only)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    if (nic->ipv4_only[slot] == ipv4_only)
        return;
    nic->ipv4_only[slot] = ipv4_only;
    update(nic);
}

void vm_nic_listen(struct vm_nic *nic, const struct vm_link_hooks *hooks)
{
    nic->links.hooks = *hooks;
}

void vm_nic_probe(struct vm_nic *nic, uint32_t slot)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    vm_links_probe(&nic->links, slot);
}

enum ppn_error vm_nic_attach(struct vm_nic *nic, uint32_t slot, int *tap_fd,
                             struct ppn_failure *failure)
{
    if (!nic->usable)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED, "%s", nic->problem);
    if (!nic->told)
        return PPN_ERROR_BUSY;
    enum ppn_error error = vm_tap_open(slot, tap_fd, failure);
    if (error == PPN_OK)
        (void)vm_tap_set_mac(slot, VM_TAP_MAC);
    vm_links_update(&nic->links);
    if (error == PPN_OK && nic->standing) {
        (void)vm_taps_mend(nic->present, nic->own4);
        forward_uplinks(nic);
    }
    return error;
}

struct ppn_lan_status vm_nic_lan_status(const struct vm_nic *nic, uint32_t slot)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    if (nic->told && vm_address_on_lan(&nic->present[slot]) && nic->lan.joints[slot].own == 0)
        return (struct ppn_lan_status){.state = PPN_LAN_DISCONNECTED};
    return vm_lan_probe_status(&nic->lan.cards[slot].probe);
}

void vm_nic_lan_peers(struct vm_nic *nic, const uint32_t peers[static VM_LAN_PEERS_MAX])
{
    memcpy(nic->lan.peers, peers, sizeof(nic->lan.peers));
}

void vm_nic_lan_vlans(struct vm_nic *nic, const struct ppn_vlans *vlans)
{
    if (memcmp(&nic->lan.vlans, vlans, sizeof(*vlans)) == 0)
        return;

    nic->lan.vlans = *vlans;
    vm_nic_lan_review(nic);
}

void vm_nic_lan_tags(struct vm_nic *nic, uint32_t slot, bool pass)
{
    PPN_ASSERT(slot < PPN_VMS_MAX);
    if (nic->lan.passes_tags[slot] == pass)
        return;

    nic->lan.passes_tags[slot] = pass;
    vm_nic_lan_review(nic);
}

void vm_nic_lan_guard(struct vm_nic *nic, vm_lan_guard_fn *guard, void *context)
{
    nic->lan.guard = guard;
    nic->lan.guard_context = context;
}

bool vm_nic_offers_services(const struct vm_nic *nic)
{
    bool offers = nic->published_count > 0;
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        offers |= vm_address_on_lan(&nic->present[slot]);
    return nic->usable && offers;
}

void vm_nic_lan_review(struct vm_nic *nic)
{
    if (nic->rules)
        vm_lan_mend(&nic->lan, nic->present);
}

const uint8_t *vm_nic_guest_router(const struct vm_nic *nic)
{
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        if (nic->lan.cards[slot].is_router)
            return nic->lan.cards[slot].mac;
    return NULL;
}

void vm_nic_lan_reported(struct vm_nic *nic, const uint8_t mac[static 6], uint32_t address)
{
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        if (memcmp(nic->guests[slot].lan_mac, mac, sizeof(nic->guests[slot].lan_mac)) == 0)
            nic->lan.reported[slot] = address;
}

enum ppn_error vm_nic_attach_lan(struct vm_nic *nic, uint32_t slot, int *tap_fd,
                                 struct ppn_failure *failure)
{
    *tap_fd = -1;
    enum ppn_error error = vm_lan_tap_open(slot, nic->guests[slot].lan_vlan, tap_fd, failure);
    if (error)
        return error;
    vm_lan_mend(&nic->lan, nic->present);
    if (nic->lan.joints[slot].own != 0 || nic->away[slot] ||
        nic->lan.joints[slot].obstacle == VM_LAN_ROUTER)
        return PPN_OK;

    char problem[PPN_FAILURE_TEXT_MAX] = "";
    vm_lan_problem(&nic->lan, slot, problem);
    return ppn_fail(failure, PPN_ERROR_UNSUPPORTED, "%s", problem);
}
