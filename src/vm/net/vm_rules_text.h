// SPDX-License-Identifier: ISC
#pragma once

/* Helpers for the files that write the firewall rules of VMs. Pure. */

#include "lib/base/slice.h"
#include "vm/net/vm_tap.h"

#define TAPS "\"" VM_TAP_PREFIX "*\""

#define TO_GATEWAY4 "iifname . ip daddr @gateways4"
#define TO_GATEWAY6 "iifname " TAPS " ip6 daddr fe80::1"

/* The table of services/devices/pcs/rules.h gives this mark to each packet between a device and an
 * office PC that it allows, and clears the mark after the other tables have accepted it. */
#define OFFICE_PC_MARK "0x70706e02"

/* The mask clears the guest bit, so one element matches a machine and its guests. */
#define MACHINE6 "& fffe:ffff:ffff:ffff:ffff:ffff::"
#define MACHINE4 "& 255.255.255.0"

enum { VM_RULES_PIECE_MAX = 512 }; /* the text of one call, including the final NUL */

void vm_rules_add(struct ppn_writer *text, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
