// SPDX-License-Identifier: ISC
#pragma once

/* A view is a versioned S3 destination as it was at one time (--as-of). It is a repository of its
 * own, whose location ends with that time (restic_location.h). It therefore has its own key and cache.
 *
 *   absent --node_repository_add--> open --its age, a full table, or --forget--> absent
 *
 * Invariants:
 *   1. Nothing writes to a view. Only node_repository_find_readable returns one, node_repository_next
 *      omits them, and ppn-backup runs only the verbs that read.
 *   2. An open view is a private shared setting, so a restore finds it on any node and after a restart.
 *   3. No view expires or is displaced while any node reads a backup (pin.h).
 *
 *   what fails                                   then
 *   no versions, a permission, or a wrong time   the view is not opened (services/backup/restic/restic_view.h)
 *   the table is full during a restore           FULL, until the restore has finished
 *   the server, during a restore                 the restore waits and resumes (restore_fetch.h) */

#include "node/pool/shared_settings.h"
#include "services/backup/restic/restic_repository.h"

struct node_backups;

enum { NODE_VIEWS_MAX = 32 };

/* Iterates over the open views. Start with *cursor = 0; false means the end. */
bool node_view_next(const struct node_backups *backups, uint32_t *cursor,
                    struct restic_repository *view);
/* `key` is the key of the view's location. */
bool node_view_find(const struct node_backups *backups, const char *key,
                    struct restic_repository *view);
/* Finds the view of the same destination that was opened last. */
bool node_view_latest(const struct node_backups *backups, const struct restic_location *view,
                      struct restic_repository *known);

/* `done` is as for node_shared_set. */
enum ppn_error node_view_store(struct node_backups *backups, const struct restic_repository *view,
                               node_shared_done_fn *done, void *context,
                               struct ppn_failure *failure) PPN_CHECK;
/* `text` is the location or key of a view, or of a destination. This forgets that view, or all
 * views of that destination. `done` is as for node_shared_set, and is called after the last one. If
 * there is no such view, this returns NOT_FOUND without setting `failure`. */
enum ppn_error node_views_forget(struct node_backups *backups, const char *text,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure);
/* Closes the views that were last opened RESTIC_VIEW_DAYS ago. */
void node_views_expire(struct node_backups *backups);
