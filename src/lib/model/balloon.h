// SPDX-License-Identifier: ISC
#pragma once

/* What the pool knows about a guest with --min-memory, and how much memory a failover may count on.
 * vm/core/vm_balloon.h decides these values. All sizes are guest memory, without QEMU's overhead. */

#include <stdbool.h>
#include <stdint.h>

struct ppn_vm_config;
struct ppn_vm_status;

/* Whether the guest can shrink to its minimum. The numbers are sent: a new one goes to the end. */
enum ppn_balloon_state {
    PPN_BALLOON_OFF, /* it has no minimum below its size */
    PPN_BALLOON_UNTESTED,
    PPN_BALLOON_NEEDS_RESTART, /* its QEMU was started without a minimum */
    PPN_BALLOON_NO_DRIVER,
    PPN_BALLOON_REFUSED, /* it was asked, and the memory did not return */
    PPN_BALLOON_IN_USE,  /* its programs use more than the minimum */
    PPN_BALLOON_READY
};

struct ppn_balloon_status {
    uint64_t share_bytes;      /* the most that the guest may use now; 0: its full size */
    uint64_t boot_bytes;       /* what it uses in a boot before it can shrink; 0: unknown */
    uint64_t returnable_bytes; /* roughly what it occupies above its minimum; not stored */
    enum ppn_balloon_state state;
    bool enabled;  /* its QEMU was started with a minimum, and so has deflate-on-oom */
    bool exceeded; /* it used more than its share, and must stay paused until it gets more */
};

/* The part of its size that the guest does not have now. */
uint64_t ppn_balloon_returned_bytes(const struct ppn_vm_config *config,
                                    const struct ppn_vm_status *status);
/* The part of its size that the guest has shown it can boot without. */
uint64_t ppn_balloon_boot_saving_bytes(const struct ppn_vm_config *config,
                                       const struct ppn_vm_status *status);
/* The part of its reservation that a failover to its machine could have. */
uint64_t ppn_balloon_saving_bytes(const struct ppn_vm_config *config,
                                  const struct ppn_vm_status *status);

/* Completes a sentence that begins with the VM's name, such as "has no balloon driver". */
const char *ppn_balloon_text(enum ppn_balloon_state state);
