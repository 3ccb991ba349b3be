// SPDX-License-Identifier: ISC
#include "services/address/routers.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/hash.h"
#include "lib/base/log.h"
#include "lib/host/battery.h"
#include "lib/host/facts.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_file.h"
#include "lib/os/os_net_tunnel.h"
#include "lib/os/os_poll.h"
#include "node/mesh/mesh.h"
#include "node/reach/answering.h"
#include "node/reach/publish.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/address/core/routers.h"
#include "services/address/lan_guard.h"
#include "services/address/router_probe.h"
#include "vm/host/vm_host.h"
#include "vm/net/vm_nic.h"

enum {
    TICK_S = 3,
    ASK_AGAIN_MS = 200,     /* while a router may be about to answer */
    ADJACENT_WITHIN_S = 15, /* an idle path carries a packet every 10 s */
    MEMBERS_MAX = 256,      /* in a larger pool, no router is accepted for all machines at once */
    STORED_VERSION = 2
};

static const char stored_key[] = "routers";
static const char power_supplies[] = "/sys/class/power_supply";

struct stored {
    uint64_t version;
    struct ppn_node_id self;
    struct ppn_node_id salt;
    struct routers_record record;
};

_Static_assert(sizeof(struct stored) == 416, "it is stored as it is, and has no padding");

struct node_routers {
    const struct node_flows *flows;
    node_routers_history_fn *history;
    void *context;
    struct os_timer timer;
    struct os_net_watch *watch;
    struct os_closure apply;
    struct lan_guard guard;

    struct router_probe probe;
    struct ppn_instant link_changed;
    struct routers_view view;
    uint32_t guests[PPN_VMS_MAX];
    struct routers_member members[MEMBERS_MAX + 1];
    uint64_t closed_members; /* a digest of the members that offer no services */

    struct routers core;
    struct stored saved; /* what the store has, or is about to have */
};

/* ---- the store ---- */

static struct ppn_slice key(void)
{
    return ppn_slice(stored_key, strlen(stored_key));
}

static void load(struct node_routers *routers)
{
    const struct node_pool *pool = routers->flows->pool;
    struct stored stored = {};
    size_t size = 0;
    enum ppn_error error =
        store_get_copy(pool->store, STORE_META, key(), &stored, sizeof(stored), &size);
    if (error == PPN_ERROR_NOT_FOUND)
        return;

    if (error != PPN_OK || size != sizeof(stored) || stored.version != STORED_VERSION) {
        ppn_log(PPN_LOG_WARN, "router", "text=\"the list of known routers cannot be read\"");
        routers->core.record.recorded = 1;
    } else if (ppn_node_id_equal(&stored.self, &pool->identity.id)) {
        routers->saved = stored;
        routers->probe.salt = stored.salt;
        routers->core.record = stored.record;
    }
}

/* The store reports its own errors. This checks the result by reading it back, which needs no
 * callback that could outlive the service. */
static bool is_saved(const struct node_routers *routers, const struct stored *wanted)
{
    struct stored stored = {};
    size_t size = 0;
    return store_get_copy(routers->flows->pool->store, STORE_META, key(), &stored, sizeof(stored),
                          &size) == PPN_OK &&
           memcmp(&stored, wanted, sizeof(stored)) == 0;
}

static void save(struct node_routers *routers, bool verify)
{
    const struct node_pool *pool = routers->flows->pool;
    struct stored now = {STORED_VERSION, pool->identity.id, routers->probe.salt,
                         routers->core.record};
    if (!now.record.recorded ||
        (memcmp(&now, &routers->saved, sizeof(now)) == 0 && (!verify || is_saved(routers, &now))))
        return;

    struct store_batch batch;
    routers->saved = now;
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, key(), ppn_slice(&now, sizeof(now)));
    store_commit(pool->store, &batch, NULL, NULL);
}

/* ---- what this machine sees ---- */

/* A rented machine could list a VM with any MAC address. */
static bool note_vm(void *context, const struct node_vm *vm)
{
    struct node_routers *routers = context;
    const struct node_pool *pool = routers->flows->pool;
    const struct vm_address *address = &vm->info.status.address;
    struct routers_view *view = &routers->view;
    struct node_member host;
    if (!vm_address_on_lan(address) || vm->info.status.state == PPN_VM_TRASHED)
        return true;

    if (view->answered)
        view->is_pool_vm = memcmp(address->lan_mac, routers->probe.router.mac, PPN_MAC_SIZE) == 0 &&
                           node_member_by_id(pool, &vm->node, &host) &&
                           (host.rights & PPN_RIGHT_RENTED) == 0;
    else if (ppn_node_id_equal(&vm->node, &pool->identity.id) && view->guest_count < PPN_VMS_MAX)
        routers->guests[view->guest_count++] =
            router_probe_fingerprint(&routers->probe, address->lan_mac);
    return !view->is_pool_vm;
}

/* Only the network of the default route counts, because a machine may have others. A VPN reaches
 * the office from anywhere, so it never counts. */
static bool is_on_lan(const struct node_routers *routers, const struct os_net_lan *lan,
                      const struct path_candidate *path)
{
    const struct node_flows *flows = routers->flows;
    return path->proven && path->class < PATH_RELAY &&
           node_mesh_on_link(flows->mesh, path->endpoint.address) &&
           (!ppn_address_is_ipv4(path->endpoint.address) ||
            ((ppn_read_u32(path->endpoint.address + 12) ^ lan->address) & lan->mask) == 0) &&
           ppn_due(routers->link_changed, path->proven_at) &&
           !ppn_due(ppn_after(path->heard_at, ppn_seconds(ADJACENT_WITHIN_S)),
                    os_now(flows->pool->loop)) &&
           os_net_reaches_without_tunnel(path->endpoint.address);
}

/* Every proven path counts, because the one in use may go through a VPN even in the office. */
static bool is_adjacent(const struct node_routers *routers, const struct os_net_lan *lan,
                        const struct ppn_node_id *id)
{
    const struct path *core = node_mesh_core(routers->flows->mesh, id);
    if (core == NULL || !node_member_alive(routers->flows->pool, id))
        return false;

    for (size_t i = 0; i < core->candidate_count; i++) {
        if (is_on_lan(routers, lan, &core->candidates[i]))
            return true;
    }
    return false;
}

static void read_members(struct node_routers *routers, const struct os_net_lan *lan)
{
    const struct node_pool *pool = routers->flows->pool;
    struct routers_view *view = &routers->view;
    struct node_member member;

    view->has_all_members = node_member_by_id(pool, &pool->identity.id, &member);
    for (uint32_t cursor = 0;
         view->member_count <= MEMBERS_MAX && node_member_next(pool, &cursor, &member);) {
        if ((member.rights & PPN_RIGHT_RENTED) != 0 ||
            ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;

        /* The entry after the limit stands for all further members, of which nothing is known. */
        struct ppn_load load = view->member_count < MEMBERS_MAX ? node_load_by_id(pool, &member.id)
                                                                : (struct ppn_load){};
        routers->members[view->member_count++] =
            (struct routers_member){.tag = ppn_read_u64(member.id.bytes) | 1,
                                    .state = load.router,
                                    .network = load.lan_network,
                                    .adjacent = load.router != PPN_ROUTER_UNREPORTED &&
                                                is_adjacent(routers, lan, &member.id)};
    }
}

static void read_view(struct node_routers *routers)
{
    const struct node_flows *flows = routers->flows;
    const struct vm_nic *nic = vm_host_nic(flows->host);
    const struct os_net_lan lan = os_net_lan();
    struct routers_view *view = &routers->view;

    routers->probe.network = flows->pool->network;
    *view = router_probe_read(&routers->probe, &lan, routers->core.record.link);
    const uint8_t *guest = nic != NULL ? vm_nic_guest_router(nic) : NULL;
    view->guest_router = guest != NULL ? router_probe_fingerprint(&routers->probe, guest) : 0;
    view->guests = routers->guests;
    view->members = routers->members;

    if (view->link != routers->core.link)
        routers->link_changed = os_now(flows->pool->loop);
    /* The list of VMs is long, and is not needed behind the usual router or without a gateway. */
    if (lan.router != 0 &&
        (!view->answered || view->fingerprint != routers->core.record.known[0].fingerprint))
        node_vm_each(flows->directory, note_vm, routers);
    read_members(routers, &lan);
}

/* ---- the decision ---- */

/* A rented machine offers nothing to a LAN, and its provider may replace its router at any time. */
static bool is_watched(struct node_routers *routers)
{
    const struct node_pool *pool = routers->flows->pool;
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];
    struct node_member self;
    bool member = node_member_by_id(pool, &pool->identity.id, &self);

    if (member && ppn_node_id_is_zero(&routers->probe.salt))
        routers->probe.salt = ids[admission_identities(pool->log, &self.id, ids) - 1];
    return member ? (self.rights & PPN_RIGHT_RENTED) == 0 : routers->core.record.recorded != 0;
}

static void report(const struct node_routers *routers, enum routers_reason reason)
{
    static const char *const notes[] = {
        [ROUTERS_FIRST] = "it is the first one that this machine has recorded",
        [ROUTERS_POOL_VM] = "it is one of the pool's VMs",
        [ROUTERS_ADJACENT] = "another machine on this network knows it",
        [ROUTERS_ALL] = "all machines of this network are behind it",
        [ROUTERS_PUBLIC] = "it serves the same public network as the last one"};

    ppn_log(PPN_LOG_INFO, "router", "text=\"the router was accepted, because %s\"", notes[reason]);
    if (reason != ROUTERS_FIRST)
        routers->history(routers->context, "accept router", routers->flows->pool->name,
                         notes[reason]);
}

/* A machine at a hosting provider does not travel, and its ports are meant for the internet. */
static void update_guard(struct node_routers *routers, bool watched)
{
    const struct vm_nic *nic = vm_host_nic(routers->flows->host);
    if (!watched || nic == NULL || routers->flows->pool->profile.cloud[0] != '\0') {
        lan_guard_dismiss(&routers->guard);
        return;
    }

    struct lan_guard_input input = {.probe = routers->probe,
                                    .record = routers->core.record,
                                    .guest_count = routers->view.guest_count};
    memcpy(input.guests, routers->guests, input.guest_count * sizeof(*input.guests));
    lan_guard_update(&routers->guard, &input, vm_nic_offers_services(nic));
}

static void step(struct node_routers *routers)
{
    struct node_pool *pool = routers->flows->pool;
    enum ppn_router_state state = PPN_ROUTER_UNREPORTED;
    bool watched = is_watched(routers);

    if (watched) {
        read_view(routers);
        enum routers_reason added =
            routers_step(&routers->core, os_now(pool->loop), &routers->view);
        if (added != ROUTERS_NOT_ADDED)
            report(routers, added);
        save(routers, false);
        state = routers->core.state;
    }
    update_guard(routers, watched);

    if (state != PPN_ROUTER_UNREPORTED && !routers->view.answered && routers->view.link != 0 &&
        routers->core.steady_ms < ROUTERS_SILENT_MS)
        os_timer_after(&routers->timer, ppn_ms(ASK_AGAIN_MS));
    if (state == pool->load.router)
        return;

    if (ppn_router_closes(state) || ppn_router_closes(pool->load.router))
        ppn_log(PPN_LOG_INFO, "router", "state=%s", ppn_router_state_words[state]);
    pool->load.router = state;
    os_defer(pool->loop, &routers->apply);
}

static void apply(void *context)
{
    const struct node_routers *routers = context;
    struct vm_nic *nic = vm_host_nic(routers->flows->host);

    if (nic != NULL)
        vm_nic_lan_review(nic);
    node_publish_changed(routers->flows->publish);
    node_tell_self(routers->flows->pool);
    node_tell_alarms(routers->flows->pool);
}

/* The network may have changed a moment ago, so the last decision is not good enough. */
static bool may_connect(void *context)
{
    struct node_routers *routers = context;
    step(routers);
    return !ppn_router_closes(routers->flows->pool->load.router);
}

/* Another machine may have to answer for the ports of a member that has closed its own. */
static void follow_members(struct node_routers *routers)
{
    const struct node_pool *pool = routers->flows->pool;
    struct node_member member;
    uint64_t closed = 0;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (node_router_closes(pool, &member.id))
            closed ^= ppn_read_u64(member.id.bytes);
    }
    if (closed != routers->closed_members)
        os_defer(pool->loop, &routers->apply);
    routers->closed_members = closed;
}

static void on_tick(void *context)
{
    struct node_routers *routers = context;
    os_timer_poll(&routers->timer, ppn_seconds(TICK_S));
    save(routers, true);
    step(routers);
    follow_members(routers);
}

static void on_network(void *context)
{
    step(context);
}

void node_routers_decide(struct node_routers *routers, bool accept)
{
    step(routers);
    (accept ? routers_accept : routers_refuse)(&routers->core, &routers->view);
    step(routers);
}

static bool is_not_battery(void *context, const char *name)
{
    char supply[PATH_MAX];
    bool *found = context;

    (void)snprintf(supply, sizeof(supply), "%s/%s", power_supplies, name);
    *found = host_is_battery(supply);
    return !*found;
}

/* Unlike host_power, this does not ask the firmware, so it does not block. */
static bool has_battery()
{
    bool found = false;
    return os_directory_each(power_supplies, is_not_battery, &found, NULL) == PPN_OK && found;
}

enum ppn_error node_routers_open(const struct node_flows *flows, node_routers_history_fn *history,
                                 void *context, struct node_routers **out,
                                 struct ppn_failure *failure)
{
    struct node_routers *routers = calloc(1, sizeof(*routers));
    struct vm_nic *nic = vm_host_nic(flows->host);
    struct host_identity host;
    if (routers == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    host_identity("", &host);
    routers->flows = flows;
    routers->history = history;
    routers->context = context;
    routers->probe.boot =
        ppn_hash64((struct ppn_hash_key){}, ppn_slice(host.boot_id, strlen(host.boot_id)));
    routers->probe.is_stationary = !has_battery();
    lan_guard_open(&routers->guard, flows->pool->loop, flows->pool->options.socket);
    os_closure_init(&routers->apply, apply, routers);
    os_timer_init(&routers->timer, flows->pool->loop, on_tick, routers);
    os_timer_after(&routers->timer, ppn_ms(0));
    load(routers);

    /* No port may be opened before the first decision. */
    if (routers->core.record.recorded)
        flows->pool->load.router = PPN_ROUTER_WAITING;
    if (nic != NULL)
        vm_nic_lan_guard(nic, may_connect, routers);
    *out = routers;
    return os_net_watch_open(flows->pool->loop, on_network, routers, &routers->watch, failure);
}

void node_routers_close(struct node_routers *routers)
{
    if (routers == NULL)
        return;

    struct vm_nic *nic = vm_host_nic(routers->flows->host);
    if (nic != NULL)
        vm_nic_lan_guard(nic, NULL, NULL);
    lan_guard_close(&routers->guard);
    os_net_watch_close(routers->watch);
    os_timer_stop(&routers->timer);
    os_defer_cancel(routers->flows->pool->loop, &routers->apply);
    free(routers);
}
