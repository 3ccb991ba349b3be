// SPDX-License-Identifier: ISC
#include "node/mesh/paths_step.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/mesh/fallback.h"
#include "node/mesh/probe_requests.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_raw_udp.h"

_Static_assert((int)PATH_MTU_MAX == (int)WG_MTU && (int)PATH_MTU_MIN == (int)WG_MTU_MIN,
               "the path core and the interface have the same limits");

enum {
    SILENCE_S = 6, /* WireGuard has repeated its handshake by then */
    REMIND_S = 20  /* longer than the mesh needs for all its tries to add a peer again */
};

struct member_path *node_paths_find(const struct node_paths *paths, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; paths != NULL && i < paths->count; i++) {
        if (ppn_node_id_equal(&paths->members[i]->id, id))
            return paths->members[i];
    }
    return NULL;
}

bool node_paths_public_at(const struct member_path *member, const struct ppn_endpoint *endpoint)
{
    for (uint32_t i = 0; i < member->profile.candidate_count; i++) {
        const struct ppn_candidate *candidate = &member->profile.candidates[i];
        if (candidate->kind == PPN_ENDPOINT_PUBLIC &&
            memcmp(candidate->endpoint.address, endpoint->address, 16) == 0)
            return true;
    }
    return false;
}

const struct member_path *node_paths_relay_at(const struct node_paths *paths,
                                              const struct ppn_endpoint *to)
{
    struct node_fallback_bridge bridges[FALLBACK_BRIDGES_MAX];
    uint32_t count =
        ppn_address_is_loopback4(to->address) ? node_fallback_bridges(paths->fallback, bridges) : 0;
    for (uint32_t i = 0; i < count; i++) {
        if (memcmp(bridges[i].port.address, to->address, sizeof(to->address)) == 0)
            return node_paths_find(paths, &bridges[i].relay);
    }
    for (uint32_t i = 0; i < paths->count; i++) {
        if (paths->members[i]->profile.relay_port != 0 &&
            node_paths_public_at(paths->members[i], to))
            return paths->members[i];
    }
    return NULL;
}

/* ---- outgoing packets and events ---- */

enum ppn_error node_paths_send(struct node_paths *paths, const struct member_path *to,
                               const struct wire_path_key *key, struct wire_path_packet *packet,
                               const struct ppn_endpoint *endpoint)
{
    uint8_t bytes[PATH_MTU_MAX + PATH_MTU_HEADER];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    uint64_t clock = wire_path_counter(os_clock_wall());
    paths->counter = paths->counter < clock ? clock : paths->counter + 1;
    packet->sender = paths->tag;
    packet->recipient = to->tag;
    packet->counter = paths->counter;
    if (packet->size == 0)
        packet->size = WIRE_PATH_SIZE_MIN;
    enum ppn_error error = wire_path_encode(packet, key, &writer);
    PPN_ASSERT(error == PPN_OK);
    error = os_raw_udp_send(paths->raw, endpoint, ppn_written(&writer));
    if (error != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "path-unsent", "cause=\"%s\"", ppn_error_text(error));
    return error;
}

static enum ppn_error ask(struct node_paths *paths, const struct member_path *member,
                          const struct path_update *update)
{
    struct wire_path_packet packet = {.nonce = update->nonce};
    if (update->kind == PATH_SEND_PING) {
        packet.kind = WIRE_PATH_PING;
        packet.size = update->size;
        return node_paths_send(paths, member, &member->key, &packet, &update->to);
    }
    const struct member_path *relay = node_paths_relay_at(paths, &update->to);
    if (relay == NULL)
        return PPN_OK;
    packet.kind = update->kind == PATH_SEND_BIND ? WIRE_PATH_BIND : WIRE_PATH_MAILBOX;
    if (update->kind == PATH_SEND_BIND)
        packet.bind.node = member->tag;
    else
        packet.mailbox.node = member->tag;
    const struct fallback_event asked = {.kind = FALLBACK_ASKED, .endpoint = &update->to};
    node_fallback_tell(paths->fallback, &asked);
    return node_paths_send(paths, relay, &relay->relay_key, &packet, &update->to);
}

static void log_path(const struct node_paths *paths, struct member_path *member,
                     const struct path_candidate *candidate)
{
    const struct ppn_endpoint none = {.port = 0};
    char text[OS_ENDPOINT_TEXT] = "none", scratch[PPN_FINGERPRINT_TEXT];
    if (ppn_endpoint_equal(&member->logged, candidate != NULL ? &candidate->endpoint : &none))
        return;
    member->logged = candidate != NULL ? candidate->endpoint : none;
    if (candidate != NULL)
        os_endpoint_text(&candidate->endpoint, text);
    ppn_log(PPN_LOG_INFO, "path", "node=%s class=%s endpoint=%s",
            node_member_name(paths->pool, &member->id, scratch),
            candidate != NULL ? path_class_name(candidate->class) : "none", text);
}

/* Tells the mesh if the path changed or is proven again, or if its keepalive or MTU changed. */
static void tell(struct node_paths *paths, struct member_path *member, bool moves)
{
    const struct path_candidate *candidate = path_current(&member->core);
    bool was_proven = member->proven, behind_nat = paths->behind_nat;
    member->proven = candidate != NULL && candidate->proven;
    if (!member->proven) {
        if (path_state(&member->core) == PATH_UNANSWERED)
            log_path(paths, member, NULL);
        return;
    }
    log_path(paths, member, candidate);
    struct wg_event event = {.kind = WG_EVENT_PATH,
                             .path = {.node = member->id,
                                      .proven = true,
                                      .keepalive_s = path_keepalive_s(&member->core, behind_nat),
                                      .mtu = path_mtu(&member->core)}};
    /* WireGuard drops a handshake whose timestamp is older than the peer's last one, as after its
     * clock was put back. Then pings are answered, and packets are not. The event makes the mesh add
     * a peer without a session again, so that WireGuard forgets that timestamp. */
    struct ppn_instant now = os_now(paths->pool->loop);
    if (member->rx_bytes != member->core.rx_bytes)
        member->remind_at = ppn_after(now, ppn_seconds(SILENCE_S));
    member->rx_bytes = member->core.rx_bytes;
    bool reminds = member->core.unanswered && ppn_due(member->remind_at, now);
    if (moves || !was_proven || reminds) {
        event.path.endpoint = candidate->endpoint;
        member->remind_at = ppn_after(now, ppn_seconds(REMIND_S));
    } else if (member->keepalive_s == event.path.keepalive_s && member->mtu == event.path.mtu) {
        return;
    }
    member->keepalive_s = event.path.keepalive_s;
    member->mtu = event.path.mtu;
    paths->on_event(paths->context, &event);
}

void node_paths_arm(struct node_paths *paths)
{
    struct ppn_instant at = PPN_NEVER;
    for (uint32_t i = 0; i < paths->count; i++)
        at = ppn_earlier(at, paths->members[i]->deadline);
    os_timer_at(&paths->timer, at);
}

/* If this machine's network refuses the size of a PING, the core gets TOO_BIG at once. The next
 * size is smaller, so the loop ends. */
void node_paths_step(struct node_paths *paths, struct member_path *member,
                     const struct path_event *event)
{
    struct path_event refused = {.kind = PATH_TOO_BIG};
    const struct path_event *next = event;
    bool moves = false;
    while (next != NULL) {
        enum ppn_error error =
            path_step(&member->core, os_now(paths->pool->loop), next, &paths->updates);
        next = NULL;
        if (error != PPN_OK) {
            ppn_log(PPN_LOG_WARN, "path-step", "cause=\"%s\"", ppn_error_text(error));
            return;
        }
        for (size_t i = 0; i < paths->updates.count; i++) {
            const struct path_update *update = &paths->updates.list[i];
            if (update->kind == PATH_ENDPOINT) {
                moves = true;
            } else if (update->kind == PATH_SEND_PROBE_REQUEST) {
                node_probe_requests_send(paths->probe_requests, &member->id, update->moved);
            } else if (ask(paths, member, update) == PPN_ERROR_TOO_BIG && update->size > 0) {
                refused.nonce = update->nonce;
                next = &refused;
            }
        }
    }
    member->deadline = path_deadline(&member->core);
    tell(paths, member, moves);
}
