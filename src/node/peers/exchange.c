// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/peers/peers_internal.h"

void node_exchange_end(struct node_exchange *exchange, enum ppn_error reason, const char *text)
{
    struct node_link *link = exchange->link;
    for (uint32_t i = 0; i < link->exchange_count; i++) {
        if (link->exchanges[i] == exchange) {
            link->exchanges[i] = link->exchanges[--link->exchange_count];
            exchange->link = NULL;
            if (reason != PPN_OK || text != NULL)
                exchange->on_end(exchange->context, reason, text);
            return;
        }
    }
    PPN_UNREACHABLE();
}

enum ppn_error node_exchange_attach(struct node_link *link, struct node_exchange *exchange,
                                    uint32_t stream, struct ppn_duration timeout)
{
    PPN_ASSERT(exchange->link == NULL && exchange->on_frame != NULL && exchange->on_end != NULL);
    if (link->exchange_count == NODE_EXCHANGES_MAX)
        return PPN_ERROR_FULL;
    exchange->link = link;
    exchange->stream = stream;
    exchange->patience = timeout;
    exchange->deadline =
        timeout.ns > 0 ? ppn_after(os_now(link->peers->pool->loop), timeout) : PPN_NEVER;
    link->exchanges[link->exchange_count++] = exchange;
    return PPN_OK;
}

enum ppn_error node_exchange_accept(struct node_link *link, const struct wire_peer_frame *frame,
                                    struct node_exchange *exchange, struct ppn_duration timeout)
{
    return node_exchange_attach(link, exchange, frame->stream, timeout);
}

bool node_exchange_is_open(const struct node_exchange *exchange)
{
    return exchange->link != NULL;
}

enum ppn_error node_exchange_send(struct node_exchange *exchange, struct wire_peer_frame *frame)
{
    if (exchange->link == NULL)
        return PPN_ERROR_CLOSED;
    frame->stream = exchange->stream;
    return node_link_send(exchange->link, frame);
}

bool node_exchange_congested(const struct node_exchange *exchange)
{
    return exchange->link != NULL && exchange->link->frames != NULL &&
           os_frames_congested(exchange->link->frames);
}

void node_exchange_close(struct node_exchange *exchange, bool tell, enum ppn_error reason,
                         const char *text)
{
    if (exchange->link == NULL)
        return;
    if (tell) {
        struct wire_peer_frame frame = {.kind = WIRE_PEER_CLOSE};
        frame.close.reason = reason;
        frame.close.advice = exchange->advice;
        frame.close.text = ppn_slice(text, text != NULL ? strnlen(text, WIRE_CLOSE_TEXT_MAX) : 0);
        if (node_exchange_send(exchange, &frame) != PPN_OK)
            ppn_log(PPN_LOG_DEBUG, "peer-close-unsent", "stream=%u", exchange->stream);
    }
    node_exchange_end(exchange, PPN_OK, NULL);
}

struct node_exchange *node_exchange_find(struct node_link *link, uint32_t stream)
{
    for (uint32_t i = 0; i < link->exchange_count; i++) {
        if (link->exchanges[i]->stream == stream)
            return link->exchanges[i];
    }
    return NULL;
}

void node_exchange_deliver(struct node_exchange *exchange, const struct wire_peer_frame *frame)
{
    if (frame->kind == WIRE_PEER_CLOSE) {
        char text[WIRE_CLOSE_TEXT_MAX + 1] = "closed by the other node";
        if (frame->close.text.size > 0 && frame->close.text.size <= WIRE_CLOSE_TEXT_MAX) {
            memcpy(text, frame->close.text.data, frame->close.text.size);
            text[frame->close.text.size] = '\0';
        }
        exchange->advice = frame->close.advice;
        node_exchange_end(
            exchange, frame->close.reason == PPN_OK ? PPN_ERROR_CLOSED : frame->close.reason, text);
        return;
    }
    if (exchange->patience.ns > 0)
        exchange->deadline =
            ppn_after(os_now(exchange->link->peers->pool->loop), exchange->patience);
    exchange->on_frame(exchange->context, frame);
}
