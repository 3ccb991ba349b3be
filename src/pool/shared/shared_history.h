// SPDX-License-Identifier: ISC
#pragma once

/* The history of a shared setting says which changes its record includes. Pure.
 *
 * A change is identified by a *dot*: the machine that made it, and the revision of its record. A
 * set of dots is an object, {NODE: REVISION, ...}, with at most one dot for each machine.
 *
 *   {"seen":   dots   a version vector: each machine's changes up to that revision are included
 *    "floor":  N      every change up to this revision counts as included
 *    "last":   dots   the newest changes; there are several after a merge
 *    "fields": {FIELD: dots, ...}   the newest changes of each field
 *    "rest":   dots}  the same for all fields that are not listed
 *
 * A record that carries no history replaces all earlier ones, so its floor is its revision.
 *
 * A NULL history has seen nothing. Functions that return JSON return a new reference, or NULL if
 * memory runs out. Histories and sets of dots are never modified once they are complete. */

#include <jansson.h>

#include "lib/base/id.h"

enum { SHARED_NODE_DIGITS = 12 }; /* NODE is the start of the machine's id, in hex */

struct shared_dot {
    char node[SHARED_NODE_DIGITS + 1];
    uint64_t revision; /* from 1 to INT64_MAX */
};

/* Iterates over the keys of an object, which may be NULL. Start with *key = NULL. Returns false at
 * the end. */
bool shared_next_key(const json_t *object, const char **key);

struct shared_dot shared_dot(const struct ppn_node_id *node, uint64_t revision);
/* The set that has only this dot. */
json_t *shared_dots(const struct shared_dot *dot);
/* Returns the highest revision in the set, or 0 if it is empty. */
uint64_t shared_dots_newest(const json_t *dots);
/* Returns the higher dot of each machine. */
json_t *shared_dots_union(const json_t *a, const json_t *b);

/* Returns the history of the record that `signed_as` identifies. `carried` is what the record
 * carries, and is ignored if it is NULL, malformed, or names a revision after the record's own. */
json_t *shared_history_read(const json_t *carried, const struct shared_dot *signed_as);

bool shared_history_has_all(const json_t *history, const json_t *dots);
/* Returns the newest changes of a field. They are borrowed from the history. */
json_t *shared_history_field(const json_t *history, const char *field);

/* Returns a history that includes the changes of both. */
json_t *shared_history_join(const json_t *a, const json_t *b);
