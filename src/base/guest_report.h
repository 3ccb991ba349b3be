// SPDX-License-Identifier: ISC
#pragma once

/* What is known of a running guest beyond its health. Every member gets it, and none stores it.
 * All zeros: nothing is known. */

#include <stdbool.h>
#include <stdint.h>

enum { PPN_APP_PROBLEMS_MAX = 3, PPN_APP_CODE_MAX = 23, PPN_APP_PROBLEM_TEXT_MAX = 159 };

/* Of an app's data, or of the fullest file system that a guest agent names. */
struct ppn_disk_usage {
    uint64_t used_bytes, total_bytes;
};

/* The guest chooses the code and the text. */
struct ppn_app_problem {
    char code[PPN_APP_CODE_MAX + 1]; /* "": none */
    bool error;                      /* else a warning */
    char text[PPN_APP_PROBLEM_TEXT_MAX + 1];
};

/* The numbers are sent: a new one goes to the end. */
enum ppn_lan_state {
    PPN_LAN_UNKNOWN,      /* it has no card in the LAN, does not run, or has just started */
    PPN_LAN_OK,
    PPN_LAN_DISCONNECTED, /* its machine cannot connect the card */
    PPN_LAN_NO_ADDRESS,
    PPN_LAN_UNREACHABLE /* it has an address, but the LAN does not reach it there */
};

struct ppn_lan_status {
    enum ppn_lan_state state;
    uint8_t address[4];
};

struct ppn_guest_report {
    struct ppn_disk_usage usage;
    struct ppn_lan_status lan;
    struct ppn_app_problem problems[PPN_APP_PROBLEMS_MAX];
};
