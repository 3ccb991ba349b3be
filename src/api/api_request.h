// SPDX-License-Identifier: ISC
#pragma once

/* One request and its answer, independent of the transport. The transport is the local HTTP server,
 * or a peer connection over which another node forwards a request. The backend answers now or
 * later. This object keeps a bounded queue of bytes between them, so neither knows the other.
 *
 * The transport opens the request, feeds the body, pulls the answer and releases the request. The
 * router calls the backend once, if the asker is allowed. The backend must finish exactly once: it
 * replies, or ends its stream or upgrade. Its pointer is invalid after that. If the asker
 * disconnects first, `gone` (if set) is called once, and the pointer is invalid after it. One
 * thread only. Calls may nest: a backend may answer inside the router's call. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/api_actor.h"
#include "api/api_args.h"
#include "api/api_views.h"
#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"

struct api_request;
struct api_backend;

enum {
    API_TARGET_MAX = 1024,             /* path and query */
    API_BODY_MAX = 256 * 1024,         /* a body that is not streamed; keys and user data in JSON */
    API_REPLY_MAX = 64 * 1024 * 1024,  /* one reply: a list over PPN_MEMBERS_MAX nodes fits */
    API_STREAM_QUEUE_MAX = 256 * 1024, /* unsent bytes of a stream */
    /* The same for a forwarded answer. A whole serial log may wait there for a slow asker. */
    API_RELAY_QUEUE_MAX = 8 * 1024 * 1024,
    API_EVENT_QUEUE_MAX = 48 * 1024 * 1024, /* the same for events; the whole state fits */
    API_STREAM_BATCH = 128 * 1024,          /* see api_stream_pause */
    API_OUTCOME_MAX = 256 * 1024,           /* see struct api_outcome */
    API_REQUESTS_MAX = 320                  /* at a time, over all transports */
};

enum api_method { API_GET, API_POST, API_PUT, API_PATCH, API_DELETE, API_METHOD_COUNT };

const char *api_method_name(enum api_method method);
/* PPN_ERROR_INVALID for any other word. */
enum ppn_error api_method_parse(const char *name, enum api_method *method) PPN_CHECK;

/* Who asks: a person on this machine, or a member that forwards a person's request. */
struct api_asker {
    bool local;
    struct ppn_node_id member; /* when not local: authenticated by the mesh address */
    bool claims_authority;     /* when not local; see node/api/sealed.h */
    struct api_actor actor;    /* when local */
};

/* ---- for backends: the question ---- */

enum api_method api_request_method(const struct api_request *request);
/* Path and query as they came, for forwarding. */
const char *api_request_target(const struct api_request *request);
/* The whole body of a request that is not streamed, for forwarding. */
struct ppn_slice api_request_body_bytes(const struct api_request *request);
/* Whether the asker keeps sending after the request: a console, a channel, SSH. */
bool api_request_is_stream(const struct api_request *request);
struct api_asker api_request_asker(const struct api_request *request);

/* How a request ended. */
struct api_outcome {
    unsigned status;            /* 101: it became a console; 0: the asker left before the end */
    bool cut;                   /* the stream broke off */
    struct ppn_slice last_line; /* of the answer; cut at API_OUTCOME_MAX */
};

/* Callbacks for a backend while it holds a request. Each may be NULL. */
struct api_watch {
    void *context;
    /* Bytes of a streamed body (image upload) or of the console. Returns how many were taken; fewer
     * than offered pauses the asker until api_request_resume(). */
    size_t (*body)(void *context, struct api_request *request, struct ppn_slice bytes);
    /* The streamed body is whole. (A console has no such end: its asker goes away.) */
    void (*body_end)(void *context, struct api_request *request);
    /* The queue of the stream was more than half full and is now below half. */
    void (*writable)(void *context, struct api_request *request);
    /* The asker disconnected; the pointer is invalid afterwards. Set it for streams and slow
     * answers. Without it, the request lives until it is answered, and the answer is dropped. */
    void (*gone)(void *context, struct api_request *request);
};

void api_request_watch(struct api_request *request, const struct api_watch *watch);
/* After `body` took less than offered: offer the rest. May call `body` before it returns. */
void api_request_resume(struct api_request *request);

/* A guard is asked at each api_requests_check_guards. If it fails, and the request has become a
 * stream or a console, the backend gets `gone` and the asker gets the failure. */
typedef enum ppn_error api_guard_fn(void *context, struct api_request *request,
                                    struct ppn_failure *failure);
void api_request_guard(struct api_request *request, api_guard_fn *guard);
/* Returns whether a request with a guard is still open. */
bool api_requests_check_guards(void);

/* ---- for backends: one whole answer ---- */

/* {"schema":1,"error":{"code":..,"message":..}} with the HTTP status of the code. In a stream
 * of lines that has begun: the line {"error":{...}}, then the end. Other streams and consoles are
 * cut, so that the asker sees that something is missing. */
void api_reply_failure(struct api_request *request, const struct ppn_failure *failure);
void api_reply_error(struct api_request *request, enum ppn_error code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same with a next step (lib/base/step.h). */
void api_reply_with(struct api_request *request, enum ppn_error code, struct ppn_advice advice,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));

/* {"schema":1,"ok":true} and, where text is not NULL, "message". */
void api_reply_done(struct api_request *request, const char *text);

void api_reply_login(struct api_request *request, const struct api_login_view *login);
void api_reply_invite(struct api_request *request, const struct api_invite_view *invite);
void api_reply_path(struct api_request *request, const struct api_path_view *path);
/* The member that was admitted, denied, revoked, ...: {"schema":1,"node":{"id","name"}}. */
void api_reply_node(struct api_request *request, const struct ppn_node_id *id, const char *name);

/* Lists: call begin, add each element, then end, which sends the answer. The calls may span several
 * turns of the loop. Elements keep their order. */
enum api_list {
    API_LIST_NODES,
    API_LIST_VMS,
    API_LIST_JOINS,
    API_LIST_LOG,
    API_LIST_IMAGES,
    API_LIST_PLACEMENT,
    API_LIST_PORTS,
    API_LIST_PATHS
};

void api_list_begin(struct api_request *request, enum api_list list);
void api_list_add_node(struct api_request *request, const struct api_node_view *node);
void api_list_add_vm(struct api_request *request, const struct api_vm_view *vm);
void api_list_add_port(struct api_request *request, const struct api_port_view *port);
void api_list_add_entry(struct api_request *request, const struct api_log_entry_view *entry);
void api_list_add_image(struct api_request *request, const struct api_image_view *image);
void api_list_add_row(struct api_request *request, const struct api_placement_row *row);
/* `object` is taken over. */
void api_list_add_json(struct api_request *request, struct json_t *object);
/* For long lists. True: much of it waits, and is sent now as a stream; go on at `writable`. */
bool api_list_pause(struct api_request *request);
void api_list_end(struct api_request *request);

/* ---- for backends: streams ---- */

enum api_stream_kind { API_STREAM_LINES, API_STREAM_BYTES };

/* Sends status 200 and starts the stream. */
void api_stream_begin(struct api_request *request, enum api_stream_kind kind);

/* How many bytes may be queued now. */
size_t api_stream_room(const struct api_request *request);

/* Sets the room: how many bytes may be queued beyond those that wait now. */
void api_stream_set_room(struct api_request *request, size_t room);
/* True: API_STREAM_BATCH bytes or more wait, and `writable` is called when they are sent. So a
 * backend with much to say holds little of it at a time. */
bool api_stream_pause(struct api_request *request);

/* Queues raw bytes, all or none. PPN_ERROR_FULL: wait for `writable`. */
enum ppn_error api_stream_bytes(struct api_request *request, struct ppn_slice bytes) PPN_CHECK;

/* Ends the answer; queued bytes are still sent. If no stream was begun, the answer is an error. */
void api_stream_end(struct api_request *request);

/* Lines of a run, an image upload or a fetch. The first begins the stream by itself. A progress
 * line that finds no room is dropped: only the last line matters. */
void api_stream_progress(struct api_request *request, const struct api_progress *progress);
/* {"vm":{...}} and the end; likewise {"image":{...}}. Failure: api_reply_failure(). */
void api_stream_vm(struct api_request *request, const struct api_vm_view *vm);
void api_stream_image(struct api_request *request, const struct api_image_view *image);

/* One event as a line; the first begins the stream. PPN_ERROR_FULL: the asker is far behind; it got
 * {"type":"overrun"} as its last line, the stream is ended and the pointer is invalid. */
enum ppn_error api_stream_event(struct api_request *request,
                                const struct api_event *event) PPN_CHECK;
/* The same for an event that is JSON already. */
enum ppn_error api_stream_event_json(struct api_request *request,
                                     const struct json_t *event) PPN_CHECK;

/* Turns the request into two raw byte streams (console). Send with api_stream_bytes() and receive
 * with `body`. It ends with api_stream_end() or `gone`. The route must allow it; that is
 * checked. */
void api_upgrade(struct api_request *request);

/* ---- for backends that forward: another node's answer, as it is ---- */

/* The other node's head; then api_stream_bytes() and api_stream_end(). status 101 upgrades a
 * console. An invalid head (a second head, an upgrade of anything else) is ignored or becomes 502,
 * because the other node may be broken. */
void api_forward_head(struct api_request *request, unsigned status, const char *content_type);

/* ---- for transports ---- */

enum api_answer_kind { API_ANSWER_WHOLE, API_ANSWER_STREAM, API_ANSWER_UPGRADE };

/* The answer's head; known before its first byte can be pulled. */
struct api_answer {
    enum api_answer_kind kind;
    unsigned status;
    const char *content_type; /* constant text */
    size_t size;              /* WHOLE: of the body, all of it ready to be pulled */
};

struct api_transport {
    void *context;
    /* The head is known, or there are new bytes to pull, or the end was reached: look at
     * api_request_answer() and api_request_pull(). May be called inside any call that the
     * transport makes. It must not release the request inside it. */
    void (*wake)(void *context, struct api_request *request);
    /* A paused body may go on: offer it again. */
    void (*resume)(void *context, struct api_request *request);
};

struct api_question {
    enum api_method method;
    const char *target; /* path and query, percent-encoded as in HTTP */
    uint64_t body_size; /* announced; UINT64_MAX: unknown */
    bool upgrade;       /* the asker can do an upgrade (always true for a peer) */
    struct api_asker asker;
};

/* Routes and checks. Always sets *request unless PPN_ERROR_FULL or NO_MEMORY. An invalid request
 * gets the error as its answer. Streamed routes reach the backend here, the others at the end of
 * their body. */
enum ppn_error api_request_open(struct api_request **request, const struct api_backend *backend,
                                const struct api_transport *transport,
                                const struct api_question *question) PPN_CHECK;

/* Returns how many bytes were taken; fewer only where a streamed body is paused (see `resume`).
 * Bytes for a request that is answered already are dropped. */
size_t api_request_feed(struct api_request *request, struct ppn_slice bytes);
void api_request_feed_end(struct api_request *request);

/* NULL until the backend began to answer. */
const struct api_answer *api_request_answer(const struct api_request *request);

enum api_pull { API_PULL_BYTES, API_PULL_WAIT, API_PULL_END };

/* Moves up to capacity (> 0) queued bytes out. BYTES: *size > 0. WAIT: nothing now, wake follows.
 * END: all was pulled and the answer is whole. */
enum api_pull api_request_pull(struct api_request *request, uint8_t *bytes, size_t capacity,
                               size_t *size);

/* At API_PULL_END: the answer was cut short and its asker should see that. */
bool api_request_failed(const struct api_request *request);

/* The transport releases the request. If the answer is unfinished, the backend gets `gone`. */
void api_request_release(struct api_request *request);
