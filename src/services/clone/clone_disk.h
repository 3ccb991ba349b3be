// SPDX-License-Identifier: ISC
#pragma once

/* The disk of a VM that is imported from raw bytes. It starts empty, and receives the data in
 * consecutive windows. Each window is held in memory, and written by a confined qemu-img. So
 * nothing is staged on disk, and no plaintext of an encrypted VM reaches a file.
 *
 * Invariants: windows arrive in ascending order, and a gap between them reads as zeros. The disk is
 * durable below `filled`, which is stored beside it. A window that a crash interrupts is written
 * again. */

#include "node/pool/flows.h"
#include "vm/arrival/vm_arrival.h"

struct node_clone_disk;

/* Creates the empty disk and the TPM in the arrival's folder, unless an earlier daemon did. For
 * this function and the next, `done` is called once, from the loop, and may close the disk. Returns
 * NULL if memory runs out. */
struct node_clone_disk *node_clone_disk_open(const struct node_flows *flows,
                                             const struct vm_arrival *arrival, vm_done_fn *done,
                                             void *context);
/* Writes the complete sectors of the file `window` at `offset`, which must be a multiple of a
 * sector and at least `filled`. The file must stay open until `done`. Fails with NO_SPACE if it
 * would use the disk's reserve. */
void node_clone_disk_write(struct node_clone_disk *disk, int window, uint64_t offset,
                           vm_done_fn *done, void *context);
uint64_t node_clone_disk_filled(const struct node_clone_disk *disk);
/* `done` is not called afterwards. NULL is allowed. */
void node_clone_disk_close(struct node_clone_disk *disk);
