// SPDX-License-Identifier: ISC
#include "web/web_exchange.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/advice_json.h"
#include "lib/base/assert.h"

enum { POLICY_MAX = 512 };

const char *web_header(const struct web_exchange *exchange, const char *name)
{
    return MHD_lookup_connection_value(exchange->http, MHD_HEADER_KIND, name);
}

/* A suspended connection became readable: it was closed, or it has bytes to read later. */
static void on_hang_up(void *context, unsigned)
{
    struct web_exchange *exchange = context;
    char byte;
    ssize_t size = recv(exchange->connection->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    os_io_stop(&exchange->hang_up);
    if (size > 0)
        return;
    exchange->gone = true;
    web_resume(exchange);
}

void web_suspend(struct web_exchange *exchange)
{
    PPN_ASSERT(!exchange->suspended);
    exchange->suspended = true;
    MHD_suspend_connection(exchange->http);
    os_io_init(&exchange->hang_up, exchange->server->loop, exchange->connection->fd, on_hang_up,
               exchange);
    os_io_want(&exchange->hang_up, OS_READABLE);
}

void web_resume(struct web_exchange *exchange)
{
    if (!exchange->suspended)
        return;
    exchange->suspended = false;
    os_io_stop(&exchange->hang_up);
    MHD_resume_connection(exchange->http);
    os_defer(exchange->server->loop, &exchange->server->again);
}

static bool add_policy(const struct web_exchange *exchange, struct MHD_Response *response)
{
    char policy[POLICY_MAX];
    const char *host = web_header(exchange, MHD_HTTP_HEADER_HOST);
    /* Older versions of Safari do not count a WebSocket as 'self'. */
    bool known = web_gate_knows_host(&exchange->server->gate, host);
    const char *scheme = exchange->connection->tls ? " wss://" : " ws://";
    (void)snprintf(policy, sizeof(policy),
                   "default-src 'none'; script-src 'self'; style-src 'self'; "
                   "img-src 'self' data: blob:; font-src 'self'; manifest-src 'self'; "
                   "connect-src 'self'%s%s; base-uri 'none'; form-action 'none'; "
                   "frame-ancestors 'none'; worker-src 'none'",
                   known ? scheme : "", known ? host : "");
    return MHD_add_response_header(response, "Content-Security-Policy", policy) == MHD_YES;
}

enum MHD_Result web_answer(struct web_exchange *exchange, unsigned status, const char *type,
                           const char *caching, struct MHD_Response *response)
{
    bool secure = exchange->server->gate.for_owner || exchange->connection->tls;
    const char *const headers[][2] = {
        {MHD_HTTP_HEADER_CONTENT_TYPE, type},
        {MHD_HTTP_HEADER_CACHE_CONTROL, caching},
        {"X-Content-Type-Options", "nosniff"},
        {"X-Frame-Options", "DENY"},
        {"Referrer-Policy", "same-origin"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
        /* Browsers complain about this header on plain HTTP, except on the loopback. */
        {"Cross-Origin-Opener-Policy", secure ? "same-origin" : NULL},
        {"Permissions-Policy", "camera=(), microphone=(), geolocation=()"}};
    if (response == NULL)
        return MHD_NO;
    bool complete = add_policy(exchange, response);
    for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]) && complete; i++)
        complete = headers[i][1] == NULL ||
                   MHD_add_response_header(response, headers[i][0], headers[i][1]) == MHD_YES;
    enum MHD_Result result =
        complete ? MHD_queue_response(exchange->http, status, response) : MHD_NO;
    MHD_destroy_response(response);
    return result;
}

enum MHD_Result web_answer_json(struct web_exchange *exchange, unsigned status, json_t *json)
{
    char *text = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
    struct MHD_Response *response =
        text != NULL ? MHD_create_response_from_buffer(strlen(text), text, MHD_RESPMEM_MUST_COPY)
                     : NULL;
    free(text);
    json_decref(json);
    return web_answer(exchange, status, "application/json", "no-store", response);
}

void web_refuse(struct web_exchange *exchange, unsigned status, enum ppn_error code,
                const char *text)
{
    exchange->verdict = (struct web_verdict){.status = status};
    (void)ppn_fail(&exchange->verdict.failure, code, "%s", text);
}

enum MHD_Result web_answer_refusal(struct web_exchange *exchange)
{
    const struct ppn_failure *failure = &exchange->verdict.failure;
    return web_answer_json(
        exchange, exchange->verdict.status,
        json_pack("{s:i, s:o}", "schema", 1, "error", ppn_failure_json(failure)));
}

struct ppn_failure web_no_daemon(enum ppn_error reason)
{
    struct ppn_failure failure;
    if (reason == PPN_ERROR_PERMISSION)
        (void)ppn_fail_with(&failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(OPEN_PAGE_AS_ROOT),
                            "This user may no longer open the socket of ppn-node. Run: {next}");
    else
        (void)ppn_fail_with(
            &failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(DAEMON_STATUS),
            "ppn-node does not answer. If this persists, check on its machine: {next}");
    return failure;
}
