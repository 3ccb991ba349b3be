// SPDX-License-Identifier: ISC
#include "web/web_console.h"

#include <fcntl.h>
#include <openssl/sha.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wslay/wslay.h>

#include "lib/os/os_stream.h"
#include "web/core/web_reply.h"

enum {
    KEY_SIZE = 24, /* 16 bytes in Base64 */
    HEAD_MAX = WEB_TARGET_MAX + 512,
    REFUSAL_MAX = 2048,
    REASON_MAX = 123,   /* longest reason in a close frame */
    MESSAGES_MAX = 256, /* most unsent messages; reached only if a browser pings without reading */
    CLOSE_SECONDS = 5,
    STUCK_SECONDS = 60
};

/* ppn asks for this protocol instead of a WebSocket. It carries ppn-node's HTTP answer unchanged, so
 * that a refusal keeps its code and advice, and then the console's bytes without frames. */
static const char tunnel_protocol[] = "ppn-tunnel";

struct web_console {
    struct web_exchange *exchange;
    struct MHD_UpgradeResponseHandle *upgrade;
    struct os_stream *browser, *daemon;
    wslay_event_context_ptr frames; /* NULL in a tunnel */
    struct ppn_slice input;         /* the browser's input, while wslay reads it */
    bool in_data_frame, failed, finished;
    struct web_reply reply;
    char refusal[REFUSAL_MAX];
    size_t refusal_size;
};

void web_console_close(struct web_console *console)
{
    if (console == NULL)
        return;
    struct web_server *server = console->exchange->server;
    console->exchange->console = NULL;
    os_stream_close(console->browser);
    os_stream_close(console->daemon);
    if (console->frames != NULL)
        wslay_event_context_free(console->frames);
    (void)MHD_upgrade_action(console->upgrade, MHD_UPGRADE_ACTION_CLOSE);
    os_defer(server->loop, &server->again);
    free(console);
}

/* ---- frames ---- */

static ssize_t receive_bytes(wslay_event_context_ptr frames, uint8_t *bytes, size_t capacity, int,
                             void *context)
{
    struct web_console *console = context;
    size_t size = console->input.size < capacity ? console->input.size : capacity;
    if (size == 0) {
        wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    memcpy(bytes, console->input.data, size);
    console->input = ppn_slice(console->input.data + size, console->input.size - size);
    return (ssize_t)size;
}

static ssize_t send_bytes(wslay_event_context_ptr frames, const uint8_t *bytes, size_t size, int,
                          void *context)
{
    struct web_console *console = context;
    enum ppn_error error = os_stream_write(console->browser, ppn_slice(bytes, size));
    if (error == PPN_OK)
        return (ssize_t)size;
    wslay_event_set_error(frames, error == PPN_ERROR_FULL ? WSLAY_ERR_WOULDBLOCK
                                                          : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static void on_frame(wslay_event_context_ptr,
                     const struct wslay_event_on_frame_recv_start_arg *frame, void *context)
{
    struct web_console *console = context;
    console->in_data_frame = !wslay_is_ctrl_frame(frame->opcode);
}

static void pass_on(struct web_console *console, struct os_stream *to, struct ppn_slice bytes)
{
    enum ppn_error error = to != NULL && bytes.size > 0 ? os_stream_write(to, bytes) : PPN_OK;
    console->failed = console->failed || (error != PPN_OK && error != PPN_ERROR_CLOSED);
}

static void on_payload(wslay_event_context_ptr,
                       const struct wslay_event_on_frame_recv_chunk_arg *chunk, void *context)
{
    struct web_console *console = context;
    if (console->in_data_frame)
        pass_on(console, console->daemon, ppn_slice(chunk->data, chunk->data_length));
}

/* Sends what is queued, and pauses or resumes reading on both sides. It may free the console. */
static void settle(void *context)
{
    struct web_console *console = context;
    if (console->finished)
        return;
    bool framed = console->frames != NULL;
    if (console->failed ||
        (framed && (wslay_event_send(console->frames) != 0 ||
                    wslay_event_get_queued_msg_count(console->frames) > MESSAGES_MAX))) {
        web_console_close(console);
        return;
    }
    if (framed ? wslay_event_get_close_sent(console->frames) : console->daemon == NULL) {
        console->finished = true;
        os_stream_close(console->daemon);
        console->daemon = NULL;
        os_stream_finish(console->browser);
    }
    /* Input that is sent before the upgrade would reach ppn-node as another HTTP request. */
    bool waits =
        console->daemon != NULL && (console->reply.status != MHD_HTTP_SWITCHING_PROTOCOLS ||
                                    os_stream_congested(console->daemon));
    /* While reading is paused a closed browser goes unnoticed, so set a timeout. */
    os_stream_idle_timeout(console->browser, ppn_seconds(console->finished ? CLOSE_SECONDS
                                                         : waits           ? STUCK_SECONDS
                                                                           : 0));
    if (waits)
        os_stream_read_pause(console->browser);
    else
        os_stream_read_resume(console->browser);
    if (console->daemon != NULL && os_stream_congested(console->browser))
        os_stream_read_pause(console->daemon);
    else if (console->daemon != NULL)
        os_stream_read_resume(console->daemon);
}

static void queue_refusal(struct web_console *console, const char *reason)
{
    size_t size = strnlen(reason, REASON_MAX);
    while (size > 0 && ((uint8_t)reason[size] & 0xc0) == 0x80) /* inside a character */
        size--;
    (void)wslay_event_queue_close(console->frames, WEB_CONSOLE_REFUSED, (const uint8_t *)reason,
                                  size);
}

/* ---- the browser ---- */

static size_t on_browser_read(void *context, struct ppn_slice bytes)
{
    struct web_console *console = context;
    if (console->frames != NULL)
        console->input = bytes;
    else if (console->reply.status == MHD_HTTP_SWITCHING_PROTOCOLS)
        pass_on(console, console->daemon, bytes);
    while (!console->failed && console->input.size > 0 && wslay_event_want_read(console->frames))
        console->failed = wslay_event_recv(console->frames) != 0;
    console->input = ppn_slice(NULL, 0);
    settle(console);
    return bytes.size;
}

static void on_browser_close(void *context, enum ppn_error, const char *)
{
    struct web_console *console = context;
    console->browser = NULL;
    web_console_close(console);
}

/* ---- ppn-node ---- */

static void end_of_daemon(struct web_console *console, enum ppn_error reason)
{
    os_stream_close(console->daemon);
    console->daemon = NULL;
    if (console->frames == NULL)
        return;

    json_auto_t *refusal = json_loadb(console->refusal, console->refusal_size, 0, NULL);
    const char *message =
        json_string_value(json_object_get(json_object_get(refusal, "error"), "message"));
    /* A close frame would overtake queued messages, but reading is paused long before any message
     * is queued. */
    if (console->reply.status == MHD_HTTP_SWITCHING_PROTOCOLS)
        (void)wslay_event_queue_close(console->frames, WSLAY_CODE_NORMAL_CLOSURE, NULL, 0);
    else
        queue_refusal(console, message != NULL ? message : web_no_daemon(reason).text);
}

static size_t on_daemon_read(void *context, struct ppn_slice bytes)
{
    struct web_console *console = context;
    if (console->frames == NULL)
        pass_on(console, console->browser, bytes);
    for (struct ppn_slice rest = bytes; rest.size > 0;) {
        struct ppn_slice body = web_reply_read(&console->reply, &rest);
        const struct wslay_event_msg message = {WSLAY_BINARY_FRAME, body.data, body.size};
        if (body.size == 0 || console->frames == NULL)
            continue;
        if (console->reply.status == MHD_HTTP_SWITCHING_PROTOCOLS) {
            console->failed |= wslay_event_queue_msg(console->frames, &message) == WSLAY_ERR_NOMEM;
        } else if (body.size <= REFUSAL_MAX - console->refusal_size) {
            memcpy(console->refusal + console->refusal_size, body.data, body.size);
            console->refusal_size += body.size;
        }
    }
    if (console->reply.state == WEB_REPLY_DONE || console->reply.state == WEB_REPLY_BROKEN)
        end_of_daemon(console, PPN_ERROR_CLOSED);
    settle(console);
    return bytes.size;
}

static void on_daemon_close(void *context, enum ppn_error reason, const char *)
{
    struct web_console *console = context;
    console->daemon = NULL;
    end_of_daemon(console, reason);
    settle(console);
}

static void ask_daemon(struct web_console *console)
{
    static const struct os_stream_handler handler = {
        .on_read = on_daemon_read, .on_drain = settle, .on_close = on_daemon_close};
    const struct os_stream_config config = {
        .handler = &handler, .context = console, .write_max = WEB_CONSOLE_QUEUE_MAX};
    const struct web_exchange *exchange = console->exchange;
    const char *path = exchange->target + strlen("/web");
    char head[HEAD_MAX];
    struct ppn_failure failure;
    int size = snprintf(head, sizeof(head),
                        "GET /v1%.*s HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
                        "Upgrade: ppn-console\r\nPPN-Actor: %s\r\n\r\n",
                        (int)strcspn(path, "?"), path, exchange->actor);
    enum ppn_error error = os_stream_connect_unix(
        exchange->server->loop, exchange->server->socket_path, &config, &console->daemon, &failure);
    if (error == PPN_OK)
        error = os_stream_write(console->daemon, ppn_slice(head, (size_t)size));
    if (error != PPN_OK)
        end_of_daemon(console, error);
}

/* ---- the handshake ---- */

static void on_upgrade(void *context, struct MHD_Connection *, void *, const char *,
                       size_t extra_size, MHD_socket fd, struct MHD_UpgradeResponseHandle *upgrade)
{
    static const struct os_stream_handler handler = {
        .on_read = on_browser_read, .on_drain = settle, .on_close = on_browser_close};
    static const struct wslay_event_callbacks callbacks = {.recv_callback = receive_bytes,
                                                           .send_callback = send_bytes,
                                                           .on_frame_recv_start_callback = on_frame,
                                                           .on_frame_recv_chunk_callback =
                                                               on_payload};
    struct web_exchange *exchange = context;
    struct web_console *console = calloc(1, sizeof(*console));
    const struct os_stream_config config = {
        .handler = &handler, .context = console, .write_max = WEB_CONSOLE_QUEUE_MAX};
    struct ppn_failure failure;
    if (console == NULL) {
        (void)MHD_upgrade_action(upgrade, MHD_UPGRADE_ACTION_CLOSE);
        return;
    }
    console->exchange = exchange;
    console->upgrade = upgrade;
    exchange->console = console;
    /* A client must not send data before the handshake has ended. The descriptor is duplicated,
     * because the library closes its own. */
    int copy = extra_size == 0 && !exchange->gone ? fcntl(fd, F_DUPFD_CLOEXEC, 3) : -1;
    if (copy < 0 ||
        os_stream_adopt(exchange->server->loop, copy, &config, &console->browser, &failure) !=
            PPN_OK ||
        (!exchange->tunnel &&
         wslay_event_context_server_init(&console->frames, &callbacks, console) != 0)) {
        web_console_close(console);
        return;
    }
    if (console->frames != NULL)
        wslay_event_config_set_no_buffering(console->frames, 1);
    ask_daemon(console);
    settle(console);
}

static enum MHD_Result open_tunnel(struct web_exchange *exchange)
{
    struct MHD_Response *response = MHD_create_response_for_upgrade(on_upgrade, exchange);
    if (response == NULL)
        return MHD_NO;

    exchange->tunnel = true;
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_UPGRADE, tunnel_protocol);
    return web_answer(exchange, MHD_HTTP_SWITCHING_PROTOCOLS, NULL, NULL, response);
}

enum MHD_Result web_console_answer(struct web_exchange *exchange)
{
    static const char suffix[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"; /* RFC 6455, 1.3 */
    char joined[KEY_SIZE + sizeof(suffix)];
    char proof[sodium_base64_ENCODED_LEN(SHA_DIGEST_LENGTH, sodium_base64_VARIANT_ORIGINAL)];
    uint8_t digest[SHA_DIGEST_LENGTH];
    const char *key = web_header(exchange, "Sec-WebSocket-Key");
    const char *version = web_header(exchange, "Sec-WebSocket-Version");
    const char *upgrade = web_header(exchange, MHD_HTTP_HEADER_UPGRADE);
    if (upgrade != NULL && strcmp(upgrade, tunnel_protocol) == 0)
        return open_tunnel(exchange);
    if (key == NULL || strlen(key) != KEY_SIZE || version == NULL || strcmp(version, "13") != 0 ||
        upgrade == NULL || strcasecmp(upgrade, "websocket") != 0) {
        web_refuse(exchange, MHD_HTTP_BAD_REQUEST, PPN_ERROR_INVALID,
                   "A console needs a WebSocket connection of version 13.");
        return web_answer_refusal(exchange);
    }
    (void)snprintf(joined, sizeof(joined), "%s%s", key, suffix);
    if (SHA1((const uint8_t *)joined, strlen(joined), digest) == NULL)
        return MHD_NO;
    (void)sodium_bin2base64(proof, sizeof(proof), digest, sizeof(digest),
                            sodium_base64_VARIANT_ORIGINAL);
    struct MHD_Response *response = MHD_create_response_for_upgrade(on_upgrade, exchange);
    if (response == NULL)
        return MHD_NO;
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_UPGRADE, "websocket");
    (void)MHD_add_response_header(response, "Sec-WebSocket-Accept", proof);
    return web_answer(exchange, MHD_HTTP_SWITCHING_PROTOCOLS, NULL, NULL, response);
}
