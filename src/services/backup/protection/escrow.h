// SPDX-License-Identifier: ISC
#pragma once

/* Stores each destination's password in that destination, encrypted to the current recovery phrases
 * (phrase.h). There is one sealed *box* for each phrase, and ppn-backup stores them. The private
 * shared setting backup-escrow/KEY records what was last stored, and when.
 *
 *   pending --the boxes are stored--> opens --a new phrase or password--> pending
 *   pending, opens --the destination is reachable, but refuses them--> failed --a retry--> opens
 *
 * Invariants:
 *   1. The repository itself is never changed, so printed passwords keep working.
 *   2. A box is removed only by the pool that wrote it, and only after the current ones are stored.
 *
 *   failure                        result
 *   the destination is offline      retried every hour, and after each backup to it
 *   a box is damaged or deleted    it is rewritten at the daily check
 *   the daemon or the power        the job is repeated */

#include "services/backup/restic/restic_repository.h"

struct node_backups;
struct node_escrow;

enum node_escrow_state {
    NODE_ESCROW_NONE,   /* the pool has no recovery phrase */
    NODE_ESCROW_NEEDED, /* the phrase has to be entered once */
    NODE_ESCROW_PENDING,
    NODE_ESCROW_FAILED,
    NODE_ESCROW_OPENS
};

/* `cause` may be NULL. For FAILED it gets the reason, which is valid until the next loop
 * iteration. */
enum node_escrow_state node_escrow_state(const struct node_backups *backups,
                                         const struct restic_repository *repo, const char **cause);
/* The state's name in the API. */
const char *node_escrow_state_name(enum node_escrow_state state);

/* Call it when this node has just written to the destination. Any work that is due there can then
 * succeed. */
void node_escrow_reachable(struct node_escrow *escrow, const char *location);

/* Returns NULL if memory runs out. */
struct node_escrow *node_escrow_open(struct node_backups *backups);
/* NULL is allowed. */
void node_escrow_close(struct node_escrow *escrow);
