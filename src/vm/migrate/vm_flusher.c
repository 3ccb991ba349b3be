// SPDX-License-Identifier: ISC
#include "vm/migrate/vm_flusher.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_worker.h"

enum { FLUSH_MS = 1000 };

struct vm_flusher {
    struct os_worker *worker;
    struct os_timer timer;
    bool working, closed;
    char path[OS_PATH_MAX];
};

/* Errors are ignored: the kernel reports an error to each open file, so QEMU's own flush sees it
 * too. */
static void flush(void *context)
{
    const struct vm_flusher *flusher = context;
    int fd = open(flusher->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return;
    (void)fdatasync(fd);
    close(fd);
}

static void on_flushed(void *context, [[maybe_unused]] bool cancelled)
{
    struct vm_flusher *flusher = context;
    flusher->working = false;
    if (flusher->closed)
        free(flusher);
    else
        os_timer_after(&flusher->timer, ppn_ms(FLUSH_MS));
}

static void on_timer(void *context)
{
    struct vm_flusher *flusher = context;
    flusher->working = os_worker_submit(flusher->worker, flush, on_flushed, flusher) == PPN_OK;
    if (!flusher->working)
        os_timer_after(&flusher->timer, ppn_ms(FLUSH_MS));
}

struct vm_flusher *vm_flusher_open(struct os_loop *loop, struct os_worker *worker, const char *path)
{
    struct vm_flusher *flusher = calloc(1, sizeof(*flusher));
    if (flusher == NULL)
        return NULL;
    flusher->worker = worker;
    (void)snprintf(flusher->path, sizeof(flusher->path), "%s", path);
    os_timer_init(&flusher->timer, loop, on_timer, flusher);
    os_timer_after(&flusher->timer, ppn_ms(FLUSH_MS));
    return flusher;
}

void vm_flusher_close(struct vm_flusher *flusher)
{
    if (flusher == NULL)
        return;
    os_timer_stop(&flusher->timer);
    flusher->closed = true;
    if (!flusher->working)
        free(flusher);
}
