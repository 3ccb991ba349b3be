// SPDX-License-Identifier: ISC
#include "api/api_request.h"

#include <stdlib.h>
#include <string.h>

#include "api/api_internal.h"
#include "lib/base/assert.h"
#include "lib/base/name.h"

static uint32_t requests_open;
static LIST_HEAD(, api_request) guarded;

enum api_method api_request_method(const struct api_request *request)
{
    return request->question.method;
}

const char *api_request_target(const struct api_request *request)
{
    return request->target;
}

struct ppn_slice api_request_body_bytes(const struct api_request *request)
{
    return ppn_slice(request->body, request->body_size);
}

bool api_request_set_body(struct api_request *request, const json_t *body)
{
    char *text = json_dumps(body, JSON_COMPACT);
    if (text == NULL)
        return false;
    free(request->body);
    request->body = (uint8_t *)text;
    request->body_size = request->body_capacity = json_object_size(body) > 0 ? strlen(text) : 0;
    return true;
}

const char *api_request_segment(const struct api_request *request, unsigned star)
{
    PPN_ASSERT(star < API_STARS_MAX);
    return request->stars[star];
}

const struct api_route *api_request_route(const struct api_request *request)
{
    return request->route;
}

enum api_socket api_request_socket(const struct api_request *request)
{
    return request->backend->socket;
}

const char *api_request_parameter(const struct api_request *request, const char *key)
{
    const struct api_query *query = &request->query;
    for (uint32_t i = 0; i < query->count; i++) {
        if (strcmp(query->keys[i], key) == 0)
            return strcmp(key, "path") == 0 ? query->path : query->values[i];
    }
    return NULL;
}

uint64_t api_request_announced_bytes(const struct api_request *request)
{
    return request->question.body_size == UINT64_MAX ? 0 : request->question.body_size;
}

bool api_request_is_stream(const struct api_request *request)
{
    return request->route->shape == API_SHAPE_CONSOLE;
}

struct api_asker api_request_asker(const struct api_request *request)
{
    return request->question.asker;
}

void api_request_note_bytes(struct api_request *request, const void *bytes, size_t size)
{
    struct api_queue *line = &request->last_line;
    for (const char *at = bytes; request->note != NULL && size > 0;) {
        const char *end = memchr(at, '\n', size);
        size_t part = end != NULL ? (size_t)(end - at) + 1 : size;
        if (line->size > 0 && line->data[line->size - 1] == '\n')
            line->size = 0;
        if (line->size + part <= API_OUTCOME_MAX)
            (void)api_queue_add(line, at, part);
        at += part;
        size -= part;
    }
}

static void end_note(struct api_request *request, unsigned status)
{
    struct api_outcome outcome = {status, request->failed,
                                  ppn_slice(request->last_line.data, request->last_line.size)};
    void *note = request->note;
    request->note = NULL;
    if (note != NULL)
        request->end_note(note, &outcome);
    api_queue_free(&request->last_line);
}

void api_request_watch(struct api_request *request, const struct api_watch *watch)
{
    PPN_ASSERT(request->owed);
    request->watch = *watch;
}

void api_request_guard(struct api_request *request, api_guard_fn *guard)
{
    if (request->guard == NULL)
        LIST_INSERT_HEAD(&guarded, request, guarded);
    request->guard = guard;
}

bool api_requests_check_guards(void)
{
    struct ppn_failure failure;
    for (struct api_request *request = LIST_FIRST(&guarded); request != NULL;) {
        if (!request->owed || !request->answering || request->watch.gone == NULL ||
            request->guard(request->backend->context, request, &failure) == PPN_OK) {
            request = LIST_NEXT(request, guarded);
            continue;
        }
        request->watch.gone(request->watch.context, request);
        api_reply_failure(request, &failure);
        request = LIST_FIRST(&guarded); /* those calls may have ended others */
    }
    return !LIST_EMPTY(&guarded);
}

void api_request_wake(struct api_request *request)
{
    if (request->transport.wake != NULL)
        request->transport.wake(request->transport.context, request);
}

void api_request_resume(struct api_request *request)
{
    if (!request->body_paused)
        return;
    request->body_paused = false;
    if (request->transport.resume != NULL)
        request->transport.resume(request->transport.context, request);
}

void api_request_answer_begin(struct api_request *request, enum api_answer_kind kind,
                              unsigned status, const char *content_type)
{
    PPN_ASSERT(!request->answering);
    PPN_ASSERT(status >= 100 && status <= 599);
    request->answer = (struct api_answer){kind, status, content_type, 0};
    request->answering = true;
    if (kind == API_ANSWER_UPGRADE)
        end_note(request, status);
}

static void destroy(struct api_request *request)
{
    end_note(request, 0);
    if (request->guard != NULL)
        LIST_REMOVE(request, guarded);
    free(request->body);
    api_queue_free(&request->queue);
    api_queue_free(&request->recording);
    free(request);
    PPN_ASSERT(requests_open > 0);
    requests_open--;
}

void api_request_answer_end(struct api_request *request)
{
    PPN_ASSERT(request->answering && !request->ended);
    request->ended = true;
    request->owed = false;
    request->watch = (struct api_watch){0};
    end_note(request, request->answer.status);
    if (request->answer.kind == API_ANSWER_WHOLE)
        request->answer.size = request->queue.size;
    bool paused = request->body_paused;
    request->body_paused = false;
    if (paused && request->transport.resume != NULL)
        request->transport.resume(request->transport.context, request); /* the rest is dropped */
    if (request->orphan)
        destroy(request);
    else
        api_request_wake(request);
}

static enum ppn_error check_socket(const struct api_request *request, struct ppn_failure *failure)
{
    if (request->backend->socket == API_SOCKET_ADMINS && !request->route->admins)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "an admin outside the pool can only read, and send signed entries; do this "
                        "on a member");
    bool as_owner = request->question.asker.actor.owner;
    if (request->backend->socket == API_SOCKET_DEVICES && as_owner &&
        request->backend->check_owner != NULL)
        return request->backend->check_owner(request->backend->context, request, failure);
    bool personal = request->question.asker.actor.personal;
    bool closed = request->route->no_devices && !(personal && request->route->people);
    if (request->backend->socket == API_SOCKET_DEVICES && (as_owner || closed))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "a device cannot do that; use ppn or its web UI on a machine in the pool");
    if (personal && !(request->route->people && request->backend->allows_person != NULL &&
                      request->backend->allows_person(request->backend->context, request)))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "you may not do that; the owner decides what you may do with which VM");
    return PPN_OK;
}

static void dispatch(struct api_request *request)
{
    const struct api_backend *backend = request->backend;
    struct ppn_failure failure = {0};
    PPN_ASSERT(!request->dispatched);
    request->dispatched = true;
    request->owed = true;
    request->end_note = backend->ended;
    if (backend->began != NULL)
        request->note = backend->began(backend->context, request);
    if (check_socket(request, &failure) != PPN_OK ||
        (backend->check_sealed != NULL &&
         backend->check_sealed(backend->context, request, &failure) != PPN_OK))
        api_reply_failure(request, &failure);
    else
        backend->serve(backend->context, request);
}

/* An answer before any backend was asked. */
static void refuse(struct api_request *request, enum ppn_error code, const char *text)
{
    PPN_ASSERT(!request->dispatched);
    request->dispatched = true;
    request->owed = true;
    api_reply_error(request, code, "%s", text);
}

static bool takes_body(const struct api_route *route)
{
    return route->method != API_GET && route->method != API_DELETE && !route->no_body;
}

_Static_assert(API_BODY_MAX == 256 * 1024, "said in a text below");

static enum ppn_error check_question(struct api_request *request, struct ppn_failure *failure)
{
    const struct api_question *question = &request->question;
    request->route = api_route_find(question, request->stars, &request->query, failure);
    if (request->route == NULL)
        return failure->code;
    request->queue_max =
        request->route->queue_max != 0 ? request->route->queue_max : API_STREAM_QUEUE_MAX;
    if (!question->asker.local && request->route->scope == API_SCOPE_LOCAL)
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "this request is accepted only on the node's own socket; run the command there");
    if (request->route->shape == API_SHAPE_CONSOLE && !question->upgrade)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the console needs an upgraded connection: send the headers "
                        "\"Connection: Upgrade\" and \"Upgrade: ppn-console\"");
    if (request->route->shape == API_SHAPE_UPLOAD)
        return PPN_OK;
    uint64_t size = api_request_announced_bytes(request);
    if (size > 0 && !takes_body(request->route))
        return ppn_fail(failure, PPN_ERROR_INVALID, "this request must not have a body");
    if (size > API_BODY_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the body is over 256 KiB");
    return PPN_OK;
}

enum ppn_error api_request_open(struct api_request **request, const struct api_backend *backend,
                                const struct api_transport *transport,
                                const struct api_question *question)
{
    struct ppn_failure failure = {0};
    *request = NULL;
    if (requests_open >= API_REQUESTS_MAX)
        return PPN_ERROR_FULL;
    struct api_request *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return PPN_ERROR_NO_MEMORY;
    requests_open++;
    r->backend = backend;
    r->transport = *transport;
    r->question = *question;
    bool fits = ppn_text_copy(r->target, sizeof(r->target), question->target);
    r->question.target = r->target;
    *request = r;
    enum ppn_error error =
        fits ? check_question(r, &failure)
             : ppn_fail(&failure, PPN_ERROR_TOO_BIG, "the path is over %d bytes", API_TARGET_MAX);
    if (error != PPN_OK)
        refuse(r, failure.code, failure.text);
    else if (r->route->shape == API_SHAPE_UPLOAD)
        dispatch(r);
    return PPN_OK;
}

static size_t feed_streamed(struct api_request *request, struct ppn_slice bytes)
{
    if (request->watch.body == NULL)
        return bytes.size;
    size_t taken = request->watch.body(request->watch.context, request, bytes);
    PPN_ASSERT(taken <= bytes.size);
    if (request->ended)
        return bytes.size;
    request->body_paused = taken < bytes.size;
    return taken;
}

static void feed_buffered(struct api_request *request, struct ppn_slice bytes)
{
    if (!takes_body(request->route)) {
        refuse(request, PPN_ERROR_INVALID, "this request must not have a body");
        return;
    }
    if (bytes.size > API_BODY_MAX - request->body_size) {
        refuse(request, PPN_ERROR_TOO_BIG, "the body is over 256 KiB");
        return;
    }
    if (request->body_size + bytes.size > request->body_capacity) {
        size_t capacity = 2 * (request->body_size + bytes.size);
        uint8_t *body = realloc(request->body, capacity);
        if (body == NULL) {
            refuse(request, PPN_ERROR_NO_MEMORY, "ppn-node is out of memory");
            return;
        }
        request->body = body;
        request->body_capacity = capacity;
    }
    memcpy(request->body + request->body_size, bytes.data, bytes.size);
    request->body_size += bytes.size;
}

size_t api_request_feed(struct api_request *request, struct ppn_slice bytes)
{
    if (bytes.size == 0 || request->ended)
        return bytes.size;
    bool upgraded = request->answering && request->answer.kind == API_ANSWER_UPGRADE;
    if (upgraded || (request->route != NULL && request->route->shape == API_SHAPE_UPLOAD))
        return feed_streamed(request, bytes);
    if (!request->dispatched)
        feed_buffered(request, bytes);
    return bytes.size;
}

void api_request_feed_end(struct api_request *request)
{
    bool upgraded = request->answering && request->answer.kind == API_ANSWER_UPGRADE;
    if (request->ended || (request->body_whole && !upgraded))
        return;
    request->body_whole = true;
    if (!request->dispatched) {
        dispatch(request);
        return;
    }
    if (request->watch.body_end != NULL)
        request->watch.body_end(request->watch.context, request);
}

const struct api_answer *api_request_answer(const struct api_request *request)
{
    return request->answering && (request->answer.kind != API_ANSWER_WHOLE || request->ended)
               ? &request->answer
               : NULL;
}

enum api_pull api_request_pull(struct api_request *request, uint8_t *bytes, size_t capacity,
                               size_t *size)
{
    PPN_ASSERT(capacity > 0);
    *size = api_queue_take(&request->queue, bytes, capacity);
    api_record(request, ppn_slice(bytes, *size));
    if (request->paused ? request->queue.size == 0
                        : request->was_full && request->queue.size <= request->queue_max / 2) {
        request->was_full = request->paused = false;
        if (request->watch.writable != NULL)
            request->watch.writable(request->watch.context, request);
    }
    if (*size > 0)
        return API_PULL_BYTES;
    if (request->queue.size > 0) { /* `writable` has just added some */
        *size = api_queue_take(&request->queue, bytes, capacity);
        api_record(request, ppn_slice(bytes, *size));
        return API_PULL_BYTES;
    }
    return request->ended ? API_PULL_END : API_PULL_WAIT;
}

bool api_request_failed(const struct api_request *request)
{
    return request->failed;
}

void api_request_release(struct api_request *request)
{
    request->transport = (struct api_transport){0};
    if (request->owed && request->watch.gone == NULL) {
        request->orphan = true; /* the backend's answer will be dropped */
        api_queue_free(&request->queue);
        return;
    }
    if (request->owed) {
        struct api_watch watch = request->watch;
        request->owed = false;
        watch.gone(watch.context, request);
    }
    destroy(request);
}
