// SPDX-License-Identifier: ISC
#pragma once

/* Gives a trash entry that shares its disk file (vm/host/state/vm_trash_link.h) a disk of its own. If
 * only the trash uses the file, the file is reverted to the entry's snapshot. That needs no space,
 * and other entries keep their links. Otherwise the snapshot is copied, while the replica or VM
 * continues to write.
 *
 * The link is removed last, so after a crash, a failure or a cancellation the entry is still
 * shared. Blocks that cannot be read become `lost` ranges in the entry's damage record. */

#include "vm/host/vm_host.h"
#include "vm/job/vm_script.h"

bool vm_trash_is_shared(const struct vm_host *host, const struct ppn_request_id *id);

/* `node` is this machine's name. `done` is called once, from the loop. Returns NULL if memory runs
 * out. */
struct vm_unsharing *vm_trash_unshare(struct vm_host *host, const struct ppn_request_id *id,
                                      const char *node, vm_done_fn *done, void *context);
/* The total is an upper bound, or 0 if nothing is being copied. */
void vm_unsharing_progress(const struct vm_unsharing *unsharing, uint64_t *done_bytes,
                           uint64_t *total_bytes);
/* Call it in or after `done`, or to cancel. NULL is allowed. */
void vm_unsharing_close(struct vm_unsharing *unsharing);
