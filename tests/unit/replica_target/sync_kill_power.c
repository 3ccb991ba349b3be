// SPDX-License-Identifier: ISC
/* Simulates a power cut at the target. What is synced is taken from the receiver's system calls,
 * not from its own reports. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "sync_kill.h"

enum { SECTOR = 512, PAGE = 4096 };

static uint8_t *synced;
static size_t synced_size;

static bool note_receiver(void *found, const char *name)
{
    char path[OS_PATH_MAX], text[1024];
    static const char program[] = "(ppn-log-store) ";
    (void)snprintf(path, sizeof(path), "/proc/%s/stat", name);
    const char *at = os_file_read_text(path, text, sizeof(text)) ? NULL : strstr(text, program);
    if (at && strtol(at + sizeof(program), NULL, 10) == getpid())
        *(pid_t *)found = (pid_t)strtol(name, NULL, 10);
    return true;
}

static void run_until_sync(pid_t pid, void (*pump)(void))
{
    for (;;) {
        struct __ptrace_syscall_info call = {0};
        while (waitpid(pid, NULL, WNOHANG) == 0)
            pump();
        CHECK(ptrace(PTRACE_GET_SYSCALL_INFO, pid, sizeof(call), &call) > 0);
        if (call.op == PTRACE_SYSCALL_INFO_ENTRY && call.entry.nr == SYS_fdatasync)
            return;
        CHECK(ptrace(PTRACE_SYSCALL, pid, 0L, 0L) == 0);
    }
}

void power_freeze(const char *log, void (*pump)(void))
{
    pid_t pid = 0;
    CHECK(!os_directory_each("/proc", note_receiver, &pid, &rig.failure) && pid > 0);
    CHECK(ptrace(PTRACE_SEIZE, pid, 0L, (long)PTRACE_O_TRACESYSGOOD) == 0);
    CHECK(ptrace(PTRACE_INTERRUPT, pid, 0L, 0L) == 0);
    run_until_sync(pid, pump);
    CHECK(!os_file_read(log, 2 * GIB, &synced, &synced_size, &rig.failure));
    CHECK(ptrace(PTRACE_SYSCALL, pid, 0L, 0L) == 0);
    run_until_sync(pid, pump);
}

uint32_t power_tear(const char *log)
{
    static const uint8_t zeros[PAGE];
    uint8_t page[PAGE];
    uint32_t spoiled = 0;
    uint64_t one_in = 1 + draw(8);
    int fd = open(log, O_RDWR | O_CLOEXEC);
    for (size_t at = 0; pread(fd, page, PAGE, (off_t)at) == PAGE; at += PAGE) {
        const uint8_t *old = at < synced_size ? synced + at : zeros;
        if (memcmp(page, old, PAGE) == 0)
            continue;
        for (size_t i = 0; i < PAGE; i += SECTOR) {
            if (draw(one_in) > 0)
                continue;
            memcpy(page + i, old + i, SECTOR);
            if (draw(4) == 0)
                memset(page + i, (int)draw(256), SECTOR);
            spoiled++;
        }
        CHECK(pwrite(fd, page, PAGE, (off_t)at) == PAGE);
    }
    CHECK(close(fd) == 0);
    return spoiled;
}
