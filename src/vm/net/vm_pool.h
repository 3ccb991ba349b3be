// SPDX-License-Identifier: ISC
#pragma once

/* Facts about the pool for the network of VMs: which addresses belong to which machines, and which
 * VMs share a group. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/os/os_net.h"
#include "vm/net/vm_address.h"

/* A VM of this machine and another VM of its group, here or elsewhere. */
struct vm_pair {
    struct vm_block guest, other; /* their addresses; IPv4 zero: none */
};

/* Each VM here needs one pair for each other VM of its group. Pairs beyond this limit cannot reach
 * each other. */
enum { VM_PAIRS_MAX = 4096 };
enum { VM_DEVICES_MAX = 256 };
/* A person's device needs one pair for each VM that it reaches. Those beyond get no packet. */
enum { VM_GRANTS_MAX = 768 };

/* Guests of the whole pool whose number does not fit their group. Of more, some in the default
 * group are not reached. */
enum { VM_REGROUPED_MAX = 2048 };

enum { VM_CROSSINGS_MAX = 4096 };

/* The guests whose block misleads about their place: they moved between a rented machine and one of
 * the owner's, or the machine of their block is revoked. */
struct vm_crossings {
    bool overflow; /* there are more: no guest of another machine is trusted */
    uint32_t count;
    struct vm_crossing {
        struct vm_block guest;
        bool trusted; /* it is on one of the owner's machines */
    } list[VM_CROSSINGS_MAX];
};

struct vm_pool {
    char mesh[OS_INTERFACE_NAME_MAX + 1]; /* the interface; "": guests reach no other machine */
    uint8_t range4[16];                   /* all IPv4 addresses of guests: the first one */
    uint8_t range4_bits;                  /* of its prefix, up to 32 */
    uint8_t network6[16];                 /* all IPv6 addresses of guests: a /48 */
    struct vm_block own;                  /* of this machine */
    bool lent[VM_NUMBER_LAST + 1]; /* numbers of its addresses that a VM took to another machine */
    bool rented;                   /* this machine is rented: its guests reach nobody in the pool */
    uint32_t machine_count;
    const struct vm_block *machines; /* all machines that are not rented, perhaps this one too */
    /* All devices of the pool. They reach the VMs here unless this machine is rented. */
    uint32_t device_count;
    struct vm_block devices[VM_DEVICES_MAX];
    bool carries_devices; /* the tunnel of a device ends here */
    bool sees_page[VM_DEVICES_MAX]; /* by index: it ends here, and has a right */
    bool personal[VM_DEVICES_MAX];  /* by index: it is a person's, and reaches only her VMs */
};
