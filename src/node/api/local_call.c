// SPDX-License-Identifier: ISC
#include "node/api/local_call.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "node/pool/flows.h"

enum { BLOCK_SIZE = 16 * 1024 };

void node_local_call_close(struct node_local_call *call)
{
    if (call->request != NULL)
        api_request_release(call->request);
    os_defer_cancel(call->flows->pool->loop, &call->pump);

    free(call->text);
    call->request = NULL;
    call->text = NULL;
    call->size = 0;
}

static json_t *last_line(const struct node_local_call *call)
{
    if (call->size == 0)
        return NULL;

    const char *newline = memrchr(call->text, '\n', call->size - 1);
    const char *line = newline != NULL ? newline + 1 : call->text;
    return json_loadb(line, call->size - (size_t)(line - call->text), 0, NULL);
}

static void finish(struct node_local_call *call)
{
    json_auto_t *answer = last_line(call);
    struct ppn_failure failure = {0};

    if (call->request == NULL)
        (void)ppn_fail(&failure, PPN_ERROR_BUSY, "the machine is handling too many requests");
    else if (answer == NULL || api_request_failed(call->request))
        (void)ppn_fail(&failure, PPN_ERROR_CLOSED, "the response was interrupted");
    (void)ppn_failure_read(json_object_get(answer, "error"), "code", "message", &failure);

    node_local_call_close(call);
    if (failure.code != PPN_OK)
        call->answered(call->context, NULL, &failure);
    else
        call->answered(call->context, answer, NULL);
}

static bool append(struct node_local_call *call, struct ppn_slice bytes)
{
    size_t size = call->size + bytes.size;
    char *text = size <= NODE_LOCAL_ANSWER_MAX ? realloc(call->text, size) : NULL;
    if (text == NULL)
        return false;

    memcpy(text + call->size, bytes.data, bytes.size);
    call->text = text;
    call->size = size;
    return true;
}

static void wake(void *context, struct api_request *)
{
    struct node_local_call *call = context;

    os_defer(call->flows->pool->loop, &call->pump);
}

/* Handles one block in each iteration of the loop, because a callback may close the call. */
static void pump(void *context)
{
    struct node_local_call *call = context;
    uint8_t block[BLOCK_SIZE];
    size_t size = 0;
    if (call->request == NULL) {
        finish(call);
        return;
    }

    const struct api_answer *head = api_request_answer(call->request);
    enum api_pull pulled =
        head != NULL ? api_request_pull(call->request, block, sizeof(block), &size) : API_PULL_WAIT;
    if (pulled == API_PULL_WAIT)
        return;

    wake(call, NULL);
    if (pulled == API_PULL_BYTES && head->kind == API_ANSWER_UPGRADE)
        call->received(call->context, ppn_slice(block, size));
    else if (pulled == API_PULL_END || !append(call, ppn_slice(block, size)))
        finish(call);
}

void node_local_call_send(struct node_local_call *call, enum api_method method, const char *target,
                          struct ppn_slice body)
{
    const struct api_transport transport = {.context = call, .wake = wake};
    const struct api_question question = {.method = method,
                                          .target = target,
                                          .body_size = body.size,
                                          .upgrade = call->received != NULL,
                                          .asker = {.local = true, .actor = call->actor}};
    node_local_call_close(call);
    os_closure_init(&call->pump, pump, call);

    if (api_request_open(&call->request, call->flows->backend, &transport, &question) == PPN_OK) {
        (void)api_request_feed(call->request, body);
        api_request_feed_end(call->request);
    }
    wake(call, NULL);
}

void node_local_call_write(struct node_local_call *call, struct ppn_slice bytes)
{
    if (call->request != NULL)
        (void)api_request_feed(call->request, bytes);
}
