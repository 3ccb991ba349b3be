// SPDX-License-Identifier: ISC
#include "services/backup/destination/usb_client.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "lib/base/advice_json.h"
#include "lib/base/hash.h"
#include "lib/base/log.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"
#include "lib/os/os_path.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_stream.h"
#include "node/api/rpc.h"
#include "node/pool/pool.h"

#define SOCKET_NAME "usb.sock" /* beside the daemon's own socket */
#define DEVICES     "/sys/class/block"

enum { POLL_S = 2, RETRY_S = 60, CALLS_MAX = 16, SILENCE_S = 20 * 60 };

struct node_usb_call {
    LIST_ENTRY(node_usb_call) link;
    struct node_usb *usb;
    struct os_stream *stream;
    int fd;
    node_usb_fn *done;
    void *context;
};

struct node_usb {
    json_t *(*wanted)(void *context);
    void *context;
    const struct node_pool *pool;
    LIST_HEAD(, node_usb_call) calls;
    unsigned call_count;
    struct os_timer timer;
    /* The inputs of the last sync. NULL means that another sync is due. */
    json_t *destinations;
    uint64_t devices;
    struct ppn_instant retry_at; /* after a sync that failed; else zero */
    bool syncing;
    uint64_t arrivals;
};

void node_usb_cancel(struct node_usb_call *call)
{
    if (call == NULL)
        return;
    LIST_REMOVE(call, link);
    call->usb->call_count--;
    os_stream_close(call->stream);
    os_close(&call->fd);
    free(call);
}

static void finish(struct node_usb_call *call, json_t *answer, const struct ppn_failure *failure)
{
    struct node_usb_call ended = *call;
    call->fd = -1;
    node_usb_cancel(call);
    if (ended.fd >= 0)
        (void)json_object_set_new(answer, "fd", json_integer(ended.fd));
    ended.done(ended.context, failure == NULL ? answer : NULL, failure);
    os_close(&ended.fd);
}

static void on_fd(void *context, int fd)
{
    struct node_usb_call *call = context;
    os_close(&call->fd);
    call->fd = fd;
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct ppn_failure failure;
    json_t *answer = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    if (answer == NULL)
        return 0;
    finish(context, answer, ppn_failure_read(answer, "error", "text", &failure) ? &failure : NULL);
    json_decref(answer);
    return bytes.size;
}

static void explain(const struct node_usb *usb, enum ppn_error error, struct ppn_failure *failure)
{
    bool absent = error == PPN_ERROR_NOT_FOUND || error == PPN_ERROR_REFUSED;
    (void)ppn_fail_with(failure, absent ? PPN_ERROR_UNSUPPORTED : PPN_ERROR_IO,
                        PPN_NEXT(USB_STATUS, usb->pool->name),
                        "ppn-usb does not answer on %s: see {next} there", usb->pool->name);
}

static void on_close(void *context, enum ppn_error reason, const char *)
{
    struct node_usb_call *call = context;
    struct ppn_failure failure;
    call->stream = NULL;
    explain(call->usb, reason, &failure);
    finish(call, NULL, &failure);
}

static enum ppn_error send_request(struct node_usb_call *call, const char *text)
{
    static const struct os_stream_handler handler = {
        .on_read = on_read, .on_fd = on_fd, .on_close = on_close};
    const struct node_pool *pool = call->usb->pool;
    struct os_stream_config config = {
        .handler = &handler, .context = call, .idle_timeout = ppn_seconds(SILENCE_S)};
    char path[OS_PATH_MAX];
    os_path_beside(path, pool->options.socket, SOCKET_NAME);
    if (!os_file_exists(path))
        return PPN_ERROR_NOT_FOUND;
    enum ppn_error error = os_stream_connect_unix(pool->loop, path, &config, &call->stream, NULL);
    return error != PPN_OK ? error : os_stream_write(call->stream, input_string(text));
}

struct node_usb_call *node_usb_ask(struct node_usb *usb, json_t *request, node_usb_fn *done,
                                   void *context, struct ppn_failure *failure)
{
    char *text = json_dumps(request, JSON_COMPACT);
    struct node_usb_call *call =
        text != NULL && usb->call_count < CALLS_MAX ? malloc(sizeof(*call)) : NULL;
    json_decref(request);
    if (call == NULL) {
        free(text);
        (void)ppn_fail(failure, PPN_ERROR_BUSY, "%s is busy with its USB disks; try again later",
                       usb->pool->name);
        return NULL;
    }
    *call = (struct node_usb_call){.usb = usb, .fd = -1, .done = done, .context = context};
    LIST_INSERT_HEAD(&usb->calls, call, link);
    usb->call_count++;
    enum ppn_error error = send_request(call, text);
    free(text);
    if (error == PPN_OK)
        return call;
    node_usb_cancel(call);
    explain(usb, error, failure);
    return NULL;
}

struct node_usb_call *node_usb_mount(struct node_usb *usb, const char *path, node_usb_fn *done,
                                     void *context, struct ppn_failure *failure)
{
    json_decref(usb->destinations);
    usb->destinations = NULL;
    return node_usb_ask(usb, json_pack("{s:s, s:{s:b}}", "verb", "mount", "places", path, true),
                        done, context, failure);
}

/* ---- the watch ---- */

/* The kernel gives each new disk a new "diskseq", even if the disk reuses the name of an earlier
 * one. */
static bool add_device(void *context, const char *name)
{
    char path[OS_PATH_MAX], sequence[24];
    (void)snprintf(path, sizeof(path), DEVICES "/%s/diskseq", name);
    if (os_file_read_text(path, sequence, sizeof(sequence)) != PPN_OK)
        sequence[0] = '\0';
    struct ppn_hash_key key = {.low = strtoull(sequence, NULL, 10)};
    *(uint64_t *)context += ppn_hash64(key, input_string(name));
    return true;
}

static void on_synced(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct node_usb *usb = context;
    usb->syncing = false;
    usb->arrivals += json_is_true(json_object_get(answer, "mounted"));
    if (failure == NULL)
        return;
    usb->retry_at = ppn_after(os_now(usb->pool->loop), ppn_seconds(RETRY_S));
    if (failure->code != PPN_ERROR_UNSUPPORTED && failure->code != PPN_ERROR_CLOSED)
        ppn_log(PPN_LOG_WARN, "backup-usb", "cause=\"%s\"", failure->text);
}

static void on_poll(void *context)
{
    struct node_usb *usb = context;
    struct ppn_failure failure;
    uint64_t devices = 0;
    os_timer_poll(&usb->timer, ppn_seconds(POLL_S));
    json_t *destinations = usb->syncing ? NULL : usb->wanted(usb->context);
    if (destinations == NULL)
        return;
    if (json_object_size(destinations) > 0 &&
        os_directory_each(DEVICES, add_device, &devices, NULL) != PPN_OK)
        devices = 0;
    bool retry = ppn_before((struct ppn_instant){0}, usb->retry_at) &&
                 ppn_due(usb->retry_at, os_now(usb->pool->loop));
    bool due = retry || devices != usb->devices || !json_equal(destinations, usb->destinations);
    json_decref(usb->destinations);
    usb->destinations = destinations;
    usb->devices = devices;
    if (!due)
        return;
    usb->retry_at = (struct ppn_instant){0};
    usb->syncing = true;
    if (node_usb_ask(usb, json_pack("{s:s, s:O}", "verb", "sync", "places", destinations),
                     on_synced, usb, &failure) == NULL)
        on_synced(usb, NULL, &failure);
}

uint64_t node_usb_arrivals(const struct node_usb *usb)
{
    return usb->arrivals;
}

struct node_usb *node_usb_open(const struct node_pool *pool, json_t *(*wanted)(void *context),
                               void *context)
{
    struct node_usb *usb = calloc(1, sizeof(*usb));
    if (usb == NULL)
        return NULL;
    usb->pool = pool;
    usb->wanted = wanted;
    usb->context = context;
    os_timer_init(&usb->timer, usb->pool->loop, on_poll, usb);
    os_timer_after(&usb->timer, ppn_ms(0));
    return usb;
}

void node_usb_close(struct node_usb *usb)
{
    if (usb == NULL)
        return;
    for (struct node_usb_call *call = LIST_FIRST(&usb->calls), *next; call != NULL; call = next) {
        next = LIST_NEXT(call, link);
        finish(call, NULL, &PPN_FAILURE(PPN_ERROR_CLOSED, "ppn-node is stopping"));
    }
    os_timer_stop(&usb->timer);
    json_decref(usb->destinations);
    free(usb);
}
