// SPDX-License-Identifier: ISC
#pragma once

/* Checks objects, and repairs the damaged ones.
 *
 *   check   read the object; if it is damaged, read it again
 *           replace it with an intact copy, from restic's cache or by correcting one bit; or else
 *           copy a pack's intact blobs into a new pack
 *   commit  quarantine damaged snapshot and index files, rebuild the index, quarantine the damaged
 *           packs, and rebuild it again; then check the packs that are new in the index
 *
 * Afterwards exactly the lost blobs are missing from the index, so the next backup stores them
 * again.
 *
 * Invariants:
 * 1. Nothing is deleted, and a pack is quarantined only after its intact blobs are in another pack.
 * 2. Only damage that two reads agree on is repaired, since the cable or the memory may be at fault.
 * 3. All suspects are checked before a rebuild, which would drop a truncated pack as a whole.
 *
 *   what fails                        then
 *   a read, except by a bad sector    the job fails, and nothing is called damaged
 *   a write                           repairs stop, but the job still reports the affected backups
 *   the key may not delete            intact copies and unindexed packs are added; other damage is
 *                                     only reported
 *   an inode or a folder              likewise, since restic cannot index what it cannot list
 *   the process, before quarantining  the pack is found again; a prune removes duplicate blobs
 *   the process, afterwards           the index names a missing pack, and the next job rebuilds it */

#include "services/backup/restic/restic_reader.h"

struct restic_repair {
    struct restic_reader reader;
    uint64_t read_bytes;     /* the size of the objects that were checked */
    uint32_t damaged_files;  /* found by this job, including missing ones */
    uint32_t lost_snapshots; /* backups that can no longer be listed */
    bool stale_index;
    struct ppn_failure obstacle; /* why the repository cannot be changed */
};

void restic_repair_check(struct restic_repair *repair, struct restic_object *object);
/* Checks the objects whose full or abbreviated ids are the keys of `names`. If there are
 * RESTIC_SUSPECTS_MAX names, they are left to a full pass. */
void restic_repair_check_named(struct restic_repair *repair, const json_t *names);
/* Checks all suspects, and commits. Returns true if it has loaded the reader again. */
bool restic_repair_settle(struct restic_repair *repair);
/* Returns false, and sets the obstacle, if the key may not delete. */
bool restic_repair_may_delete(struct restic_repair *repair);

enum ppn_error restic_rebuild_index(struct restic_job *job) PPN_CHECK;
/* Stores the pack unless it is empty, and empties it. `id` gets its name, and may be NULL. */
enum ppn_error restic_pack_store(const struct restic_reader *reader, struct restic_pack *pack,
                                 struct ppn_hash *id) PPN_CHECK;
