// SPDX-License-Identifier: ISC

/* Runs inside the guest of tests/system/vm/limits, where ppn-node would: makes the control groups of
 * two VMs. What stands for the first one's QEMU takes more memory than it may. */

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/qemu/vm_cgroup.h"

#define GROUP "/sys/fs/cgroup/system.slice/ppn-vms.service/ppn-vm-greedy"
enum { TAKEN_BYTES = 96 << 20 };
static const struct vm_limits limits = {.memory_bytes = 32 << 20, .cpus = 2, .tasks = 50};

static void check(const char *what, bool holds)
{
    printf("%s: %s\n", holds ? "ok" : "FAILED", what);
}

static void check_value(const char *name, const char *expected)
{
    char path[128], text[64] = "nothing", what[256];
    (void)snprintf(path, sizeof(path), GROUP "/%s", name);
    bool read = os_file_read_text(path, text, sizeof(text)) == PPN_OK;
    (void)snprintf(what, sizeof(what), "%s is %s, expected %s", name, text, expected);
    check(what, read && strcmp(text, expected) == 0);
}

static void take_memory(void)
{
    void *memory =
        mmap(NULL, TAKEN_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory != MAP_FAILED)
        memset(memory, 1, TAKEN_BYTES);
}

static void sleep_on(void)
{
    (void)pause();
}

/* Enters the group as os_child_exec.c does. */
static pid_t start_vm(const char *uuid, void (*work)(void))
{
    int procs = vm_cgroup_make(uuid, &limits);
    pid_t child = fork();
    if (child == 0) {
        if (write(procs, "0", 1) == 1)
            work();
        _exit(0);
    }
    (void)close(procs);
    return child;
}

int main(void)
{
    int status = 0;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    check("VMs can have limits", vm_cgroup_limits());
    pid_t other = start_vm("modest", sleep_on), greedy = start_vm("greedy", take_memory);
    check("a VM above its memory is killed", waitpid(greedy, &status, 0) == greedy &&
                                                 WIFSIGNALED(status) &&
                                                 WTERMSIG(status) == SIGKILL);
    check("another VM goes on", waitpid(other, &status, WNOHANG) == 0);
    check_value("memory.max", "33554432");
    check_value("memory.swap.max", "0");
    check_value("cpu.max", "200000 100000");
    check_value("pids.max", "50");
    vm_cgroup_limit_memory(
        "greedy", &(struct vm_limits){.memory_bytes = 16 << 20, .throttle_bytes = 8 << 20});
    check_value("memory.high", "8388608");
    check_value("memory.max", "16777216");
    (void)close(vm_cgroup_make("greedy", &limits));
    check_value("memory.peak", "0"); /* a group that was left over is replaced */
    vm_cgroup_remove("greedy");
    check("its group is removed", !os_file_exists(GROUP));
    (void)kill(other, SIGKILL);
    puts("all checks ran");
    return 0;
}
