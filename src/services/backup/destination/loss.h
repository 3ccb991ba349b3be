// SPDX-License-Identifier: ISC
#pragma once

/* Notices when a known repository vanishes, or loses backups that PPN did not expire.
 *
 * Every listing of a destination is compared with its inventory (loss_record.h). If no job has
 * listed a destination for a while, one node lists it. A node *announces* the backups that it
 * deletes, so that they do not count as lost. The watch observes every job of restic.h, so no
 * caller of `restic forget` can omit that announcement.
 *
 *   what happens                                then
 *   the server is off, or refuses the key       nothing; the job's own failure is reported
 *   a disk is unplugged, or another is mounted  nothing: a folder counts only on the same file system
 *   the inventory changes during a listing      that listing is ignored, since it may be outdated
 *   a member that may expire backups is away    a missing backup counts once it is back, or at once
 *                                               if its VM has none left
 *   a snapshot file is damaged                  verification reports it, and announces any removal
 *   the backups return                          the loss is over */

struct node_backups;
struct node_loss_watch;

/* Returns NULL if memory runs out. */
struct node_loss_watch *node_loss_watch_open(struct node_backups *backups);
/* NULL is allowed. */
void node_loss_watch_close(struct node_loss_watch *watch);
