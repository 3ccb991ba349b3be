// SPDX-License-Identifier: ISC
#include "services/files/files_pipe.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/advice_json.h"
#include "lib/os/os_file.h"
#include "node/pool/pool.h"

enum { HTTP_OK = 200 };
enum { OURS, THEIRS };

/* The buffer has the JSON of an error, unless the answer was cut off. */
static void fail(struct files_pipe *pipe)
{
    struct ppn_failure failure;
    json_auto_t *answer = json_loadb((const char *)pipe->buffer, pipe->size, 0, NULL);
    if (!ppn_failure_read(json_object_get(answer, "error"), "code", "message", &failure))
        (void)ppn_fail(&failure, PPN_ERROR_IO,
                       "reading was interrupted, so only some files were restored. Try again, or "
                       "choose another backup or snapshot");
    pipe->failed(pipe->context, &failure);
}

static void send_some(struct files_pipe *pipe)
{
    int theirs = pipe->ends[THEIRS];
    ssize_t sent = send(pipe->ends[OURS], pipe->buffer + pipe->offset, pipe->size - pipe->offset,
                        MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0) {
        /* If the receiver has ended, its exit tells the caller why. */
        os_io_want(&pipe->io, errno == EAGAIN ? OS_WRITABLE : 0);
        return;
    }
    pipe->sent_bytes += (uint64_t)sent;
    pipe->offset += (size_t)sent;
    if (pipe->offset == pipe->size)
        pipe->offset = pipe->size = 0;
    pipe->ends[THEIRS] = -1;
    if (theirs >= 0) {
        pipe->began(pipe->context, theirs);
        close(theirs);
    }
}

static void on_writable(void *context, unsigned)
{
    struct files_pipe *pipe = context;
    const struct api_answer *answer = api_request_answer(pipe->request);
    bool good = answer != NULL && answer->status == HTTP_OK;
    size_t capacity = sizeof(pipe->buffer) - pipe->size, got = 0;
    if (good && pipe->size > 0) {
        send_some(pipe);
        return;
    }
    enum api_pull pull = answer == NULL ? API_PULL_WAIT : API_PULL_END;
    if (answer != NULL && capacity > 0)
        pull = api_request_pull(pipe->request, pipe->buffer + pipe->size, capacity, &got);
    pipe->size += got;
    os_io_want(&pipe->io, pull == API_PULL_BYTES ? OS_WRITABLE : 0);
    if (pull != API_PULL_END)
        return;
    pipe->complete = good && pipe->sent_bytes > 0 && !api_request_failed(pipe->request);
    if (pipe->complete)
        (void)shutdown(pipe->ends[OURS], SHUT_WR);
    else
        fail(pipe);
}

static void on_wake(void *context, struct api_request *)
{
    struct files_pipe *pipe = context;
    os_io_want(&pipe->io, OS_WRITABLE);
}

enum ppn_error files_pipe_open(struct files_pipe *pipe, const struct node_flows *flows,
                               const char *target, struct ppn_failure *failure)
{
    const struct api_transport transport = {.context = pipe, .wake = on_wake};
    const struct api_question question = {
        API_GET, target, .asker = {.local = true, .actor = {.via = "cli", .who = "ppn-node"}}};
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pipe->ends) != 0)
        return os_fail(failure, "the files cannot be sent");
    os_io_init(&pipe->io, flows->pool->loop, pipe->ends[OURS], on_writable, pipe);
    if (api_request_open(&pipe->request, flows->backend, &transport, &question) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s is busy; try again", flows->pool->name);
    api_request_feed_end(pipe->request);
    return PPN_OK;
}

void files_pipe_close(struct files_pipe *pipe)
{
    if (pipe->io.loop == NULL)
        return;
    if (pipe->request != NULL)
        api_request_release(pipe->request);
    os_io_stop(&pipe->io);
    close(pipe->ends[OURS]);
    if (pipe->ends[THEIRS] >= 0)
        close(pipe->ends[THEIRS]);
}
