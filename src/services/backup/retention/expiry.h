// SPDX-License-Identifier: ISC
#pragma once

/* Expires the backups of an append-only destination with the owner's stronger key (append_only.h).
 * For other destinations, this work is done by retention.h, deletion.h and each backup's sweep. The
 * preview needs only the pool's key. The task runs on the machine that was asked:
 *
 *   plan     list the backups with their upload times, and compare the plan with the confirmed one
 *   forget   the expired backups, one VM at a time, and then the leftovers
 *   prune    unless restic would refuse because data is missing
 *
 * Invariants:
 * 1. Only the backups in the owner's preview are deleted.
 * 2. Unless the owner trusts the dates, forged backups displace no real one (backup_forgery.h).
 * 3. Each deletion is in the history before restic runs.
 *
 *   what fails                       then
 *   the key is wrong                 the task fails at `plan`
 *   the key may not delete           the task fails at the first deletion
 *   a backup was made or pinned      the task fails, and asks for a new preview
 *   the daemon, restic, the server   the task fails; the next one finishes the work */

#include "node/tasks/tasks.h"
#include "services/backup/destination/restic.h"
#include "services/backup/protection/append_only.h"

enum {
    EXPIRY_DIGEST_TEXT = 33,
    /* the most expired backups, and the most forgeries, that a preview lists */
    EXPIRY_SHOWN_MAX = 1000
};

/* Lists the destination for node_expiry_plan. */
struct node_restic *node_expiry_list(const struct node_backups *backups,
                                     const struct node_restic_request *request);

/* Fails while damage in the destination prevents all deletions. */
enum ppn_error node_expiry_check(const struct node_backups *backups, const char *key,
                                 struct ppn_failure *failure) PPN_CHECK;

/* Returns the preview as described in openapi.yaml, or NULL if memory runs out. It has the
 * additional field "groups". Each group has the "ids" to forget, the VM's "name" unless they are
 * leftovers of interrupted backups, and the VM's ID in "removed" if the owner has asked to delete
 * all of that VM's backups. */
json_t *node_expiry_plan(const struct node_backups *backups, const char *location,
                         const struct node_restic_result *listed, bool trust_dates);

struct expiry_request {
    struct backup_stronger_key stronger;
    char plan[EXPIRY_DIGEST_TEXT]; /* the digest of the preview that the owner confirmed */
    bool trust_dates;
};

struct api_request;

extern const struct node_task_kind expiry_task_kind;
/* Begins the task, and answers the request. `task` has its id and asker. */
void node_expiry_begin(const struct node_flows *flows, struct api_request *request,
                       struct node_task_request *task, const char *location,
                       const struct expiry_request *asked);
