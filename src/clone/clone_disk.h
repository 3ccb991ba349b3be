// SPDX-License-Identifier: ISC
#pragma once

/* The disk of a VM that is imported from raw bytes. It begins empty, and gets one window of bytes
 * after the other. A window lies in memory, and a confined qemu-img writes it. So nothing is staged,
 * and nothing of an encrypted VM reaches a file in clear.
 *
 * Invariants: windows come in rising order, and a gap between them is zeros. The disk is durable
 * below `filled`, which is stored beside it. A window that a crash interrupts is written again. */

#include "node/pool/flows.h"
#include "vm/arrival/vm_arrival.h"

struct node_clone_disk;

/* Makes the empty disk and the TPM in the arrival's folder, unless an earlier daemon did. In both
 * functions `done` comes once, from the loop, and may close the disk. NULL: out of memory. */
struct node_clone_disk *node_clone_disk_open(const struct node_flows *flows,
                                             const struct vm_arrival *arrival, vm_done_fn *done,
                                             void *context);
/* Writes the whole sectors of the file `window` at `offset`, a multiple of a sector at or above
 * `filled`. The file must stay open until `done`. NO_SPACE: it would take the disk's reserve. */
void node_clone_disk_write(struct node_clone_disk *disk, int window, uint64_t offset,
                           vm_done_fn *done, void *context);
uint64_t node_clone_disk_filled(const struct node_clone_disk *disk);
/* `done` is not called afterwards. NULL is allowed. */
void node_clone_disk_close(struct node_clone_disk *disk);
