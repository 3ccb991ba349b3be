// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_flatten.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/step.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_flatten_protocol.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/damage/vm_read_errors.h"
#include "vm/host/state/vm_resources.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"
#include "vm/job/vm_helper.h"
#include "vm/qemu/vm_output.h"

struct vm_flatten {
    struct vm_host *host;
    struct ppn_request_id vm;
    struct os_loop *loop;
    struct vm_flatten_request request;
    int map, disk, base;
    struct vm_helper *helper;
    vm_flatten_fn *done;
    void *context;
};

/* A reader locks one byte of disk.qcow2. Its offset is derived from the snapshot's id, and is far
 * above the bytes that QEMU locks. Unlike a note in a file, the lock cannot outlive the reader. */
static struct flock lock_of(const struct ppn_request_id *snapshot, short type)
{
    uint64_t random = ppn_read_u64(snapshot->bytes + PPN_REQUEST_ID_SIZE - sizeof(random));
    return (struct flock){
        .l_type = type, .l_start = (off_t)(random >> 3 | UINT64_C(1) << 61), .l_len = 1};
}

static enum ppn_error open_disk(const char *directory, int *fd, struct ppn_failure *failure)
{
    return os_file_open_beneath(directory, vm_layer(0).file, O_RDONLY, 0, fd, failure);
}

bool vm_flatten_reads(const char *directory, const struct ppn_request_id *snapshot)
{
    struct ppn_failure failure;
    struct flock lock = lock_of(snapshot, F_WRLCK);
    int fd = -1;
    if (open_disk(directory, &fd, &failure) != PPN_OK)
        return false;
    bool locked = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    return locked;
}

static enum ppn_error open_path(const char *path, int flags, int *fd, struct ppn_failure *failure)
{
    *fd = open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
    return *fd >= 0 ? PPN_OK : os_fail(failure, "%s", path);
}

static enum ppn_error open_layers(struct vm_flatten *flat, const struct vm_instance *instance,
                                  const struct vm_snapshot *snapshot, struct ppn_failure *failure)
{
    struct flock lock = lock_of(&snapshot->id, F_RDLCK);
    struct vm_image image = {0};
    bool alone = vm_standalone(&instance->vm.record);
    if (!alone && !vm_host_image(instance->host, &instance->vm.record, &image))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");
    flat->request = (struct vm_flatten_request){.protocol = VM_FLATTEN_PROTOCOL,
                                                .layer_count = alone ? 1 : 2,
                                                .formats = {IMAGE_QCOW2, image.format}};
    vm_snapshot_tag(snapshot, flat->request.tag);
    if (open_disk(instance->directory, &flat->disk, failure) != PPN_OK)
        return failure->code;
    (void)fcntl(flat->disk, F_OFD_SETLK, &lock); /* at worst the snapshot is removed early */
    return alone ? PPN_OK : open_path(image.path, O_RDONLY, &flat->base, failure);
}

enum ppn_error vm_flatten_open(struct vm_host *host, const struct ppn_request_id *vm,
                               const struct ppn_request_id *snapshot, const char *map, bool create,
                               struct vm_flatten **out, struct ppn_failure *failure)
{
    static struct vm_snapshots list;
    const struct vm_instance *instance = vm_instance_find(host, vm);
    if (!instance)
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                             "the VM is not on this node, or its record is damaged; see {next}");
    if (vm_snapshots_read(instance->directory, &list, failure) != PPN_OK)
        return failure->code;
    const struct vm_snapshot *found = vm_snapshots_by_id(&list, snapshot);
    if (!found || found->state != VM_SNAPSHOT_READY)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the snapshot no longer exists; try again");
    struct vm_flatten *flat = malloc(sizeof(*flat));
    if (!flat)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *flat = (struct vm_flatten){
        .host = host, .vm = *vm, .loop = host->loop, .map = -1, .disk = -1, .base = -1};
    /* Use a new file, because the previous daemon's program may still be writing to the old one. */
    enum ppn_error error = create ? os_file_remove(map, failure) : PPN_OK;
    if (!error && map)
        error = open_path(map, create ? O_RDWR | O_CREAT | O_EXCL : O_RDONLY, &flat->map, failure);
    if (!error)
        error = open_layers(flat, instance, found, failure);
    if (error)
        vm_flatten_close(flat);
    else
        *out = flat;
    return error;
}

void vm_flatten_stop(struct vm_flatten *flat)
{
    if (!flat)
        return;
    vm_helper_cancel(flat->helper);
    flat->helper = NULL;
}

/* The lock is released explicitly, because a program that is being killed still shares the file. */
void vm_flatten_close(struct vm_flatten *flat)
{
    if (!flat)
        return;
    vm_flatten_stop(flat);
    (void)fcntl(flat->disk, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
    const int fds[] = {flat->map, flat->disk, flat->base};
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++)
        if (fds[i] >= 0)
            os_close_gently(fds[i]);
    free(flat);
}

static void on_end(void *context, const void *bytes, const struct ppn_failure *failure,
                   const char *words)
{
    struct vm_flatten *flat = context;
    struct vm_flatten_answer answer = {0};
    struct ppn_failure cause = {0};
    flat->helper = NULL;
    if (failure) {
        (void)ppn_fail_with(&cause, PPN_ERROR_CLOSED, failure->advice, "%s", failure->text);
    } else {
        memcpy(&answer, bytes, sizeof(answer));
        if (answer.error != PPN_OK)
            (void)vm_output_fail(&cause,
                                 answer.error == PPN_ERROR_CLOSED ? PPN_ERROR_CLOSED : PPN_ERROR_IO,
                                 "ppn-flatten", words);
    }
    if (answer.error == PPN_ERROR_CORRUPT) {
        cause.advice.cause = PPN_CAUSE_READ_ERROR;
        vm_read_error_report(flat->host, &flat->vm);
    }
    flat->done(flat->context, &(struct vm_flatten_result){answer.size_bytes, answer.hash},
               cause.code ? &cause : NULL);
}

static enum ppn_error run(struct vm_flatten *flat, enum vm_flatten_verb verb, int socket,
                          vm_flatten_fn *done, void *context, struct ppn_failure *failure)
{
    const struct os_child_fd fds[] = {{flat->map, VM_FLATTEN_FD_MAP},
                                      {socket, VM_FLATTEN_FD_SOCKET},
                                      {flat->disk, VM_FLATTEN_FD_DISK},
                                      {flat->base, VM_FLATTEN_FD_BASE}};
    struct os_child_config child = {.input = ppn_slice(&flat->request, sizeof(flat->request))};
    struct vm_helper_config config = {.loop = flat->loop,
                                      .name = "ppn-flatten",
                                      .answer_size = sizeof(struct vm_flatten_answer),
                                      .done = on_end,
                                      .context = flat};
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++)
        if (fds[i].fd >= 0)
            child.fds[child.fd_count++] = fds[i];
    flat->request.verb = verb;
    flat->done = done;
    flat->context = context;
    return vm_helper_run(&config, &child, &flat->helper, failure);
}

enum ppn_error vm_flatten_measure(struct vm_flatten *flat, vm_flatten_fn *done, void *context,
                                  struct ppn_failure *failure)
{
    flat->request.offset = 0;
    return run(flat, VM_FLATTEN_MEASURE, -1, done, context, failure);
}

enum ppn_error vm_flatten_send(struct vm_flatten *flat, int socket, uint64_t offset,
                               vm_flatten_fn *done, void *context, struct ppn_failure *failure)
{
    flat->request.offset = offset;
    return run(flat, VM_FLATTEN_SEND, socket, done, context, failure);
}

enum ppn_error vm_flatten_serve(struct vm_flatten *flat, int socket, vm_flatten_fn *done,
                                void *context, struct ppn_failure *failure)
{
    return run(flat, VM_FLATTEN_SERVE, socket, done, context, failure);
}

void vm_flatten_progress(const struct vm_flatten *flat, uint64_t *done_bytes, uint64_t *total_bytes)
{
    struct vm_flatten_map map = {0};
    (void)!pread(flat->map, &map, sizeof(map), 0);
    *done_bytes = map.done_bytes;
    *total_bytes = map.total_bytes;
}
