// SPDX-License-Identifier: ISC
#include "node/api/remote.h"
#include "node/pool/flows.h"

#include <stdlib.h>
#include <string.h>

#include "api/api_server.h"
#include "lib/base/assert.h"
#include "node/api/sealed.h"
#include "node/peers/peers.h"
#include "node/pool/too_old.h"

enum {
    SWITCHING_PROTOCOLS = 101,
    GUARDS_MS = 500,
    ANSWERS_MAX = 128, /* open requests of all other members together */
    ANSWERS_PER_MEMBER_MAX = 32
};

_Static_assert(ANSWERS_MAX + API_CONNECTIONS_MAX + API_DEVICE_CONNECTIONS_MAX <= API_REQUESTS_MAX,
               "members leave capacity for the users on this machine");

/* One end of a forwarded request. Forwarding: `request` is local, and the exchange sends it to
 * another node. Answering: `request` was opened here for a peer. Credit is the number of bytes that
 * we may still send. */
struct forwarded_request {
    struct node_remote *remote;
    struct forwarded_request *next;
    struct api_request *request;
    struct node_exchange exchange;
    struct ppn_node_id member;
    bool answering;
    uint32_t rights; /* of the member, when it asked */
    bool head_sent;  /* answering */
    bool body_over;  /* the asker has sent the whole body */
    bool raw;        /* a console or a download, whose sender can wait for a slow reader */
    uint32_t credit; /* at most WIRE_API_WINDOW */
    uint32_t taken;  /* received bytes whose credit was not given back yet */
    uint8_t *held;   /* answering: bytes that the backend has not taken yet, or NULL */
    uint32_t held_size;
    bool held_last; /* nothing follows them */
    struct os_closure pump;
};

struct node_remote {
    const struct node_flows *flows;
    struct forwarded_request *forwarded;
    struct os_timer guards;
};

static void free_forwarded(struct forwarded_request *forwarded)
{
    struct forwarded_request **at = &forwarded->remote->forwarded;
    while (*at != forwarded)
        at = &(*at)->next;
    *at = forwarded->next;
    os_defer_cancel(forwarded->remote->flows->pool->loop, &forwarded->pump);
    free(forwarded->held);
    free(forwarded);
}

/* Bytes that wait here for a slow reader keep their credit, so that the sender waits, too. */
static void give_back(struct forwarded_request *forwarded)
{
    uint32_t done = forwarded->taken - forwarded->held_size;
    bool waits = !forwarded->answering && forwarded->raw &&
                 api_stream_room(forwarded->request) < WIRE_API_WINDOW;
    if (waits || done < WIRE_API_WINDOW / 4)
        return;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_WINDOW, .window = done};
    if (node_exchange_send(&forwarded->exchange, &frame) == PPN_OK)
        forwarded->taken -= done;
}

/* False: the peer sends more than it has credit for. */
static bool within_credit(const struct forwarded_request *forwarded, struct ppn_slice bytes)
{
    PPN_ASSERT(forwarded->taken <= WIRE_API_WINDOW);
    return bytes.size <= WIRE_API_WINDOW - forwarded->taken;
}

/* False: the peer gives back more than was sent. */
static bool take_credit(struct forwarded_request *forwarded, uint32_t bytes)
{
    PPN_ASSERT(forwarded->credit <= WIRE_API_WINDOW);
    if (bytes > WIRE_API_WINDOW - forwarded->credit)
        return false;
    forwarded->credit += bytes;
    return true;
}

static bool send_data(struct forwarded_request *forwarded, struct ppn_slice bytes)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_DATA, .api_data = bytes};
    PPN_ASSERT(bytes.size > 0 && bytes.size <= forwarded->credit);
    if (node_exchange_send(&forwarded->exchange, &frame) != PPN_OK)
        return false;
    forwarded->credit -= (uint32_t)bytes.size;
    return true;
}

static bool send_end(struct forwarded_request *forwarded)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_END};
    return node_exchange_send(&forwarded->exchange, &frame) == PPN_OK;
}

/* ---- forwarding ---- */

static void fail_forward(struct forwarded_request *forwarded, enum ppn_error reason,
                         const char *text)
{
    struct api_request *request = forwarded->request;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name =
        node_member_name(forwarded->remote->flows->pool, &forwarded->member, scratch);
    node_exchange_close(&forwarded->exchange, true, reason, text);
    forwarded->request = NULL;
    if (request != NULL)
        api_reply_error(request, reason, "node %s: %s", name, text);
    free_forwarded(forwarded);
}

static size_t forward_body(void *context, struct api_request *request, struct ppn_slice bytes)
{
    struct forwarded_request *forwarded = context;
    size_t size = bytes.size < WIRE_API_DATA_MAX ? bytes.size : WIRE_API_DATA_MAX;
    (void)request;
    if (size > forwarded->credit)
        size = forwarded->credit;
    if (size == 0 || node_exchange_congested(&forwarded->exchange) ||
        !send_data(forwarded, ppn_slice(bytes.data, size)))
        return 0;
    return size;
}

static void forward_body_end(void *context, struct api_request *request)
{
    struct forwarded_request *forwarded = context;
    (void)request;
    forwarded->body_over = true;
    (void)send_end(forwarded);
}

static void forward_gone(void *context, struct api_request *request)
{
    struct forwarded_request *forwarded = context;
    (void)request;
    forwarded->request = NULL;
    node_exchange_close(&forwarded->exchange, true, PPN_ERROR_CANCELLED,
                        "the node that asked disconnected");
    free_forwarded(forwarded);
}

static void forward_frame(void *context, const struct wire_peer_frame *frame)
{
    struct forwarded_request *forwarded = context;
    char type[WIRE_API_CONTENT_TYPE_MAX + 1];
    if (frame->kind == WIRE_PEER_API_HEAD) {
        memcpy(type, frame->api_head.content_type.data, frame->api_head.content_type.size);
        type[frame->api_head.content_type.size] = '\0';
        forwarded->raw = frame->api_head.status == SWITCHING_PROTOCOLS ||
                         strcmp(type, "application/octet-stream") == 0;
        forwarded->head_sent = true;
        api_forward_head(forwarded->request, frame->api_head.status, type);
        return;
    }
    if (frame->kind == WIRE_PEER_API_DATA) {
        if (!forwarded->head_sent || !within_credit(forwarded, frame->api_data) ||
            api_stream_bytes(forwarded->request, frame->api_data) != PPN_OK) {
            fail_forward(forwarded, PPN_ERROR_FULL, "it sent more data than was requested");
            return;
        }
        forwarded->taken += (uint32_t)frame->api_data.size;
        give_back(forwarded);
        return;
    }
    if (frame->kind == WIRE_PEER_API_END) {
        struct api_request *request = forwarded->request;
        forwarded->request = NULL;
        node_exchange_close(&forwarded->exchange, !forwarded->body_over, PPN_OK, "done");
        free_forwarded(forwarded);
        api_stream_end(request);
        return;
    }
    if (frame->kind == WIRE_PEER_API_WINDOW) {
        if (take_credit(forwarded, frame->window))
            api_request_resume(forwarded->request);
        else
            fail_forward(forwarded, PPN_ERROR_INVALID, "it acknowledged more data than was sent");
        return;
    }
    fail_forward(forwarded, PPN_ERROR_INVALID, "an answer of the wrong kind");
}

static void forward_end(void *context, enum ppn_error reason, const char *text)
{
    fail_forward(context, reason, text);
}

static void forward_writable(void *context, struct api_request *request)
{
    (void)request;
    give_back(context);
}

static void forward_drain(void *context)
{
    struct forwarded_request *forwarded = context;
    if (forwarded->request != NULL)
        give_back(forwarded);
    if (forwarded->request != NULL && !forwarded->body_over)
        api_request_resume(forwarded->request);
}

static struct forwarded_request *new_forwarded(struct node_remote *remote,
                                               const struct ppn_node_id *member)
{
    struct forwarded_request *forwarded = calloc(1, sizeof(*forwarded));
    if (forwarded == NULL)
        return NULL;
    forwarded->remote = remote;
    forwarded->member = *member;
    forwarded->credit = WIRE_API_WINDOW;
    forwarded->exchange.context = forwarded;
    forwarded->next = remote->forwarded;
    remote->forwarded = forwarded;
    return forwarded;
}

static bool method_of(enum api_method method, enum wire_api_method *out)
{
    static const enum wire_api_method methods[] = {[API_GET] = WIRE_API_GET,
                                                   [API_POST] = WIRE_API_POST,
                                                   [API_PUT] = WIRE_API_PUT,
                                                   [API_PATCH] = WIRE_API_POST,
                                                   [API_DELETE] = WIRE_API_DELETE};
    *out = methods[method];
    return method != API_PATCH;
}

static void pump_nothing(void *context)
{
    (void)context;
}

void node_remote_forward(struct node_remote *remote, struct api_request *request,
                         const struct ppn_node_id *to)
{
    const char *target = api_request_target(request);
    const char *mark = strchr(target, '?');
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_REQUEST};
    struct ppn_slice body = api_request_body_bytes(request);
    struct ppn_failure too_old;
    PPN_ASSERT(api_request_asker(request).local);
    if (node_check_release(remote->flows->pool, to, &too_old) != PPN_OK) {
        api_reply_failure(request, &too_old);
        return;
    }
    bool known = method_of(api_request_method(request), &frame.api_request.method);
    struct forwarded_request *forwarded = known ? new_forwarded(remote, to) : NULL;
    if (forwarded == NULL) {
        api_reply_error(request, PPN_ERROR_UNSUPPORTED,
                        "this request cannot be sent to another node");
        return;
    }
    os_closure_init(&forwarded->pump, pump_nothing, forwarded);
    size_t path = mark != NULL ? (size_t)(mark - target) : strlen(target);
    frame.api_request.path = ppn_slice(target, path);
    frame.api_request.query = ppn_slice(mark != NULL ? mark + 1 : target, 0);
    if (mark != NULL)
        frame.api_request.query.size = strlen(mark + 1);
    frame.api_request.body = body;
    frame.api_request.content_length = body.size;
    frame.api_request.streaming = api_request_is_stream(request);
    frame.api_request.authority = node_sealed_pass_on(remote->flows, request);
    forwarded->body_over = !frame.api_request.streaming;
    forwarded->request = request;
    forwarded->exchange.on_frame = forward_frame;
    forwarded->exchange.on_end = forward_end;
    forwarded->exchange.on_drain = forward_drain;
    enum ppn_error error = body.size > WIRE_API_BODY_MAX
                               ? PPN_ERROR_TOO_BIG
                               : node_exchange_open(remote->flows->peers, to, &forwarded->exchange,
                                                    ppn_seconds(0), &frame);
    if (error != PPN_OK) {
        fail_forward(forwarded, error, ppn_error_text(error));
        return;
    }
    struct api_watch watch = {.context = forwarded,
                              .body = forward_body,
                              .body_end = forward_body_end,
                              .writable = forward_writable,
                              .gone = forward_gone};
    api_request_watch(request, &watch);
}

/* ---- answering ---- */

static void finish_answer(struct forwarded_request *forwarded)
{
    struct api_request *request = forwarded->request;
    forwarded->request = NULL;
    if (request != NULL)
        api_request_release(request);
    free_forwarded(forwarded);
}

static void abandon_answer(struct forwarded_request *forwarded, enum ppn_error reason,
                           const char *text)
{
    node_exchange_close(&forwarded->exchange, true, reason, text);
    finish_answer(forwarded);
}

static bool send_head(struct forwarded_request *forwarded, const struct api_answer *answer)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_HEAD};
    const char *type = answer->content_type != NULL ? answer->content_type : "application/json";
    frame.api_head.status =
        answer->kind == API_ANSWER_UPGRADE ? SWITCHING_PROTOCOLS : answer->status;
    frame.api_head.content_type = ppn_slice(type, strnlen(type, WIRE_API_CONTENT_TYPE_MAX));
    forwarded->head_sent = node_exchange_send(&forwarded->exchange, &frame) == PPN_OK;
    return forwarded->head_sent;
}

/* Offers the held bytes to the backend again. */
static void offer_held(struct forwarded_request *forwarded)
{
    if (forwarded->held_size == 0)
        return;
    size_t fed =
        api_request_feed(forwarded->request, ppn_slice(forwarded->held, forwarded->held_size));
    forwarded->held_size -= (uint32_t)fed;
    memmove(forwarded->held, forwarded->held + fed, forwarded->held_size);
    if (forwarded->held_size == 0 && forwarded->held_last)
        api_request_feed_end(forwarded->request);
    give_back(forwarded);
}

/* False: out of memory. */
static bool hold(struct forwarded_request *forwarded, struct ppn_slice bytes)
{
    if (forwarded->held == NULL)
        forwarded->held = malloc(WIRE_API_WINDOW);
    if (forwarded->held == NULL)
        return false;
    PPN_ASSERT(bytes.size <= WIRE_API_WINDOW - forwarded->held_size);
    memcpy(forwarded->held + forwarded->held_size, bytes.data, bytes.size);
    forwarded->held_size += (uint32_t)bytes.size;
    return true;
}

/* Moves as much of the question and of the answer as credit and queues allow. */
static void pump_answer(void *context)
{
    static uint8_t bytes[WIRE_API_DATA_MAX];
    struct forwarded_request *forwarded = context;
    offer_held(forwarded);
    const struct api_answer *answer =
        forwarded->request != NULL ? api_request_answer(forwarded->request) : NULL;
    size_t size;
    if (answer == NULL)
        return;
    if (!forwarded->head_sent && !send_head(forwarded, answer))
        return;
    while (forwarded->credit > 0 && !node_exchange_congested(&forwarded->exchange)) {
        size_t room = forwarded->credit < sizeof(bytes) ? forwarded->credit : sizeof(bytes);
        enum api_pull pull = api_request_pull(forwarded->request, bytes, room, &size);
        if (pull == API_PULL_WAIT)
            return;
        if (pull == API_PULL_END && api_request_failed(forwarded->request)) {
            abandon_answer(forwarded, PPN_ERROR_CLOSED, "the answer was incomplete");
            return;
        }
        if (pull == API_PULL_END) {
            if (!send_end(forwarded))
                return;
            node_exchange_close(&forwarded->exchange, false, PPN_OK, NULL);
            finish_answer(forwarded);
            return;
        }
        if (!send_data(forwarded, ppn_slice(bytes, size))) {
            abandon_answer(forwarded, PPN_ERROR_FULL, "the connection's queue is full");
            return;
        }
    }
}

static void answer_wake(void *context, struct api_request *request)
{
    struct forwarded_request *forwarded = context;
    (void)request;
    os_defer(forwarded->remote->flows->pool->loop, &forwarded->pump);
}

static void answer_resume(void *context, struct api_request *request)
{
    answer_wake(context, request);
}

static void answer_frame(void *context, const struct wire_peer_frame *frame)
{
    struct forwarded_request *forwarded = context;
    if (frame->kind == WIRE_PEER_API_DATA) {
        if (!within_credit(forwarded, frame->api_data)) {
            abandon_answer(forwarded, PPN_ERROR_INVALID, "more bytes than credit");
            return;
        }
        struct ppn_slice rest = frame->api_data;
        forwarded->taken += (uint32_t)rest.size;
        size_t fed = forwarded->held_size == 0 ? api_request_feed(forwarded->request, rest) : 0;
        rest = ppn_slice(rest.data + fed, rest.size - fed);
        if (rest.size > 0 && !hold(forwarded, rest))
            abandon_answer(forwarded, PPN_ERROR_NO_MEMORY, "out of memory");
        else
            give_back(forwarded);
        return;
    }
    if (frame->kind == WIRE_PEER_API_END) {
        forwarded->held_last = true;
        if (forwarded->held_size == 0)
            api_request_feed_end(forwarded->request);
        return;
    }
    if (frame->kind == WIRE_PEER_API_WINDOW) {
        if (take_credit(forwarded, frame->window))
            os_defer(forwarded->remote->flows->pool->loop, &forwarded->pump);
        else
            abandon_answer(forwarded, PPN_ERROR_INVALID, "more credit than was used");
        return;
    }
    abandon_answer(forwarded, PPN_ERROR_INVALID, "unexpected frame");
}

static void answer_end(void *context, enum ppn_error reason, const char *text)
{
    (void)reason;
    (void)text;
    finish_answer(context);
}

static void answer_drain(void *context)
{
    struct forwarded_request *forwarded = context;
    give_back(forwarded);
    os_defer(forwarded->remote->flows->pool->loop, &forwarded->pump);
}

/* Whether one more answer for this member is within its share. */
static bool share_left(const struct node_remote *remote, const struct ppn_node_id *member)
{
    uint32_t all = 0, same = 0;
    for (const struct forwarded_request *forwarded = remote->forwarded; forwarded != NULL;
         forwarded = forwarded->next) {
        all += forwarded->answering;
        same += forwarded->answering && ppn_node_id_equal(&forwarded->member, member);
    }
    return all < ANSWERS_MAX && same < ANSWERS_PER_MEMBER_MAX;
}

static void refuse(struct node_link *link, const struct wire_peer_frame *frame,
                   enum ppn_error reason, const char *text)
{
    struct wire_peer_frame close = {.kind = WIRE_PEER_CLOSE, .stream = frame->stream};
    close.close.reason = reason;
    close.close.text = ppn_slice(text, strlen(text));
    (void)(node_link_send(link, &close) == PPN_OK);
}

void node_remote_frame(struct node_remote *remote, struct node_link *link,
                       const struct wire_peer_frame *frame)
{
    static const enum api_method methods[] = {[WIRE_API_GET] = API_GET,
                                              [WIRE_API_POST] = API_POST,
                                              [WIRE_API_PUT] = API_PUT,
                                              [WIRE_API_DELETE] = API_DELETE};
    const struct wire_api_request *asked = &frame->api_request;
    char target[WIRE_API_PATH_MAX + WIRE_API_QUERY_MAX + 2];
    struct ppn_writer writer = ppn_writer(target, sizeof(target) - 1);
    ppn_write(&writer, asked->path);
    target[writer.size] = '\0';
    struct ppn_failure too_old;
    if (!node_member_shares_route(remote->flows->pool, node_link_peer(link), target) &&
        node_check_release(remote->flows->pool, node_link_peer(link), &too_old) != PPN_OK) {
        refuse(link, frame, too_old.code, too_old.text);
        return;
    }
    if (asked->query.size > 0) {
        ppn_write_u8(&writer, '?');
        ppn_write(&writer, asked->query);
    }
    target[writer.size] = '\0';
    if (writer.overflow) {
        refuse(link, frame, PPN_ERROR_TOO_BIG, "the path is too long");
        return;
    }
    if (!share_left(remote, node_link_peer(link))) {
        refuse(link, frame, PPN_ERROR_BUSY, "too many requests at a time");
        return;
    }
    struct node_member member = {.rights = 0};
    (void)node_member_by_id(remote->flows->pool, node_link_peer(link), &member);
    struct forwarded_request *forwarded = new_forwarded(remote, node_link_peer(link));
    if (forwarded == NULL) {
        refuse(link, frame, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    forwarded->answering = true;
    forwarded->rights = member.rights;
    forwarded->exchange.on_frame = answer_frame;
    forwarded->exchange.on_end = answer_end;
    forwarded->exchange.on_drain = answer_drain;
    os_closure_init(&forwarded->pump, pump_answer, forwarded);
    struct api_transport transport = {
        .context = forwarded, .wake = answer_wake, .resume = answer_resume};
    struct api_question question = {
        .method = methods[asked->method],
        .target = target,
        .body_size = asked->content_length,
        .upgrade = true,
        .asker = {.member = *node_link_peer(link), .claims_authority = asked->authority},
    };
    enum ppn_error error = node_exchange_accept(link, frame, &forwarded->exchange, ppn_seconds(0));
    if (error == PPN_OK) {
        error =
            api_request_open(&forwarded->request, remote->flows->backend, &transport, &question);
        if (error != PPN_OK)
            node_exchange_close(&forwarded->exchange, false, PPN_OK, NULL);
    }
    if (error != PPN_OK) {
        forwarded->request = NULL;
        free_forwarded(forwarded);
        refuse(link, frame, error, "this node is busy");
        return;
    }
    if (asked->body.size > 0)
        (void)api_request_feed(forwarded->request, asked->body);
    api_request_feed_end(forwarded->request);
    os_defer(remote->flows->pool->loop, &forwarded->pump);
}

void node_remote_rights(struct node_remote *remote, const struct ppn_node_id *member)
{
    struct node_member now = {.rights = 0};
    (void)node_member_by_id(remote->flows->pool, member, &now);
    struct forwarded_request *forwarded = remote->forwarded;
    while (forwarded != NULL) {
        if (forwarded->answering && ppn_node_id_equal(&forwarded->member, member) &&
            (forwarded->rights & PPN_RIGHT_OPERATE & ~now.rights) != 0) {
            abandon_answer(forwarded, PPN_ERROR_UNAUTHORIZED, "its permissions changed; try again");
            forwarded = remote->forwarded;
        } else {
            forwarded = forwarded->next;
        }
    }
}

/* It polls, because authority also ends with the age of a quote. */
static void check_guards(void *context)
{
    struct node_remote *remote = context;
    os_timer_after(&remote->guards, ppn_ms(api_requests_check_guards() ? GUARDS_MS : 4 * GUARDS_MS));
}

struct node_remote *node_remote_open(const struct node_flows *flows)
{
    struct node_remote *remote = calloc(1, sizeof(*remote));
    if (remote == NULL)
        return NULL;
    remote->flows = flows;
    os_timer_init(&remote->guards, flows->pool->loop, check_guards, remote);
    check_guards(remote);
    return remote;
}

void node_remote_close(struct node_remote *remote)
{
    if (remote == NULL)
        return;
    while (remote->forwarded != NULL) {
        struct forwarded_request *forwarded = remote->forwarded;
        node_exchange_close(&forwarded->exchange, true, PPN_ERROR_CLOSED, "this node is stopping");
        if (forwarded->answering) {
            finish_answer(forwarded);
        } else {
            struct api_request *request = forwarded->request;
            forwarded->request = NULL;
            if (request != NULL)
                api_reply_error(request, PPN_ERROR_CLOSED, "this node is stopping");
            free_forwarded(forwarded);
        }
    }
    os_timer_stop(&remote->guards);
    free(remote);
}
