// SPDX-License-Identifier: ISC
#pragma once

/* Keeps thin VMs within their reservations (lib/model/thin.h).
 *
 * The QEMU of a thin VM has a file size limit, RLIMIT_FSIZE. The kernel fails a write beyond it, and
 * QEMU then pauses the guest and keeps the write to repeat it. The daemon only moves the limit:
 *
 *   running --the headroom shrinks--> limit raised, if unreserved space is left
 *   running --a write reaches the limit--> paused --a step of space is free--> running
 *
 * Invariant: the space between the disk's data and its limit is reserved for this VM.
 *
 *   what happens                      then
 *   the guest outruns the daemon      it pauses until the limit has been raised
 *   ppn-node dies                     the limit stays; the next daemon reads it from /proc
 *   another program fills the disk    the headroom is withdrawn
 *   prlimit fails                     the old limit stays, and it is tried again
 *   a round's scratch file is full    the round gives way, and the guest resumes
 *   the disk fails                    the write is repeated once, and then reported as a disk error
 *
 * The limit applies to each file separately. During a move it is therefore lowered by the length of
 * the frozen layers, so that it bounds the top overlay. Overlays count as length but not as used
 * space, which sets aside the space to merge them. A VM that is not thin gets such a limit too, once
 * its overlay could otherwise take another VM's reservation. */

#include <stdint.h>

#include "vm/host/space/vm_reservation.h"

struct vm_event;
struct vm_host;
struct vm_instance;
struct vm_script;

/* The work of the timer host->thin: moves the limits, and calls `resume` for each paused VM that has space again. */
void vm_thin_reconcile(struct vm_host *host, void (*resume)(struct vm_instance *instance));
/* Reviews all limits soon. Call it when a VM's process or config has changed. */
void vm_thin_review(struct vm_host *host);
/* Measures the disk. If it is thin, a large change is published. */
void vm_thin_measure(struct vm_instance *instance);
/* The limit for a QEMU that is about to start, or 0 for none. */
uint64_t vm_thin_launch_limit(struct vm_instance *instance);
/* Call it when the VM's process has ended. */
void vm_thin_forget(struct vm_instance *instance);
/* Rewrites the event of a pause if the limit may be its cause. */
void vm_thin_explain_pause(struct vm_instance *instance, struct vm_event *event);
/* Whether rounds must give way to a paused guest. Their scratch files have the same limit as the
 * disk, and can reach it first if the guest zeroes data of its base image. */
bool vm_thin_excludes_rounds(const struct vm_instance *instance);

/* ---- for moves ---- */

/* The length of the overlays together. */
uint64_t vm_overlay_bytes(const struct vm_instance *instance);
/* Lets QEMU write anywhere in the lower layers, and add some tables, until vm_thin_restore. Call it
 * until it returns true. The limit does not bound the overlay meanwhile. */
bool vm_thin_lift(struct vm_instance *instance);
void vm_thin_restore(struct vm_instance *instance);
/* The space that QEMU can count on for its tables and dirty bitmaps while the limit is lifted. */
uint64_t vm_thin_table_bytes(const struct vm_instance *instance);
/* Pauses the guest as a full disk would, through the script's connection. It is not resumed
 * automatically until vm_thin_release. Each call sends a command to QEMU. */
void vm_thin_hold(struct vm_instance *instance, struct vm_script *script);
void vm_thin_release(struct vm_instance *instance);
/* Whether the guest has written all that it may. */
bool vm_thin_is_exhausted(const struct vm_instance *instance);
/* Lets the disk grow by this much from now on, however full the machine is. 0 withdraws the
 * grant. */
void vm_thin_grant(struct vm_instance *instance, uint64_t bytes);
