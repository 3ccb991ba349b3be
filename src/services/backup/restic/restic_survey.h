// SPDX-License-Identifier: ISC
#pragma once

/* Finds the backups that have lost data, by walking their trees. It reads the content of only
 * those pieces that the order lists in "suspects" or "mismatched".
 *
 * A backup is *dangling* while it refers to a blob that the repository does not have. It becomes
 * intact again if a later backup stores that blob, but restic refuses to prune meanwhile. A
 * *write-off* ends this: it replaces the snapshot with one in which each lost file or folder is an
 * empty file. PPN stores no empty files, so these still mark the gaps. */

#include "services/backup/restic/restic_reader.h"

/* Returns whether a backup is dangling, and sets these fields of the answer:
 *
 *   damaged      for the first RESTIC_SHORT_ID digits of an id: the most bytes that it may have lost
 *   dangling     the return value
 *   mismatched   its keys name the pieces whose intact blobs do not have the checksum in the name
 *   vms          for a VM's id: its highest sequence number, and the time of its last intact backup */
bool restic_survey(struct restic_reader *reader);

/* Writes off all dangling snapshots of PPN. Each is forgotten only after its replacement is stored,
 * and a repeated write-off yields the same replacement. Load the reader again afterwards. */
void restic_write_off(struct restic_reader *reader);
