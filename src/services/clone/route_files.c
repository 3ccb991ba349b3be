// SPDX-License-Identifier: ISC
/* The routes for the files of an export or an import, under /v1/tasks/ID/files. The node that
 * receives the request streams the files between the request and a connection to the spool
 * (clone_spool.h). They therefore use no space on its disk or in its queue of requests to the
 * task's node. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/transfer/tunnel.h"
#include "services/clone/clone.h"

enum { DIAL_S = 15, SILENCE_S = 60, READ_BYTES = 64 * 1024, DECIMAL = 10 };

struct address {
    struct ppn_request_id task;
    struct ppn_node_id node;
    bool here;
};

/* Finds the task's id and node. On an error it answers the request and returns false. */
static bool find_address(const struct node_call *call, struct address *address)
{
    const struct node_pool *pool = call->flows->pool;
    const char *named = api_request_parameter(call->request, "node");
    struct node_member member = {.id = pool->identity.id};
    struct ppn_failure failure = {.code = PPN_ERROR_INVALID,
                                  .text = "the id of a task must be a UUID"};
    struct api_who who;
    bool elsewhere = named != NULL && api_request_asker(call->request).local;
    if (ppn_request_id_parse(api_request_segment(call->request, 0), &address->task) != PPN_OK ||
        (elsewhere && api_who_parse(named, &who, &failure) != PPN_OK)) {
        api_reply_failure(call->request, &failure);
        return false;
    }
    if (elsewhere && !node_serve_member(call->flows, call->request, &who, &member))
        return false;
    address->node = member.id;
    address->here = ppn_node_id_equal(&member.id, &pool->identity.id);
    if (node_check_features(pool, &member.id, 0, &failure) == PPN_OK)
        return true;
    api_reply_failure(call->request, &failure);
    return false;
}

/* Returns NULL after answering the request with an error. */
static struct node_spool *find_spool(const struct node_call *call, const struct address *address)
{
    struct node_clones *clones = call->flows->clones;
    bool soon;
    struct node_spool *spool = node_clones_spool(clones, &address->task, &soon);
    if (spool != NULL && (api_request_asker(call->request).local ||
                          ppn_node_id_equal(node_spool_asker(spool), &call->asker)))
        return spool;
    api_reply_error(call->request, soon ? PPN_ERROR_BUSY : PPN_ERROR_NOT_FOUND,
                    "%s has no files of this task%s", call->flows->pool->name, soon ? " yet" : "");
    return NULL;
}

/* Returns NULL after answering the request, or forwarding it to the task's node. */
static struct node_spool *find_or_forward(const struct node_call *call, struct address *address)
{
    if (!find_address(call, address))
        return NULL;
    if (address->here)
        return find_spool(call, address);
    node_remote_forward(call->flows->remote, call->request, &address->node);
    return NULL;
}

static void run_sizes(const struct node_call *call)
{
    struct address address;
    const struct node_spool *spool = find_or_forward(call, &address);
    if (spool == NULL)
        return;
    json_t *sizes = json_object();
    for (enum vm_manifest_file file = 0; file < VM_MANIFEST_FILES; file++)
        (void)json_object_set_new(sizes, node_spool_file_name(spool, file),
                                  json_integer((json_int_t)node_spool_size(spool, file)));
    api_reply_json(call->request, json_pack("{s:o}", "files", sizes));
}

const struct node_action node_action_files = {.no_vm = true, .run = run_sizes};

static void run_remove(const struct node_call *call)
{
    struct address address;
    const struct node_spool *spool = find_or_forward(call, &address);
    if (spool == NULL)
        return;
    if (node_spool_receives(spool)) {
        api_reply_error(call->request, PPN_ERROR_CONFLICT, "this is an import; cancel its task");
        return;
    }
    node_export_remove(node_clones_exports(call->flows->clones), &address.task, call->request);
}

const struct node_action node_action_files_remove = {.no_vm = true, .run = run_remove};

/* ---- the bytes ---- */

struct pipe {
    struct os_loop *loop;
    struct api_request *request;
    struct node_tunnel *tunnel;
    int fd; /* -1 until connected */
    struct os_io io;
    struct os_timer silence;
    bool writes, body_over;
    uint8_t asked[NODE_SPOOL_REQUEST_BYTES], answer[NODE_SPOOL_ANSWER_BYTES];
    size_t answer_size;
    uint64_t left_bytes;
};

static void free_pipe(void *context, struct api_request *)
{
    struct pipe *pipe = context;
    if (pipe->fd >= 0)
        os_io_stop(&pipe->io);
    if (pipe->fd >= 0 && pipe->tunnel == NULL)
        (void)close(pipe->fd);
    node_tunnel_close(pipe->tunnel);
    os_timer_stop(&pipe->silence);
    free(pipe);
}

static void break_pipe(void *context)
{
    struct pipe *pipe = context;
    struct api_request *request = pipe->request;
    free_pipe(pipe, NULL);
    api_reply_error(request, PPN_ERROR_CLOSED,
                    "the task's node ended the transfer or does not answer; ask it which bytes it "
                    "has, and continue from there");
}

static size_t on_body(void *context, struct api_request *, struct ppn_slice bytes)
{
    struct pipe *pipe = context;
    if (pipe->fd < 0)
        return 0;
    ssize_t sent = send(pipe->fd, bytes.data, bytes.size, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN) {
        break_pipe(pipe);
        return bytes.size;
    }
    if (sent > 0)
        os_timer_after(&pipe->silence, ppn_seconds(SILENCE_S));
    if (sent < (ssize_t)bytes.size)
        os_io_want(&pipe->io, OS_READABLE | OS_WRITABLE);
    return sent > 0 ? (size_t)sent : 0;
}

static void on_body_end(void *context, struct api_request *)
{
    struct pipe *pipe = context;
    pipe->body_over = true;
    if (pipe->fd >= 0)
        (void)shutdown(pipe->fd, SHUT_WR);
}

static void on_writable(void *context, struct api_request *)
{
    struct pipe *pipe = context;
    os_io_want(&pipe->io, OS_READABLE);
}

static void take_answer(struct pipe *pipe)
{
    struct api_request *request = pipe->request;
    uint64_t number = ppn_read_u64(pipe->answer);
    pipe->left_bytes = number;
    if (pipe->writes) {
        free_pipe(pipe, NULL);
        api_reply_json(request, json_pack("{s:I}", "size_bytes", (json_int_t)number));
        return;
    }
    api_stream_begin(request, API_STREAM_BYTES);
    if (number == 0) {
        free_pipe(pipe, NULL);
        api_stream_end(request);
    }
}

static void take_bytes(struct pipe *pipe, struct ppn_slice bytes)
{
    struct api_request *request = pipe->request;
    if (bytes.size > pipe->left_bytes || api_stream_bytes(request, bytes) != PPN_OK) {
        break_pipe(pipe);
        return;
    }
    pipe->left_bytes -= bytes.size;
    if (pipe->left_bytes == 0) {
        free_pipe(pipe, NULL);
        api_stream_end(request);
    } else if (api_stream_room(request) < READ_BYTES) {
        os_io_want(&pipe->io, 0);
    }
}

static void on_io(void *context, unsigned ready)
{
    static uint8_t bytes[READ_BYTES];
    struct pipe *pipe = context;
    if ((ready & OS_READABLE) == 0) {
        os_io_want(&pipe->io, OS_READABLE);
        api_request_resume(pipe->request);
        return;
    }
    size_t missing = sizeof(pipe->answer) - pipe->answer_size;
    ssize_t got = missing > 0 ? read(pipe->fd, pipe->answer + pipe->answer_size, missing)
                              : read(pipe->fd, bytes, sizeof(bytes));
    if (got < 0 && errno == EAGAIN)
        return;
    if (got <= 0) {
        break_pipe(pipe);
        return;
    }
    os_timer_after(&pipe->silence, ppn_seconds(SILENCE_S));
    if (missing == 0) {
        take_bytes(pipe, ppn_slice(bytes, (size_t)got));
        return;
    }
    pipe->answer_size += (size_t)got;
    if (pipe->answer_size == sizeof(pipe->answer))
        take_answer(pipe);
}

static void on_connected(void *context, int fd, const struct ppn_failure *)
{
    struct pipe *pipe = context;
    pipe->fd = fd;
    if (fd >= 0)
        os_io_init(&pipe->io, pipe->loop, fd, on_io, pipe);
    if (fd < 0 ||
        send(fd, pipe->asked, sizeof(pipe->asked), MSG_NOSIGNAL) != (ssize_t)sizeof(pipe->asked)) {
        break_pipe(pipe);
        return;
    }
    os_io_want(&pipe->io, pipe->writes ? OS_READABLE | OS_WRITABLE : OS_READABLE);
    if (pipe->writes && pipe->body_over)
        (void)shutdown(fd, SHUT_WR);
}

/* Reads the file name and the offset. On an error it answers the request and returns false. */
static bool read_file_and_offset(const struct node_call *call,
                                 uint8_t asked[static NODE_SPOOL_REQUEST_BYTES])
{
    const char *name = api_request_segment(call->request, 1);
    enum vm_manifest_file file =
        strcmp(name, VM_MANIFEST_RAW_DISK) == 0 ? VM_MANIFEST_DISK : vm_manifest_file_named(name);
    const char *text = api_request_parameter(call->request, "offset");
    char *end = NULL;
    long long offset = text != NULL ? strtoll(text, &end, DECIMAL) : 0;
    if (file == VM_MANIFEST_FILES || offset < 0 ||
        (text != NULL && (end == text || *end != '\0'))) {
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "the file must be disk.qcow2, " VM_MANIFEST_RAW_DISK ", " VM_UEFI_VARS
                        " or " VM_TPM_STATE ", and the offset must be a number of bytes");
        return false;
    }
    node_spool_request(api_request_method(call->request) == API_PUT, file, (uint64_t)offset, asked);
    return true;
}

static void run_pipe(const struct node_call *call)
{
    struct pipe made = {.loop = call->flows->pool->loop,
                        .request = call->request,
                        .fd = -1,
                        .writes = api_request_method(call->request) == API_PUT};
    struct node_spool *spool = NULL;
    struct ppn_failure failure;
    struct address address;
    if (!read_file_and_offset(call, made.asked) || !find_address(call, &address))
        return;
    if (address.here) {
        spool = find_spool(call, &address);
        if (spool == NULL)
            return;
    }
    struct pipe *pipe = malloc(sizeof(*pipe));
    if (pipe == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *pipe = made;
    os_timer_init(&pipe->silence, pipe->loop, break_pipe, pipe);
    os_timer_after(&pipe->silence, ppn_seconds(SILENCE_S));
    api_request_watch(call->request, &(struct api_watch){.context = pipe,
                                                         .body = on_body,
                                                         .body_end = on_body_end,
                                                         .writable = on_writable,
                                                         .gone = free_pipe});
    struct node_tunnel_config config = {.key = node_spool_key(&address.task),
                                        .peer = address.node,
                                        .timeout = ppn_seconds(DIAL_S),
                                        .context = pipe,
                                        .ready = on_connected};
    if (spool != NULL)
        on_connected(pipe, node_spool_connect(spool), NULL);
    else if (node_tunnel_dial(call->flows->transfers, &config, &pipe->tunnel, &failure) != PPN_OK)
        break_pipe(pipe);
}

const struct node_action node_action_file_get = {.no_vm = true, .run = run_pipe};

const struct node_action node_action_file_put = {.no_vm = true, .run = run_pipe};
