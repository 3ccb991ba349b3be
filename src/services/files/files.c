// SPDX-License-Identifier: ISC
#include "services/files/files.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "lib/base/step.h"
#include "lib/input/file_name.h"
#include "node/api/sealed.h"
#include "node/keys/keys.h"
#include "services/backup/create/backup.h"
#include "services/clone/clone_key.h"
#include "services/files/files_child.h"
#include "vm/host/damage/vm_flatten.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/vm_host.h"

enum { HTTP_OK = 200, TICK_MS = 500 };

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct waiter {
    TAILQ_ENTRY(waiter) link;
    struct node_files *files;
    /* NULL if the client has disconnected; only the first waiter is kept then */
    struct api_request *request;
    struct node_files_order order;
    bool sent, answering;
};

struct node_files {
    const struct node_flows *flows;
    TAILQ_HEAD(, waiter) waiters;
    unsigned count;
    struct os_timer timer;
    struct ppn_instant active; /* when a request began or ended, or data arrived */

    enum { CLOSED, DESCRIBING, UNLOCKING, OPEN } state;
    struct node_files_order disk; /* the order that opened the reader */
    struct ppn_vm_config config;
    struct node_restic *restic;
    struct vm_flatten *flatten;
    struct files_child child;
    struct os_io io;
};

static void close_reader(struct node_files *files)
{
    if (files->state == OPEN)
        os_io_stop(&files->io);
    files_child_end(&files->child);
    node_restic_cancel(files->restic);
    vm_flatten_close(files->flatten);
    files->restic = NULL;
    files->flatten = NULL;
    files->state = CLOSED;
}

static void note_activity(struct node_files *files)
{
    files->active = os_now(files->flows->pool->loop);
}

static void drop(struct node_files *files, struct waiter *waiter)
{
    TAILQ_REMOVE(&files->waiters, waiter, link);
    files->count--;
    free(waiter);
    note_activity(files);
    os_timer_after(&files->timer, ppn_ms(0));
}

/* Ends the first request, if there is one. The text of a failure may contain bytes from the
 * guest. */
static void finish(struct node_files *files, const struct ppn_failure *failure)
{
    char text[PPN_FAILURE_TEXT_MAX * INPUT_FILE_NAME_GROWTH];
    struct waiter *first = TAILQ_FIRST(&files->waiters);
    if (first == NULL)
        return;
    struct api_request *request = first->request;
    bool answering = first->answering;
    drop(files, first);
    if (request == NULL)
        return;
    api_request_watch(request, &(struct api_watch){.context = NULL});
    if (failure != NULL) {
        (void)input_file_name_escape(failure->text, text, sizeof(text));
        api_reply_with(request, failure->code, failure->advice, "%s", text);
        return;
    }
    if (!answering)
        api_stream_begin(request, API_STREAM_BYTES);
    api_stream_end(request);
}

static void fail(struct node_files *files, const struct ppn_failure *failure)
{
    close_reader(files);
    finish(files, failure);
}

/* ---- the answer ---- */

static void pass_on(struct node_files *files, struct waiter *first, struct ppn_slice bytes)
{
    uint32_t verb = first->order.request.verb;
    note_activity(files);
    if (first->request == NULL) {
        if (verb != FILES_LIST)
            fail(files, NULL);
        return;
    }
    if (bytes.size == 0)
        return;
    if (!first->answering)
        api_forward_head(first->request, HTTP_OK,
                         verb == FILES_LIST || verb == FILES_CHECK ? "application/json" : NULL);
    first->answering = true;
    if (api_stream_bytes(first->request, bytes) != PPN_OK)
        fail(files, &no_memory);
    else if (first->request != NULL && api_stream_pause(first->request))
        os_io_want(&files->io, 0);
}

static void on_packet(void *context, unsigned)
{
    static uint8_t packet[FILES_PACKET_MAX];
    struct node_files *files = context;
    struct waiter *first = TAILQ_FIRST(&files->waiters);
    struct ppn_failure failure;
    ssize_t size = recv(files->child.requests, packet, sizeof(packet), MSG_DONTWAIT);
    if (size < 0 && errno == EAGAIN)
        return;
    if (size <= 0 || first == NULL || !first->sent) {
        os_io_want(&files->io, 0); /* the program is exiting, and on_child_end reports why */
    } else if (packet[0] == FILES_DATA) {
        pass_on(files, first, ppn_slice(packet + 1, (size_t)size - 1));
    } else if (packet[0] == PPN_OK) {
        finish(files, NULL);
    } else {
        (void)ppn_fail(&failure, packet[0] < PPN_ERROR_COUNT ? packet[0] : PPN_ERROR_IO, "%.*s",
                       (int)size - 1, (const char *)packet + 1);
        finish(files, &failure);
    }
}

static void on_writable(void *context, struct api_request *)
{
    const struct waiter *waiter = context;
    if (waiter->sent && waiter->files->state == OPEN)
        os_io_want(&waiter->files->io, OS_READABLE);
}

static void on_gone(void *context, struct api_request *request)
{
    struct waiter *waiter = context;
    on_writable(waiter, request);
    waiter->request = NULL;
    if (waiter != TAILQ_FIRST(&waiter->files->waiters))
        drop(waiter->files, waiter);
}

/* ---- opening ---- */

/* A reader that fails while it is idle, or after its last answer, does not fail any request. */
static void fail_reader(struct node_files *files, const struct ppn_failure *failure)
{
    const struct waiter *first = TAILQ_FIRST(&files->waiters);
    if (first != NULL && first->sent)
        fail(files, failure);
    else
        close_reader(files);
}

static void on_child_end(void *context, const struct os_child_result *result)
{
    struct node_files *files = context;
    struct ppn_failure failure;
    files->child.process = NULL;
    files_child_explain(files->flows->pool, result, &failure);
    fail_reader(files, &failure);
}

/* If there is no failure, the connection to the disk has ended, and the reader must not wait for
 * it. */
static void end_disk(struct node_files *files, const struct ppn_failure *failure)
{
    if (failure != NULL)
        fail_reader(files, failure);
    else
        (void)shutdown(files->child.disk, SHUT_RDWR);
}

static void on_backup_end(void *context, const struct node_restic_result *,
                          const struct ppn_failure *failure)
{
    struct node_files *files = context;
    files->restic = NULL;
    end_disk(files, failure);
}

static void on_snapshot_end(void *context, const struct vm_flatten_result *,
                            const struct ppn_failure *failure)
{
    end_disk(context, failure);
}

static enum ppn_error serve_disk(struct node_files *files, struct ppn_failure *failure)
{
    const struct node_flows *flows = files->flows;
    const struct node_files_order *disk = &files->disk;
    struct restic_repository repo;
    if (disk->backup[0] == '\0')
        return vm_flatten_open(flows->host, &disk->vm, &disk->snapshot, NULL, false,
                               &files->flatten, failure) != PPN_OK
                   ? failure->code
                   : vm_flatten_serve(files->flatten, files->child.disk, on_snapshot_end, files,
                                      failure);
    if (node_repository_find_readable(flows->backups, disk->destination, &repo, failure) != PPN_OK)
        return failure->code;
    struct node_restic_request request = {&repo, files, on_backup_end, NULL, files->child.disk};
    files->restic = node_restic_serve(node_backups_restics(flows->backups), &request, disk->backup);
    return files->restic != NULL ? PPN_OK : ppn_fail(failure, no_memory.code, "%s", no_memory.text);
}

/* The reader stays at UNLOCKING while the pool is asked for the key. */
static enum ppn_error unlock(struct node_files *files, struct ppn_failure *failure)
{
    const struct node_pool *pool = files->flows->pool;
    bool encrypted = files->config.demand.encrypted;
    struct vm_key key;
    enum ppn_error error =
        encrypted ? vm_keys_need(files->flows->host, &files->config.lock, &key, failure) : PPN_OK;
    if (error != PPN_OK)
        return error == PPN_ERROR_BUSY ? PPN_OK : error;
    error = files_child_start(&files->child, pool, &files->config.demand, encrypted ? &key : NULL,
                              on_child_end, files, failure);
    sodium_memzero(&key, sizeof(key));
    if (error != PPN_OK)
        return error;
    os_io_init(&files->io, pool->loop, files->child.requests, on_packet, files);
    files->state = OPEN;
    return serve_disk(files, failure);
}

static void on_described(void *context, const struct node_restic_result *result,
                         const struct ppn_failure *failure)
{
    struct node_files *files = context;
    files->restic = NULL;
    if (failure != NULL) {
        fail(files, failure);
        return;
    }
    files->config = result->manifest->config;
    files->state = UNLOCKING;
    os_timer_after(&files->timer, ppn_ms(0));
}

static enum ppn_error describe(struct node_files *files, struct ppn_failure *failure)
{
    const struct node_flows *flows = files->flows;
    struct restic_repository repo;
    struct ppn_vm_info vm;
    if (files->disk.backup[0] == '\0') {
        if (!vm_host_find(flows->host, &files->disk.vm, &vm))
            return ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                            "the VM has left this machine; try again");
        files->config = vm.config;
        files->state = UNLOCKING;
        return PPN_OK;
    }
    if (node_repository_find_readable(flows->backups, files->disk.destination, &repo, failure) !=
        PPN_OK)
        return failure->code;
    struct node_restic_request request = {.repo = &repo, .context = files, .done = on_described};
    files->restic =
        node_restic_describe(node_backups_restics(flows->backups), &request, files->disk.backup);
    files->state = DESCRIBING;
    return files->restic != NULL ? PPN_OK : ppn_fail(failure, no_memory.code, "%s", no_memory.text);
}

static bool same_disk(const struct node_files_order *a, const struct node_files_order *b)
{
    return strcmp(a->destination, b->destination) == 0 && strcmp(a->backup, b->backup) == 0 &&
           ppn_request_id_equal(&a->vm, &b->vm) && ppn_request_id_equal(&a->snapshot, &b->snapshot);
}

/* A folder has only one reader, so the owner cannot always choose it. */
static enum ppn_error check_reader(const struct node_files *files, struct ppn_failure *failure)
{
    if (!ppn_config_sealed(&files->config) || node_keys_sealed(files->flows->keys, NULL))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(RESTORE),
                         "the VM is sealed, and %s, which would read its files, is not. Ask a "
                         "sealed machine that can open the destination itself, or use {next}",
                         files->flows->pool->name);
}

/* Anyone with access to a destination can add a backup to it, so a sealed VM accepts only files
 * that were encrypted with its own key. Files from an encrypted disk are never restored into a VM
 * that has another key, or none. */
static enum ppn_error check_receiver(const struct ppn_vm_config *disk,
                                     const struct ppn_vm_lock *into, struct ppn_failure *failure)
{
    if (disk->demand.encrypted ? memcmp(disk->lock.key_id, into->key_id, PPN_KEY_ID_SIZE) == 0
                               : !ppn_vm_lock_sealed(into))
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_REFUSED,
                    "that backup is not encrypted with the key of this VM; choose another backup, "
                    "or download the files");
}

/* Advances the first request as far as is possible now. */
static void begin(struct node_files *files, struct waiter *first)
{
    struct ppn_failure failure;
    enum ppn_error error = PPN_OK;
    if (!same_disk(&files->disk, &first->order))
        close_reader(files);
    if (files->state == CLOSED) {
        files->disk = first->order;
        error = describe(files, &failure);
    }
    if (error == PPN_OK && files->state != DESCRIBING &&
        first->order.request.verb == FILES_PUT_BACK)
        error = check_receiver(&files->config, &first->order.into, &failure);
    if (error == PPN_OK && files->state != DESCRIBING)
        error = check_reader(files, &failure);
    if (error == PPN_OK && files->state != DESCRIBING)
        error = node_sealed_check_copy(files->flows, first->request, &files->config, &failure);
    if (error == PPN_OK && files->state != DESCRIBING)
        error = node_clone_key_check(files->flows, &first->order.asker, &files->config, &failure);
    if (error == PPN_OK && files->state == UNLOCKING)
        error = unlock(files, &failure);
    if (error != PPN_OK) {
        fail(files, &failure);
    } else if (files->state == OPEN) {
        /* If this fails, the program has ended, and on_child_end follows. */
        (void)send(files->child.requests, &first->order.request, sizeof(first->order.request),
                   MSG_DONTWAIT | MSG_NOSIGNAL);
        first->sent = true;
        os_io_want(&files->io, OS_READABLE);
    }
}

static void on_tick(void *context)
{
    struct node_files *files = context;
    struct waiter *first = TAILQ_FIRST(&files->waiters);
    struct ppn_failure failure;
    int64_t quiet_ns = os_now(files->flows->pool->loop).ns - files->active.ns;
    os_timer_after(&files->timer, ppn_ms(TICK_MS));
    if (first == NULL) {
        if (files->state == OPEN && quiet_ns < ppn_seconds(FILES_IDLE_S).ns &&
            (files->flatten == NULL ||
             node_tasks_check_free(files->flows->tasks, &files->disk.vm, &failure) == PPN_OK))
            return;
        close_reader(files);
        os_timer_stop(&files->timer);
    } else if (quiet_ns > ppn_seconds(FILES_TIMEOUT_S).ns) {
        (void)ppn_fail(&failure, PPN_ERROR_TIMEOUT,
                       "the file reader on %s does not answer. The guest's file system may be "
                       "damaged: try another backup or snapshot",
                       files->flows->pool->name);
        fail(files, &failure);
    } else if (!first->sent && first->request == NULL) {
        if (files->state != OPEN)
            close_reader(files);
        drop(files, first);
    } else if (!first->sent) {
        begin(files, first);
    }
}

void node_files_serve(struct node_files *files, struct api_request *request,
                      const struct node_files_order *order)
{
    struct waiter *waiter;
    TAILQ_FOREACH (waiter, &files->waiters, link) {
        bool lists = waiter->order.request.verb == FILES_LIST;
        if (order->no_wait && !(lists && same_disk(&waiter->order, order))) {
            api_reply_error(
                request, PPN_ERROR_BUSY,
                "%s reads files for one request at a time, and is busy with a %s from a %s",
                files->flows->pool->name, lists ? "listing" : "download",
                waiter->order.backup[0] != '\0' ? "backup" : "snapshot");
            return;
        }
    }
    waiter = files->count < FILES_WAITING_MAX ? malloc(sizeof(*waiter)) : NULL;
    if (waiter == NULL) {
        api_reply_error(request, PPN_ERROR_BUSY,
                        "too many file requests are waiting on %s; try again",
                        files->flows->pool->name);
        return;
    }
    *waiter = (struct waiter){.files = files, .request = request, .order = *order};
    if (files->count++ == 0)
        note_activity(files);
    TAILQ_INSERT_TAIL(&files->waiters, waiter, link);
    api_request_watch(
        request, &(struct api_watch){.context = waiter, .writable = on_writable, .gone = on_gone});
    os_timer_after(&files->timer, ppn_ms(0));
}

struct node_files *node_files_open(const struct node_flows *flows)
{
    struct node_files *files = calloc(1, sizeof(*files));
    if (files == NULL)
        return NULL;
    files->flows = flows;
    files->child = FILES_CHILD_NONE;
    TAILQ_INIT(&files->waiters);
    os_timer_init(&files->timer, flows->pool->loop, on_tick, files);
    return files;
}

void node_files_close(struct node_files *files)
{
    if (files == NULL)
        return;
    close_reader(files);
    while (files->count > 0)
        finish(files, &PPN_FAILURE(PPN_ERROR_CLOSED, "ppn-node is stopping"));
    os_timer_stop(&files->timer);
    free(files);
}
