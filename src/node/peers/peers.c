// SPDX-License-Identifier: ISC
#include "node/peers/peers.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/peers/peers_internal.h"
#include "lib/os/os_address.h"
#include "lib/os/os_poll.h"

enum { PING_S = NODE_LINK_IDLE_S / 3 };

static const struct os_frames_handler link_handler;

static void unlink_link(struct node_link *link)
{
    struct node_link **at = &link->peers->links;
    while (*at != link) {
        PPN_ASSERT(*at != NULL);
        at = &(*at)->next;
    }
    *at = link->next;
    link->peers->link_count--;
    if (!link->dialled)
        os_listener_release(link->peers->listener);
}

/* The on_end callback of one stream may send on another stream of this link. */
static void end_link(struct node_link *link, enum ppn_error reason, const char *text)
{
    link->frames = NULL;
    unlink_link(link);
    while (link->exchange_count > 0)
        node_exchange_end(link->exchanges[link->exchange_count - 1],
                          reason == PPN_OK ? PPN_ERROR_CLOSED : reason, text);
    free(link->held);
    free(link);
}

static void note_refusal(struct node_peers *peers, const struct ppn_node_id *peer)
{
    char name[PPN_FINGERPRINT_TEXT];
    if (peers->hooks.reaches != NULL && !peers->hooks.reaches(peers->hooks.context, peer)) {
        node_refusals_clear(&peers->refusals, peer);
        return;
    }

    bool before = node_refusals_certain(&peers->refusals, peer);
    node_refusals_add(&peers->refusals, peer, os_now(peers->pool->loop));
    if (before || !node_refusals_certain(&peers->refusals, peer))
        return;
    ppn_log(PPN_LOG_WARN, "peer-refuses", "node=%s port=%d",
            node_member_name(peers->pool, peer, name), PPN_PORT_PEER);
    node_tell_alarms(peers->pool);
}

static void on_close(void *context, enum ppn_error reason, const char *text)
{
    struct node_link *link = context;
    struct node_peers *peers = link->peers;
    if (link->dialled && !link->greeted && reason != PPN_OK && reason != PPN_ERROR_CLOSED &&
        node_member_alive(peers->pool, &link->peer)) {
        note_refusal(peers, &link->peer);
    }
    end_link(link, reason, text);
}

static void close_link(struct node_link *link, enum ppn_error reason, const char *text)
{
    os_frames_close(link->frames);
    end_link(link, reason, text);
}

static enum ppn_error add_link(struct node_peers *peers, const struct ppn_node_id *peer,
                               bool dialled, struct node_link **out)
{
    if (peers->link_count >= NODE_LINKS_MAX)
        return PPN_ERROR_FULL;
    struct node_link *link = calloc(1, sizeof(*link));
    if (link == NULL)
        return PPN_ERROR_NO_MEMORY;
    link->peers = peers;
    link->peer = *peer;
    link->dialled = dialled;
    link->next_stream = dialled ? 1 : 2;
    link->answer_by = PPN_NEVER;
    link->ping_at = ppn_after(os_now(peers->pool->loop), ppn_seconds(PING_S));
    link->next = peers->links;
    peers->links = link;
    peers->link_count++;
    *out = link;
    return PPN_OK;
}

static struct os_frames_config frames_config(struct node_link *link)
{
    return (struct os_frames_config){
        .handler = &link_handler,
        .context = link,
        .connect_timeout = ppn_seconds(NODE_DIAL_TIMEOUT_S),
        .idle_timeout = ppn_seconds(NODE_LINK_IDLE_S),
    };
}

/* A segment is no larger than a gossip datagram, whose header is 12 bytes shorter. So a member that
 * looks alive also gets the log, even if its link drops larger packets. */
enum { SEGMENT_MAX = PPN_DATAGRAM_MAX - 12 };

static enum ppn_error dial(struct node_peers *peers, const struct ppn_node_id *to,
                           struct node_link **out)
{
    struct node_link *link;
    struct os_stream_target target = {.to.port = PPN_PORT_PEER, .segment_max = SEGMENT_MAX};
    struct ppn_failure failure = {0};
    struct gossip_member seen;
    if (!node_member_address(peers->pool, to, target.to.address))
        return PPN_ERROR_UNREACHABLE;
    memcpy(target.from.address, peers->pool->mesh_address, sizeof(target.from.address));
    enum ppn_error error = add_link(peers, to, true, &link);
    if (error != PPN_OK)
        return error;
    struct os_frames_config config = frames_config(link);
    error = os_frames_connect(peers->pool->loop, &target, &config, &link->frames, &failure);
    if (error != PPN_OK) {
        unlink_link(link);
        free(link);
        return error;
    }
    error = node_link_greet(link);
    if (error != PPN_OK) {
        close_link(link, error, "greeting failed");
        return error;
    }
    if (node_gossip_member(peers->pool, to, &seen) == PPN_OK)
        link->epoch = seen.epoch;
    *out = link;
    return PPN_OK;
}

static struct node_link *find_link(struct node_peers *peers, const struct ppn_node_id *peer)
{
    for (struct node_link *link = peers->links; link != NULL; link = link->next) {
        if (link->dialled && link->answer_by.ns == PPN_NEVER.ns &&
            ppn_node_id_equal(&link->peer, peer))
            return link;
    }
    return NULL;
}

static enum ppn_error reach(struct node_peers *peers, const struct ppn_node_id *to,
                            struct node_link **link)
{
    if (!node_peers_up(peers))
        return PPN_ERROR_UNREACHABLE;
    *link = find_link(peers, to);
    return *link != NULL ? PPN_OK : dial(peers, to, link);
}

enum ppn_error node_peers_send(struct node_peers *peers, const struct ppn_node_id *to,
                               const struct wire_peer_frame *frame)
{
    struct node_link *link;
    enum ppn_error error = reach(peers, to, &link);
    return error != PPN_OK ? error : node_link_send(link, frame);
}

enum ppn_error node_exchange_open(struct node_peers *peers, const struct ppn_node_id *to,
                                  struct node_exchange *exchange, struct ppn_duration patience,
                                  struct wire_peer_frame *first)
{
    struct node_link *link;
    enum ppn_error error = reach(peers, to, &link);
    if (error == PPN_OK)
        error = node_exchange_attach(link, exchange, link->next_stream, patience);
    if (error != PPN_OK)
        return error;
    link->next_stream += 2;
    error = node_exchange_send(exchange, first);
    if (error != PPN_OK)
        node_exchange_end(exchange, PPN_OK, NULL);
    return error;
}

static void refuse_stream(struct node_link *link, uint32_t stream, enum ppn_error reason)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_CLOSE, .stream = stream};
    const char *text = ppn_error_text(reason);
    frame.close.reason = reason;
    frame.close.text = ppn_slice(text, strlen(text));
    if (node_link_send(link, &frame) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "peer-refuse-unsent", "stream=%u", stream);
}

/* Returns false when the link is gone. */
static bool take_greeting(struct node_link *link, const struct wire_peer_frame *frame)
{
    const char *why = "protocol error";
    enum ppn_error error = frame->kind == WIRE_PEER_HELLO
                               ? node_link_hello(link, &frame->hello, &why)
                               : node_link_prove(link, frame->proof, &why);
    if (error != PPN_OK)
        close_link(link, error, why);
    else if (link->dialled)
        node_refusals_clear(&link->peers->refusals, &link->peer);
    return error == PPN_OK;
}

static void break_link(struct node_link *link, enum ppn_error error)
{
    char name[PPN_FINGERPRINT_TEXT];
    ppn_fingerprint(&link->peer, name);
    ppn_log(PPN_LOG_WARN, "peer-frame-broken", "peer=%s cause=\"%s\"", name, ppn_error_text(error));
    close_link(link, error, "broken frame");
}

/* Returns false when the link is gone. */
static bool handle_frame(struct node_link *link, struct wire_peer_frame *frame)
{
    struct node_exchange *exchange =
        frame->stream != 0 ? node_exchange_find(link, frame->stream) : NULL;
    if (wire_peer_check(frame, !link->dialled, exchange != NULL) != PPN_OK) {
        /* Late frames of a stream that we closed already are normal. */
        if (frame->stream != 0 && exchange == NULL &&
            wire_peer_rule(frame->kind) != WIRE_RULE_OPENER)
            return true;
        close_link(link, PPN_ERROR_INVALID, "protocol error");
        return false;
    }
    if (frame->kind == WIRE_PEER_HELLO || frame->kind == WIRE_PEER_PROOF)
        return take_greeting(link, frame);
    if (!link->proven) {
        close_link(link, PPN_ERROR_UNAUTHORIZED, "it did not prove who it is");
        return false;
    }
    if (exchange != NULL) {
        node_exchange_deliver(exchange, frame);
        return true;
    }
    if (frame->kind == WIRE_PEER_CLOSE) {
        close_link(link, PPN_ERROR_CLOSED, "closed by the other node");
        return false;
    }
    if (frame->stream != 0) {
        if (frame->stream <= link->last_peer_stream) {
            close_link(link, PPN_ERROR_INVALID, "stream number used twice");
            return false;
        }
        link->last_peer_stream = frame->stream;
    }
    enum ppn_error error = link->peers->hooks.frame(link->peers->hooks.context, link, frame);
    if (link->taken) {
        close_link(link, PPN_ERROR_CLOSED, "the connection was turned into a transfer");
        return false;
    }
    if (error != PPN_OK && error != PPN_ERROR_UNSUPPORTED) {
        break_link(link, error);
        return false;
    }
    if (error != PPN_OK && frame->stream != 0)
        refuse_stream(link, frame->stream, error);
    return true;
}

static void on_frame(void *context, struct ppn_slice payload)
{
    struct node_link *link = context;
    struct wire_peer_frame frame;
    link->answer_by = PPN_NEVER;
    enum ppn_error error = wire_peer_decode(payload, &frame);
    if (error == PPN_ERROR_UNSUPPORTED) {
        if (frame.stream != 0)
            refuse_stream(link, frame.stream, PPN_ERROR_UNSUPPORTED);
        return;
    }
    if (error != PPN_OK) {
        break_link(link, error);
        return;
    }
    /* The peer reads our answers too slowly. Stop reading its requests until the queue drains. */
    if (handle_frame(link, &frame) && os_frames_congested(link->frames))
        os_frames_pause(link->frames);
}

/* Iterates backwards. If an exchange ends in a callback, one that was already called takes its
 * index. */
static void on_drain(void *context)
{
    struct node_link *link = context;
    os_frames_resume(link->frames);
    for (uint32_t i = link->exchange_count; i-- > 0;) {
        if (i >= link->exchange_count)
            continue;
        struct node_exchange *exchange = link->exchanges[i];
        if (exchange->on_drain != NULL)
            exchange->on_drain(exchange->context);
    }
}

static const struct os_frames_handler link_handler = {
    .on_frame = on_frame,
    .on_drain = on_drain,
    .on_close = on_close,
};

static void on_accept(void *context, int fd, const struct ppn_endpoint *from)
{
    struct node_peers *peers = context;
    struct ppn_node_id peer;
    struct node_link *link = NULL;
    struct ppn_failure failure = {0};
    struct node_link *stranger = NULL; /* the oldest link without a proof */
    uint32_t same = 0, unproven = 0;
    if (!node_member_by_address(peers->pool, from->address, &peer)) {
        char text[OS_ENDPOINT_TEXT];
        os_endpoint_text(from, text);
        ppn_log(PPN_LOG_WARN, "peer-unknown", "from=%s", text);
        goto refuse;
    }
    /* No node dials itself. Another program here could answer one connection with the proof that
     * this node gave on a second one. */
    if (ppn_node_id_equal(&peer, &peers->pool->identity.id))
        goto refuse;
    for (link = peers->links; link != NULL; link = link->next) {
        if (link->dialled || !ppn_node_id_equal(&link->peer, &peer))
            continue;
        same += link->proven;
        unproven += !link->proven;
        stranger = link->proven ? stranger : link; /* newest first in the list */
    }
    /* Another program at the member's address must not be able to block the member. */
    if (unproven >= NODE_LINKS_UNPROVEN_MAX)
        close_link(stranger, PPN_ERROR_FULL, "too many unauthenticated connections");
    if (same >= NODE_LINKS_PER_PEER_MAX || add_link(peers, &peer, false, &link) != PPN_OK)
        goto refuse;
    struct os_frames_config config = frames_config(link);
    if (os_frames_adopt(peers->pool->loop, fd, &config, &link->frames, &failure) != PPN_OK) {
        unlink_link(link);
        free(link);
        return;
    }
    if (node_link_greet(link) != PPN_OK)
        close_link(link, PPN_ERROR_FULL, "greeting failed");
    return;
refuse:
    (void)close(fd);
    os_listener_release(peers->listener);
}

/* Ends exchanges that timed out. An owner may close or open others meanwhile, so the search starts
 * again after each. */
static bool expire_one(struct node_peers *peers, struct ppn_instant now)
{
    for (struct node_link *link = peers->links; link != NULL; link = link->next) {
        for (uint32_t i = 0; i < link->exchange_count; i++) {
            if (ppn_due(link->exchanges[i]->deadline, now)) {
                node_exchange_end(link->exchanges[i], PPN_ERROR_TIMEOUT, "no answer in time");
                return true;
            }
        }
    }
    return false;
}

static bool drop_silent(struct node_peers *peers)
{
    struct ppn_instant now = os_now(peers->pool->loop);
    for (struct node_link *link = peers->links; link != NULL; link = link->next) {
        if (!link->proven && ppn_due(link->prove_by, now)) {
            close_link(link, PPN_ERROR_TIMEOUT, "it did not prove who it is in time");
            return true;
        }
        if (ppn_due(link->answer_by, now)) {
            close_link(link, PPN_ERROR_CLOSED, "the node was restarted");
            return true;
        }
    }
    return false;
}

/* Pings keep a link with a quiet stream (a console, a followed log) from being closed as idle. */
static void ping(struct node_link *link, struct ppn_instant now)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_PING};
    if (link->exchange_count == 0 || !ppn_due(link->ping_at, now))
        return;
    link->ping_at = ppn_after(now, ppn_seconds(PING_S));
    if (node_link_send(link, &frame) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "peer-ping-unsent", "streams=%u", link->exchange_count);
}

/* Dials refusing members again, so that the alarm ends soon after the firewall is fixed. */
static void ask_refusing(struct node_peers *peers)
{
    struct ppn_node_id id;
    struct node_link *link;
    while (node_refusals_due(&peers->refusals, os_now(peers->pool->loop), &id)) {
        if (!node_member_alive(peers->pool, &id))
            node_refusals_clear(&peers->refusals, &id);
        else if (reach(peers, &id, &link) != PPN_OK)
            ppn_log(PPN_LOG_DEBUG, "peer-unasked", "refusals=%u", peers->refusals.count);
    }
}

bool node_peers_refused(const struct node_peers *peers, const struct ppn_node_id *id)
{
    return node_refusals_certain(&peers->refusals, id) && node_member_alive(peers->pool, id);
}

static void sweep(void *context)
{
    struct node_peers *peers = context;
    bool busy = false;
    ask_refusing(peers);
    while (expire_one(peers, os_now(peers->pool->loop)) || drop_silent(peers))
        ;
    for (struct node_link *link = peers->links; link != NULL; link = link->next) {
        ping(link, os_now(peers->pool->loop));
        busy |= link->exchange_count > 0;
    }
    os_timer_poll(&peers->sweep, ppn_ms(busy ? 500 : 2000));
}

struct node_peers *node_peers_new(const struct node_pool *pool,
                                  const struct node_peers_hooks *hooks)
{
    struct node_peers *peers = calloc(1, sizeof(*peers));
    if (peers == NULL)
        return NULL;
    peers->pool = pool;
    peers->hooks = *hooks;
    os_timer_init(&peers->sweep, pool->loop, sweep, peers);
    return peers;
}

enum ppn_error node_peers_listen(struct node_peers *peers, struct ppn_failure *failure)
{
    struct os_listener_config config = {
        .bind.port = PPN_PORT_PEER,
        .interface = peers->pool->options.interface,
        .freebind = true,
        .connections_max = NODE_LINKS_MAX / 2,
        .on_accept = on_accept,
        .context = peers,
    };
    PPN_ASSERT(peers->listener == NULL);
    memcpy(config.bind.address, peers->pool->mesh_address, sizeof(config.bind.address));
    enum ppn_error error = os_listener_open(peers->pool->loop, &config, &peers->listener, failure);
    if (error != PPN_OK)
        return error;
    os_timer_after(&peers->sweep, ppn_ms(500));
    peers->up = true;
    return PPN_OK;
}

bool node_peers_up(const struct node_peers *peers)
{
    return peers->up;
}

void node_peers_epoch(struct node_peers *peers, const struct ppn_node_id *peer, uint32_t epoch)
{
    const struct wire_peer_frame ask = {.kind = WIRE_PEER_PING};
    for (struct node_link *link = peers->links; link != NULL; link = link->next) {
        if (!link->dialled || link->epoch >= epoch || !ppn_node_id_equal(&link->peer, peer))
            continue;
        link->epoch = epoch;
        if (link->proven)
            link->answer_by = ppn_after(os_now(peers->pool->loop), ppn_seconds(NODE_ANSWER_S));
        if (node_link_send(link, &ask) != PPN_OK)
            ppn_log(PPN_LOG_DEBUG, "link-unasked", "epoch=%u", epoch);
    }
}

void node_peers_doubt(struct node_peers *peers, const struct ppn_node_id *peer)
{
    struct node_link *link = find_link(peers, peer);
    if (link != NULL && link->proven &&
        node_link_send(link, &(struct wire_peer_frame){.kind = WIRE_PEER_PING}) == PPN_OK)
        link->answer_by = ppn_after(os_now(peers->pool->loop), ppn_seconds(NODE_ANSWER_S));
}

void node_peers_drop(struct node_peers *peers, const struct ppn_node_id *peer)
{
    struct node_link *link = peers->links;
    while (link != NULL) {
        if (ppn_node_id_equal(&link->peer, peer)) {
            close_link(link, PPN_ERROR_CLOSED, "no longer a member");
            link = peers->links;
        } else {
            link = link->next;
        }
    }
}

void node_peers_shut(struct node_peers *peers)
{
    if (!peers->up)
        return;
    /* Set this first, because the callbacks of ending streams may try to open new ones. */
    peers->up = false;
    os_timer_stop(&peers->sweep);
    while (peers->links != NULL)
        close_link(peers->links, PPN_ERROR_CLOSED, "this node is stopping");
    os_listener_close(peers->listener);
    peers->listener = NULL;
    peers->refusals = (struct node_refusals){0};
}

void node_peers_free(struct node_peers *peers)
{
    if (peers == NULL)
        return;
    node_peers_shut(peers);
    free(peers);
}
