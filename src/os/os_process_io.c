// SPDX-License-Identifier: ISC
#include "os/os_process_io.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "os/os_file.h"

static uint64_t counter(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

/* Linux shows the counters only to the process's own user, unless the reader has CAP_SYS_PTRACE,
 * which ppn-node.service withholds. The file system IDs affect only the calling thread. */
uint64_t os_process_io_bytes(pid_t pid)
{
    char path[32], text[512];
    struct stat about;

    (void)snprintf(path, sizeof(path), "/proc/%d/io", (int)pid);
    if (stat(path, &about) != 0)
        return 0;

    int dumpable = prctl(PR_GET_DUMPABLE);
    gid_t group = (gid_t)setfsgid(about.st_gid);
    uid_t user = (uid_t)setfsuid(about.st_uid);
    enum ppn_error error = os_file_read_text(path, text, sizeof(text));

    /* Each change of these IDs resets the flag that keeps keys out of core dumps. */
    (void)setfsuid(user);
    (void)setfsgid(group);
    (void)prctl(PR_SET_DUMPABLE, dumpable);

    return error ? 0 : counter(text, "\nread_bytes:") + counter(text, "\nwrite_bytes:");
}
