// SPDX-License-Identifier: ISC
#include "vm/stream/vm_stream_job.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/job/vm_img.h"
#include "vm/qemu/vm_output.h"

static void on_end(void *context, const void *bytes, const struct ppn_failure *failure,
                   const char *words)
{
    struct vm_stream_job *job = context;
    struct vm_stream_answer answer = {0};
    struct ppn_failure cause;
    job->helper = NULL;
    if (!failure)
        memcpy(&answer, bytes, sizeof(answer));
    if (answer.error != PPN_OK) {
        bool known = answer.error == PPN_ERROR_CLOSED || answer.error == PPN_ERROR_INVALID ||
                     answer.error == PPN_ERROR_NO_SPACE || answer.error == PPN_ERROR_TOO_BIG ||
                     answer.error == PPN_ERROR_CORRUPT;
        (void)vm_output_fail(&cause, known ? (enum ppn_error)answer.error : PPN_ERROR_IO,
                             "ppn-stream", words);
        failure = &cause;
    }
    job->done(job->context, &answer.result, failure);
}

static enum ppn_error run(struct vm_stream_job *job, struct os_loop *loop,
                          const struct vm_stream_order *order, struct os_child_config *child,
                          struct ppn_failure *failure)
{
    child->input = ppn_slice(order, sizeof(*order));
    struct vm_helper_config config = {.loop = loop,
                                      .name = "ppn-stream",
                                      .answer_size = sizeof(struct vm_stream_answer),
                                      .done = on_end,
                                      .context = job};
    return vm_helper_run(&config, child, &job->helper, failure);
}

enum ppn_error vm_stream_send(struct vm_stream_job *job, struct os_loop *loop,
                              const struct vm_stream_source *source, const int nbd[static 2],
                              int control, int fd, struct ppn_failure *failure)
{
    struct vm_stream_order order = {
        .protocol = VM_STREAM_PROTOCOL, .sends = true, .source = *source};
    struct os_child_config child = {.fds = {{fd, VM_STREAM_FD_SOCKET},
                                            {nbd[0], VM_STREAM_FD_NBD},
                                            {nbd[1], VM_STREAM_FD_NBD_BITMAP},
                                            {control, VM_STREAM_FD_CONTROL},
                                            {source->table_fd, VM_STREAM_FD_TABLE}},
                                    .fd_count = source->table.present ? 5 : 4};
    return run(job, loop, &order, &child, failure);
}

/* ---- receiving ---- */

/* The files of one run. After a failure, no more of them are opened. */
struct files {
    struct os_child_config child;
    enum ppn_error error;
    struct ppn_failure *failure;
};

/* O_EXCL replaces the file, because the program of an earlier run may still write into the old one. */
static void add_file(struct files *files, const char *path, int flags, int child_fd)
{
    if (!files->error && (flags & O_EXCL))
        files->error = os_file_remove(path, files->failure);
    if (!files->error)
        files->error = vm_img_add_file(&files->child, path, flags, child_fd, files->failure);
    if (!files->error && child_fd == VM_STREAM_FD_DISK &&
        flock(files->child.fds[files->child.fd_count - 1].fd, LOCK_SH | LOCK_NB) != 0)
        files->error = os_fail(files->failure, "%s", path);
}

/* Closes the files afterwards, except for `socket`, which may be -1. */
static enum ppn_error run_with(struct vm_stream_job *job, struct os_loop *loop,
                               const struct vm_stream_order *order, struct files *files, int socket)
{
    uint32_t own = files->child.fd_count;

    if (socket >= 0)
        files->child.fds[files->child.fd_count++] =
            (struct os_child_fd){socket, VM_STREAM_FD_SOCKET};
    enum ppn_error error =
        files->error ? files->error : run(job, loop, order, &files->child, files->failure);
    for (uint32_t i = 0; i < own; i++)
        close(files->child.fds[i].fd);
    return error;
}

static void add_fresh(struct files *files, const struct vm_stream_fresh *fresh, int create,
                      struct vm_stream_order *order)
{
    order->sums = true;
    order->has_base = fresh->base[0] != '\0';
    order->base_format = fresh->base_format;
    order->tail = fresh->tail;

    add_file(files, fresh->list, O_WRONLY | O_APPEND | create, VM_STREAM_FD_LIST);
    if (order->has_base)
        add_file(files, fresh->base, O_RDONLY, VM_STREAM_FD_BASE);
    if (fresh->tail.file_offset == 0)
        return;

    add_file(files, fresh->disk, O_RDWR, VM_STREAM_FD_DISK);
    add_file(files, fresh->table, O_RDONLY, VM_STREAM_FD_TABLE);
    add_file(files, fresh->map, O_WRONLY | create, VM_STREAM_FD_MAP);
}

enum ppn_error vm_stream_receive(struct vm_stream_job *job, struct os_loop *loop, const char *path,
                                 const struct vm_stream_progress *progress, uint64_t disk_bytes_max,
                                 int fd, struct ppn_failure *failure)
{
    struct vm_stream_order order = {.protocol = VM_STREAM_PROTOCOL,
                                    .progress = *progress,
                                    .disk_bytes_max = disk_bytes_max,
                                    .use = job->use};
    struct files files = {.failure = failure};
    int create = progress->clusters == 0 ? O_CREAT | O_EXCL : 0;

    add_file(&files, path, O_RDWR | create, VM_STREAM_FD_FILE);
    if (job->fresh)
        add_fresh(&files, job->fresh, create, &order);
    job->fresh = nullptr;
    return run_with(job, loop, &order, &files, fd);
}

enum ppn_error vm_stream_link(struct vm_stream_job *job, struct os_loop *loop, const char *disk,
                              const char *map, const struct vm_stream_tail *tail,
                              struct ppn_failure *failure)
{
    struct vm_stream_order order = {.protocol = VM_STREAM_PROTOCOL, .links = true, .tail = *tail};
    struct files files = {.child.stall = ppn_seconds(OS_STALL_WINDOW_S), .failure = failure};

    add_file(&files, disk, O_RDWR, VM_STREAM_FD_DISK);
    add_file(&files, map, O_RDONLY, VM_STREAM_FD_MAP);
    return run_with(job, loop, &order, &files, -1);
}

bool vm_stream_is_writing(const char *disk)
{
    int fd = open(disk, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    bool is_locked = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;

    if (fd >= 0) /* a child that is just starting may share the descriptor */
        (void)flock(fd, LOCK_UN);
    os_close(&fd);
    return is_locked;
}

void vm_stream_cancel(struct vm_stream_job *job)
{
    vm_helper_cancel(job->helper);
    job->helper = NULL;
}
