// SPDX-License-Identifier: ISC
#pragma once

/* Verifies and repairs every backup destination, whether or not a schedule uses it. The *verifier* of
 * a destination is the live machine with the lowest id that can open it and has the feature.
 *
 *   intact   -> damaged      a verification finds damage, and repairs the repository
 *   damaged  -> intact       the next backup stores the lost data again, as a survey then confirms
 *   damaged  -> written off  after a week; the backups keep their gaps, and prunes resume
 *
 * From the first sign of damage until its survey, the destination is suspect (suspicion.h).
 * services/backup/core/backup_verify.h decides what is due, verify_task.c runs it in slices, and
 * services/backup/restic/restic_repair.h has the rules of a repair.
 *
 * Invariants:
 * 1. The record of a destination only guides the work. If it is lost, reading starts over from the
 *    first object.
 * 2. The position advances only after the damage before it is repaired, or recorded as pending.
 * 3. No slice begins while this machine makes a backup, unless that backup is waiting for it.
 * 4. A pack that enters the index is read, or else the destination stays suspect.
 *
 *   what fails                      then
 *   the destination is unplugged    scheduled work waits silently, and tries again every hour
 *   the daemon or the power         the task repeats its slice
 *   a read, or a repair             a problem is raised, and the work is tried again every day
 *   the verifier                    the next machine continues from the record; a folder waits */

#include "services/backup/retention/retention.h"

/* Sets backups->verifier, and registers the kind of task. Returns false if memory runs out. */
bool node_verifier_open(struct node_backups *backups, struct node_report *report,
                        struct retention_history history);
void node_verifier_close(struct node_backups *backups);

/* Finds the destination's verifier. */
enum ppn_error node_verifier_of(const struct node_pool *pool, const struct restic_repository *repo,
                                struct ppn_node_id *verifier,
                                struct ppn_failure *failure) PPN_CHECK;
