// SPDX-License-Identifier: ISC
#pragma once

/* Asks guests that do not report it how full their disks are: a plain VM through its
 * qemu-guest-agent, and an app with an older runner by df over the VM's login. An app's agent is not
 * asked, because only the recipe knows which file system counts. */

#include "os/os_child.h"
#include "vm/qemu/vm_qmp_call.h"

struct vm_host;
struct vm_instance;

/* Part of an instance; starts as zeros. */
struct vm_disk_usage {
    struct ppn_instant ask_at; /* PPN_NEVER while a question is open */
    uint32_t failures;         /* in a row */
    struct vm_qmp_call ports;
    struct os_child *child;
};

/* Call it every few seconds. */
void vm_disk_usage_poll(struct vm_host *host);
/* Call it when the VM's QEMU has ended, or is no longer ours. */
void vm_disk_usage_forget(struct vm_instance *instance);
