// SPDX-License-Identifier: ISC
#include "cli/image/disk_helper.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/unpack/scratch_file.h"

enum {
    MEMORY_MIB = 2048,
    CPU_SECONDS = 3600, /* plus 1 s per MiB of input; a few KiB can unpack to many GiB */
    PIPE_BYTES = 1024 * 1024
};

/* The parent opens the program, because the user "nobody" may be unable to reach its folder. */
static int open_own(struct disk_work *work, const char *name)
{
    char path[OS_PROGRAM_MAX];
    os_process_helper(name, PPN_HELPERS_FROM_BIN, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        disk_report(work, "it needs %s: %s; install PPN again", path, strerror(errno));
    return fd;
}

static bool limit(unsigned resource, uint64_t most)
{
    struct rlimit now;
    if (getrlimit(resource, &now) != 0)
        return false;
    now.rlim_max = most < now.rlim_max ? (rlim_t)most : now.rlim_max;
    now.rlim_cur = now.rlim_max;
    return setrlimit(resource, &now) == 0;
}

/* A core limit of 1, unlike 0, also prevents a core dump into a pipe. */
static bool set_limits(const struct disk_helper *helper)
{
#ifndef __SANITIZE_ADDRESS__ /* AddressSanitizer reserves terabytes */
    if (!limit(RLIMIT_AS, (uint64_t)MEMORY_MIB << 20))
        return false;
#endif
    return limit(RLIMIT_CPU, CPU_SECONDS + (helper->input_bytes >> 20)) && limit(RLIMIT_CORE, 1) &&
           limit(RLIMIT_FSIZE, helper->output_bytes) && signal(SIGXFSZ, SIG_IGN) != SIG_ERR;
}

/* The helper's standard error is read only after the helper has ended, so a write there must not
 * block. */
static bool set_descriptors(const struct disk_helper *helper, int preloaded)
{
    for (size_t i = 0; i < helper->fd_count; i++) {
        if (fcntl(helper->fds[i], F_SETFD, 0) != 0)
            return false;
    }
    return fcntl(STDERR_FILENO, F_SETFL, O_NONBLOCK) == 0 &&
           (preloaded < 0 || fcntl(preloaded, F_SETFD, 0) == 0);
}

/* Of our own environment, a helper gets only the keys of scratch files. `preload` may be NULL.
 * Returns NULL if memory runs out. */
static char **make_environment(char *preload)
{
    static char one_arena[] = "MALLOC_ARENA_MAX=1"; /* each arena uses 64 MiB of the limit */
    size_t ours = 0, count = 0;
    while (environ[ours] != NULL)
        ours++;

    char **environment = (char **)calloc(ours + 3, sizeof(char *));
    if (environment == NULL)
        return NULL;

    for (size_t i = 0; i < ours; i++)
        if (ppn_begins(environ[i], SCRATCH_KEY_PREFIX))
            environment[count++] = environ[i];
    environment[count++] = one_arena;
    environment[count] = preload;
    return environment;
}

/* `program` is ppn-unpack, or ppn-confine.so if the helper is qemu-img. */
static _Noreturn void execute(const struct disk_helper *helper, int program, bool qemu)
{
    char preload[64];
    char *const *argv = (char *const *)helper->argv;
    (void)snprintf(preload, sizeof(preload), "LD_PRELOAD=/proc/self/fd/%d", program);
    char **environment = make_environment(qemu ? preload : NULL);
    if (environment == NULL || !set_descriptors(helper, qemu ? program : -1) ||
        !set_limits(helper)) {
        (void)dprintf(STDERR_FILENO, "cannot drop the privileges of %s: %s", argv[0],
                      strerror(errno));
        _exit(1);
    }
    if (qemu) {
        /* PATH is not searched, because it may find a wrapper script, which could not start
         * anything once it is confined. */
        (void)execve("/usr/bin/qemu-img", argv, environment);
        (void)execve("/usr/local/bin/qemu-img", argv, environment);
    } else {
        (void)fexecve(program, argv, environment);
    }
    (void)dprintf(STDERR_FILENO, "cannot start %s: %s; %s", argv[0], strerror(errno),
                  qemu ? "run: sudo apt install qemu-utils" : "install PPN again");
    _exit(1);
}

static pid_t fork_as_nobody(const struct disk_helper *helper, int out, int err)
{
    struct os_child_config config = {
        .fds = {{helper->input >= 0 ? helper->input : OS_CHILD_DEV_NULL, STDIN_FILENO},
                {out, STDOUT_FILENO},
                {err, STDERR_FILENO}},
        .fd_count = 3,
        .foreground = true,
        .closes_fds = true,
        .set_user = os_process_is_root(),
        .uid = OS_NOBODY,
        .gid = OS_NOBODY,
        .no_new_privileges = true,
        .ends_with_us = true,
        .death_signal = SIGKILL};
    return os_child_fork(&config, NULL);
}

bool disk_helper_start(struct disk_work *work, struct disk_helper *helper)
{
    bool qemu = strcmp(helper->argv[0], "qemu-img") == 0;
    int out[2] = {-1, -1}, err[2] = {-1, -1};
    int program = open_own(work, qemu ? "ppn-confine.so" : "ppn-unpack");
    if (program < 0)
        return false;
    helper->out = NULL;
    helper->pid = -1;
    if (pipe2(out, O_CLOEXEC) == 0 && pipe2(err, O_CLOEXEC) == 0)
        helper->out = fdopen(out[0], "r");
    if (helper->out != NULL) {
        (void)fcntl(out[0], F_SETPIPE_SZ, PIPE_BYTES);
        helper->pid = fork_as_nobody(helper, out[1], err[1]);
    }
    if (helper->pid == 0)
        execute(helper, program, qemu);
    if (helper->pid < 0) {
        disk_report(work, "cannot start %s without privileges: %s", helper->argv[0],
                    strerror(errno));
        if (helper->out != NULL)
            (void)fclose(helper->out);
        else
            os_close(&out[0]);
        os_close(&err[0]);
    }
    helper->err = err[0];
    os_close(&out[1]);
    os_close(&err[1]);
    (void)close(program);
    return helper->pid > 0;
}

int disk_helper_end(struct disk_helper *helper, bool stop)
{
    if (stop)
        (void)kill(helper->pid, SIGKILL);
    (void)fclose(helper->out);
    int status = os_child_wait(helper->pid);
    ssize_t size = read(helper->err, helper->said, DISK_HELPER_SAID_MAX);
    (void)close(helper->err);
    while (size > 0 && helper->said[size - 1] == '\n')
        size--;
    helper->said[size > 0 ? size : 0] = '\0';
    for (char *at = helper->said; (at = strchr(at, '\n')) != NULL;)
        *at = ' ';
    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    (void)snprintf(helper->said, sizeof(helper->said),
                   "%s ended with \"%s\"; the file may be damaged, or need more than the limits "
                   "of %d MiB of memory and %d s of CPU time",
                   helper->argv[0], strsignal(WTERMSIG(status)), MEMORY_MIB,
                   CPU_SECONDS + (int)(helper->input_bytes >> 20));
    return -1;
}
