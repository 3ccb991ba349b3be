// SPDX-License-Identifier: ISC
#pragma once

/* Runs vm/core/vm_balloon.h and vm/core/vm_shares.h for the guests that have a minimum: it measures
 * their QEMUs, sets their balloons and control groups, and pauses those that exceed their share.
 * Everything is derived from the records again after each connection to QEMU, so a restart of the
 * daemon or a live move needs no steps of its own. It has no timer while no such guest runs. */

#include <stdint.h>

struct vm_host;
struct vm_instance;

/* `proceed` carries out the pending updates of an instance. */
void vm_balloons_open(struct vm_host *host, void (*proceed)(struct vm_instance *instance));
void vm_balloons_close(struct vm_host *host);

/* Call it when the instance has a new connection to QEMU. */
void vm_balloon_connected(struct vm_instance *instance);
/* Call it when the guest has reset itself. */
void vm_balloon_guest_reset(struct vm_instance *instance);
/* Call it before the instance forgets its process. */
void vm_balloon_forget(struct vm_instance *instance);

/* Whether a VM that is off may start by shrinking itself or others, and does not fit otherwise. */
bool vm_balloons_would_help(const struct vm_instance *instance);
/* Does that for a waiting VM. Returns true if it is worth waiting for. */
bool vm_balloons_make_space(struct vm_instance *waiting);
/* Whether all shares are on the disk and in the control groups. Otherwise a later daemon could let
 * a guest grow into memory that another VM has been given, or that memory may still hold cache. */
bool vm_balloons_settled(const struct vm_host *host);
/* Whether a VM that is off has to wait for guests to shrink, or to finish doing so. */
bool vm_balloons_delay_start(const struct vm_instance *instance);

/* The parts of vm_host_usage's memory that guests do not need. */
struct vm_balloon_savings {
    uint64_t returned_bytes;   /* by the guests that run */
    uint64_t possible_bytes;   /* by all VMs, if a failover needs it; includes the above */
    uint64_t returnable_bytes; /* what shrinking would add to MemAvailable */
};
struct vm_balloon_savings vm_balloons_savings(const struct vm_host *host);
