// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_quit.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "vm/qemu/vm_launch.h"

static bool is_frozen(pid_t pid)
{
    char path[32], text[1024];
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (os_file_read_text(path, text, sizeof(text)) != PPN_OK)
        return true;

    const char *after_name = strrchr(text, ')');
    return after_name == NULL || strncmp(after_name, ") T", 3) == 0;
}

void vm_quit(struct os_child *qemu, const char *directory)
{
    char path[OS_PATH_MAX];
    bool may_quit = !is_frozen(os_child_pid(qemu)) &&
                    os_path_join(path, sizeof(path), directory, VM_MONITOR_SOCKET) == PPN_OK &&
                    unlink(path) == 0;

    os_child_signal(qemu, may_quit ? SIGTERM : SIGKILL);
}

bool vm_quit_was_asked(const char *directory)
{
    char path[OS_PATH_MAX];
    return os_path_join(path, sizeof(path), directory, VM_MONITOR_SOCKET) == PPN_OK &&
           access(path, F_OK) != 0 && errno == ENOENT;
}
