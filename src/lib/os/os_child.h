// SPDX-License-Identifier: ISC
#pragma once

/* The only place that forks. It runs child processes from an argument vector, never through a shell.
 * Unless its config says otherwise, a child gets an empty signal mask, default signal handlers, its
 * own process group, and only the descriptors that the config names.
 *
 * With an event loop use os_child_spawn. A pidfd watches each such child, so that no other child is
 * reaped and a reused pid is never signalled. Without a loop, os_child_run_sync captures the output
 * within a timeout, and os_child_start and os_child_fork leave reading and waiting to the caller. */

#include <pwd.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_stall.h"

enum {
    OS_CHILD_OUTPUT_MAX = 256 * 1024, /* default bound on each captured stream */
    OS_CHILD_FDS_MAX = 16,
    OS_CHILD_FD_NUMBER_MAX = 64, /* child_fd is below it */
    OS_CHILD_GROUPS_MAX = 8,
    OS_CHILD_STDIN_MAX = 2304 * 1024, /* a larger write would block the loop; not for `foreground` */
    OS_CHILD_DEV_NULL = -2            /* as the fd of a struct os_child_fd */
};

enum os_child_output {
    OS_CHILD_CAPTURE, /* into the result, bounded; more is read and thrown away */
    OS_CHILD_NULL,    /* /dev/null */
    OS_CHILD_INHERIT, /* the output of this process */
    OS_CHILD_FD       /* both to output_fd (a log file) */
};

struct os_child_fd {
    int fd;       /* in this process; the caller still owns it */
    int child_fd; /* its number in the child: 0, 1 and 2 take the place of `input` and `output` */
};

/* Everything is copied or used before os_child_spawn returns. Zero is a sensible default. */
struct os_child_config {
    const char *const *argv;        /* NULL-terminated; argv[0] is searched in PATH */
    const char *const *environment; /* NULL: PATH, LANG=C.UTF-8 and HOME=/ only */
    const char *directory;          /* NULL: "/" */
    struct ppn_slice input;         /* standard input; empty: /dev/null */
    enum os_child_output output;
    int output_fd;     /* OS_CHILD_FD only */
    size_t output_max; /* of each captured stream; 0: OS_CHILD_OUTPUT_MAX */
    bool keeps_end;    /* of a longer stream the end is captured, not the start */
    struct os_child_fd fds[OS_CHILD_FDS_MAX];
    uint32_t fd_count;
    /* As from a shell: it stays in our process group, so it can ask the terminal, and Ctrl-C ends it.
     * It inherits ignored signals, descriptors without close-on-exec, and by default our environment
     * and directory. */
    bool foreground;
    bool closes_fds; /* although in the foreground, it inherits no descriptor above 2 but `fds` */
    /* Foreground only: become this user, with his groups, HOME, USER and LOGNAME. */
    const struct passwd *account;
    bool set_user; /* become uid, gid and groups, with no capability left */
    uid_t uid;
    gid_t gid;
    gid_t groups[OS_CHILD_GROUPS_MAX];
    uint32_t group_count;
    bool no_new_privileges;
    bool ends_with_us;           /* it gets SIGTERM when this process dies for any reason */
    int death_signal;            /* with ends_with_us: this signal instead */
    bool drop_bounding_set;      /* no capability can ever come back by exec */
    bool new_session;            /* setsid: survives a terminal's hang-up and outlives the daemon */
    int cgroup_fd;               /* > 0: an open cgroup.procs which the child enters before exec */
    int oom_score_adj;           /* 0: unchanged */
    uint32_t tasks_max;          /* processes and threads of its user (not root); 0: unchanged */
    uint64_t file_bytes_max;     /* soft RLIMIT_FSIZE, with SIGXFSZ ignored; 0: unchanged */
    struct ppn_duration timeout; /* then SIGTERM to its group; 0: none */
    struct ppn_duration grace;   /* after SIGTERM, then SIGKILL; 0: 2 s */
    /* In place of `timeout`, for work that grows with the data: the child is ended only if it stays
     * below the minimum rate for this long (os_stall.h). Captured output is not progress. */
    struct ppn_duration stall;
    /* Gets all captured errors whenever more have come. True: SIGINT, and SIGKILL after `grace`. */
    bool (*interrupts)(void *context, struct ppn_slice errors);
    /* os_child_run_sync calls it several times a second, with the output so far. */
    void (*on_tick)(void *context, struct ppn_slice output);
    void *context; /* of these two */
};

/* For a child that reads what strangers made. If we are root it runs as nobody, and can never get a
 * capability. In any case it gains no privileges. */
void os_child_as_nobody(struct os_child_config *config);

/* How the child ended. Values of `error`: OK: it ran to its end, with any exit code. TIMEOUT: it
 * took too long and was killed. NOT_FOUND, PERMISSION, IO: it could not be started; `text` says
 * why. */
struct os_child_result {
    enum ppn_error error;
    int exit_code;             /* -1 when a signal ended it or it never ran */
    int signal;                /* 0 unless a signal ended it */
    struct ppn_slice out, err; /* captured; each followed by a NUL not counted in size */
    bool truncated;            /* out or err was longer than output_max */
    char text[160];            /* one line that describes the failure; "" on success */
};

/* True when it ran and exited 0. */
static inline bool os_child_ok(const struct os_child_result *result)
{
    return result->error == PPN_OK && result->exit_code == 0;
}

struct os_child;

/* Called once from the loop, after the last output was read. The handle and the slices are invalid
 * after the call. If a grandchild keeps the output open, the call comes at most one second after
 * the child's end. */
typedef void os_child_exit_fn(void *context, const struct os_child_result *result);

/* `child` may be NULL when the caller wants no handle; on_exit may be NULL too. */
enum ppn_error os_child_spawn(struct os_loop *loop, const struct os_child_config *config,
                              os_child_exit_fn *on_exit, void *context, struct os_child **child,
                              struct ppn_failure *failure) PPN_CHECK;

/* Watches a process that is not our child (an earlier daemon started it). Takes ownership of the
 * pidfd. The result has no exit code: its exit_code is -1 and signal 0. */
enum ppn_error os_child_adopt(struct os_loop *loop, pid_t pid, int pidfd, os_child_exit_fn *on_exit,
                              void *context, struct os_child **child,
                              struct ppn_failure *failure) PPN_CHECK;

pid_t os_child_pid(const struct os_child *child);
/* What is captured of its standard output so far. It is valid until the loop goes on. */
struct ppn_slice os_child_captured(const struct os_child *child);
/* The child still owns it. */
int os_child_pidfd(const struct os_child *child);
/* A signal to the process group (to the process alone if adopted). */
void os_child_signal(struct os_child *child, int number);
/* SIGTERM now, SIGKILL after `grace`; on_exit follows. */
void os_child_terminate(struct os_child *child, struct ppn_duration grace);
/* Forgets the child without ending it; on_exit is not called. For processes that outlive us. While
 * the loop exists it is still reaped when it ends. */
void os_child_abandon(struct os_child *child);
/* Kills the group and forgets it; on_exit is not called. NULL is allowed. */
void os_child_kill(struct os_child *child);

/* A pidfd for a running process whose start time (field 22 of /proc/PID/stat, clock ticks since
 * boot) equals start_ticks; NOT_FOUND when it is gone or its pid was reused. */
enum ppn_error os_process_open(pid_t pid, uint64_t start_ticks, int *pidfd) PPN_CHECK;
enum ppn_error os_process_start_ticks(pid_t pid, uint64_t *start_ticks) PPN_CHECK;

/* Runs a child and blocks until it ends. It is for start-up, tools, worker threads and tests. Any
 * thread may call it, but never from the running loop. The default timeout is 30 s, and none in
 * the foreground. The caller frees the result. */
enum ppn_error os_child_run_sync(const struct os_child_config *config,
                                 struct os_child_result *result,
                                 struct ppn_failure *failure) PPN_CHECK;
void os_child_result_free(struct os_child_result *result);

/* Starts a child, and blocks until its program runs. Returns its pid, or -1 if any step failed. It
 * has our standard descriptors unless `fds` replaces them; `input`, `output` and `timeout` are not
 * used. The caller reaps it. */
pid_t os_child_start(const struct os_child_config *config, struct ppn_failure *failure);
/* The same without a program: like fork, it returns 0 in the child, which must end with _exit or an
 * exec. Until then that has all our descriptors, and in the foreground our signal handlers and mask.
 * It can wait for ever for a lock that another thread held at the fork. A failure sets errno, too. */
pid_t os_child_fork(const struct os_child_config *config, struct ppn_failure *failure);
/* Waits for a child of these two, through any signal. Returns the status of waitpid. */
int os_child_wait(pid_t pid);
/* Such a status as a shell gives it: the exit code, or 128 plus the signal. */
int os_child_exit_code(int status);
