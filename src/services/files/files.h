// SPDX-License-Identifier: ISC
#pragma once

/* Answers requests for the files in a backup or a snapshot (docs/internals/files.md). A node has
 * only one *reader*, a ppn-files process with one disk, because each needs a QEMU. Requests are
 * served in order.
 *
 *   closed --> describing (a backup only) --> unlocking --> open --> closed
 *
 * The reader closes for a request about another disk, after FILES_IDLE_S without a request, and
 * after a failure.
 *
 * Invariants:
 * 1. Nothing is written to the backup or the snapshot, and nothing is stored.
 * 2. Each request for an encrypted disk is checked, even if the reader has the disk open.
 * 3. If any byte is missing, the answer is cut off, and never ends as if it were complete.
 *
 *   what fails                          then
 *   a path, or a guest's file system    that request fails, and the reader stays
 *   the destination, snapshot or key    that request fails with the cause, and the reader closes
 *   ppn-files or its QEMU               the same; the next request starts another
 *   no byte moves for FILES_TIMEOUT_S  the same
 *   the asker leaves during a download  the reader closes, which is the only way to stop it
 *   a task holds the snapshot's VM      the reader closes once it is idle, and releases the disk
 *   the daemon                          all programs end with it */

#include "api/api_request.h"
#include "lib/model/vm_lock.h"
#include "node/pool/flows.h"
#include "services/backup/restic/restic_snapshot.h"
#include "services/files/reader/files_protocol.h"

enum { FILES_WAITING_MAX = 16, FILES_IDLE_S = 5 * 60, FILES_TIMEOUT_S = 15 * 60 };

struct node_files_order {
    struct ppn_node_id asker; /* the caller has checked that it may read this disk */
    struct files_request request;
    /* fail with the reason instead of waiting for a download or another disk */
    bool no_wait;
    /* for FILES_PUT_BACK: the lock of the receiving VM; only key_id is set */
    struct ppn_vm_lock into;
    /* Either a backup that this node can open, or a snapshot of a VM of this node. */
    char destination[RESTIC_LOCATION_MAX + 1], backup[RESTIC_ID_TEXT];
    struct ppn_request_id vm, snapshot;
};

/* Answers `request`, now or later. */
void node_files_serve(struct node_files *files, struct api_request *request,
                      const struct node_files_order *order);

/* `flows` must stay valid. Returns NULL if memory runs out. */
struct node_files *node_files_open(const struct node_flows *flows);
/* Call it before the backups and the tasks close. NULL is allowed. */
void node_files_close(struct node_files *files);
