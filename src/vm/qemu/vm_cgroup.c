// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"

enum { MEMBERSHIP_MAX = 4096, GROUP_PATH = 1024, VALUE_MAX = 64, CPU_PERIOD_US = 100000 };

/* The parent of our control group, from the "0::" line (cgroups(7)). "": there is none, or it is
 * outside this namespace. */
static void own_folder(char path[static GROUP_PATH])
{
    char text[MEMBERSHIP_MAX];
    path[0] = 0;
    if (os_file_read_text("/proc/self/cgroup", text, sizeof(text)))
        return;
    const char *line = strncmp(text, "0::", 3) == 0 ? text : strstr(text, "\n0::");
    if (!line)
        return;
    line = strstr(line, "0::") + 3;
    size_t length = strcspn(line, "\n");
    while (length > 0 && line[length - 1] != '/')
        length--;
    if (length >= GROUP_PATH || memmem(line, length, "/..", 3))
        return;
    memcpy(path, line, length);
    path[length] = 0;
}

static bool write_value(const char *group, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static bool write_value(const char *group, const char *name, const char *format, ...)
{
    char path[GROUP_PATH + VALUE_MAX], value[VALUE_MAX];
    struct ppn_failure ignored;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(value, sizeof(value), format, arguments);
    va_end(arguments);
    (void)snprintf(path, sizeof(path), "%s/%s", group, name);
    return os_file_write_control(path, value, &ignored) == PPN_OK;
}

/* One at a time: each may be missing. */
static bool offer_controllers(const char *group)
{
    static const char *const names[] = {"+memory", "+cpu", "+pids"};
    bool all = true;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        all = write_value(group, "cgroup.subtree_control", "%s", names[i]) && all;
    return all;
}

/* The parent group of all VMs. *limits: whether it supports limits. Version 2 alone, or beside
 * version 1 ("hybrid", where version 1 has the controllers). */
static void group_above(char path[static GROUP_PATH], bool *limits)
{
    char own[GROUP_PATH];
    const char *root =
        os_file_exists("/sys/fs/cgroup/cgroup.procs") ? "/sys/fs/cgroup" : "/sys/fs/cgroup/unified";
    own_folder(own);
    int length = snprintf(path, GROUP_PATH, "%s%sppn-vms.service", root, own);
    if (own[0] == 0 || length >= GROUP_PATH || !os_file_exists(path)) {
        (void)snprintf(path, GROUP_PATH, "%s/ppn-vms", root);
        (void)mkdir(path, 0755);
        (void)offer_controllers(root);
    }
    *limits = offer_controllers(path);
}

bool vm_cgroup_limits(void)
{
    char path[GROUP_PATH];
    bool limits;
    group_above(path, &limits);
    return limits;
}

static bool group_path(const char *uuid, char path[static GROUP_PATH])
{
    char above[GROUP_PATH];
    bool limits;
    group_above(above, &limits);
    int length = snprintf(path, GROUP_PATH, "%s/ppn-vm-%s", above, uuid);
    return length > 0 && length < GROUP_PATH;
}

/* A VM never swaps. The page cache of its disks counts against memory.max, so Linux would swap the
 * guest out to make space for that cache, even while the machine has free memory. This also keeps an
 * encrypted VM's memory out of unencrypted swap that is switched on later. */
static void forbid_swap(const char *group)
{
    (void)write_value(group, "memory.swap.max", "0");
}

static void limit_memory(const char *group, const struct vm_limits *limits)
{
    if (limits->throttle_bytes > 0)
        (void)write_value(group, "memory.high", "%" PRIu64, limits->throttle_bytes);
    else
        (void)write_value(group, "memory.high", "max");
    (void)write_value(group, "memory.max", "%" PRIu64, limits->memory_bytes);
}

int vm_cgroup_make(const char *uuid, const struct vm_limits *limits)
{
    char path[GROUP_PATH], procs[GROUP_PATH + 16];
    if (!group_path(uuid, path))
        return -1;
    /* A group that is left over may still hold disk cache, which lower limits would reclaim. */
    (void)rmdir(path);
    if (mkdir(path, 0755) < 0 && errno != EEXIST)
        return -1;
    limit_memory(path, limits);
    forbid_swap(path);
    (void)write_value(path, "cpu.max", "%" PRIu32 " %d", limits->cpus * CPU_PERIOD_US,
                      CPU_PERIOD_US);
    (void)write_value(path, "pids.max", "%" PRIu32, limits->tasks);
    (void)snprintf(procs, sizeof(procs), "%s/cgroup.procs", path);
    int fd = open(procs, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        (void)rmdir(path);
    return fd;
}

void vm_cgroup_adopt(const char *uuid)
{
    char path[GROUP_PATH];
    if (group_path(uuid, path))
        forbid_swap(path);
}

void vm_cgroup_limit_memory(const char *uuid, const struct vm_limits *limits)
{
    char path[GROUP_PATH];
    if (group_path(uuid, path))
        limit_memory(path, limits);
}

void vm_cgroup_remove(const char *uuid)
{
    char path[GROUP_PATH];
    if (group_path(uuid, path))
        (void)rmdir(path);
}
