// SPDX-License-Identifier: ISC
#include "services/devices/passkey/approved.h"

#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_process.h"
#include "lib/os/os_stream.h"
#include "node/api/sealed.h"

enum { BLOCK_SIZE = 16 * 1024, COMMAND_FD = 3, NUMBER_TEXT = 24, HTTP_OK = 200 };

struct running {
    struct os_loop *loop;
    struct api_request *request;
    /* the request has authority; if it was forwarded, the inner request cannot see that */
    bool trusted;
    /* Used if the target is a route: */
    struct api_request *inner;
    struct os_closure pump;
    /* Used if the target is a command: */
    struct os_child *child;
    struct os_stream *stream;
    bool past_head;
};

static void on_gone(void *context, struct api_request *)
{
    struct running *running = context;
    if (running->inner != NULL)
        api_request_release(running->inner);
    os_defer_cancel(running->loop, &running->pump);
    if (running->child != NULL) {
        os_child_signal(running->child, SIGTERM);
        os_child_abandon(running->child);
    }
    os_stream_close(running->stream);
    free(running);
}

/* `failure` may be NULL. */
static void finish(struct running *running, const struct ppn_failure *failure)
{
    struct api_request *request = running->request;
    on_gone(running, request);
    if (failure != NULL)
        api_reply_failure(request, failure);
    else
        api_stream_end(request);
}

static const struct ppn_failure broke_off = {
    .code = PPN_ERROR_CLOSED,
    .text = "the response was interrupted; check Activity before you try again"};

/* ---- a route ---- */

/* Passes on a refusal by the route, and adds that the signature was valid. The history of the machine
 * that serves the web UI could not tell this from a refused signature otherwise. */
static enum ppn_error send_block(struct running *running, const struct api_answer *head,
                                 struct ppn_slice block)
{
    json_auto_t *refusal = head->status != HTTP_OK && head->size == block.size
                               ? json_loadb((const char *)block.data, block.size, 0, NULL)
                               : NULL;
    char text[BLOCK_SIZE];
    size_t size = json_object_set_new(refusal, "approved", json_true()) == 0
                      ? json_dumpb(refusal, text, sizeof(text), JSON_COMPACT)
                      : 0;
    if (size == 0 || size >= sizeof(text))
        return api_stream_bytes(running->request, block);

    text[size++] = '\n';
    return api_stream_bytes(running->request, ppn_slice(text, size));
}

static void pump(void *context)
{
    uint8_t block[BLOCK_SIZE];
    struct running *running = context;
    const struct api_answer *head = api_request_answer(running->inner);
    if (head == NULL)
        return;
    api_forward_head(running->request, head->status, head->content_type);
    while (api_stream_room(running->request) >= sizeof(block)) {
        size_t size = 0;
        enum api_pull pulled = api_request_pull(running->inner, block, sizeof(block), &size);
        if (pulled == API_PULL_WAIT)
            return;
        if (pulled == API_PULL_END || send_block(running, head, ppn_slice(block, size)) != PPN_OK) {
            bool complete = pulled == API_PULL_END && !api_request_failed(running->inner);
            finish(running, complete ? NULL : &broke_off);
            return;
        }
    }
}

static void pump_soon(void *context, struct api_request *)
{
    struct running *running = context;
    if (running->inner != NULL)
        os_defer(running->loop, &running->pump);
}

static enum ppn_error ask_route(const struct node_flows *flows, struct running *running,
                                const char *device, const struct approved *asked,
                                struct ppn_failure *failure)
{
    const struct api_transport transport = {.context = running, .wake = pump_soon};
    struct api_question question = {
        .method = asked->method,
        .target = asked->target,
        .body_size = strlen(asked->body),
        .asker = {.local = true,
                  .actor = {.via = "device", .owner = true, .trusted = running->trusted}}};
    (void)ppn_text_copy(question.asker.actor.who, sizeof(question.asker.actor.who), device);
    if (api_request_open(&running->inner, flows->backend, &transport, &question) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_BUSY, "too many requests at a time; try again");
    (void)api_request_feed(running->inner, ppn_slice(asked->body, strlen(asked->body)));
    api_request_feed_end(running->inner);
    pump_soon(running, NULL);
    return PPN_OK;
}

/* ---- a command (web/web_command.h) ---- */

const char *approved_command(const char *target)
{
    static const char prefix[] = "/web/commands/";
    return strncmp(target, prefix, strlen(prefix)) == 0 ? target + strlen(prefix) : NULL;
}

/* The child answers with a fixed HTTP header, followed by lines of JSON. */
static size_t on_read(void *context, struct ppn_slice bytes)
{
    static const char blank_line[] = "\r\n\r\n";
    struct running *running = context;
    size_t head = 0;
    if (!running->past_head) {
        const uint8_t *end = memmem(bytes.data, bytes.size, blank_line, strlen(blank_line));
        if (end == NULL)
            return 0;
        head = (size_t)(end - bytes.data) + strlen(blank_line);
        running->past_head = true;
        api_forward_head(running->request, HTTP_OK, "application/x-ndjson");
    }
    if (api_stream_bytes(running->request, ppn_slice(bytes.data + head, bytes.size - head)) !=
        PPN_OK)
        finish(running, &broke_off);
    return bytes.size;
}

static void on_close(void *context, enum ppn_error, const char *)
{
    struct running *running = context;
    running->stream = NULL;
    finish(running, NULL);
}

static void on_child_exit(void *context, const struct os_child_result *)
{
    struct running *running = context;
    running->child = NULL;
}

static enum ppn_error start_command(const struct node_flows *flows, struct running *running,
                                    const char *device, const struct approved *asked,
                                    struct ppn_failure *failure)
{
    static const struct os_stream_handler handler = {.on_read = on_read, .on_close = on_close};
    const struct os_stream_config stream = {.handler = &handler, .context = running};
    const struct node_options *options = &flows->pool->options;
    char program[OS_PROGRAM_MAX], actor[PPN_NAME_MAX + 16], size[NUMBER_TEXT];
    char home[NODE_PATH_MAX + 16]; /* ppn keeps its key for SFTP there */
    int fds[2];
    os_process_helper("ppn-web", PPN_HELPERS_FROM_SBIN, program);
    (void)snprintf(actor, sizeof(actor), "%s:%s", running->trusted ? "trusted" : "owner", device);
    (void)snprintf(size, sizeof(size), "%zu", strlen(asked->body));
    (void)snprintf(home, sizeof(home), "HOME=%s/home", options->state_dir);
    (void)mkdir(home + strlen("HOME="), 0700);
    if (os_stream_pair(fds, failure) != PPN_OK)
        return failure->code;
    const struct os_child_config child = {
        .argv = (const char *const[]){program, "--command", options->socket, actor, asked->target,
                                      size, NULL},
        .environment = (const char *const[]){"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8",
                                             "TMPDIR=/var/tmp", home, NULL},
        .output = OS_CHILD_NULL,
        .fds = {{fds[1], COMMAND_FD}},
        .fd_count = 1,
        .ends_with_us = true,
        .new_session = true};
    enum ppn_error error =
        os_stream_adopt(running->loop, fds[0], &stream, &running->stream, failure);
    if (error == PPN_OK &&
        os_stream_write(running->stream, ppn_slice(asked->body, strlen(asked->body))) != PPN_OK)
        error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (error == PPN_OK)
        error =
            os_child_spawn(running->loop, &child, on_child_exit, running, &running->child, failure);
    (void)close(fds[1]);
    return error;
}

void approved_run(const struct node_flows *flows, struct api_request *request, const char *device,
                  const struct approved *asked)
{
    struct ppn_failure failure;
    struct running *running = malloc(sizeof(*running));
    if (running == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *running = (struct running){.loop = flows->pool->loop,
                                .request = request,
                                .trusted = node_sealed_has_authority(flows, request)};
    os_closure_init(&running->pump, pump, running);
    api_request_watch(
        request, &(struct api_watch){.context = running, .writable = pump_soon, .gone = on_gone});
    if ((approved_command(asked->target) != NULL ? start_command : ask_route)(
            flows, running, device, asked, &failure) != PPN_OK)
        finish(running, &failure);
}
