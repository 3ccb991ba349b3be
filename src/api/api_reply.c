// SPDX-License-Identifier: ISC
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api_internal.h"
#include "api/api_json.h"
#include "api/api_text.h"
#include "lib/base/advice_json.h"
#include "lib/base/assert.h"

static const char json_media_type[] = "application/json";
static const char lines_type[] = "application/x-ndjson";
static const char bytes_type[] = "application/octet-stream";

/* False if the reply exceeds API_REPLY_MAX or memory runs out; reply_failed() reports that. */
static bool reply_add(struct api_request *request, const char *bytes, size_t size)
{
    api_request_note_bytes(request, bytes, size);
    if (request->orphan)
        return true;
    return size <= API_REPLY_MAX - request->queue.size &&
           api_queue_add(&request->queue, bytes, size);
}

static unsigned http_status(enum ppn_error code)
{
    switch (code) {
    case PPN_ERROR_INVALID:
        return 400;
    case PPN_ERROR_UNAUTHORIZED:
    case PPN_ERROR_SIGNATURE:
    case PPN_ERROR_PERMISSION:
        return 403;
    case PPN_ERROR_NOT_FOUND:
        return 404;
    case PPN_ERROR_EXISTS:
    case PPN_ERROR_CONFLICT:
    case PPN_ERROR_STALE:
    case PPN_ERROR_REFUSED:
    case PPN_ERROR_CANCELLED:
        return 409;
    case PPN_ERROR_TOO_BIG:
        return 413;
    case PPN_ERROR_UNSUPPORTED:
    case PPN_ERROR_VERSION:
        return 501;
    case PPN_ERROR_UNREACHABLE:
    case PPN_ERROR_CLOSED:
        return 502;
    case PPN_ERROR_BUSY:
    case PPN_ERROR_FULL:
    case PPN_ERROR_NO_CANDIDATE:
        return 503;
    case PPN_ERROR_TIMEOUT:
        return 504;
    case PPN_ERROR_NO_SPACE:
        return 507;
    case PPN_ERROR_OK:
    case PPN_ERROR_NO_MEMORY:
    case PPN_ERROR_IO:
    case PPN_ERROR_READ_ONLY:
    case PPN_ERROR_CORRUPT:
    case PPN_ERROR_COUNT:
        break;
    }
    return 500;
}

/* The text of {"schema":1,KEY:value} or, without schema, {KEY:value}; NULL: out of memory. */
static char *wrapped(const char *key, json_t *value, bool schema)
{
    json_t *object = json_object();
    char *text = NULL;
    if (schema && json_object_set_new(object, "schema", json_integer(API_SCHEMA)) != 0)
        json_decref(value);
    else if (json_object_set_new(object, key, value) == 0)
        text = json_dumps(object, JSON_COMPACT);
    json_decref(object);
    return text;
}

static void reply_failed(struct api_request *request)
{
    static const char text[] = "{\"schema\":1,\"error\":{\"code\":\"no_memory\","
                               "\"message\":\"the answer does not fit into memory\"}}\n";
    api_queue_free(&request->queue);
    (void)reply_add(request, text, sizeof(text) - 1);
    api_request_answer_begin(request, API_ANSWER_WHOLE, 500, json_media_type);
    api_request_answer_end(request);
}

/* One whole answer from a text that is freed here. */
static void reply_text(struct api_request *request, unsigned status, char *text)
{
    PPN_ASSERT(request->owed && !request->answering);
    bool ok = text != NULL && reply_add(request, text, strlen(text)) && reply_add(request, "\n", 1);
    free(text);
    if (!ok) {
        reply_failed(request);
        return;
    }
    api_request_answer_begin(request, API_ANSWER_WHOLE, status, json_media_type);
    api_request_answer_end(request);
}

static void reply_object(struct api_request *request, json_t *object)
{
    char *text = object != NULL ? json_dumps(object, JSON_COMPACT) : NULL;
    json_decref(object);
    reply_text(request, 200, text);
}

static char *failure_text(const struct ppn_failure *failure, bool schema)
{
    return wrapped("error", ppn_failure_json(failure), schema);
}

void api_reply_failure(struct api_request *request, const struct ppn_failure *failure)
{
    PPN_ASSERT(request->owed);
    if (!request->answering) {
        api_queue_free(&request->queue); /* of a list that was begun */
        reply_text(request, http_status(failure->code), failure_text(failure, true));
        return;
    }
    bool lines = request->answer.kind == API_ANSWER_STREAM &&
                 strcmp(request->answer.content_type, lines_type) == 0;
    if (lines) {
        char *text = failure_text(failure, false);
        if (text != NULL && reply_add(request, text, strlen(text)))
            (void)reply_add(request, "\n", 1);
        free(text);
    }
    request->failed = !lines;
    api_request_answer_end(request);
}

void api_reply_with(struct api_request *request, enum ppn_error code, struct ppn_advice advice,
                    const char *format, ...)
{
    struct ppn_failure failure = {.code = code, .advice = advice};
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(failure.text, sizeof(failure.text), &advice, format, arguments);
    va_end(arguments);
    api_reply_failure(request, &failure);
}

void api_reply_error(struct api_request *request, enum ppn_error code, const char *format, ...)
{
    struct ppn_failure failure = {.code = code};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(failure.text, sizeof(failure.text), format, arguments);
    va_end(arguments);
    api_reply_failure(request, &failure);
}

void api_reply_done(struct api_request *request, const char *text)
{
    json_t *object = json_pack("{s:i,s:b}", "schema", API_SCHEMA, "ok", 1);
    if (text != NULL && json_object_set_new(object, "message", json_string(text)) != 0) {
        json_decref(object);
        object = NULL;
    }
    reply_object(request, object);
}

void api_reply_json(struct api_request *request, json_t *object)
{
    json_t *whole = json_pack("{s:i}", "schema", API_SCHEMA);
    if (json_object_update(whole, object) != 0) {
        json_decref(whole);
        whole = NULL;
    }
    json_decref(object);
    reply_object(request, whole);
}

void api_reply_error_json(struct api_request *request, enum ppn_error code, json_t *error)
{
    (void)json_object_set_new(error, "code", json_string(ppn_error_name(code)));
    reply_text(request, http_status(code), wrapped("error", error, true));
}

void api_reply_login(struct api_request *request, const struct api_login_view *login)
{
    reply_object(request, api_json_login(login));
}

void api_reply_invite(struct api_request *request, const struct api_invite_view *invite)
{
    reply_object(request, api_json_invite(invite));
}

void api_reply_path(struct api_request *request, const struct api_path_view *path)
{
    reply_object(request, api_json_path(path));
}

void api_reply_node(struct api_request *request, const struct ppn_node_id *id, const char *name)
{
    reply_text(request, 200, wrapped("node", api_json_member(id, name), true));
}

void api_text_add(struct api_request *request, const char *format, ...)
{
    char piece[API_TEXT_PIECE_MAX + 1];
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(piece, sizeof(piece), format, arguments);
    va_end(arguments);
    PPN_ASSERT(request->owed && !request->answering && size >= 0 && size <= API_TEXT_PIECE_MAX);
    request->list_failed |= !reply_add(request, piece, (size_t)size);
}

void api_text_add_quoted(struct api_request *request, const char *text)
{
    bool ok = reply_add(request, "\"", 1);
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\')
            ok &= reply_add(request, "\\", 1);
        ok &= reply_add(request, *text >= ' ' && *text <= '~' ? text : "?", 1);
    }
    request->list_failed |= !ok || !reply_add(request, "\"", 1);
}

void api_text_end(struct api_request *request, const char *content_type)
{
    if (request->list_failed) {
        reply_failed(request);
        return;
    }
    api_request_answer_begin(request, API_ANSWER_WHOLE, 200,
                             content_type != NULL ? content_type : json_media_type);
    api_request_answer_end(request);
}

/* ---- lists: written as text at once, so that no tree of 10,000 nodes is ever built ---- */

void api_list_begin(struct api_request *request, enum api_list list)
{
    static const char *const keys[] = {"nodes",  "vms",   "joins", "entries",
                                       "images", "nodes", "ports", "nodes"};
    char head[64];
    PPN_ASSERT(request->owed && !request->answering && request->queue.size == 0);
    PPN_ASSERT((size_t)list < sizeof(keys) / sizeof(keys[0]));
    int size = snprintf(head, sizeof(head), "{\"schema\":%d,\"%s\":[", API_SCHEMA, keys[list]);
    request->list_started = false;
    request->list_failed = !reply_add(request, head, (size_t)size);
}

static void list_add(struct api_request *request, json_t *object)
{
    PPN_ASSERT(request->owed);
    char *text = object != NULL ? json_dumps(object, JSON_COMPACT) : NULL;
    json_decref(object);
    bool ok = text != NULL && (!request->list_started || reply_add(request, ",\n", 2)) &&
              reply_add(request, text, strlen(text));
    free(text);
    request->list_started = true;
    if (!ok)
        request->list_failed = true;
}

void api_list_add_node(struct api_request *request, const struct api_node_view *node)
{
    list_add(request, api_json_node(node));
}

void api_list_add_vm(struct api_request *request, const struct api_vm_view *vm)
{
    list_add(request, api_json_vm(vm));
}

void api_list_add_port(struct api_request *request, const struct api_port_view *port)
{
    list_add(request, api_json_port(port));
}

void api_list_add_entry(struct api_request *request, const struct api_log_entry_view *entry)
{
    list_add(request, api_json_entry(entry));
}

void api_list_add_image(struct api_request *request, const struct api_image_view *image)
{
    list_add(request, api_json_image(image));
}

void api_list_add_row(struct api_request *request, const struct api_placement_row *row)
{
    list_add(request, api_json_row(row));
}

void api_list_add_json(struct api_request *request, json_t *object)
{
    list_add(request, object);
}

bool api_list_pause(struct api_request *request)
{
    if (!api_stream_pause(request))
        return false;
    if (!request->answering)
        api_request_answer_begin(request, API_ANSWER_STREAM, 200, json_media_type);
    api_request_wake(request);
    return true;
}

void api_list_end(struct api_request *request)
{
    PPN_ASSERT(request->owed);
    if (request->answering) {
        request->failed = request->list_failed || !reply_add(request, "]}\n", 3);
        api_request_answer_end(request);
        return;
    }
    if (request->list_failed || !reply_add(request, "]}\n", 3)) {
        reply_failed(request);
        return;
    }
    api_request_answer_begin(request, API_ANSWER_WHOLE, 200, json_media_type);
    api_request_answer_end(request);
}

/* ---- streams ---- */

void api_stream_begin(struct api_request *request, enum api_stream_kind kind)
{
    PPN_ASSERT(request->owed && !request->answering);
    api_request_answer_begin(request, API_ANSWER_STREAM, 200,
                             kind == API_STREAM_LINES ? lines_type : bytes_type);
    if (!request->orphan)
        api_request_wake(request);
}

size_t api_stream_room(const struct api_request *request)
{
    size_t max = request->queue_max;
    return request->queue.size < max ? max - request->queue.size : 0;
}

void api_stream_set_room(struct api_request *request, size_t room)
{
    request->queue_max = request->queue.size + room;
}

bool api_stream_pause(struct api_request *request)
{
    request->paused = request->queue.size >= API_STREAM_BATCH;
    return request->paused;
}

enum ppn_error api_stream_bytes(struct api_request *request, struct ppn_slice bytes)
{
    PPN_ASSERT(request->owed && request->answering);
    PPN_ASSERT(request->answer.kind != API_ANSWER_WHOLE);
    if (!request->orphan && bytes.size > api_stream_room(request)) {
        request->was_full = true;
        return PPN_ERROR_FULL;
    }
    api_request_note_bytes(request, bytes.data, bytes.size);
    if (request->orphan || bytes.size == 0)
        return PPN_OK;
    if (!api_queue_add(&request->queue, bytes.data, bytes.size))
        return PPN_ERROR_NO_MEMORY;
    if (request->queue.size > request->queue_max / 2)
        request->was_full = true;
    api_request_wake(request);
    return PPN_OK;
}

void api_stream_end(struct api_request *request)
{
    PPN_ASSERT(request->owed);
    if (request->answering)
        api_request_answer_end(request);
    else
        api_reply_error(request, PPN_ERROR_CLOSED, "ppn-node gave no answer; try again");
}

/* One line, all or none; text is freed here. */
static enum ppn_error stream_line(struct api_request *request, char *text)
{
    if (!request->answering)
        api_stream_begin(request, API_STREAM_LINES);
    if (text == NULL)
        return PPN_ERROR_NO_MEMORY;
    size_t size = strlen(text);
    text[size] = '\n'; /* replaces the NUL; the length is passed separately */
    enum ppn_error error = api_stream_bytes(request, ppn_slice(text, size + 1));
    free(text);
    return error;
}

enum ppn_error api_stream_json(struct api_request *request, json_t *object)
{
    char *text = object != NULL ? json_dumps(object, JSON_COMPACT) : NULL;
    json_decref(object);
    return stream_line(request, text);
}

void api_stream_progress(struct api_request *request, const struct api_progress *progress)
{
    if (request->route->one_document)
        return;
    /* Half of the queue stays free, so that the last line always fits. */
    if (request->answering && api_stream_room(request) < API_STREAM_QUEUE_MAX / 2)
        return;
    (void)stream_line(request, wrapped("progress", api_json_progress(progress), false));
}

static void stream_last(struct api_request *request, char *text)
{
    bool sent = stream_line(request, text) == PPN_OK;
    if (sent)
        api_stream_end(request);
    else
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "ppn-node is out of memory");
}

void api_stream_vm(struct api_request *request, const struct api_vm_view *vm)
{
    if (request->route->one_document)
        reply_text(request, 200, wrapped("vm", api_json_vm(vm), true));
    else
        stream_last(request, wrapped("vm", api_json_vm(vm), false));
}

void api_stream_image(struct api_request *request, const struct api_image_view *image)
{
    stream_last(request, wrapped("image", api_json_image(image), false));
}

enum ppn_error api_stream_event(struct api_request *request, const struct api_event *event)
{
    json_t *object = api_json_event(event);
    enum ppn_error error = api_stream_event_json(request, object);
    json_decref(object);
    return error;
}

enum ppn_error api_stream_event_json(struct api_request *request, const json_t *event)
{
    static const char overrun[] = "{\"type\":\"overrun\"}\n";
    char *text = event != NULL ? json_dumps(event, JSON_COMPACT) : NULL;
    if (stream_line(request, text) == PPN_OK)
        return PPN_OK;
    (void)api_queue_add(&request->queue, overrun, sizeof(overrun) - 1);
    api_stream_end(request);
    return PPN_ERROR_FULL;
}

void api_upgrade(struct api_request *request)
{
    PPN_ASSERT(request->owed && !request->answering);
    PPN_ASSERT(request->route->shape == API_SHAPE_CONSOLE);
    api_request_answer_begin(request, API_ANSWER_UPGRADE, 101, NULL);
    if (!request->orphan)
        api_request_wake(request);
}

void api_forward_head(struct api_request *request, unsigned status, const char *content_type)
{
    const char *const types[] = {json_media_type, lines_type, bytes_type};
    const char *type = bytes_type;
    PPN_ASSERT(request->owed);
    if (request->answering)
        return;
    if (status == 101 && request->route->shape == API_SHAPE_CONSOLE) {
        api_upgrade(request);
        return;
    }
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]) && content_type != NULL; i++) {
        if (strcmp(content_type, types[i]) == 0)
            type = types[i];
    }
    if (request->queue_max < API_RELAY_QUEUE_MAX)
        request->queue_max = API_RELAY_QUEUE_MAX;
    api_request_answer_begin(request, API_ANSWER_STREAM,
                             status >= 200 && status <= 599 ? status : 502, type);
    if (!request->orphan)
        api_request_wake(request);
}
