// SPDX-License-Identifier: ISC
#pragma once

/* Finds the features that PPN needs from the operating system and that this machine does not
 * have. */

#include <stdint.h>

enum { HOST_PROGRAMS = 5 };

struct host_program {
    const char *program, *package;
    const char *purpose; /* completes "cannot ..." */
};

struct host_prerequisites {
    uint32_t missing_count;
    struct host_program missing[HOST_PROGRAMS];
    bool no_ovmf, no_swtpm, no_wireguard, no_tun, no_ipv6;
    /* a PPN interface to which a network manager has added routes, or "" */
    char taken_interface[16];
};

/* The image of PPN OS has all programs and modules, so `on_os` leaves those out. */
struct host_prerequisites host_prerequisites(bool on_os);
bool host_runs_vms(void);

struct host_clock {
    /* nothing synchronizes the clock; the daemon cannot see this from its sandbox */
    bool unsynced;
    bool has_service; /* a time service is installed, which timedatectl can switch on */
};

struct host_clock host_clock(void);
