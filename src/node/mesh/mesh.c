// SPDX-License-Identifier: ISC
#include "node/mesh/mesh.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/mesh/guests.h"
#include "node/mesh/networks.h"
#include "node/mesh/paths.h"
#include "node/mesh/paths_members.h"
#include "node/pool/pool.h"
#include "lib/os/os_net.h"
#include "lib/os/os_random.h"

enum { VPN_SINGLES_MAX = 2 * WG_DEVICES_MAX };

/* An endpoint where a member was reached. */
struct hint {
    struct ppn_node_id id;
    struct ppn_endpoint endpoint;
};

struct node_mesh {
    struct node_pool *pool;
    struct node_mesh_hooks hooks;
    struct wg core;
    struct wg_device *device; /* NULL: not started */
    enum wg_backend backend;  /* NONE: not ready */
    uint64_t version;         /* counts the member lists that the core got */
    struct wg_single *singles; /* the addresses of VMs that moved */
    size_t single_count;
    bool routing; /* the device may not have them yet */
    bool leaves;
    struct os_timer timer;
    struct os_net_watch *watch;
    struct node_paths *paths; /* NULL: plain, or no raw sockets */
    /* No `advertise` setting. An assigned address does not count: it can be wrong or be reset, and
     * the machine then still needs its keepalives and the TCP fallback. */
    bool behind_nat;
    struct node_mesh_listener *listeners;
    struct node_networks networks;
    struct node_guests_problem guests;
    struct wg_update update;
    uint32_t hint_count; /* hints that came before the interface was up */
    struct hint hints[NODE_MESH_HINTS_MAX];
};

_Static_assert((int)WG_KEY_SIZE == (int)ADMISSION_WG_KEY_SIZE, "one kind of key");
_Static_assert((int)WG_DEVICES_MAX == (int)ADMISSION_DEVICES_MAX, "each has a number of its own");
_Static_assert((int)WG_MODE_PLAIN == (int)NODE_MESH_PLAIN && (int)WG_MODE_AUTO == NODE_MESH_AUTO,
               "the option's choices are the device's modes");

static bool ready(const struct node_mesh *mesh)
{
    return mesh->backend != WG_BACKEND_NONE;
}

static void step(struct node_mesh *mesh, const struct wg_event *event)
{
    if (mesh->device == NULL)
        return;
    enum ppn_error error = wg_step(&mesh->core, os_now(mesh->pool->loop), event, &mesh->update);
    if (error != PPN_OK && error != PPN_ERROR_STALE)
        ppn_log(PPN_LOG_WARN, "mesh-step", "event=%d cause=\"%s\"", (int)event->kind,
                ppn_error_text(error));
    if (error == PPN_OK && mesh->update.kind != WG_UPDATE_NONE)
        wg_device_run(mesh->device, &mesh->update);
    os_timer_at(&mesh->timer, ready(mesh) ? wg_deadline(&mesh->core) : PPN_NEVER);
    if (mesh->routing && wg_settled(&mesh->core)) {
        mesh->routing = false;
        mesh->hooks.routed(mesh->hooks.context);
    }
}

static void on_timer(void *context)
{
    struct wg_event event = {.kind = WG_EVENT_TICK};
    step(context, &event);
}

/* ---- paths ---- */

static void on_path(void *context, const struct wg_event *event)
{
    step(context, event);
}

static void on_answer(void *context, const struct ppn_node_id *from, uint64_t nonce)
{
    const struct node_mesh *mesh = context;
    for (const struct node_mesh_listener *at = mesh->listeners; at != NULL; at = at->next)
        at->answered(at->context, from, nonce);
}

static void on_other(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram)
{
    const struct node_mesh *mesh = context;
    for (const struct node_mesh_listener *at = mesh->listeners; at != NULL; at = at->next) {
        if (at->received != NULL)
            at->received(at->context, from, datagram);
    }
}

/* Without raw sockets no path can be probed. WireGuard then gets the endpoints in turn
 * (path_next_endpoint), and relays cannot be used. */
static void open_paths(struct node_mesh *mesh)
{
    const struct node_paths_config config = {.pool = mesh->pool,
                                             .networks = &mesh->networks,
                                             .behind_nat = mesh->behind_nat,
                                             .context = mesh,
                                             .on_event = on_path,
                                             .on_answer = on_answer,
                                             .on_other = on_other};
    struct ppn_failure failure = {0};
    if (mesh->backend != WG_BACKEND_PLAIN &&
        node_paths_open(&config, &mesh->paths, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "paths", "text=\"%s\"", failure.text);
}

/* Asks the path core for an endpoint to try, and gives it to WireGuard. */
static void try_endpoint(struct node_mesh *mesh, const struct ppn_node_id *id,
                         struct path_peer *peer)
{
    struct wg_event event = {.kind = WG_EVENT_PATH, .path.node = *id};
    if (!node_networks_dialable(&mesh->networks, &peer->known, mesh->pool->mesh_address))
        peer->known.port = 0;
    event.path.keepalive_s = mesh->core.config.behind_nat ? WG_KEEPALIVE_S : 0;
    if (node_paths_next_endpoint(mesh->paths, id, peer, &event.path.endpoint))
        step(mesh, &event);
}

static void try_next_endpoint(struct node_mesh *mesh, const struct ppn_node_id *id,
                              const struct wg_peer_status *seen)
{
    const struct node_pool *pool = mesh->pool;
    struct path_peer peer = {
        .known = seen->good, .current = seen->endpoint, .spent = seen->spent, .fresh = seen->fresh};
    struct gossip_member said;
    struct ppn_profile profile;
    /* The core keeps such an endpoint, so there is no need to decode the profile. */
    if (seen->has_endpoint && !seen->spent)
        return;
    if (node_gossip_member(pool, id, &said) == PPN_OK && node_member_profile(&said, &profile))
        peer.named_count =
            node_networks_named(&mesh->networks, &profile, pool->mesh_address, peer.named);
    try_endpoint(mesh, id, &peer);
}

/* The device was read. */
static void look_at_peers(struct node_mesh *mesh)
{
    struct node_member member;
    struct wg_peer_status seen;
    uint32_t cursor = 0;
    while (node_member_next(mesh->pool, &cursor, &member)) {
        if (node_mesh_status(mesh, &member.id, &seen) != PPN_OK || !seen.fresh)
            continue;
        node_paths_observed(mesh->paths, &member.id, &seen);
        try_next_endpoint(mesh, &member.id, &seen);
    }
}

static void look_at_networks(struct node_mesh *mesh)
{
    if (ready(mesh) && node_networks_read(&mesh->networks, mesh->pool->options.interface))
        node_paths_network_changed(mesh->paths);
}

/* ---- the device ---- */

/* No command may run before the device is up, so the core gets its first event now. */
static void on_ready(void *context, enum wg_backend backend, const struct ppn_failure *failure)
{
    struct node_mesh *mesh = context;
    if (failure != NULL) {
        mesh->hooks.ready(mesh->hooks.context, failure);
        return;
    }
    mesh->backend = backend;
    open_paths(mesh);
    look_at_networks(mesh);
    node_mesh_members(mesh);
    mesh->hooks.ready(mesh->hooks.context, NULL);
    for (uint32_t i = 0; i < mesh->hint_count; i++)
        node_mesh_hint(mesh, &mesh->hints[i].id, &mesh->hints[i].endpoint);
    mesh->hint_count = 0;
}

static void on_event(void *context, const struct wg_event *event)
{
    struct node_mesh *mesh = context;
    if (event->kind == WG_EVENT_RESET) {
        mesh->hooks.reset(mesh->hooks.context);
        node_paths_rebind(mesh->paths);
    }
    step(mesh, event);
    if (event->kind == WG_EVENT_OBSERVED && event->observed.error == PPN_OK)
        look_at_peers(mesh);
}

/* Reads the VMs' addresses again, because this node's block or its networks may have changed. */
static void look_at_guests(struct node_mesh *mesh)
{
    struct node_guests_problem before = mesh->guests;
    struct wg_guests guests;
    node_guests_read(mesh->pool, &guests, &mesh->guests);
    wg_device_guests(mesh->device, &guests);
    if (strcmp(before.text, mesh->guests.text) != 0)
        node_tell_alarms(mesh->pool);
}

static void on_network_change(void *context)
{
    struct node_mesh *mesh = context;
    look_at_guests(mesh);
    wg_device_check(mesh->device);
    look_at_networks(mesh);
    node_tell_self(mesh->pool);
}

/* ---- events from other parts of the node ---- */

/* Adds the phones and laptops whose tunnel ends at this node. */
static uint32_t add_devices(const struct node_mesh *mesh, struct wg_member *members)
{
    struct node_device device;
    uint32_t cursor = 0, count = 0;
    while (count < WG_DEVICES_MAX && node_device_next(mesh->pool, &cursor, &device)) {
        if (device.vpn || !ppn_node_id_equal(&device.node, &mesh->pool->identity.id))
            continue;
        struct wg_member *member = &members[count++];
        *member = (struct wg_member){.node = device.id, .device = true};
        memcpy(member->key.bytes, device.wg_key, WG_KEY_SIZE);
        memcpy(member->guests4, device.guests4, sizeof(member->guests4));
        memcpy(member->guests6, device.guests6, sizeof(member->guests6));
    }
    return count;
}

/* The addresses of moved VMs, and those of the VPN's devices, which are behind its server. */
static size_t list_singles(const struct node_mesh *mesh, struct wg_single *singles)
{
    struct node_device device;
    size_t count = 0;
    for (uint32_t cursor = 0;
         count < VPN_SINGLES_MAX && node_device_next(mesh->pool, &cursor, &device);) {
        for (int ipv4 = 0; device.vpn && ipv4 < 2; ipv4++) {
            singles[count].node = device.node;
            memcpy(singles[count++].address, ipv4 ? device.guests4 : device.guests6, 16);
        }
    }
    for (size_t i = 0; i < mesh->single_count; i++)
        singles[count++] = mesh->singles[i];
    return count;
}

void node_mesh_members(struct node_mesh *mesh)
{
    const struct admission *log = mesh->pool->log;
    uint32_t count = admission_member_count(log);
    if (!ready(mesh) || count == 0)
        return;
    struct wg_member *members = calloc(count + WG_DEVICES_MAX, sizeof(*members));
    struct wg_single *singles = calloc(mesh->single_count + VPN_SINGLES_MAX, sizeof(*singles));
    if (members == NULL || singles == NULL) {
        free(members);
        free(singles);
        node_fatal(mesh->pool, "mesh", "out of memory");
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct admission_member *member = admission_member_at(log, i);
        members[i].node = member->id;
        /* The core identifies this node by the key that it had at the start. */
        bool self = ppn_node_id_equal(&member->id, &mesh->pool->identity.id);
        memcpy(members[i].key.bytes, self ? mesh->core.config.self.bytes : member->wg_key,
               WG_KEY_SIZE);
        memcpy(members[i].address, member->address, sizeof(member->address));
        memcpy(members[i].guests4, member->guests4, sizeof(member->guests4));
        memcpy(members[i].guests6, member->guests6, sizeof(member->guests6));
    }
    count += add_devices(mesh, members + count);
    struct wg_event event = {.kind = WG_EVENT_MEMBERS};
    event.members.log_version = ++mesh->version;
    event.members.count = count;
    event.members.members = members;
    event.members.single_count = list_singles(mesh, singles);
    event.members.singles = singles;
    step(mesh, &event);
    free(singles);
    free(members);
    look_at_guests(mesh);
    node_paths_members(mesh->paths);
}

/* The route to a single address has the MTU of the path to its machine. When the address returns to
 * its block, the route of the block must count again. */
static void remove_routes(const struct node_mesh *mesh, const struct wg_single *kept, size_t count)
{
    size_t at = 0; /* the lists are in the same order, so the next one mostly fits */
    for (size_t i = 0; ready(mesh) && i < mesh->single_count; i++) {
        const uint8_t *address = mesh->singles[i].address;
        size_t tries = 0;
        while (tries < count && memcmp(kept[at++ % count].address, address, 16) != 0)
            tries++;
        if (tries == count && !ppn_address_is_zero(address))
            (void)os_net_remove_route(mesh->pool->options.interface, address);
    }
}

void node_mesh_route(struct node_mesh *mesh, struct wg_single *singles, size_t count)
{
    remove_routes(mesh, singles, count);
    free(mesh->singles);
    mesh->singles = singles;
    mesh->single_count = count;
    mesh->routing = true;
    node_mesh_members(mesh);
}

bool node_mesh_is_routed(const struct node_mesh *mesh)
{
    return !mesh->routing;
}

void node_mesh_candidates(struct node_mesh *mesh, const struct ppn_node_id *id,
                          const struct ppn_profile *profile)
{
    struct wg_peer_status seen;
    node_paths_profile(mesh->paths, id, profile);
    if (node_mesh_status(mesh, id, &seen) == PPN_OK)
        try_next_endpoint(mesh, id, &seen);
}

/* A hint is used only if the device has no endpoint for the member. */
void node_mesh_hint(struct node_mesh *mesh, const struct ppn_node_id *id,
                    const struct ppn_endpoint *endpoint)
{
    struct wg_peer_status seen;
    if (!ready(mesh)) {
        if (mesh->hint_count < NODE_MESH_HINTS_MAX)
            mesh->hints[mesh->hint_count++] = (struct hint){*id, *endpoint};
        return;
    }
    if (node_mesh_status(mesh, id, &seen) == PPN_OK)
        try_endpoint(mesh, id, &(struct path_peer){.known = *endpoint, .current = seen.endpoint});
    node_paths_hint(mesh->paths, id, endpoint);
}

void node_mesh_lead(struct node_mesh *mesh, const struct ppn_node_id *id,
                    const struct ppn_endpoint *lead)
{
    const struct ppn_endpoint none = {.port = 0};
    struct wg_peer_status seen;
    if (!ready(mesh) || node_mesh_status(mesh, id, &seen) != PPN_OK)
        return;

    node_paths_lead(mesh->paths, id, node_mesh_dialable(mesh, lead) ? lead : &none);

    /* Without pings, only WireGuard's handshake can try it. */
    if (lead->port != 0 && seen.state != WG_PEER_CONNECTED)
        try_endpoint(mesh, id,
                     &(struct path_peer){.known = *lead, .current = seen.endpoint, .spent = true});
}

void node_mesh_resumed(struct node_mesh *mesh)
{
    look_at_networks(mesh);
    node_paths_network_changed(mesh->paths);
}

void node_mesh_gossip(struct node_mesh *mesh, const struct ppn_node_id *id, enum path_gossip gossip)
{
    node_paths_gossip(mesh->paths, id, gossip);
}

void node_mesh_probe(struct node_mesh *mesh, const struct ppn_node_id *id)
{
    node_paths_probe(mesh->paths, id);
}

/* ---- for other parts of the node ---- */

const struct path *node_mesh_core(const struct node_mesh *mesh, const struct ppn_node_id *id)
{
    return node_paths_core(mesh->paths, id);
}

const struct path_candidate *node_mesh_proven_path(const struct node_mesh *mesh,
                                                   const struct ppn_node_id *id)
{
    const struct path *core = node_mesh_core(mesh, id);
    const struct path_candidate *candidate = core != NULL ? path_current(core) : NULL;
    return candidate != NULL && candidate->proven ? candidate : NULL;
}

bool node_mesh_reaches(const struct node_mesh *mesh, const struct ppn_node_id *id)
{
    struct wg_peer_status seen;
    const struct path *core = node_mesh_core(mesh, id);
    for (size_t i = 0; core != NULL && i < core->candidate_count; i++) {
        if (core->candidates[i].answered > 0)
            return path_state(core) == PATH_PROVEN;
    }
    return mesh->backend == WG_BACKEND_PLAIN ||
           (node_mesh_status(mesh, id, &seen) == PPN_OK &&
            (seen.state == WG_PEER_CONNECTED || seen.state == WG_PEER_IDLE));
}

bool node_mesh_dialable(const struct node_mesh *mesh, const struct ppn_endpoint *endpoint)
{
    return node_networks_dialable(&mesh->networks, endpoint, mesh->pool->mesh_address);
}

bool node_mesh_ping(struct node_mesh *mesh, const struct ppn_node_id *id,
                    const struct ppn_endpoint *to, bool relay, uint64_t nonce)
{
    return node_paths_ping(mesh->paths, id, to, relay, nonce);
}

const struct wire_path_key *node_mesh_pair_key(const struct node_mesh *mesh,
                                               const struct ppn_node_id *id)
{
    return node_paths_key(mesh->paths, id);
}

void node_mesh_broadcast(struct node_mesh *mesh, const char *interface,
                         const uint8_t source[static 16], uint16_t port, struct ppn_slice datagram)
{
    node_paths_broadcast(mesh->paths, interface, source, port, datagram);
}

void node_mesh_listen(struct node_mesh *mesh, struct node_mesh_listener *listener)
{
    listener->next = mesh->listeners;
    mesh->listeners = listener;
}

void node_mesh_unlisten(struct node_mesh *mesh, const struct node_mesh_listener *listener)
{
    struct node_mesh_listener **at = &mesh->listeners;
    while (*at != listener)
        at = &(*at)->next;
    *at = listener->next;
}

bool node_mesh_on_link(const struct node_mesh *mesh, const uint8_t address[static 16])
{
    return node_networks_hold(&mesh->networks, address);
}

bool node_mesh_whose_relay(const struct node_mesh *mesh, const struct ppn_endpoint *endpoint,
                           struct ppn_node_id *id)
{
    return node_paths_whose_relay(mesh->paths, endpoint, id);
}

bool node_mesh_seen(const struct node_mesh *mesh, struct ppn_endpoint *endpoint)
{
    return node_paths_seen(mesh->paths, endpoint);
}

bool node_mesh_tcp_endpoint(const struct node_mesh *mesh, const struct ppn_endpoint *endpoint,
                            struct ppn_endpoint *tcp)
{
    return node_paths_tcp_endpoint(mesh->paths, endpoint, tcp);
}

bool node_mesh_udp_blocked(const struct node_mesh *mesh)
{
    return node_paths_blocked(mesh->paths);
}

const struct node_guests_problem *node_mesh_guests_problem(const struct node_mesh *mesh)
{
    if (mesh == NULL || mesh->device == NULL || mesh->guests.text[0] == '\0')
        return NULL;
    return &mesh->guests;
}

enum wg_backend node_mesh_backend(const struct node_mesh *mesh)
{
    return mesh->backend;
}

enum ppn_error node_mesh_status(const struct node_mesh *mesh, const struct ppn_node_id *id,
                                struct wg_peer_status *status)
{
    return wg_peer_status(&mesh->core, os_now(mesh->pool->loop), id, status);
}

/* ---- start and end ---- */

struct node_mesh *node_mesh_new(struct node_pool *pool, const struct node_mesh_hooks *hooks)
{
    struct node_mesh *mesh = calloc(1, sizeof(*mesh));
    if (mesh == NULL)
        return NULL;
    mesh->pool = pool;
    mesh->hooks = *hooks;
    mesh->behind_nat = pool->options.advertise_count == 0;
    os_timer_init(&mesh->timer, pool->loop, on_timer, mesh);
    return mesh;
}

enum ppn_error node_mesh_start(struct node_mesh *mesh,
                               const uint8_t private_key[static WG_KEY_SIZE],
                               const struct wg_key *public_key, struct ppn_failure *failure)
{
    const struct node_pool *pool = mesh->pool;
    struct wg_config config = {.self = *public_key,
                               .plain = pool->options.mesh == NODE_MESH_PLAIN,
                               .behind_nat = mesh->behind_nat};
    struct wg_device_config device = {
        .mode = (enum wg_mode)pool->options.mesh,
        .listen_port = pool->options.listen.port,
        .context = mesh,
        .on_ready = on_ready,
        .on_event = on_event,
    };
    PPN_ASSERT(mesh->device == NULL);
    memcpy(device.private_key, private_key, sizeof(device.private_key));
    memcpy(device.address, pool->mesh_address, sizeof(device.address));
    (void)ppn_text_copy(device.interface, sizeof(device.interface), pool->options.interface);
    node_guests_read(pool, &device.guests, &mesh->guests);
    mesh->networks.guests = admission_guest_range(pool->log);
    wg_init(&mesh->core, &config, os_now(pool->loop), os_random_u64());
    enum ppn_error error = wg_device_open(pool->loop, &device, &mesh->device, failure);
    sodium_memzero(device.private_key, sizeof(device.private_key));
    if (error == PPN_OK)
        error = os_net_watch_open(pool->loop, on_network_change, mesh, &mesh->watch, failure);
    if (error != PPN_OK)
        node_mesh_shut(mesh, false);
    return error;
}

bool node_mesh_started(const struct node_mesh *mesh)
{
    return mesh->device != NULL;
}

void node_mesh_key(struct node_mesh *mesh, const uint8_t private_key[static WG_KEY_SIZE])
{
    wg_device_key(mesh->device, private_key);
}

void node_mesh_shut(struct node_mesh *mesh, bool remove)
{
    os_timer_stop(&mesh->timer);
    node_paths_close(mesh->paths);
    mesh->paths = NULL;
    if (mesh->watch != NULL)
        os_net_watch_close(mesh->watch);
    mesh->watch = NULL;
    if (mesh->device != NULL)
        wg_device_close(mesh->device, remove);
    mesh->device = NULL;
    mesh->backend = WG_BACKEND_NONE;
    mesh->networks = (struct node_networks){.count = 0};
    wg_free(&mesh->core);
}

void node_mesh_leave(struct node_mesh *mesh)
{
    mesh->leaves = true;
}

void node_mesh_free(struct node_mesh *mesh)
{
    if (mesh == NULL)
        return;
    node_mesh_shut(mesh, mesh->leaves);
    free(mesh->singles);
    free(mesh);
}
