// SPDX-License-Identifier: ISC
#pragma once

/* Derives the current uses of a VM's disk from the VM's state, and consults the table in
 * vm_disk_use.h. */

#include "vm/core/vm_disk_use.h"

struct vm_instance;

vm_disk_uses vm_disk_present(const struct vm_instance *instance);
/* The same without LOG_CHANGE, for the write log itself, which derives that use from the others. */
vm_disk_uses vm_disk_present_beside_log(const struct vm_instance *instance);

struct vm_disk_answer vm_disk_ask(const struct vm_instance *instance, enum vm_disk_use use);
/* Whether the answer is GO. */
bool vm_disk_may(const struct vm_instance *instance, enum vm_disk_use use);
