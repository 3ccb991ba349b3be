// SPDX-License-Identifier: ISC
#pragma once

/* Reads facts about this machine from /proc and /sys: memory, CPUs, disk, lid, link.
 * `root` is a prefix for these paths, so that tests can use their own files; "" is the real system.
 * A missing or malformed file gives "unknown" (0, or UNKNOWN of the enum) and no error, unless the
 * function says otherwise. All reads are short and may run on the loop. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"

enum { HOST_KERNEL_MAX = 64, HOST_BOOT_ID_MAX = 36, HOST_PATH_MAX = 512 };

struct host_memory {
    uint64_t total_bytes;     /* MemTotal, or the smaller limit of our cgroup */
    uint64_t available_bytes; /* MemAvailable, or the memory left under that limit */
};

/* CORRUPT when /proc/meminfo has no MemTotal. cgroup v2 and v1 limits count when they are
 * smaller. */
enum ppn_error host_memory(const char *root, struct host_memory *memory) PPN_CHECK;

/* The number of CPUs that this process may use (affinity), limited by the cgroup's quota. At least
 * 1. */
uint32_t host_cpus(const char *root);

struct host_disk {
    uint64_t total_bytes;
    uint64_t free_bytes; /* for an ordinary user */
};

/* The space of the file system that holds `path`, which must exist. Errors: NOT_FOUND, IO. */
enum ppn_error host_disk(const char *path, struct host_disk *disk) PPN_CHECK;

struct host_identity {
    char arch[PPN_ARCH_MAX + 1]; /* uname -m */
    char kernel[HOST_KERNEL_MAX + 1];
    char boot_id[HOST_BOOT_ID_MAX + 1]; /* "" if unknown */
    uint64_t uptime_seconds;
};

void host_identity(const char *root, struct host_identity *identity);

/* 1 minute load average per CPU, in thousandths. */
uint32_t host_load_per_mille(const char *root, uint32_t cpus);

/* Whether the lid is closed. False if /proc/acpi/button/lid shows no lid. It asks the firmware. */
bool host_lid_closed(const char *root);

/* The link that carries the default route: Wi-Fi, cable, or unknown (virtual, none). */
enum ppn_link host_link(const char *root);
/* The address of that link's card, or else of any card with a cable. Without one, `mac` stays as it is. */
void host_wired_mac(const char *root, uint8_t mac[static PPN_MAC_SIZE]);

/* Guesses the cloud provider from the firmware's data: "hetzner", "vps", ...; "" if the machine
 * does not seem rented. public_address: the machine has a public IPv4 address. */
void host_cloud(const char *root, bool public_address, char cloud[static PPN_CLOUD_MAX + 1]);

/* Fills arch, version, cpus, memory and disk totals and link of *profile; leaves the rest alone.
 * vm_path: where VMs are kept. */
void host_fill_profile(const char *root, const char *vm_path, struct ppn_profile *profile);

/* Fills memory_available_bytes, disk_free_bytes, load, ovmf and swtpm; leaves the rest alone. */
void host_fill_load(const char *root, const char *vm_path, struct ppn_load *load);
