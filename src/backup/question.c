// SPDX-License-Identifier: ISC
#include "backup/question.h"

#include <stdlib.h>
#include <string.h>

enum { ANSWER_S = 10 };

bool node_failure_read(const json_t *object, const char *code_key, const char *text_key,
                       struct ppn_failure *failure)
{
    const char *name = json_string_value(json_object_get(object, code_key));
    const char *text = json_string_value(json_object_get(object, text_key));
    if (name == NULL)
        return false;
    (void)ppn_fail(failure, PPN_ERROR_IO, "%s", text != NULL ? text : name);
    for (enum ppn_error code = PPN_OK + 1; code < PPN_ERROR_COUNT; code++)
        if (strcmp(name, ppn_error_name(code)) == 0)
            failure->code = code;
    return true;
}

static void forget(struct node_question *question, bool tell)
{
    node_exchange_close(&question->exchange, tell, PPN_ERROR_CANCELLED, "no longer needed");
    free(question->text);
    question->text = NULL;
    question->size = 0;
}

void node_question_close(struct node_question *question)
{
    forget(question, true);
}

void node_question_leave(struct node_question *question)
{
    forget(question, false);
}

static void end(struct node_question *question, bool whole)
{
    json_t *answer =
        whole && question->size > 0 ? json_loadb(question->text, question->size, 0, NULL) : NULL;
    struct ppn_failure failure;
    forget(question, !whole);
    bool failed = node_failure_read(json_object_get(answer, "error"), "code", "message", &failure);
    question->answered(question->context, failed ? NULL : answer, failed ? &failure : NULL);
    json_decref(answer);
}

static bool take_data(struct node_question *question, struct ppn_slice bytes)
{
    struct wire_peer_frame window = {.kind = WIRE_PEER_API_WINDOW, .window = (uint32_t)bytes.size};
    char *text = bytes.size <= question->answer_max - question->size
                     ? realloc(question->text, question->size + bytes.size + 1)
                     : NULL;
    if (text == NULL)
        return false;
    memcpy(text + question->size, bytes.data, bytes.size);
    question->text = text;
    question->size += bytes.size;
    return node_exchange_send(&question->exchange, &window) == PPN_OK;
}

static void on_frame(void *context, const struct wire_peer_frame *frame)
{
    if (frame->kind != WIRE_PEER_API_HEAD &&
        (frame->kind != WIRE_PEER_API_DATA || !take_data(context, frame->api_data)))
        end(context, frame->kind == WIRE_PEER_API_END);
}

static void on_end(void *context, enum ppn_error reason, const char *text)
{
    (void)reason;
    (void)text;
    end(context, false);
}

bool node_question_ask(struct node_question *question, struct node_peers *peers,
                       const struct ppn_node_id *to, const char *path, json_t *body)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_API_REQUEST};
    char *text = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    node_question_close(question);
    if (text == NULL)
        return false;
    frame.api_request.method = WIRE_API_POST;
    frame.api_request.path = ppn_slice(path, strlen(path));
    frame.api_request.query = ppn_slice("", 0);
    frame.api_request.body = ppn_slice(text, strlen(text));
    frame.api_request.content_length = strlen(text);
    question->exchange =
        (struct node_exchange){.context = question, .on_frame = on_frame, .on_end = on_end};
    enum ppn_error error =
        node_exchange_open(peers, to, &question->exchange, ppn_seconds(ANSWER_S), &frame);
    free(text);
    return error == PPN_OK;
}
