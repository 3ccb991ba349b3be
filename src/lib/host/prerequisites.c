// SPDX-License-Identifier: ISC
#include "lib/host/prerequisites.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "lib/model/arch.h"
#include "lib/model/ovmf.h"
#include "lib/model/swtpm.h"

static bool has_program(const char *program)
{
    static const char *const directories[] = {"/usr/bin", "/usr/sbin",       "/usr/local/bin",
                                              "/bin",     "/usr/local/sbin", "/sbin"};
    char path[128];
    for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", directories[i], program);
        if (access(path, X_OK) == 0)
            return true;
    }
    return false;
}

bool host_runs_vms(void)
{
    struct utsname system;
    return uname(&system) != 0 || ppn_arch_runs_vms(system.machine);
}

static void find_programs(struct host_prerequisites *found)
{
    static const struct host_program needs[HOST_PROGRAMS] = {
        {"qemu-system-x86_64", "qemu-system-x86", "run VMs"},
        {"qemu-img", "qemu-utils", "create disks"},
        {"wg", "wireguard-tools", "build the mesh"},
        {"nft", "nftables", "isolate this machine from guests and other members"},
        {"ip", "iproute2", "set up interfaces"}};
    bool runs_vms = host_runs_vms();
    /* the first program is needed only to run VMs */
    for (size_t i = runs_vms ? 0 : 1; i < HOST_PROGRAMS; i++) {
        if (!has_program(needs[i].program))
            found->missing[found->missing_count++] = needs[i];
    }
    found->no_ovmf =
        runs_vms && (access(PPN_OVMF_CODE, F_OK) != 0 || access(PPN_OVMF_VARS, F_OK) != 0);
    found->no_swtpm = access(PPN_SWTPM, X_OK) != 0;
    found->no_wireguard =
        access("/sys/module/wireguard", F_OK) != 0 && !has_program("wireguard-go");
    found->no_tun = access("/dev/net/tun", F_OK) != 0;
}

/* A network manager that takes over an interface adds a default route or a link-local route to
 * it. */
static void find_taken_interface(struct host_prerequisites *found)
{
    char line[320], name[sizeof(found->taken_interface)], destination[9], mask[9];
    FILE *file = fopen("/proc/net/route", "re");
    if (file == NULL)
        return;
    while (found->taken_interface[0] == '\0' && fgets(line, sizeof(line), file) != NULL) {
        if (sscanf(line, "%15s %8s %*s %*s %*s %*s %*s %8s", name, destination, mask) != 3 ||
            strncmp(name, "ppn", 3) != 0)
            continue;
        bool link_local = ntohl((uint32_t)strtoul(destination, NULL, 16)) >> 16 == (169 << 8 | 254);
        if (link_local || strcmp(mask, "00000000") == 0)
            memcpy(found->taken_interface, name, sizeof(name));
    }
    (void)fclose(file);
}

struct host_prerequisites host_prerequisites(bool on_os)
{
    struct host_prerequisites found = {.no_ipv6 = access("/proc/sys/net/ipv6/conf", F_OK) != 0};
    if (!on_os)
        find_programs(&found);
    find_taken_interface(&found);
    return found;
}

/* Whether a time service is installed. timedatectl fails without one. */
static bool has_time_service(void)
{
    static const char *const units[] = {"systemd-timesyncd", "chrony", "chronyd", "ntp", "ntpsec"};
    static const char *const folders[] = {"/lib/systemd/system", "/usr/lib/systemd/system",
                                          "/etc/systemd/system"};
    char path[96];
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]) * 3; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s.service", folders[i % 3], units[i / 3]);
        if (access(path, F_OK) == 0)
            return true;
    }
    return false;
}

struct host_clock host_clock(void)
{
    struct timex clock = {0};
    return (struct host_clock){.unsynced =
                                   adjtimex(&clock) >= 0 && (clock.status & STA_UNSYNC) != 0,
                               .has_service = has_program("timedatectl") && has_time_service()};
}
