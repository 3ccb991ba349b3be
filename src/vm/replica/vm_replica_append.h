// SPDX-License-Identifier: ISC
#pragma once

/* Lets a slice's new range go straight into the disk of a PARTIAL replica, so that it is written
 * once and never read. ppn-stream stores the data behind the end of disk.qcow2, in the *tail*
 * (vm/stream/vm_stream_append.h), and computes its checksums. The changes to earlier slices still
 * arrive in in.qcow2, and pass through the journal.
 *
 *            begin                 apply: unsettle            link; open the journal
 *   SETTLED -------> APPENDING ---------------------> LINKING -----------------------> `commit`
 *      ^ ^    trim       |                               |
 *      | +---------------+                               | a crash or a failure
 *      +---------- repair, compute the missing checksums +
 *
 * Invariants:
 * - Only a PARTIAL replica without snapshots has a tail, so no complete replica is ever at risk.
 * - APPENDING: `tail_offset` is stored before the file grows. No qcow2 table names the tail, so the
 *   replica still equals its point. The stamp leaves out the disk.
 * - LINKING is a state that every release can recover from: the journal `snapshots`, which repairs
 *   the reference counts, a point that no source has, missing checksums, and a `filled_bytes` that
 *   includes the slice. The resync that follows is therefore correct however far the link got.
 * - The tail is durable before LINKING is stored, LINKING before a checksum is cleared, the cleared
 *   checksums before a table changes, and the tables before the journal names the new point.
 * - The replica becomes complete only after `qemu-img check` has passed its tables.
 *
 *   what happens                          then
 *   the connection breaks                 the stream continues from its last whole cluster
 *   the round fails, or the disk is       the tail is trimmed, and the slice is sent again
 *     full, while APPENDING
 *   a crash while APPENDING               the same; a scrub follows, as after a replayed journal
 *   a crash or a full disk while LINKING  the earlier slices are read once, and a resync sends what
 *                                         the link had not reached
 *   a crash after that                    the journal is replayed, as for any increment
 *   a rollback to 0.6.0 while APPENDING   it ignores `tail_offset`, scrubs the replica because of
 *                                         the stamp, and reuses the tail as free clusters
 *   the disk was resized since the last   the whole slice passes through the journal
 *     slice
 *   the disk's tables are damaged         the replica is DAMAGED, and a full increment replaces it
 *
 * The stream and the messages are the same as for any increment, so the source may be any release. */

#include "vm/job/vm_script.h"
#include "vm/replica/vm_replica_types.h"
#include "vm/stream/vm_stream_job.h"

/* Whether vm_replica_begin_append is worth calling. */
bool vm_replica_can_append(const struct vm_replica *replica);
/* Gives up a tail that was not applied. Maintenance then frees its space. */
void vm_replica_end_append(struct vm_replica *replica);

/* Describes where ppn-stream puts a full increment's checksums, or a later slice's new range.
 * CONFLICT means that the replica no longer has the tail that it began, and NOT_FOUND that the base
 * image is missing. */
enum ppn_error vm_replica_describe_full(const struct vm_replica *replica,
                                        const struct ppn_hash *image, struct vm_stream_fresh *fresh,
                                        struct ppn_failure *failure) PPN_CHECK;
enum ppn_error vm_replica_describe_tail(const struct vm_replica *replica,
                                        struct vm_stream_fresh *fresh,
                                        struct ppn_failure *failure) PPN_CHECK;

/* ---- for this folder ---- */

extern vm_script_step *const vm_replica_beginning_append[];
/* Removes the tail, unless a stream is still using it. */
void vm_replica_step_trim(struct vm_script *script);
/* Links the increment's tail, if it has one, and checks the disk's tables before the last slice. The
 * caller must open the journal next. */
void vm_replica_step_link(struct vm_script *script);
