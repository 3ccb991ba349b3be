// SPDX-License-Identifier: ISC
#include "web/web_server.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api_server.h"
#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/os/os_address.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_stream.h"
#include "web/web_command.h"
#include "web/web_console.h"
#include "web/web_files.h"
#include "web/web_imports.h"
#include "web/web_relay.h"
#include "web/web_session.h"
#include "web/web_tls.h"

enum { CONNECTION_MEMORY = 64 * 1024, DROPPED_BODY_MAX = 1024 * 1024, PROBE_SECONDS = 20 };

_Static_assert((int)WEB_CALLS_MAX < (int)API_CONNECTIONS_MAX, "ppn must still get through");
_Static_assert((int)WEB_TARGET_MAX < (int)API_TARGET_MAX, "ppn-node must not cut a target");

/* ---- the loop ---- */

static void turn(void *context)
{
    struct web_server *server = context;
    MHD_UNSIGNED_LONG_LONG ms = 0;
    (void)MHD_run(server->daemon);
    if (MHD_get_timeout(server->daemon, &ms) != MHD_YES)
        os_timer_stop(&server->timer);
    else if (ms == 0)
        os_defer(server->loop, &server->again);
    else
        os_timer_after(&server->timer, ppn_ms((int64_t)ms));
}

static void on_ready(void *context, unsigned)
{
    turn(context);
}

/* ---- limits ---- */

static bool is_command(const struct web_exchange *exchange)
{
    return exchange != NULL && (exchange->verdict.handler == WEB_HANDLER_COMMAND ||
                                exchange->verdict.handler == WEB_HANDLER_UPLOAD);
}

static bool is_call(const struct web_exchange *exchange)
{
    return is_command(exchange) ||
           (exchange != NULL && (exchange->verdict.handler == WEB_HANDLER_API ||
                                 exchange->verdict.handler == WEB_HANDLER_CONSOLE));
}

/* Whether too many connections have an exchange of that kind. NULL counts every connection. */
static bool is_over(const struct web_server *server, uint64_t serial,
                    bool (*counts)(const struct web_exchange *), uint32_t max, uint32_t each_max)
{
    uint32_t all = 0, own = 0;
    for (const struct web_connection *c = server->connections; c != NULL; c = c->next) {
        bool counted = counts == NULL || counts(c->exchange);
        all += counted;
        own += counted && c->serial == serial;
    }
    return all > max || (own > each_max && !server->gate.for_owner);
}

static uint64_t body_max(const struct web_exchange *exchange)
{
    enum web_handler handler = exchange->verdict.handler;
    /* the receiver of an upload checks its own free space */
    if (strcmp(exchange->method, "PUT") == 0)
        return INT64_MAX;
    if (handler == WEB_HANDLER_COMMAND)
        return WEB_COMMAND_BODY_MAX;
    return handler == WEB_HANDLER_API ? API_BODY_MAX : WEB_SMALL_BODY_MAX;
}

static void check_limits(struct web_exchange *exchange)
{
    const struct web_server *server = exchange->server;
    uint64_t serial = exchange->connection->serial;
    if (web_header(exchange, MHD_HTTP_HEADER_TRANSFER_ENCODING) != NULL)
        web_refuse(exchange, MHD_HTTP_LENGTH_REQUIRED, PPN_ERROR_INVALID,
                   "A body needs the header Content-Length.");
    else if (exchange->body_size > body_max(exchange))
        web_refuse(exchange, MHD_HTTP_CONTENT_TOO_LARGE, PPN_ERROR_TOO_BIG,
                   "The request is larger than the limit. Shorten what you typed or pasted.");
    else if (is_over(server, serial, is_command, WEB_COMMANDS_MAX, WEB_COMMANDS_EACH_MAX))
        web_refuse(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, PPN_ERROR_BUSY,
                   "Too many downloads and uploads are running. Wait until one has finished.");
    else if (is_over(server, serial, is_call, WEB_CALLS_MAX, WEB_CALLS_EACH_MAX))
        web_refuse(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, PPN_ERROR_BUSY,
                   "Too many browser tabs and consoles are open. Close one, and try again.");
}

/* ---- requests ---- */

static void report_tls(const struct web_server *server, const struct web_visitor *device)
{
    char line[WEB_DEVICE_ID_MAX + 2];
    int size = snprintf(line, sizeof(line), "%s\n", device->id);
    if (server->table != NULL)
        (void)!os_stream_write(server->table, ppn_slice(line, (size_t)size));
}

/* The ppn of 0.6.0 sends an Origin, and must not be taken for a browser. Some browsers
 * let a script set User-Agent, but none lets it remove Accept-Encoding. */
static bool is_from_ppn(const struct web_exchange *exchange)
{
    const char *agent = web_header(exchange, MHD_HTTP_HEADER_USER_AGENT);
    return agent != NULL && strncmp(agent, "ppn/", strlen("ppn/")) == 0 &&
           web_header(exchange, MHD_HTTP_HEADER_ACCEPT_ENCODING) == NULL;
}

static void begin(struct web_exchange *exchange, const char *method)
{
    struct web_gate *gate = &exchange->server->gate;
    const char *length = web_header(exchange, MHD_HTTP_HEADER_CONTENT_LENGTH);
    struct web_request request = {.method = method,
                                  .target = exchange->target,
                                  .host = web_header(exchange, MHD_HTTP_HEADER_HOST),
                                  .tls = exchange->connection->tls,
                                  .names_client = web_header(exchange, "PPN-Client") != NULL,
                                  .from_ppn = is_from_ppn(exchange),
                                  .origin = web_header(exchange, "Origin"),
                                  .authorization =
                                      web_header(exchange, MHD_HTTP_HEADER_AUTHORIZATION)};
    memcpy(request.source, exchange->connection->from.address, sizeof(request.source));
    exchange->method = method;
    exchange->body_size = length != NULL ? strtoull(length, NULL, 10) : 0;
    exchange->verdict = web_gate_decide(gate, &request, os_clock_boottime());
    if (exchange->verdict.handler == WEB_HANDLER_NONE)
        return;
    const struct web_visitor *visitor = &web_gate_account(gate, request.source)->visitor;
    const char *kind = exchange->verdict.as_owner           ? "owner"
                       : visitor->right == WEB_RIGHT_PERSON ? "person"
                                                            : "device";
    (void)snprintf(exchange->actor, sizeof(exchange->actor), "%s:%s",
                   gate->for_owner ? "web" : kind, visitor->name);
    if (exchange->verdict.reports_tls)
        report_tls(exchange->server, visitor);
    check_limits(exchange);
    if (exchange->verdict.handler == WEB_HANDLER_API || is_command(exchange))
        web_relay_open(exchange);
}

static size_t take_body(struct web_exchange *exchange, struct ppn_slice bytes)
{
    if (exchange->relay != NULL)
        return web_relay_write(exchange->relay, bytes);
    if (bytes.size <= sizeof(exchange->body) - exchange->body_read) {
        memcpy(exchange->body + exchange->body_read, bytes.data, bytes.size);
        exchange->body_read += bytes.size;
    }
    return bytes.size;
}

static enum MHD_Result answer(struct web_exchange *exchange)
{
    switch (exchange->verdict.handler) {
    case WEB_HANDLER_NONE:
        return web_answer_refusal(exchange);
    case WEB_HANDLER_FILE:
        return web_files_answer(exchange);
    case WEB_HANDLER_SIGN_IN:
    case WEB_HANDLER_SESSION:
    case WEB_HANDLER_TICKET:
        return web_session_answer(exchange);
    case WEB_HANDLER_CONSOLE:
        return web_console_answer(exchange);
    case WEB_HANDLER_IMPORTS:
        return web_imports_answer(exchange);
    case WEB_HANDLER_COMMAND:
    case WEB_HANDLER_UPLOAD:
    case WEB_HANDLER_API:
        return web_relay_answer(exchange->relay);
    }
    PPN_UNREACHABLE();
}

static enum MHD_Result on_access(void *, struct MHD_Connection *, const char *, const char *method,
                                 const char *, const char *upload, size_t *upload_size,
                                 void **request_context)
{
    struct web_exchange *exchange = *request_context;
    if (exchange == NULL || exchange->gone)
        return MHD_NO;
    if (exchange->method == NULL) {
        begin(exchange, method);
        /* Answering before the body has ended closes the connection, and a browser may then lose
         * the answer. So a refused body is read and discarded, unless it is long. */
        bool is_long = exchange->body_size > DROPPED_BODY_MAX ||
                       web_header(exchange, MHD_HTTP_HEADER_TRANSFER_ENCODING) != NULL;
        return exchange->verdict.handler == WEB_HANDLER_NONE && is_long ? answer(exchange)
                                                                        : MHD_YES;
    }
    if (*upload_size == 0)
        return answer(exchange);
    *upload_size -= take_body(exchange, ppn_slice(upload, *upload_size));
    return MHD_YES;
}

static void drop_exchange(struct web_connection *connection)
{
    struct web_exchange *exchange = connection->exchange;
    if (exchange == NULL)
        return;
    PPN_ASSERT(!exchange->suspended && exchange->console == NULL);
    web_relay_close(exchange->relay);
    connection->exchange = NULL;
    free(exchange);
}

static struct web_connection *connection_of(struct MHD_Connection *http)
{
    return MHD_get_connection_info(http, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

/* Called with the target as it was received, before the library decodes it. */
static void *on_target(void *context, const char *target, struct MHD_Connection *http)
{
    struct web_connection *connection = connection_of(http);
    if (connection == NULL || connection->serial == 0)
        return NULL;
    drop_exchange(connection);
    struct web_exchange *exchange = calloc(1, sizeof(*exchange));
    if (exchange == NULL)
        return NULL;
    exchange->server = context;
    exchange->connection = connection;
    exchange->http = http;
    (void)ppn_text_copy(exchange->target, sizeof(exchange->target), target != NULL ? target : "");
    connection->exchange = exchange;
    return exchange;
}

static void on_completed(void *, struct MHD_Connection *http, void **request_context,
                         enum MHD_RequestTerminationCode)
{
    if (*request_context != NULL)
        drop_exchange(connection_of(http));
    *request_context = NULL;
}

/* ---- connections ---- */

static uint64_t serial_of(struct web_server *server, const struct sockaddr *address,
                          struct ppn_endpoint *from)
{
    struct sockaddr_storage storage = {0};
    memcpy(&storage, address,
           address->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(*address));
    const struct web_account *account = os_endpoint_from_sockaddr(&storage, from)
                                            ? web_gate_account(&server->gate, from->address)
                                            : NULL;
    return account != NULL ? account->serial : 0;
}

static enum MHD_Result on_accept(void *context, const struct sockaddr *address, socklen_t)
{
    struct ppn_endpoint from;
    uint64_t serial = serial_of(context, address, &from);
    return serial != 0 && !is_over(context, serial, NULL, WEB_CONNECTIONS_MAX,
                                   WEB_CONNECTIONS_EACH_MAX - 1)
               ? MHD_YES
               : MHD_NO;
}

/* Turns on keepalive, because a phone that goes to sleep does not close its connections, and its
 * consoles would stay open. */
static void watch_peer(int fd)
{
    static const int options[][3] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
                                     {IPPROTO_TCP, TCP_KEEPIDLE, PROBE_SECONDS},
                                     {IPPROTO_TCP, TCP_KEEPINTVL, PROBE_SECONDS},
                                     {IPPROTO_TCP, TCP_USER_TIMEOUT, WEB_IDLE_SECONDS * 1000},
                                     {IPPROTO_TCP, TCP_NOTSENT_LOWAT, WEB_RELAY_QUEUE_MAX}};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
        (void)setsockopt(fd, options[i][0], options[i][1], &options[i][2], sizeof(int));
}

static struct web_connection *add_connection(struct web_server *server, struct MHD_Connection *http)
{
    struct web_connection *connection = calloc(1, sizeof(*connection));
    int domain = 0;
    socklen_t size = sizeof(domain);
    if (connection == NULL)
        return NULL;
    connection->fd = MHD_get_connection_info(http, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    connection->serial = serial_of(
        server, MHD_get_connection_info(http, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr,
        &connection->from);
    connection->next = server->connections;
    server->connections = connection;
    (void)getsockopt(connection->fd, SOL_SOCKET, SO_DOMAIN, &domain, &size);
    connection->tls = domain == AF_UNIX;
    if (!connection->tls)
        watch_peer(connection->fd);
    return connection;
}

static bool on_tls_accepted(void *context, int plain, int tcp, const struct sockaddr *from,
                            socklen_t size)
{
    struct web_server *server = context;
    watch_peer(tcp);
    os_defer(server->loop, &server->again);
    return MHD_add_connection(server->daemon, plain, from, size) == MHD_YES;
}

static void on_connection(void *context, struct MHD_Connection *http, void **socket_context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct web_server *server = context;
    struct web_connection *connection = *socket_context, **link = &server->connections;
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        *socket_context = add_connection(server, http);
        return;
    }
    if (connection == NULL)
        return;
    while (*link != connection)
        link = &(*link)->next;
    *link = connection->next;
    drop_exchange(connection);
    free(connection);
    *socket_context = NULL;
}

static void cut(struct web_connection *connection)
{
    struct web_exchange *exchange = connection->exchange;
    connection->serial = 0;
    (void)shutdown(connection->fd, SHUT_RDWR);
    if (exchange == NULL)
        return;
    exchange->gone = true;
    web_relay_close(exchange->relay);
    web_console_close(exchange->console);
    web_resume(exchange);
}

void web_server_set_devices(struct web_server *server, const struct web_visitor *devices,
                            uint32_t count)
{
    web_gate_set_devices(&server->gate, devices, count);
    web_imports_prune(server->imports);
    for (struct web_connection *c = server->connections; c != NULL; c = c->next) {
        const struct web_account *account = web_gate_account(&server->gate, c->from.address);
        bool plain_browser = !c->tls && c->exchange != NULL && c->exchange->verdict.from_browser;
        if (account == NULL || account->serial != c->serial ||
            (plain_browser && account->visitor.needs_tls))
            cut(c);
    }
}

void web_server_set_https(struct web_server *server, json_t *certificates, bool only)
{
    const char *chain = "", *key = "";
    for (struct web_connection *c = server->connections; c != NULL; c = c->next) {
        if (only && !server->gate.tls_only && !c->tls)
            cut(c);
    }
    server->gate.tls_only = only;
    json_decref(server->certificates);
    server->certificates = json_incref(certificates);
    (void)json_unpack(certificates, "{ss ss}", "chain", &chain, "key", &key);
    if (server->tls != NULL && !web_tls_set_certificate(server->tls, chain, key) &&
        certificates != NULL)
        ppn_log(PPN_LOG_WARN, "web-certificate-unusable", "text=\"the web UI has no HTTPS\"");
}

/* ---- open and close ---- */

enum ppn_error web_server_open_tls(struct web_server *server, int fd, struct ppn_failure *failure)
{
    const struct web_tls_config config = {.loop = server->loop,
                                          .listener = fd,
                                          .accepted = on_tls_accepted,
                                          .context = server,
                                          .connections_max = WEB_CONNECTIONS_MAX,
                                          .connections_each_max = WEB_CONNECTIONS_EACH_MAX};
    server->tls = web_tls_open(&config);
    return server->tls != NULL ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

enum ppn_error web_server_open(struct web_server *server, int fd, struct ppn_failure *failure)
{
    server->imports = web_imports_open(server);
    if (server->imports == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    server->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE, 0, on_accept, server,
        on_access, server, MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT,
        (unsigned)WEB_CONNECTIONS_MAX, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
        (size_t)CONNECTION_MEMORY, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)WEB_IDLE_SECONDS,
        MHD_OPTION_URI_LOG_CALLBACK, on_target, server, MHD_OPTION_NOTIFY_COMPLETED, on_completed,
        server, MHD_OPTION_NOTIFY_CONNECTION, on_connection, server, MHD_OPTION_STRICT_FOR_CLIENT,
        1, MHD_OPTION_END);
    if (server->daemon == NULL)
        return ppn_fail(failure, PPN_ERROR_IO, "the HTTP server cannot start: %s", strerror(errno));
    os_timer_init(&server->timer, server->loop, turn, server);
    os_closure_init(&server->again, turn, server);
    os_io_init(&server->io, server->loop,
               MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd, on_ready,
               server);
    os_io_want(&server->io, OS_READABLE);
    return PPN_OK;
}

void web_server_close(struct web_server *server)
{
    web_tls_close(server->tls);
    server->tls = NULL;
    web_imports_close(server->imports);
    server->imports = NULL;
    web_server_set_https(server, NULL, false);
    if (server->daemon == NULL)
        return;
    os_io_stop(&server->io);
    os_timer_stop(&server->timer);
    for (struct web_connection *c = server->connections; c != NULL; c = c->next)
        cut(c);
    os_defer_cancel(server->loop, &server->again);
    MHD_stop_daemon(server->daemon);
    server->daemon = NULL;
}
