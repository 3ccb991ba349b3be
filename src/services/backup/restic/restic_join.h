// SPDX-License-Identifier: ISC
#pragma once

/* Builds a snapshot from a parent and from *batch snapshots*, which contain only the changed pieces.
 * restic needs about 40 microseconds for each placeholder in every run, so its runs would otherwise
 * become slower as a VM grows. The result is an ordinary snapshot, with the same files as one that
 * restic makes from placeholders.
 *
 * A join writes a few trees, then an index for them, and then the snapshot. It holds no restic lock
 * meanwhile, so another machine may prune. Afterwards it therefore waits for a lock, and checks that no
 * pack or index has vanished. From then on, the snapshot itself protects its data.
 *
 * Invariants:
 * 1. The snapshot has exactly the given pieces, and each of their blobs is in an indexed pack.
 * 2. The snapshot is never complete. Only `restic tag` makes it so.
 *
 *   what fails                           then
 *   a listing, a file, or a test write   there is no join, and restic gets placeholders
 *   a pack is missing or damaged         it is reported; a damaged one also fails an open join. On a
 *                                        server, only the trees are read; a verification finds the rest
 *   the parent has lost a needed piece   STALE, as if restic had failed on its placeholder
 *   a write, or the process              the parent stays the newest snapshot to continue from; a
 *                                        later sweep and prune remove the rest
 *   a prune between the batches          the join checks every piece again
 *   a prune during the join              CONFLICT, and the join forgets its snapshot */

#include "services/backup/restic/restic_order.h"
#include "services/backup/restic/restic_pieces.h"

struct restic_join;

/* Adds the parent's pieces to `pieces`, which must outlive the join. Call it in the work folder.
 * Returns NULL if no join is possible; the job has then not failed, but `pieces` may have changed. */
struct restic_join *restic_join_open(struct restic_job *job, const struct restic_snapshot *parent,
                                     struct restic_pieces *pieces);
void restic_join_free(struct restic_join *join);

/* `id` may be abbreviated. Each batch must have the folder "disk". */
void restic_join_add(struct restic_join *join, const char *id);
/* Stores a snapshot with the tags of `snapshot`, and returns its id. It has the current `pieces`, and
 * the other files of the last batch, such as the manifest. Call it in the work folder. */
enum ppn_error restic_join_store(struct restic_join *join, const struct restic_snapshot *snapshot,
                                 char id[static RESTIC_ID_TEXT]) PPN_CHECK;
