// SPDX-License-Identifier: ISC
#pragma once

/* Sets the clock of a guest that runs qemu-guest-agent after a pause, since QEMU resumes with the
 * time at which it paused. ppn-freeze talks to the agent. A guest without an agent relies on the
 * script in its seed (vm_seed.c), or on NTP. */

struct vm_host;
struct vm_instance;

/* Call it when a paused guest runs again. */
void vm_clock_resumed(struct vm_instance *instance);
/* Call it every few seconds. It retries, and notices when the machine has slept. */
void vm_clocks_reconcile(struct vm_host *host);
/* Call it when the VM's QEMU has ended, or is no longer ours. */
void vm_clock_forget(struct vm_instance *instance);
