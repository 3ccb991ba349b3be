// SPDX-License-Identifier: ISC
#pragma once

/* Asks guests that do not report their disk usage how full their disks are. A plain VM is asked
 * through its qemu-guest-agent, and an app with an older runner by running df over the VM's login.
 * An app's agent is not asked, because only the recipe knows which file system matters. */

struct vm_host;
struct vm_instance;

/* Call it every few seconds. */
void vm_disk_usage_poll(struct vm_host *host);
/* Call it when the VM's QEMU has ended, or is no longer ours. */
void vm_disk_usage_forget(struct vm_instance *instance);
