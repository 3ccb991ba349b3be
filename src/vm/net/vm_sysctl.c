// SPDX-License-Identifier: ISC
#include "vm/net/vm_sysctl.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/os/os_file.h"

enum { SYSCTL_PATH = 128 };

static void path_of(const char *kind, const char *interface, const char *name,
                    char path[static SYSCTL_PATH])
{
    (void)snprintf(path, SYSCTL_PATH, "/proc/sys/net/%s/%s/%s", kind, interface, name);
}

int vm_sysctl_get(const char *kind, const char *interface, const char *name)
{
    char path[SYSCTL_PATH], value[16];
    path_of(kind, interface, name, path);
    return os_file_read_text(path, value, sizeof(value)) ? -1 : (int)strtol(value, NULL, 10);
}

void vm_sysctl_set(const char *kind, const char *interface, const char *name, int value)
{
    char path[SYSCTL_PATH], text[16];
    struct ppn_failure failure = {0};
    path_of(kind, interface, name, path);
    (void)snprintf(text, sizeof(text), "%d", value);
    if (os_file_write_control(path, text, &failure))
        ppn_log(PPN_LOG_WARN, "vm-network", "cannot set %s: %s", path, failure.text);
}

void vm_sysctl_disable_ipv6(const char *interface)
{
    if (vm_sysctl_get("ipv6/conf", interface, "disable_ipv6") == 0)
        vm_sysctl_set("ipv6/conf", interface, "disable_ipv6", 1);
}
