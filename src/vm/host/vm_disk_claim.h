// SPDX-License-Identifier: ISC
#pragma once

/* Collects the present uses of a VM's disk, and asks the table in vm/core/vm_disk_use.h. Most uses
 * follow from the VM's state. Checks, repairs and scrubs claim theirs. Claims are not stored. */

#include "vm/core/vm_disk_use.h"

struct vm_instance;

vm_disk_uses vm_disk_present(const struct vm_instance *instance);
/* The same without LOG_CHANGE, for the write log itself, which derives that use from the others. */
vm_disk_uses vm_disk_present_beside_log(const struct vm_instance *instance);

struct vm_disk_answer vm_disk_ask(const struct vm_instance *instance, enum vm_disk_use use);
/* Whether the answer is GO. */
bool vm_disk_may(const struct vm_instance *instance, enum vm_disk_use use);

/* Returns true if the work may begin; it is then present until vm_disk_release. Otherwise call it
 * again later, or call vm_disk_release to give up: the claim stays while other work is yielding. */
bool vm_disk_claim(struct vm_instance *instance, enum vm_disk_use use);
/* Lets waiting work continue, which may launch QEMU at once. It does nothing without a claim. */
void vm_disk_release(struct vm_instance *instance, enum vm_disk_use use);
