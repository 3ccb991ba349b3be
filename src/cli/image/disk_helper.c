// SPDX-License-Identifier: ISC
#include "cli/image/disk_helper.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/os_process.h"

enum {
    NOBODY = 65534,
    MEMORY_MIB = 2048,
    CPU_SECONDS = 3600, /* and one for each MiB of input; a few KiB can unpack to many GiB */
    PIPE_BYTES = 1024 * 1024
};

struct child {
    int program; /* ppn-unpack, or ppn-confine.so for qemu-img */
    bool qemu;
    int out[2], err[2];
    pid_t parent;
};

/* The parent opens the program, because the user nobody may be unable to reach its folder. */
static int open_own(struct disk_work *work, const char *name)
{
    char path[OS_PROGRAM_MAX];
    os_process_helper(name, PPN_HELPERS_FROM_BIN, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        disk_say(work, "it needs %s: %s; install PPN again", path, strerror(errno));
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

/* A core limit of 1, unlike 0, also stops a dump into a pipe. */
static bool set_limits(const struct disk_helper *helper)
{
#ifndef __SANITIZE_ADDRESS__ /* AddressSanitizer reserves terabytes */
    if (!limit(RLIMIT_AS, (uint64_t)MEMORY_MIB << 20))
        return false;
#endif
    return limit(RLIMIT_CPU, CPU_SECONDS + (helper->input_bytes >> 20)) && limit(RLIMIT_CORE, 1) &&
           limit(RLIMIT_FSIZE, helper->output_bytes) && signal(SIGXFSZ, SIG_IGN) != SIG_ERR;
}

static bool set_descriptors(const struct disk_helper *helper, const struct child *child)
{
    int input = helper->input >= 0 ? helper->input : open("/dev/null", O_RDWR | O_CLOEXEC);
    /* Its standard error is read only after it has ended, so a write there must not block. */
    if (input < 0 || dup2(input, STDIN_FILENO) < 0 || dup2(child->out[1], STDOUT_FILENO) < 0 ||
        dup2(child->err[1], STDERR_FILENO) < 0 || fcntl(STDERR_FILENO, F_SETFL, O_NONBLOCK) != 0)
        return false;
    if (close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
        for (long fd = sysconf(_SC_OPEN_MAX); fd > STDERR_FILENO; fd--) /* before Linux 5.11 */
            (void)fcntl((int)fd, F_SETFD, FD_CLOEXEC);
    }
    if (fcntl(STDIN_FILENO, F_SETFD, 0) != 0) /* dup2 does nothing if the file was there already */
        return false;
    for (size_t i = 0; i < helper->fd_count; i++) {
        if (fcntl(helper->fds[i], F_SETFD, 0) != 0)
            return false;
    }
    return !child->qemu || fcntl(child->program, F_SETFD, 0) == 0;
}

static bool drop_privileges(const struct child *child)
{
    if (geteuid() == 0 && (setgroups(0, NULL) != 0 || setresgid(NOBODY, NOBODY, NOBODY) != 0 ||
                           setresuid(NOBODY, NOBODY, NOBODY) != 0))
        return false;
    return prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
           prctl(PR_SET_PDEATHSIG, (long)SIGKILL, 0L, 0L, 0L) == 0 && getppid() == child->parent;
}

static _Noreturn void become(const struct disk_helper *helper, const struct child *child)
{
    char preload[64], one_arena[] = "MALLOC_ARENA_MAX=1"; /* each takes 64 MiB of the limit */
    char *environment[] = {one_arena, child->qemu ? preload : NULL, NULL};
    char *const *argv = (char *const *)helper->argv;
    (void)snprintf(preload, sizeof(preload), "LD_PRELOAD=/proc/self/fd/%d", child->program);
    if (!set_descriptors(helper, child) || !set_limits(helper) || !drop_privileges(child)) {
        (void)dprintf(STDERR_FILENO, "cannot take the privileges from %s: %s", argv[0],
                      strerror(errno));
        _exit(1);
    }
    if (child->qemu) {
        /* Not by PATH: a wrapper script could not start anything once it is confined. */
        (void)execve("/usr/bin/qemu-img", argv, environment);
        (void)execve("/usr/local/bin/qemu-img", argv, environment);
    } else {
        (void)fexecve(child->program, argv, environment);
    }
    (void)dprintf(STDERR_FILENO, "cannot start %s: %s; %s", argv[0], strerror(errno),
                  child->qemu ? "run: sudo apt install qemu-utils" : "install PPN again");
    _exit(1);
}

static void close_if_open(int fd)
{
    if (fd >= 0)
        (void)close(fd);
}

bool disk_helper_start(struct disk_work *work, struct disk_helper *helper)
{
    struct child child = {.qemu = strcmp(helper->argv[0], "qemu-img") == 0,
                          .out = {-1, -1},
                          .err = {-1, -1},
                          .parent = getpid()};
    child.program = open_own(work, child.qemu ? "ppn-confine.so" : "ppn-unpack");
    if (child.program < 0)
        return false;
    (void)signal(SIGCHLD, SIG_DFL); /* if it is ignored, the exit code is lost */
    helper->out = NULL;
    helper->pid = -1;
    if (pipe2(child.out, O_CLOEXEC) == 0 && pipe2(child.err, O_CLOEXEC) == 0)
        helper->out = fdopen(child.out[0], "r");
    if (helper->out != NULL) {
        (void)fcntl(child.out[0], F_SETPIPE_SZ, PIPE_BYTES);
        helper->pid = fork();
    }
    if (helper->pid == 0)
        become(helper, &child);
    if (helper->pid < 0) {
        disk_say(work, "cannot start %s: %s", helper->argv[0], strerror(errno));
        if (helper->out != NULL)
            (void)fclose(helper->out);
        else
            close_if_open(child.out[0]);
        close_if_open(child.err[0]);
    }
    helper->err = child.err[0];
    close_if_open(child.out[1]);
    close_if_open(child.err[1]);
    (void)close(child.program);
    return helper->pid > 0;
}

int disk_helper_end(struct disk_helper *helper, bool stop)
{
    int status = 0;
    pid_t ended;
    if (stop)
        (void)kill(helper->pid, SIGKILL);
    (void)fclose(helper->out);
    while ((ended = waitpid(helper->pid, &status, 0)) < 0 && errno == EINTR)
        continue;
    ssize_t size = read(helper->err, helper->said, DISK_HELPER_SAID_MAX);
    (void)close(helper->err);
    while (size > 0 && helper->said[size - 1] == '\n')
        size--;
    helper->said[size > 0 ? size : 0] = '\0';
    for (char *at = helper->said; (at = strchr(at, '\n')) != NULL;)
        *at = ' ';
    if (ended > 0 && WIFEXITED(status))
        return WEXITSTATUS(status);
    (void)snprintf(helper->said, sizeof(helper->said),
                   "%s ended with \"%s\"; the file may be damaged, or need more than the limits "
                   "of %d MiB of memory and %d s of CPU time",
                   helper->argv[0], strsignal(WTERMSIG(status)), MEMORY_MIB,
                   CPU_SECONDS + (int)(helper->input_bytes >> 20));
    return -1;
}
