// SPDX-License-Identifier: ISC
#pragma once

/* Finds the backups that have lost data, by walking their trees. It reads the content of only
 * those pieces that the order lists in "suspects".
 *
 * A backup is *dangling* while it refers to a blob that the repository lacks. It becomes whole again
 * if a later backup stores that blob, but restic refuses to prune meanwhile. A *write-off* ends this:
 * it replaces the snapshot with one in which each lost file or folder is an empty file. PPN stores
 * no empty files, so these still mark the gaps. */

#include "backup/restic/restic_reader.h"

/* Returns a new object with the first RESTIC_SHORT_ID digits of each damaged backup's id as a key,
 * and the most that the backup may have lost, in bytes, as its value. */
json_t *restic_survey(struct restic_reader *reader, bool *dangling);

/* Writes off all dangling snapshots of PPN. Each is forgotten only after its replacement is stored,
 * and a repeated write-off yields the same replacement. Load the reader again afterwards. */
void restic_write_off(struct restic_reader *reader);
