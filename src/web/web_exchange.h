// SPDX-License-Identifier: ISC
#pragma once

/* One request of a browser with its answer, and what all handlers share. */

#include <jansson.h>
#include <microhttpd.h>

#include "lib/model/facts.h"
#include "lib/os/os_loop.h"
#include "web/core/web_gate.h"

enum {
    WEB_SMALL_BODY_MAX = 1024, /* for a request that ppn-web answers itself */
    WEB_ACTOR_MAX = PPN_NAME_MAX + 16
};

struct os_stream;
struct web_exchange;
struct web_imports;
struct web_relay;
struct web_console;
struct web_tls;

struct web_connection {
    struct web_connection *next;
    struct ppn_endpoint from;
    uint64_t serial; /* the account's serial when the connection was accepted */
    int fd;
    bool tls;                      /* if set, `fd` is a socket pair to web_tls.h */
    struct web_exchange *exchange; /* NULL between two requests */
};

struct web_server {
    struct os_loop *loop;
    const char *socket_path; /* ppn-node's socket */
    const char *root;        /* the folder of the web UI's files */
    char node[PPN_NAME_MAX + 1];
    uint16_t port;
    struct web_gate gate;
    json_t *certificates; /* {"root","chain","key"} in PEM, or NULL without HTTPS */
    struct web_tls *tls;
    struct os_stream *table; /* the stream of web_devices.h, or NULL */
    struct MHD_Daemon *daemon;
    struct os_io io;
    struct os_timer timer;
    struct os_closure again; /* lets the HTTP library run */
    struct web_connection *connections;
    struct web_imports *imports;
};

struct web_exchange {
    struct web_server *server;
    struct web_connection *connection;
    struct MHD_Connection *http;
    /* a longer target is truncated, but still detected as too long */
    char target[WEB_TARGET_MAX + 2];
    const char *method;            /* NULL until the head is complete */
    char actor[WEB_ACTOR_MAX + 1]; /* for the history */
    uint64_t body_size;
    struct web_verdict verdict;
    bool suspended;
    bool gone; /* the browser has disconnected, or lost its permission */
    struct os_io hang_up;
    char body[WEB_SMALL_BODY_MAX];
    size_t body_read;
    struct web_relay *relay;
    bool tunnel; /* the console is for ppn, and is not a WebSocket */
    struct web_console *console;
};

/* Returns NULL if the header was not sent. */
const char *web_header(const struct web_exchange *exchange, const char *name);

/* The HTTP library leaves the exchange alone until it is resumed, or the browser hangs up. */
void web_suspend(struct web_exchange *exchange);
void web_resume(struct web_exchange *exchange);

/* These functions add the headers that every answer has. Each takes ownership of its last argument,
 * which may be NULL. */
enum MHD_Result web_answer(struct web_exchange *exchange, unsigned status, const char *type,
                           const char *caching, struct MHD_Response *response);
enum MHD_Result web_answer_json(struct web_exchange *exchange, unsigned status, json_t *json);

/* Turns the verdict into a refusal, which web_answer_refusal sends. */
void web_refuse(struct web_exchange *exchange, unsigned status, enum ppn_error code,
                const char *text);
enum MHD_Result web_answer_refusal(struct web_exchange *exchange);

/* The message for a user when connecting to ppn-node failed, or its answer was interrupted. */
struct ppn_failure web_no_daemon(enum ppn_error reason);
