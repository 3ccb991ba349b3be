// SPDX-License-Identifier: ISC
#include "web/web_relay.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api_internal.h"
#include "lib/os/os_child.h"
#include "lib/os/os_process.h"
#include "lib/os/os_stream.h"
#include "web/core/web_reply.h"
#include "web/web_command.h"
#include "web/web_imports.h"

enum { HEAD_MAX = WEB_TARGET_MAX + 512, READ_BLOCK = 32 * 1024, NUMBER_TEXT = 24 };

struct web_relay {
    struct web_exchange *exchange;
    struct os_stream *stream; /* NULL once the stream has ended */
    struct os_child *child;
    enum ppn_error reason; /* why the stream ended */
    struct web_reply reply;
    struct api_queue queue; /* holds the answer's body */
    bool paused;
};

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct web_relay *relay = context;
    for (struct ppn_slice rest = bytes; rest.size > 0;) {
        struct ppn_slice body = web_reply_read(&relay->reply, &rest);
        if (body.size > 0 && !api_queue_add(&relay->queue, body.data, body.size))
            relay->reply.state = WEB_REPLY_BROKEN;
    }
    if (relay->queue.size > WEB_RELAY_QUEUE_MAX / 2) {
        relay->paused = true;
        os_stream_read_pause(relay->stream);
    }
    web_resume(relay->exchange);
    return bytes.size;
}

static void on_drain(void *context)
{
    struct web_relay *relay = context;
    web_resume(relay->exchange);
}

static void on_close(void *context, enum ppn_error reason, const char *)
{
    struct web_relay *relay = context;
    relay->stream = NULL;
    relay->reason = reason;
    web_reply_end(&relay->reply);
    web_resume(relay->exchange);
}

static const struct os_stream_handler handler = {
    .on_read = on_read, .on_drain = on_drain, .on_close = on_close};

/* ---- the upstream end: ppn-node or a child ---- */

static enum ppn_error ask_daemon(struct web_relay *relay, const struct os_stream_config *config)
{
    char head[HEAD_MAX];
    struct ppn_failure failure;
    const struct web_exchange *exchange = relay->exchange;
    int size = snprintf(head, sizeof(head),
                        "%s %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                        "PPN-Actor: %s\r\nContent-Length: %llu\r\n\r\n",
                        exchange->method, exchange->target, exchange->actor,
                        (unsigned long long)exchange->body_size);
    enum ppn_error error = os_stream_connect_unix(
        exchange->server->loop, exchange->server->socket_path, config, &relay->stream, &failure);
    if (error != PPN_OK)
        return error;
    /* If the connection has failed, on_close follows with the better reason. */
    error = os_stream_write(relay->stream, ppn_slice(head, (size_t)size));
    return error == PPN_ERROR_CLOSED ? PPN_OK : error;
}

static void on_child_exit(void *context, const struct os_child_result *)
{
    struct web_relay *relay = context;
    relay->child = NULL;
}

static enum ppn_error start_child(struct web_relay *relay, const struct os_stream_config *config,
                                  struct ppn_failure *failure)
{
    char size[NUMBER_TEXT];
    int fds[2];
    const struct web_exchange *exchange = relay->exchange;
    struct os_loop *loop = exchange->server->loop;
    enum ppn_error error = os_stream_pair(fds, failure);
    if (error != PPN_OK)
        return error;
    (void)snprintf(size, sizeof(size), "%llu", (unsigned long long)exchange->body_size);
    const char *const argv[] = {"/proc/self/exe",
                                "--command",
                                exchange->server->socket_path,
                                exchange->actor,
                                exchange->target,
                                size,
                                NULL};
    const struct os_child_config child = {
        .argv = argv,
        .environment = (const char *const *)environ,
        .output = OS_CHILD_NULL,
        .fds = {{fds[1], WEB_COMMAND_FD}, {OS_PREFIX_FD, OS_PREFIX_FD}},
        .fd_count = os_process_has_prefix() ? 2 : 1,
        .ends_with_us = true,
        .new_session = true}; /* so that the child cannot prompt on a terminal */
    error = os_stream_adopt(loop, fds[0], config, &relay->stream, failure);
    if (error == PPN_OK && web_target_keeps_upload(exchange->target))
        error = web_imports_spawn(exchange, child, failure);
    else if (error == PPN_OK)
        error = os_child_spawn(loop, &child, on_child_exit, relay, &relay->child, failure);
    (void)close(fds[1]);
    return error;
}

static void refuse(struct web_exchange *exchange, enum ppn_error reason)
{
    if (exchange->verdict.handler == WEB_HANDLER_API)
        exchange->verdict =
            (struct web_verdict){.status = MHD_HTTP_BAD_GATEWAY, .failure = web_no_daemon(reason)};
    else
        web_refuse(exchange, MHD_HTTP_BAD_GATEWAY, PPN_ERROR_IO,
                   "The command ended without an answer. Is the machine short of memory?");
}

void web_relay_open(struct web_exchange *exchange)
{
    struct web_relay *relay = calloc(1, sizeof(*relay));
    const struct os_stream_config config = {
        .handler = &handler, .context = relay, .write_max = WEB_RELAY_QUEUE_MAX};
    struct ppn_failure failure = {0};
    enum ppn_error error = PPN_ERROR_NO_MEMORY;
    if (relay != NULL) {
        relay->exchange = exchange;
        error = exchange->verdict.handler == WEB_HANDLER_API
                    ? ask_daemon(relay, &config)
                    : start_child(relay, &config, &failure);
    }
    if (error == PPN_OK) {
        exchange->relay = relay;
        return;
    }
    web_relay_close(relay);
    if (failure.code == PPN_ERROR_INVALID)
        web_refuse(exchange, MHD_HTTP_BAD_REQUEST, failure.code, failure.text);
    else if (failure.code == PPN_ERROR_BUSY)
        web_refuse(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, failure.code, failure.text);
    else
        refuse(exchange, error);
}

void web_relay_close(struct web_relay *relay)
{
    if (relay == NULL)
        return;
    if (relay->child != NULL) {
        os_child_signal(relay->child, SIGTERM);
        os_child_abandon(relay->child);
    }
    os_stream_close(relay->stream);
    api_queue_free(&relay->queue);
    relay->exchange->relay = NULL;
    free(relay);
}

/* ---- the browser's end ---- */

size_t web_relay_write(struct web_relay *relay, struct ppn_slice bytes)
{
    /* After an early refusal, discard the rest of the body, because no browser reads the answer
     * before it has sent everything. */
    if (relay->stream == NULL || relay->reply.has_head)
        return bytes.size;
    size_t queue_space = WEB_RELAY_QUEUE_MAX - os_stream_queued(relay->stream);
    size_t size = bytes.size < queue_space ? bytes.size : queue_space;
    if (os_stream_write(relay->stream, ppn_slice(bytes.data, size)) != PPN_OK)
        return bytes.size;
    if (size < bytes.size)
        web_suspend(relay->exchange);
    return size;
}

static ssize_t read_body(void *context, [[maybe_unused]] uint64_t position, char *bytes,
                         size_t capacity)
{
    struct web_exchange *exchange = context;
    struct web_relay *relay = exchange->relay;
    if (exchange->gone)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    size_t size = api_queue_take(&relay->queue, (uint8_t *)bytes, capacity);
    if (relay->paused && relay->queue.size == 0 && relay->stream != NULL) {
        relay->paused = false;
        os_stream_read_resume(relay->stream);
    }
    if (size > 0)
        return (ssize_t)size;
    if (relay->reply.state == WEB_REPLY_DONE)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (relay->reply.state == WEB_REPLY_BROKEN)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    web_suspend(exchange);
    return 0;
}

/* Answers from other members pass through ppn-node, so none of them may be served as a script or a
 * document. */
static const char *harmless_type(const char *type)
{
    static const char *const kept[] = {"application/json", "application/x-ndjson", "text/plain"};
    for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
        if (strcspn(type, ";") == strlen(kept[i]) && strncmp(type, kept[i], strlen(kept[i])) == 0)
            return kept[i];
    }
    return "application/octet-stream";
}

enum MHD_Result web_relay_answer(struct web_relay *relay)
{
    struct web_exchange *exchange = relay->exchange;
    const struct web_reply *reply = &relay->reply;
    if (!reply->has_head && reply->state == WEB_REPLY_BROKEN) {
        refuse(exchange, relay->reason);
        return web_answer_refusal(exchange);
    }
    if (!reply->has_head) {
        web_suspend(exchange);
        return MHD_YES;
    }
    /* The web UI interprets 401 as the end of its session, so send 403 instead. */
    unsigned status = reply->status == MHD_HTTP_UNAUTHORIZED ? MHD_HTTP_FORBIDDEN : reply->status;
    return web_answer(
        exchange, status, harmless_type(reply->type), "no-store",
        MHD_create_response_from_callback(reply->has_length ? reply->length : MHD_SIZE_UNKNOWN,
                                          READ_BLOCK, read_body, exchange, NULL));
}
