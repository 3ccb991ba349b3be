// SPDX-License-Identifier: ISC
#pragma once

/* What is known of a running guest beyond its health. It is in the list of VMs that members
 * exchange, and not in the VM's record. All zeros means that nothing is known. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/firewall.h"

enum { PPN_APP_PROBLEMS_MAX = 3, PPN_APP_CODE_MAX = 23, PPN_APP_PROBLEM_TEXT_MAX = 159 };

/* The usage of an app's data disk, or of the fullest file system that the guest agent reports. */
struct ppn_disk_usage {
    uint64_t used_bytes, total_bytes;
};

enum { PPN_DISK_WARNING_PERCENT = 80 };
enum ppn_disk_level { PPN_DISK_FINE, PPN_DISK_NEARLY_FULL, PPN_DISK_FULL };
#define PPN_DISK_USAGE_MAX ((uint64_t)1 << 52)

/* Rounded down, and at most 100; 0 if the usage is not known. */
unsigned ppn_disk_percent(struct ppn_disk_usage usage);
enum ppn_disk_level ppn_disk_level(struct ppn_disk_usage usage);

/* The guest chooses the code and the text. */
struct ppn_app_problem {
    char code[PPN_APP_CODE_MAX + 1]; /* "" if there is no problem */
    bool error;                      /* false for a warning */
    char text[PPN_APP_PROBLEM_TEXT_MAX + 1];
};

/* The values are sent to other nodes, so add new ones at the end. */
enum ppn_lan_state {
    PPN_LAN_UNKNOWN, /* the VM has no LAN interface, is not running, or has just started */
    PPN_LAN_OK,
    PPN_LAN_DISCONNECTED, /* the VM's machine cannot connect the interface */
    PPN_LAN_NO_ADDRESS,
    PPN_LAN_UNREACHABLE /* the guest has an address, but is not reachable at it from the LAN */
};

extern const char *const ppn_lan_state_words[];

struct ppn_lan_status {
    enum ppn_lan_state state;
    uint8_t address[4];
};

struct ppn_guest_report {
    struct ppn_disk_usage usage;
    bool grows_live;   /* the guest uses a larger disk without a restart */
    bool ignores_sync; /* the VM is an app whose recipe does not read PPN_SYNC */
    struct ppn_lan_status lan;
    enum ppn_outbound_state outbound;
    struct ppn_app_problem problems[PPN_APP_PROBLEMS_MAX];
};
