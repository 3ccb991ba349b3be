// SPDX-License-Identifier: ISC
#pragma once

/* Decides when the waiting VMs of this machine may start after the daemon has started. They wait
 * for the log and the ownership records of another member, which may say that a VM was removed or
 * taken by force. The wait ends a few seconds after the machine has a network address, and after a
 * minute at the latest. A move needs no wait: its release is on this disk. VMs with KVM also wait
 * for the KVM probe. */

#include <stdbool.h>

#include "lib/base/error.h"

struct node_autostart;
struct node_own_vms;
struct node_pool;

struct node_autostart_config {
    const struct node_pool *pool;
    struct node_own_vms *own_vms;
    void *context;
    bool (*is_informed)(void *context); /* node_log_latest and node_ownership_synced */
};

enum ppn_error node_autostart_open(const struct node_autostart_config *config,
                                   struct node_autostart **out,
                                   struct ppn_failure *failure) PPN_CHECK;
/* `cpu` is the CPU model for QEMU; it is copied. A later probe may call this again. */
void node_autostart_kvm_probed(struct node_autostart *autostart, const char *cpu);
/* NULL is allowed. */
void node_autostart_close(struct node_autostart *autostart);
