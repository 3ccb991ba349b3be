// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_memory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "lib/os/os_file.h"

enum { STATUS_MAX = 8192 };

/* Adds a line such as "RssAnon:  12 kB". The kernel escapes line breaks in the process's name. */
static bool add_line(const char *text, const char *label, uint64_t *bytes)
{
    const char *at = strstr(text, label);
    if (at != NULL)
        *bytes += (uint64_t)strtoull(at + strlen(label), NULL, 10) * 1024;
    return at != NULL;
}

bool vm_memory_resident(pid_t pid, uint64_t *bytes)
{
    char path[32], text[STATUS_MAX];

    *bytes = 0;
    (void)snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    if (os_file_read_text(path, text, sizeof(text)) != PPN_OK)
        return false;

    (void)add_line(text, "\nVmSwap:", bytes);
    return add_line(text, "\nRssAnon:", bytes);
}

bool vm_memory_forbid_huge_pages(bool forbidden)
{
    bool before = prctl(PR_GET_THP_DISABLE, 0L, 0L, 0L, 0L) > 0;

    (void)prctl(PR_SET_THP_DISABLE, forbidden ? 1L : 0L, 0L, 0L, 0L);
    return before;
}
