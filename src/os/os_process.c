// SPDX-License-Identifier: ISC
#include "os/os_process.h"

#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "os/os_file.h"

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

/* Leaving user id 0 clears all capability sets except the bounding set. Only an exec could regain
 * capabilities from that set, and no_new_privs prevents it. */
enum ppn_error os_process_become(uid_t uid, struct ppn_failure *failure)
{
    PPN_ASSERT(uid != 0);
    if (setgroups(0, NULL) != 0 || setresgid(uid, uid, uid) != 0 || setresuid(uid, uid, uid) != 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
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

void os_process_program(const char *name, char path[static OS_PROGRAM_MAX])
{
    size_t length = strlen(name);
    PPN_ASSERT(length > 0 && length <= 32);
    ssize_t size = readlink("/proc/self/exe", path, OS_PROGRAM_MAX - 34);
    if (size > 0) {
        path[size] = '\0';
        char *slash = strrchr(path, '/');
        if (slash != NULL) {
            memcpy(slash + 1, name, length + 1);
            if (os_file_exists(path))
                return;
        }
    }
    memcpy(path, name, length + 1);
}

void os_process_helper(const char *name, const char *folder, char path[static OS_PROGRAM_MAX])
{
    char own[OS_PROGRAM_MAX] = "";
    os_process_program(name, path);
    if (path[0] == '/')
        return;
    char *slash = readlink("/proc/self/exe", own, sizeof(own) - 1) > 0 ? strrchr(own, '/') : NULL;
    if (slash == NULL || snprintf(path, OS_PROGRAM_MAX, "%.*s/%s/%s", (int)(slash - own), own,
                                  folder, name) >= OS_PROGRAM_MAX)
        path[0] = '\0';
}

bool os_process_is_root(void)
{
    return geteuid() == 0;
}
