// SPDX-License-Identifier: ISC
#pragma once

/* The places that the pool knows. Each is a shared setting that only the owner's machines with
 * `operate` get, because it opens the backups of all VMs. A struct restic_place holds secrets: only
 * location.text may be shown. */

#include "node/pool/pool.h"
#include "restic/restic_place.h"

struct node_backups;

enum { NODE_PLACES_MAX = 16 };

/* `text` is a location as people write it; "": the only place. NOT_FOUND, INVALID, or UNAUTHORIZED
 * on a machine that gets no places. */
enum ppn_error node_place_find(const struct node_backups *backups, const char *text,
                               struct restic_place *place, struct ppn_failure *failure) PPN_CHECK;
/* All that have a repository: start with *cursor = 0; false at the end. */
bool node_place_next(const struct node_backups *backups, uint32_t *cursor,
                     struct restic_place *place);

/* Whether this member may run restic for the place, if it is alive: it has `operate`, is not
 * rented, has the feature `backups`, and the folder is its own. The failure says what it lacks. */
enum ppn_error node_place_check_runner(const struct node_pool *pool,
                                       const struct restic_place *place,
                                       const struct ppn_node_id *member,
                                       struct ppn_failure *failure) PPN_CHECK;
/* The member with the folder; for other places `wished` (may be NULL) if it can, else this node. */
enum ppn_error node_place_runner(const struct node_pool *pool, const struct restic_place *place,
                                 const struct ppn_node_id *wished, struct ppn_node_id *runner,
                                 struct ppn_failure *failure) PPN_CHECK;
