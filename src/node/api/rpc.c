// SPDX-License-Identifier: ISC
#include "node/api/rpc.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "node/pool/flows.h"
#include "node/pool/too_old.h"

static void drop_text(struct node_rpc *call)
{
    free(call->text);
    call->text = NULL;
    call->size = 0;
}

static bool add_text(struct node_rpc *call, const uint8_t *bytes, size_t size)
{
    char *text =
        size <= call->answer_max - call->size ? realloc(call->text, call->size + size + 1) : NULL;
    if (text == NULL)
        return false;
    memcpy(text + call->size, bytes, size);
    call->text = text;
    call->size += size;
    return true;
}

static void end_request(struct node_rpc *call, bool cancel)
{
    node_exchange_close(&call->exchange, cancel, PPN_ERROR_CANCELLED, "no longer needed");
    drop_text(call);
}

static void finish(struct node_rpc *call, bool complete)
{
    json_auto_t *answer =
        complete && call->size > 0 ? json_loadb(call->text, call->size, 0, NULL) : NULL;
    struct ppn_failure failure;
    end_request(call, !complete);
    bool failed = ppn_failure_read(json_object_get(answer, "error"), "code", "message", &failure);
    call->answered(call->context, answer, failed ? &failure : NULL);
}

static bool send_credit(struct node_rpc *call, uint32_t bytes)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_WINDOW, .window = bytes};
    return node_exchange_send(&call->exchange, &frame) == PPN_OK;
}

static bool take_lines(struct node_rpc *call, struct ppn_slice bytes)
{
    if (bytes.size > WIRE_API_WINDOW - call->taken)
        return false;
    call->taken += (uint32_t)bytes.size;
    while (bytes.size > 0) {
        const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
        size_t part = end != NULL ? (size_t)(end - bytes.data) + 1 : bytes.size;
        if (!add_text(call, bytes.data, part))
            return false;
        if (end == NULL)
            break;
        json_t *value = json_loadb(call->text, call->size, 0, NULL);
        drop_text(call);
        if (value != NULL)
            call->line(call->context, value);
        json_decref(value);
        bytes = ppn_slice(bytes.data + part, bytes.size - part);
    }
    return true;
}

static bool take_data(struct node_rpc *call, struct ppn_slice bytes)
{
    if (call->line != NULL)
        return take_lines(call, bytes);
    return add_text(call, bytes.data, bytes.size) && send_credit(call, (uint32_t)bytes.size);
}

static void on_frame(void *context, const struct wire_peer_frame *frame)
{
    struct node_rpc *call = context;
    if (frame->kind == WIRE_PEER_API_HEAD)
        return;
    if (frame->kind != WIRE_PEER_API_DATA || !take_data(call, frame->api_data))
        finish(call, frame->kind == WIRE_PEER_API_END && call->line == NULL);
}

static void on_end(void *context, enum ppn_error, const char *)
{
    finish(context, false);
}

bool node_rpc_send(struct node_rpc *call, enum wire_api_method method, const char *path,
                   const char *query, const json_t *body)
{
    end_request(call, true);
    if (!node_member_shares_route(call->flows->pool, &call->member, path))
        return false;
    char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : strdup("");
    if (text == NULL)
        return false;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_REQUEST,
                                    .api_request = {.method = method,
                                                    .path = ppn_slice(path, strlen(path)),
                                                    .query = ppn_slice(query, strlen(query)),
                                                    .body = ppn_slice(text, strlen(text)),
                                                    .content_length = strlen(text)}};
    call->taken = 0;
    call->exchange =
        (struct node_exchange){.context = call, .on_frame = on_frame, .on_end = on_end};
    enum ppn_error error = node_exchange_open(call->flows->peers, &call->member, &call->exchange,
                                              ppn_seconds(call->timeout_s), &frame);
    free(text);
    return error == PPN_OK;
}

bool node_rpc_is_open(const struct node_rpc *call)
{
    return node_exchange_is_open(&call->exchange);
}

void node_rpc_repeat(struct node_rpc *call, struct ppn_duration delay)
{
    if (call->timer.loop == NULL)
        os_timer_init(&call->timer, call->flows->pool->loop, call->ask, call->context);
    os_timer_after(&call->timer, delay);
}

void node_rpc_give_credit(struct node_rpc *call)
{
    if (call->taken >= WIRE_API_WINDOW / 4 && send_credit(call, call->taken))
        call->taken = 0;
}

void node_rpc_close(struct node_rpc *call)
{
    os_timer_stop(&call->timer);
    end_request(call, true);
}

void node_rpc_detach(struct node_rpc *call)
{
    os_timer_stop(&call->timer);
    end_request(call, false);
}
