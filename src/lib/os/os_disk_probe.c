// SPDX-License-Identifier: ISC
#include "lib/os/os_disk_probe.h"

#include <errno.h>
#include <fcntl.h>

#include "lib/base/log.h"
#include "lib/os/os_file.h"

int os_disk_probe_file(const char *path, bool create)
{
    const int flags = O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;

    /* O_CREAT waits for a frozen file system even if the file exists. */
    int fd = open(path, flags);
    if (fd < 0 && errno == ENOENT && create)
        fd = open(path, flags | O_CREAT, 0600);
    if (fd < 0)
        return errno == EROFS || errno == EIO ? errno : 0;
    os_close(&fd);
    return 0;
}

static void conclude(struct os_disk_probe *probe, int error_number)
{
    if (error_number == probe->error_number)
        return;

    probe->error_number = error_number;
    probe->changed(probe->context);
}

static void check(void *context)
{
    struct os_disk_probe *probe = context;
    probe->result = probe->check(probe->context);
}

static void on_checked(void *context, bool cancelled)
{
    struct os_disk_probe *probe = context;

    probe->running = false;
    probe->missed = 0;
    if (!cancelled && probe->worker != NULL)
        conclude(probe, probe->result);
}

void os_disk_probe_run(struct os_disk_probe *probe)
{
    struct ppn_failure failure = {};

    if (probe->running) {
        if (++probe->missed == OS_DISK_PROBE_MISSED_MAX)
            conclude(probe, ETIMEDOUT);
        return;
    }
    if (probe->worker == NULL && os_worker_open(probe->loop, 1, &probe->worker, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "disk-not-probed", "text=\"%s\"", failure.text);
    else
        probe->running = os_worker_submit(probe->worker, check, on_checked, probe) == PPN_OK;
}

void os_disk_probe_close(struct os_disk_probe *probe)
{
    struct os_worker *worker = probe->worker;

    probe->worker = NULL;
    os_worker_close(worker);
}
