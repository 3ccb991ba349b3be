// SPDX-License-Identifier: ISC
#pragma once

/* Which member has a destination that is a folder. */

#include "node/pool/pool.h"
#include "services/backup/restic/restic_repository.h"

/* Finds the member that has a folder. The location keeps the name under which the folder was added,
 * but the folder follows its machine to a new identity (ppn admit --replaces), or else belongs to
 * the member that has that name now. Returns false if there is none, or if it is not a folder. */
bool node_repository_host(const struct node_pool *pool, const struct restic_repository *repo,
                          struct node_member *host);
bool node_repository_is_on(const struct node_pool *pool, const struct restic_repository *repo,
                           const struct ppn_node_id *member);
/* For a folder that 0.6.0 has added, and that so has no `node`. A folder is added on its own machine,
 * so the signer of its setting is that machine if it had the name. */
void node_repository_infer_host(const struct node_pool *pool, const struct ppn_node_id *signer,
                                struct restic_repository *repo);
/* Whether the name in a folder's location now belongs to another member than the folder does. */
bool node_repository_is_ambiguous(const struct node_pool *pool,
                                  const struct restic_repository *repo);
