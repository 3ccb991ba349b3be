// SPDX-License-Identifier: ISC
#pragma once

/* Overwrites the unencrypted replica of a VM that has since been encrypted. The files wait in a
 * folder beside the replicas, so that the work continues after a restart. */

#include "lib/base/error.h"
#include "vm/qemu/vm_image.h"

struct vm_replicas;

/* Makes a new name for such a folder, beside the replica's `directory`. */
void vm_shred_name(const char *directory, char path[static VM_PATH_MAX + 1]);
/* Overwrites and deletes all such folders, in the background. */
void vm_shred_soon(struct vm_replicas *replicas);
void vm_shred_close(struct vm_replicas *replicas);
