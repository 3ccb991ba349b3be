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

/* Who serves an app's HTTPS. The values are sent to other nodes, so add new ones at the end. */
enum ppn_https_server {
    PPN_HTTPS_UNKNOWN, /* there is no report, or the runner does not know internal domains */
    PPN_HTTPS_APP,     /* the app itself, or nobody */
    PPN_HTTPS_RUNNER   /* the runner's web server, which also gets the certificates */
};

extern const char *const ppn_https_server_words[];

enum { PPN_ACME_ACCOUNT_MAX = 127 };

struct ppn_https_status {
    enum ppn_https_server server;
    bool internal; /* its last domain was internal; a restored VM knows this only from its disk */
    char account[PPN_ACME_ACCOUNT_MAX + 1]; /* a URL at the certificate authority, or "" */
};

/* The URL goes into a DNS record that users copy, so only a plain one is accepted. */
bool ppn_acme_account_valid(const char *url);

struct ppn_guest_report {
    struct ppn_disk_usage usage;
    bool grows_live;   /* the guest uses a larger disk without a restart */
    bool ignores_sync; /* the VM is an app whose recipe does not read PPN_SYNC */
    struct ppn_lan_status lan;
    struct ppn_https_status https;
    enum ppn_outbound_state outbound;
    struct ppn_app_problem problems[PPN_APP_PROBLEMS_MAX];
};
