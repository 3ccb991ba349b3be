// SPDX-License-Identifier: ISC
#pragma once

/* The conflicts that the owner has not dismissed yet. Pure. They are stored in one private shared
 * setting, which has a note for each setting that had a conflict:
 *
 *   {ID: {"title": TEXT, "subject": TEXT, "fields": [TITLE...], "nodes": dots, "kept": WORD}, ...}
 *
 * ID is derived from the setting's name. "subject" is the text under the rules' `title_key`, or
 * else the part of the name after its last slash. "nodes" has the changes that conflicted. "kept"
 * is "removal" or "change" if only one side removed the setting, and otherwise "merge". */

#include "pool/shared/shared_merge.h"

#define SHARED_CONFLICTS_SETTING "conflicts"

enum { SHARED_CONFLICTS_MAX = 128 }; /* a further note replaces the oldest one */

extern const struct shared_rules shared_conflicts_rules;

struct shared_conflict {
    const char *name; /* of the setting */
    const struct shared_rules *rules;
    const struct shared_version *higher, *lower, *merged;
    const json_t *titles; /* from shared_merge */
};

/* Returns a copy of `notes`, which may be NULL, with the conflict added. Returns NULL if memory
 * runs out. */
json_t *shared_conflicts_add(const json_t *notes, const struct shared_conflict *conflict);
