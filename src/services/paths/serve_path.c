// SPDX-License-Identifier: ISC

/* `ppn why`: the path that packets to a member take, the other candidates and why they are not
 * used, and what a person can do for a better path. */

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "services/address/addresses.h"
#include "lib/base/step.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/pool/pool.h"
#include "node/membership/gossip.h"
#include "node/mesh/mesh.h"
#include "node/peers/peers.h"
#include "node/peers/refusals.h"
#include "node/pool/flows.h"
#include "lib/os/os_address.h"
#include "wg/wg.h"

enum { SENTENCE_MAX = 320 };

/* The view and all that it points to. */
struct answer {
    const struct node_flows *flows;
    const struct node_member *member;
    const struct path *core; /* NULL: the member gets no pings */
    struct ppn_instant now;
    struct api_path_view view;
    char endpoint[OS_ENDPOINT_TEXT], reason[SENTENCE_MAX], advice[SENTENCE_MAX];
    char relay[PPN_NAME_MAX + 1];
    struct {
        char endpoint[OS_ENDPOINT_TEXT], relay[PPN_NAME_MAX + 1], reason[SENTENCE_MAX];
    } candidates[API_CANDIDATES_MAX];
};

_Static_assert((int)API_CANDIDATES_MAX >= (int)PATH_CANDIDATES_MAX, "every candidate is shown");

static bool through_relay(const struct path_candidate *candidate)
{
    return candidate->relay.port != 0;
}

static void name_relay(const struct answer *answer, const struct path_candidate *candidate,
                       char name[static PPN_NAME_MAX + 1])
{
    struct ppn_node_id id;
    char scratch[PPN_FINGERPRINT_TEXT];
    name[0] = '\0';
    if (through_relay(candidate) &&
        node_mesh_whose_relay(answer->flows->mesh, &candidate->relay, &id))
        (void)ppn_text_copy(name, PPN_NAME_MAX + 1,
                            node_member_name(answer->flows->pool, &id, scratch));
}

/* ---- the candidates ---- */

static const char *state_name(enum path_status standing)
{
    static const char *const names[] = {
        [PATH_USED] = "used",           [PATH_SPARE] = "spare",
        [PATH_SMALL_MTU] = "narrow",    [PATH_RESTING] = "resting",
        [PATH_LOST] = "lost",           [PATH_SILENT] = "silent",
        [PATH_NO_RELAY] = "no-relay",   [PATH_NO_MAILBOX] = "no-mailbox",
        [PATH_PEER_AWAY] = "peer-away",
    };
    return names[standing];
}

static const char *why_silent(enum path_class class)
{
    if (class == PATH_LAN)
        return "it is on another network, or a firewall there blocks UDP";
    if (class == PATH_PUBLIC)
        return "a firewall there or a network in between blocks UDP";
    if (class == PATH_PUNCHED)
        return "a router in between uses a different port for each destination, or blocks incoming "
               "packets";
    return "no packet comes back";
}

/* Why a path that works is not the one in use. */
static void why_spare(const struct answer *answer, const struct path_candidate *candidate,
                      char text[static SENTENCE_MAX])
{
    const struct path_candidate *used = path_current(answer->core);
    if (used == NULL || !used->proven)
        (void)snprintf(text, SENTENCE_MAX, "works, and will be used next");
    else if (candidate->class > used->class)
        (void)snprintf(text, SENTENCE_MAX, "works, but %s is better than %s",
                       path_class_name(used->class), path_class_name(candidate->class));
    else
        (void)snprintf(text, SENTENCE_MAX, "works, but is not much faster");
}

static void why_not(const struct answer *answer, const struct path_candidate *candidate,
                    const char *relay, char text[static SENTENCE_MAX])
{
    const char *via = relay[0] != '\0' ? relay : "the relay";
    switch (path_candidate_status(answer->core, candidate)) {
    case PATH_USED:
        (void)snprintf(text, SENTENCE_MAX, "in use");
        return;
    case PATH_SPARE:
        why_spare(answer, candidate, text);
        return;
    case PATH_SMALL_MTU:
        (void)snprintf(text, SENTENCE_MAX, "works, but loses packets of %d bytes", PATH_MTU_MIN);
        return;
    case PATH_RESTING:
        (void)snprintf(text, SENTENCE_MAX, "not probed now: no packets are sent to this member");
        return;
    case PATH_LOST:
        (void)snprintf(text, SENTENCE_MAX, "answered earlier, does not answer now");
        return;
    case PATH_SILENT:
        (void)snprintf(text, SENTENCE_MAX, "%" PRIu64 " pings, no answer: %s", candidate->asked,
                       why_silent(candidate->class));
        return;
    case PATH_NO_RELAY:
        (void)snprintf(text, SENTENCE_MAX, "%s does not answer at its relay ports", via);
        return;
    case PATH_NO_MAILBOX:
        (void)snprintf(text, SENTENCE_MAX, "%s has no free mailbox: it needs more relay-ports",
                       via);
        return;
    case PATH_PEER_AWAY:
        (void)snprintf(text, SENTENCE_MAX, "%s answers, %s does not answer through it", via,
                       answer->member->name);
        return;
    }
}

static void fill_candidate(struct answer *answer, const struct path_candidate *candidate)
{
    uint32_t index = answer->view.candidate_count++;
    struct api_candidate_view *view = &answer->view.candidates[index];
    char *endpoint = answer->candidates[index].endpoint, *relay = answer->candidates[index].relay;
    os_endpoint_text(candidate->endpoint.port != 0 ? &candidate->endpoint : &candidate->relay,
                     endpoint);
    name_relay(answer, candidate, relay);
    why_not(answer, candidate, relay, answer->candidates[index].reason);
    *view = (struct api_candidate_view){
        .path = path_class_name(candidate->class),
        .endpoint = endpoint,
        .relay = relay[0] != '\0' ? relay : NULL,
        .state = state_name(path_candidate_status(answer->core, candidate)),
        .reason = answer->candidates[index].reason,
        .round_trip_us = candidate->answered > 0 ? candidate->rtt.ns / 1000 : -1,
        .loss_per_mille = path_loss_per_mille(candidate),
        .answered_ms_ago = candidate->answered > 0
                               ? ppn_to_ms(ppn_between(candidate->proven_at, answer->now))
                               : -1,
        .asked = candidate->asked,
        .answered = candidate->answered,
        .mtu = path_candidate_mtu(candidate) >= PATH_MTU_MIN ? path_candidate_mtu(candidate) : 0,
    };
}

/* The path in use comes first, then the best class. Candidates of one class keep their order. */
static void fill_candidates(struct answer *answer)
{
    const struct path_candidate *used = path_current(answer->core);
    if (used != NULL)
        fill_candidate(answer, used);
    for (int class = PATH_LAN; answer->view.candidate_count < answer->core->candidate_count;
         class ++) {
        for (size_t i = 0; i < answer->core->candidate_count; i++) {
            const struct path_candidate *candidate = &answer->core->candidates[i];
            if (candidate != used && candidate->class == (enum path_class) class)
                fill_candidate(answer, candidate);
        }
    }
}

/* ---- the path in use ---- */

static void over_tcp(struct answer *answer, const struct path_candidate *candidate)
{
    const struct node_flows *flows = answer->flows;
    struct ppn_endpoint over;
    if (node_mesh_tcp_endpoint(flows->mesh, &candidate->endpoint, &over))
        (void)snprintf(answer->reason, sizeof(answer->reason),
                       "UDP is blocked: packets go through a connection to TCP %u of %s", over.port,
                       through_relay(candidate) ? answer->relay : answer->member->name);
    else
        (void)snprintf(answer->reason, sizeof(answer->reason),
                       "UDP is blocked: it is connected to TCP %u of this node",
                       flows->pool->options.relay_tcp_port);
}

static void describe_used(struct answer *answer, const struct path_candidate *candidate)
{
    struct api_path_view *view = &answer->view;
    static const char *const reasons[] = {
        [PATH_LAN] = "both are in the same local network",
        [PATH_PUBLIC] = "one of the two has a public address",
        [PATH_PUNCHED] = "both routers let the packets through",
    };
    name_relay(answer, candidate, answer->relay);
    view->path = path_class_name(candidate->class);
    view->relay = answer->relay[0] != '\0' ? answer->relay : NULL;
    view->round_trip_us = candidate->rtt.ns / 1000;
    view->loss_per_mille = path_loss_per_mille(candidate);
    view->since_ms_ago = ppn_to_ms(ppn_between(answer->core->since, answer->now));
    view->mtu = path_mtu(answer->core);
    if (candidate->class <= PATH_PUNCHED)
        (void)snprintf(answer->reason, sizeof(answer->reason), "%s", reasons[candidate->class]);
    else if (candidate->class == PATH_RELAY)
        (void)snprintf(
            answer->reason, sizeof(answer->reason),
            "the routers in between block direct packets: %s forwards them and cannot read them",
            answer->relay[0] != '\0' ? answer->relay : "a relay");
    else
        over_tcp(answer, candidate);
    view->reason = answer->reason;
}

static const char *path_reason(const struct node_flows *flows, const struct wg_peer_status *status)
{
    if (node_mesh_backend(flows->mesh) == WG_BACKEND_PLAIN)
        return "the mesh runs without encryption (--mesh plain)";
    switch (status->state) {
    case WG_PEER_CONNECTED:
        return "packets go directly to the node's endpoint";
    case WG_PEER_IDLE:
        return "nothing was sent recently";
    case WG_PEER_CONNECTING:
        return "no handshake has succeeded on any endpoint yet";
    case WG_PEER_NO_CANDIDATE:
        return "this node knows no endpoint for it, so it must connect first";
    }
    return "";
}

static bool knows_relay(const struct answer *answer)
{
    for (size_t i = 0; answer->core != NULL && i < answer->core->candidate_count; i++) {
        if (through_relay(&answer->core->candidates[i]))
            return true;
    }
    return false;
}

static void __attribute__((format(printf, 3, 4)))
give_advice(struct answer *answer, struct ppn_advice steps, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(answer->advice, sizeof(answer->advice), &steps, format, arguments);
    va_end(arguments);
    answer->view.advice = answer->advice;
    answer->view.steps = steps;
}

/* True: the machine is up but its daemon is stopped, so no other path would help. */
static bool advise_start(struct answer *answer)
{
    struct gossip_member seen;
    if (node_gossip_member(answer->flows->pool, &answer->member->id, &seen) != PPN_OK ||
        (seen.state != GOSSIP_LEFT &&
         (seen.state != GOSSIP_DEAD || seen.cause != GOSSIP_CAUSE_REFUSED)))
        return false;
    give_advice(answer, PPN_NEXT(START_DAEMON, answer->member->name),
                "ppn-node is not running on %s; start it there: {next}", answer->member->name);
    return true;
}

/* Advises the person how to get a path, or a better one. */
static void advise(struct answer *answer, const struct wg_peer_status *status)
{
    const struct node_flows *flows = answer->flows;
    const struct path_candidate *candidate =
        answer->core != NULL ? path_current(answer->core) : NULL;
    unsigned port = flows->pool->options.listen.port;
    bool proven = candidate != NULL && candidate->proven;
    struct ppn_advice advertise = PPN_NEXT(ADVERTISE_PUBLIC, answer->member->name), none = {0};
    struct ppn_endpoint public = node_addresses_current(flows->addresses, &answer->member->id);
    bool stuck = answer->core != NULL || status->state == WG_PEER_CONNECTING ||
                 status->state == WG_PEER_NO_CANDIDATE;
    if (proven && path_candidate_mtu(candidate) == 1)
        give_advice(answer, none,
                    "large packets get lost: raise the MTU of the connection to %d, or make "
                    "another path work",
                    PATH_MTU_MIN + PATH_MTU_HEADER + 48);
    else if (proven && candidate->class >= PATH_TCP && node_mesh_udp_blocked(flows->mesh))
        give_advice(answer, none,
                    "allow UDP from this network to the relays: port %u, and their relay-ports, "
                    "which are %u and above",
                    PPN_PORT_PUBLIC, PPN_PORT_RELAY);
    else if (proven && candidate->class == PATH_RELAY_TCP)
        give_advice(answer, PPN_NEXT(TEST_PORTS, answer->relay),
                    "open the UDP ports of the relay in its firewall; see {next}");
    else if (proven && candidate->class >= PATH_RELAY)
        give_advice(answer, advertise,
                    "for a direct path, open UDP %u to %s or %s, and then run this there: {next}",
                    port, flows->pool->name, answer->member->name);
    else if (!proven && stuck && public.port != 0 && !node_mesh_on_link(flows->mesh, public.address))
        give_advice(answer, PPN_NEXT(SET_ADDRESS, answer->member->name),
                    "check that %s is on and that its firewall allows UDP %u. If its public "
                    "address has changed: {next}",
                    answer->member->name, public.port);
    else if (!proven && stuck && knows_relay(answer))
        give_advice(answer, advertise,
                    "check that %s is on and that a relay's UDP ports are open; or open UDP %u to "
                    "one of the two, and then run this there: {next}",
                    answer->member->name, port);
    else if (!proven && stuck)
        give_advice(answer,
                    PPN_NEXT_OR(advertise.next, PPN_STEP(SET_ADDRESS, answer->member->name)),
                    "check that %s is on and connected. If its address has changed: {other}. At "
                    "different sites, open UDP %u to one, and then run this there: {next}",
                    answer->member->name, port);
}

/* Packets arrive, but a firewall refuses them. This is more urgent than a better path. */
static void advise_firewall(struct answer *answer)
{
    const char *name = answer->member->name;
    give_advice(answer, PPN_NEXT(ALLOW_MESH, answer->flows->pool->options.interface, name),
                NODE_REFUSED_TEXT "; on %s: {next} (or the equivalent for its firewall)",
                PPN_PORT_PEER, name);
}

/* After an outage gossip may pass again before the next ping proves the path. */
static bool heard_just_now(const struct answer *answer)
{
    enum { JUST_NOW_S = 3 };
    struct gossip_member seen;
    return node_gossip_member(answer->flows->pool, &answer->member->id, &seen) == PPN_OK &&
           seen.state == GOSSIP_ALIVE && seen.heard.ns != INT64_MIN &&
           !ppn_due(ppn_after(seen.heard, ppn_seconds(JUST_NOW_S)), answer->now);
}

static void describe_member(struct answer *answer)
{
    const struct node_flows *flows = answer->flows;
    const struct node_member *member = answer->member;
    struct api_path_view *view = &answer->view;
    struct wg_peer_status status = {0};
    struct gossip_member seen;
    if (node_mesh_status(flows->mesh, &member->id, &status) == PPN_OK) {
        view->received_bytes = status.rx_bytes;
        view->sent_bytes = status.tx_bytes;
        if (status.has_handshake)
            view->handshake_ms_ago = ppn_to_ms(status.handshake_age);
        if (status.state == WG_PEER_CONNECTED || status.state == WG_PEER_IDLE)
            view->path = "direct";
        if (status.has_endpoint) {
            os_endpoint_text(&status.endpoint, answer->endpoint);
            view->endpoint = answer->endpoint;
        }
        view->reason = path_reason(flows, &status);
    }
    if (node_mesh_backend(flows->mesh) == WG_BACKEND_PLAIN) {
        view->path = "plain";
        return;
    }
    const struct path_candidate *candidate = node_mesh_proven_path(flows->mesh, &member->id);
    if (candidate != NULL)
        describe_used(answer, candidate);
    else if (node_gossip_member(flows->pool, &member->id, &seen) == PPN_OK && seen.rtt_us > 0)
        view->round_trip_us = seen.rtt_us;
    if (answer->core != NULL) {
        fill_candidates(answer);
        if (candidate == NULL) {
            view->path = "none";
            if (heard_just_now(answer)) {
                view->reason = "the node answered a moment ago, and its paths are being tested";
                return;
            }
            view->reason = "the node does not answer at any known endpoint";
        }
    }
    if (!advise_start(answer))
        advise(answer, &status);
}

static void serve_path(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct node_member member;
    if (!node_serve_member(flows, call->request, &call->who, &member))
        return;
    struct answer answer = {
        .flows = flows,
        .member = &member,
        .core = node_mesh_core(flows->mesh, &member.id),
        .now = os_now(flows->pool->loop),
        .view = {.id = member.id,
                 .node = member.name,
                 .path = "none",
                 .handshake_ms_ago = -1,
                 .round_trip_us = -1,
                 .loss_per_mille = -1,
                 .since_ms_ago = -1},
    };
    if (ppn_node_id_equal(&member.id, &flows->pool->identity.id)) {
        answer.view.path = "self";
        answer.view.reason = "this is the node itself";
    } else {
        describe_member(&answer);
        if (node_peers_refused(flows->peers, &member.id))
            advise_firewall(&answer);
    }
    api_reply_path(call->request, &answer.view);
}

const struct node_action node_action_node_path = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_path};
