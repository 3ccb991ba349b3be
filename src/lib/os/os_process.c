// SPDX-License-Identifier: ISC
#include "lib/os/os_process.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"

void os_process_harden(void)
{
    /* Children inherit both settings. The kernel ignores a limit of 0 if it pipes dumps to a program,
     * but not one of 1. The filter leaves all memory out of a dump that is made all the same. */
    const struct rlimit one = {1, 1}, none = {0, 0};
    if (setrlimit(RLIMIT_CORE, &one) != 0)
        setrlimit(RLIMIT_CORE, &none);
    (void)!os_file_write_control("/proc/self/coredump_filter", "0", NULL);
    prctl(PR_SET_DUMPABLE, 0);
    umask(077);
}

bool os_process_set_user(uid_t uid, gid_t gid, const gid_t *groups, size_t group_count)
{
    return setgroups(group_count, groups) == 0 && setresgid(gid, gid, gid) == 0 &&
           setresuid(uid, uid, uid) == 0;
}

bool os_process_end_with(pid_t parent, int number)
{
    return prctl(PR_SET_PDEATHSIG, number, 0, 0, 0) == 0 && getppid() == parent;
}

/* Leaving user id 0 clears all capability sets except the bounding set. Only an exec could regain
 * capabilities from that set, and no_new_privs prevents it. */
enum ppn_error os_process_become(uid_t uid, struct ppn_failure *failure)
{
    PPN_ASSERT(uid != 0);
    if (!os_process_set_user(uid, uid, NULL, 0) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return ppn_fail(failure, PPN_ERROR_PERMISSION, "cannot become user %u: %s", (unsigned)uid,
                        strerror(errno));
    PPN_ASSERT(geteuid() == uid && setuid(0) != 0);
    os_process_harden(); /* changing the user undid part of it */
    return PPN_OK;
}

bool os_process_lock_memory(void *bytes, size_t size)
{
    madvise(bytes, size, MADV_DONTDUMP);
    return mlock(bytes, size) == 0;
}

uint64_t os_process_file_limit(uint64_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return 0;
    rlim_t raised = limit.rlim_max < wanted ? limit.rlim_max : wanted;
    if (raised > limit.rlim_cur) {
        limit.rlim_cur = raised;
        if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
            getrlimit(RLIMIT_NOFILE, &limit);
    }
    return limit.rlim_cur;
}

static bool read_link(const char *link, char target[static OS_PROGRAM_MAX])
{
    ssize_t size = readlink(link, target, OS_PROGRAM_MAX);
    if (size <= 0 || size == OS_PROGRAM_MAX)
        return false;
    target[size] = '\0';
    return true;
}

bool os_process_has_prefix(void)
{
    return fcntl(OS_PREFIX_FD, F_GETFD) == 0;
}

bool os_process_own_file(const char *name, char path[static OS_PROGRAM_MAX])
{
    char folder[OS_PROGRAM_MAX], prefix[OS_PROGRAM_MAX], link[32];
    const char *base = "", *rest = folder;
    char *slash = read_link("/proc/self/exe", folder) ? strrchr(folder, '/') : NULL;
    if (slash == NULL)
        return false;
    slash[1] = '\0';
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", OS_PREFIX_FD);
    if (access(folder, X_OK) != 0 && read_link(link, prefix) &&
        strncmp(folder, prefix, strlen(prefix)) == 0 && folder[strlen(prefix)] == '/') {
        base = link;
        rest += strlen(prefix);
    }
    return snprintf(path, OS_PROGRAM_MAX, "%s%s%s", base, rest, name) < OS_PROGRAM_MAX;
}

void os_process_program(const char *name, char path[static OS_PROGRAM_MAX])
{
    size_t length = strlen(name);
    PPN_ASSERT(length > 0 && length <= 32);
    if (!os_process_own_file(name, path) || !os_file_exists(path))
        memcpy(path, name, length + 1);
}

void os_process_helper(const char *name, const char *folder, char path[static OS_PROGRAM_MAX])
{
    char installed[OS_PROGRAM_MAX];
    os_process_program(name, path);
    if (path[0] == '/')
        return;
    if (os_path_join(installed, sizeof(installed), folder, name) != PPN_OK ||
        !os_process_own_file(installed, path))
        path[0] = '\0';
}

bool os_process_is_root(void)
{
    return geteuid() == 0;
}

static uint64_t counter(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

/* Linux shows the counters only to the process's own user, unless the reader has CAP_SYS_PTRACE,
 * which ppn-node.service withholds. The file system IDs affect only the calling thread. */
static bool read_counters(pid_t pid, char *text, size_t size)
{
    char path[32];
    struct stat about;

    (void)snprintf(path, sizeof(path), "/proc/%d/io", (int)pid);
    if (stat(path, &about) != 0)
        return false;

    int dumpable = prctl(PR_GET_DUMPABLE);
    gid_t group = (gid_t)setfsgid(about.st_gid);
    uid_t user = (uid_t)setfsuid(about.st_uid);
    enum ppn_error error = os_file_read_text(path, text, size);

    /* Each change of these IDs resets the flag that keeps keys out of core dumps. */
    (void)setfsuid(user);
    (void)setfsgid(group);
    (void)prctl(PR_SET_DUMPABLE, dumpable);

    return error == PPN_OK;
}

uint64_t os_process_io_bytes(pid_t pid)
{
    char text[512];
    if (!read_counters(pid, text, sizeof(text)))
        return 0;

    return counter(text, "\nread_bytes:") + counter(text, "\nwrite_bytes:");
}

uint64_t os_process_moved_bytes(pid_t pid)
{
    enum { BYTES_PER_WAIT = 4096 };
    char path[32], text[8192];
    if (read_counters(pid, text, sizeof(text)))
        return counter(text, "rchar:") + counter(text, "\nwchar:");

    /* A confined qemu-img is not dumpable, which hides its counters. It waits once for each
     * request, while a process that is stuck or spins begins no new wait. */
    (void)snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    if (os_file_read_text(path, text, sizeof(text)) != PPN_OK)
        return 0;
    return counter(text, "\nvoluntary_ctxt_switches:") * BYTES_PER_WAIT;
}
