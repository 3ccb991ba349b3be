// SPDX-License-Identifier: ISC
#include "lib/os/os_child_exec.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/close_range.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/os/os_zone.h"

enum { CAPABILITY_MAX = 64, STANDARD_FDS = 3 };

static const char default_path[] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
enum stage {
    STAGE_SESSION,
    STAGE_CGROUP,
    STAGE_FILES,
    STAGE_DIRECTORY,
    STAGE_PRIVILEGES,
    STAGE_USER,
    STAGE_EXEC,
    STAGE_COUNT
};

static const char *const stage_texts[STAGE_COUNT] = {
    [STAGE_SESSION] = "creating its session",
    [STAGE_CGROUP] = "entering its control group",
    [STAGE_FILES] = "passing its descriptors",
    [STAGE_DIRECTORY] = "entering its directory",
    [STAGE_PRIVILEGES] = "dropping privileges",
    [STAGE_USER] = "becoming its user",
    [STAGE_EXEC] = "executing it",
};

struct failed_step {
    enum stage stage;
    int number;
};

static bool executable(const char *path)
{
    struct stat info;
    return stat(path, &info) == 0 && S_ISREG(info.st_mode) && access(path, X_OK) == 0;
}

enum ppn_error os_exec_find(const struct os_child_config *config, char *program, size_t capacity,
                            struct ppn_failure *failure)
{
    const char *name = config->argv[0], *path = default_path;
    PPN_ASSERT(name);
    if (config->foreground || strchr(name, '/')) {
        if (snprintf(program, capacity, "%s", name) < (int)capacity &&
            (config->foreground || executable(program)))
            return PPN_OK;
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "cannot run %s: no such program", name);
    }
    for (const char *const *e = config->environment; e && *e; e++)
        if (strncmp(*e, "PATH=", 5) == 0)
            path = *e + 5;
    while (*path) {
        int length = (int)strcspn(path, ":");
        int size = snprintf(program, capacity, "%.*s/%s", length, path, name);
        if (length > 0 && size > 0 && (size_t)size < capacity && executable(program))
            return PPN_OK;
        path += length + (path[length] == ':');
    }
    return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "cannot find the program %s: is it installed?",
                    name);
}

_Noreturn static void give_up(int status, enum stage stage)
{
    struct failed_step failure = {stage, errno};
    ssize_t written = write(status, &failure, sizeof failure);
    (void)written;
    _exit(127);
}

static void reset_signals(bool keep_ignored)
{
    struct sigaction action = {.sa_handler = SIG_DFL}, before;
    sigset_t none;
    for (int number = 1; number < NSIG; number++)
        if (!keep_ignored || sigaction(number, NULL, &before) != 0 || before.sa_handler != SIG_IGN)
            sigaction(number, &action, NULL); /* fails for SIGKILL and SIGSTOP; that is harmless */
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

static bool limit_file_size(uint64_t bytes)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_FSIZE, &limit) != 0)
        return false;

    limit.rlim_cur = bytes < limit.rlim_max ? (rlim_t)bytes : limit.rlim_max;
    return signal(SIGXFSZ, SIG_IGN) != SIG_ERR && setrlimit(RLIMIT_FSIZE, &limit) == 0;
}

static bool write_small(const char *path, int value)
{
    char text[16];
    size_t at = sizeof text;
    unsigned rest = value < 0 ? 0u - (unsigned)value : (unsigned)value;
    do
        text[--at] = (char)('0' + rest % 10);
    while (rest /= 10);
    if (value < 0)
        text[--at] = '-';
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool ok = write(fd, text + at, sizeof text - at) > 0;
    close(fd);
    return ok;
}

static int copy_above(int fd, int lowest)
{
    int from = fd == OS_CHILD_DEV_NULL ? open("/dev/null", O_RDWR | O_CLOEXEC) : fd;
    int copy = fcntl(from, F_DUPFD_CLOEXEC, lowest);
    if (from != fd && copy >= 0)
        close(from);
    return copy;
}

static void close_others_on_exec(void)
{
    if (close_range(STANDARD_FDS, ~0U, CLOSE_RANGE_CLOEXEC) == 0)
        return;
    for (long fd = sysconf(_SC_OPEN_MAX); fd >= STANDARD_FDS; fd--) /* before Linux 5.11 */
        fcntl((int)fd, F_SETFD, FD_CLOEXEC);
}

/* Each descriptor is first copied above all final numbers, so that moving one to its final number
 * cannot overwrite another one. */
static bool pass_files(struct os_exec_plan *plan)
{
    const struct os_child_config *config = plan->config;
    struct os_child_fd moves[STANDARD_FDS + OS_CHILD_FDS_MAX];
    uint32_t count = 0;
    int lowest = STANDARD_FDS;
    for (int i = 0; i < STANDARD_FDS; i++)
        if (plan->standard[i] != -1)
            moves[count++] = (struct os_child_fd){plan->standard[i], i};
    for (uint32_t i = 0; i < config->fd_count; i++) {
        moves[count++] = config->fds[i];
        lowest = config->fds[i].child_fd < lowest ? lowest : config->fds[i].child_fd + 1;
    }
    int status = copy_above(plan->status, lowest);
    if (status < 0)
        return false;
    close(plan->status);
    plan->status = status;
    for (uint32_t i = 0; i < count; i++)
        if ((moves[i].fd = copy_above(moves[i].fd, lowest)) < 0)
            return false;
    if (!config->foreground || config->closes_fds)
        close_others_on_exec();
    for (uint32_t i = 0; i < count; i++)
        if (dup2(moves[i].fd, moves[i].child_fd) < 0 || close(moves[i].fd) != 0)
            return false;
    return true;
}

static bool become_user(const struct os_child_config *config)
{
    const struct passwd *user = config->account;
    if (!user)
        return !config->set_user ||
               os_process_set_user(config->uid, config->gid, config->groups, config->group_count);
    static gid_t groups[NGROUPS_MAX];
    int count = NGROUPS_MAX;
    return getgrouplist(user->pw_name, user->pw_gid, groups, &count) >= 0 &&
           os_process_set_user(user->pw_uid, user->pw_gid, groups, (size_t)count) &&
           setenv("HOME", user->pw_dir, 1) == 0 && setenv("USER", user->pw_name, 1) == 0 &&
           setenv("LOGNAME", user->pw_name, 1) == 0;
}

static bool drop_bounding_set(void)
{
    for (int capability = 0; capability < CAPABILITY_MAX; capability++)
        if (prctl(PR_CAPBSET_DROP, capability, 0, 0, 0) != 0)
            return errno == EINVAL && capability > 0; /* past the last one the kernel knows */
    return true;
}

/* Opens the program's directory before the change of user, which may take away the access. */
static int open_folder(const char *program)
{
    char folder[OS_PATH_MAX];
    size_t length = (size_t)(strrchr(program, '/') + 1 - program);
    memcpy(folder, program, length);
    folder[length] = '\0';
    return open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static void execute(const struct os_exec_plan *plan, int folder)
{
    const struct os_child_config *config = plan->config;
    char *const *environment = (char *const *)(uintptr_t)config->environment;
    char *const *argv = (char *const *)(uintptr_t)config->argv;
    if (config->foreground) {
        execvpe(plan->program, argv, environment ? environment : environ);
        return;
    }
    /* QEMU takes the time of a Windows guest's clock from the zone. */
    char *const default_environment[] = {
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8",
        "HOME=/", os_zone_variable(), NULL};
    environment = environment ? environment : default_environment;
    execve(plan->program, argv, environment);
    /* The new user may be allowed to run the program but not to search its path, for example below
     * a home directory. */
    if (errno == EACCES && folder >= 0)
        execveat(folder, strrchr(plan->program, '/') + 1, argv, environment, 0);
}

/* In the child. It returns only if the plan has no program. */
static void set_up(struct os_exec_plan plan, pid_t parent)
{
    const struct os_child_config *config = plan.config;
    const char *directory = config->directory ? config->directory : config->foreground ? NULL : "/";
    close(plan.status_reader);
    if (config->new_session ? setsid() < 0 : !config->foreground && setpgid(0, 0) != 0)
        give_up(plan.status, STAGE_SESSION);
    if (config->cgroup_fd > 0 && write(config->cgroup_fd, "0", 1) != 1)
        give_up(plan.status, STAGE_CGROUP);
    if (config->oom_score_adj != 0 &&
        !write_small("/proc/self/oom_score_adj", config->oom_score_adj) && geteuid() == 0)
        give_up(plan.status, STAGE_CGROUP);
    if (!pass_files(&plan))
        give_up(plan.status, STAGE_FILES);
    if (directory && chdir(directory) != 0)
        give_up(plan.status, STAGE_DIRECTORY);
    if (config->drop_bounding_set && !drop_bounding_set())
        give_up(plan.status, STAGE_PRIVILEGES);
    if (config->file_bytes_max > 0 && !limit_file_size(config->file_bytes_max))
        give_up(plan.status, STAGE_PRIVILEGES);
    struct rlimit tasks = {config->tasks_max, config->tasks_max};
    if (config->tasks_max > 0 && setrlimit(RLIMIT_NPROC, &tasks) != 0)
        give_up(plan.status, STAGE_PRIVILEGES);
    int folder =
        config->set_user && plan.program && !config->foreground ? open_folder(plan.program) : -1;
    if (!become_user(config))
        give_up(plan.status, STAGE_USER);
    if (config->ends_with_us &&
        !os_process_end_with(parent, config->death_signal ? config->death_signal : SIGTERM))
        give_up(plan.status, STAGE_PRIVILEGES);
    if (config->no_new_privileges && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        give_up(plan.status, STAGE_PRIVILEGES);
    if (plan.program) {
        execute(&plan, folder);
        give_up(plan.status, STAGE_EXEC);
    }
    close(plan.status);
}

/* Forks with all signals blocked, so that no handler of ours runs in a child that is not to have it. */
pid_t os_exec_fork(const struct os_exec_plan *plan)
{
    const struct os_child_config *config = plan->config;
    sigset_t all, before;
    PPN_ASSERT(config->fd_count <= OS_CHILD_FDS_MAX && config->group_count <= OS_CHILD_GROUPS_MAX);
    PPN_ASSERT(config->foreground || !config->account);
    for (uint32_t i = 0; i < config->fd_count; i++)
        PPN_ASSERT(config->fds[i].child_fd >= 0 && config->fds[i].child_fd < OS_CHILD_FD_NUMBER_MAX);
    if (config->foreground)
        fflush(NULL);         /* what we have printed comes before what it prints */
    signal(SIGCHLD, SIG_DFL); /* if our parent left it ignored, no exit code would arrive */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t parent = getpid(), pid = fork();
    int number = errno;
    if (pid == 0 && (plan->program || !config->foreground))
        reset_signals(config->foreground);
    else
        pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (pid == 0)
        set_up(*plan, parent);
    errno = number;
    return pid;
}

enum ppn_error os_exec_failed(int status, const char *name, struct ppn_failure *failure)
{
    struct failed_step step;
    if (TEMP_FAILURE_RETRY(read(status, &step, sizeof step)) != (ssize_t)sizeof step)
        return PPN_OK;
    enum ppn_error error = ppn_fail(failure, os_errno(step.number), "cannot start %s: %s: %s", name,
                                    step.stage < STAGE_COUNT ? stage_texts[step.stage] : "?",
                                    strerror(step.number));
    errno = step.number;
    return error;
}

void os_child_as_nobody(struct os_child_config *config)
{
    config->set_user = config->drop_bounding_set = os_process_is_root();
    config->uid = config->gid = OS_NOBODY;
    config->no_new_privileges = true;
}

static pid_t start(const struct os_child_config *config, const char *program,
                   struct ppn_failure *failure)
{
    const char *name = config->argv ? config->argv[0] : "a process";
    int ends[2] = {-1, -1};
    pid_t pid = -1;
    if (pipe2(ends, O_CLOEXEC) == 0)
        pid = os_exec_fork(&(struct os_exec_plan){config, program, {-1, -1, -1}, ends[1], ends[0]});
    if (pid == 0)
        return 0;
    int number = errno;
    close(ends[1]);
    if (pid < 0) {
        (void)ppn_fail(failure, os_errno(number), "cannot start %s: %s", name, strerror(number));
    } else if (os_exec_failed(ends[0], name, failure) != PPN_OK) {
        number = errno;
        os_child_wait(pid);
        pid = -1;
    }
    close(ends[0]);
    errno = number;
    return pid;
}

pid_t os_child_start(const struct os_child_config *config, struct ppn_failure *failure)
{
    char program[OS_PATH_MAX];
    if (os_exec_find(config, program, sizeof program, failure) != PPN_OK)
        return -1;
    return start(config, program, failure);
}

pid_t os_child_fork(const struct os_child_config *config, struct ppn_failure *failure)
{
    return start(config, NULL, failure);
}

int os_child_wait(pid_t pid)
{
    int status;
    PPN_ASSERT(pid > 0);
    while (waitpid(pid, &status, 0) < 0)
        PPN_ASSERT(errno == EINTR);
    return status;
}

int os_child_exit_code(int status)
{
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
