// SPDX-License-Identifier: ISC
#pragma once

/* Grows the container (vm_luks.h) of a guest that runs. It needs no key.
 *
 * QEMU lets nobody resize the file of a qcow2 that is open, and the LUKS volume is such a file. So
 * the guest is paused, its device is plugged into an empty block node, the gap, and the inner qcow2
 * is closed while the volume grows.
 *
 *   add the gap -> stop -> unplug -> flush -> close -> grow the volume -> open -> plug in
 *               -> grow the disk -> cont -> delete the gap
 *
 * Invariants:
 * - While the gap exists, the work is unfinished, and it can be begun again from any point.
 * - The inner qcow2 is closed only after its tables were written without an error.
 * - The gap takes no write: if the guest resumes too early, QEMU pauses it and keeps the write.
 *
 *   what fails            then
 *   a step                the guest gets its disk back, with the old size, and goes on
 *   opening, plugging in  the guest stays paused; its files are whole for the next start
 *   ppn-node              the next one finds the gap, and begins again
 *   QEMU or the power     the volume may be larger than needed, which does no harm */

#include "vm/disk/vm_luks.h"

/* What query-named-block-nodes says. A size is 0 if there is no such node. */
struct vm_luks_nodes {
    uint64_t file_bytes, volume_bytes, disk_bytes;
    bool gap;
};
struct vm_luks_nodes vm_luks_nodes(const json_t *nodes);

struct vm_luks_live_config {
    struct os_loop *loop;
    struct vm_qmp *qmp;
    struct vm_luks_nodes nodes;          /* as they are now */
    uint64_t disk_bytes, file_bytes;     /* to grow to; nothing shrinks */
    bool (*may_continue)(void *context); /* false: the guest stays paused */
    vm_done_fn *done;                    /* CLOSED: the connection ended, at any step */
    void *context;
};

struct vm_luks_live;

/* NULL: out of memory. Else `done` follows once, from the loop, and ends it. */
struct vm_luks_live *vm_luks_live_grow(const struct vm_luks_live_config *config);
/* Stops at once, as if ppn-node had died; `done` is not called. NULL is allowed. */
void vm_luks_live_abandon(struct vm_luks_live *live);
