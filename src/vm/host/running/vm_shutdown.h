// SPDX-License-Identifier: ISC
#pragma once

/* Asks a guest to shut down, with the power button. Windows may ignore the button, so after two
 * minutes its qemu-guest-agent is asked as well. The agent comes second, because it closes programs
 * without letting them save. */

struct vm_instance;

/* The core repeats this until the guest is off. Only one request to the agent runs at a time. */
void vm_shutdown_ask(struct vm_instance *instance);
/* Call it when the VM's QEMU has ended, or is no longer ours. */
void vm_shutdown_forget(struct vm_instance *instance);
