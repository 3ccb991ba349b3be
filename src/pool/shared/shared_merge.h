// SPDX-License-Identifier: ISC
#pragma once

/* Merges concurrent changes of a shared setting, by the rules of its subject. Pure.
 *
 * Members replicate only the highest record of each name, so they converge whatever is merged. A
 * trusted member that has two records of one name compares their histories:
 *
 *   the higher one includes the lower one     it keeps the higher one
 *   it does not                               it signs their merge, as a still higher record
 *
 *   in a merge                                result
 *   only one side changed a field             that side's value
 *   both gave it the same value               that value
 *   they gave it different values             a conflict, which the field's rule resolves
 *   one side removed the setting              a conflict, which the setting's rule resolves
 *
 * Invariants:
 *   1. A change is replaced only by one that knew it, or in a conflict that is reported.
 *   2. A merge is not a change, and includes more changes than the higher record did. Merging
 *      therefore ends once the changes do.
 *   3. A value without `fields` in its rules is always exactly one that somebody wrote.
 *   4. A history holds no values, so no secret outlives its record. */

#include "pool/shared/shared_history.h"
#include "pool/shared/shared_rules.h"

/* Beyond this number, a history forgets the oldest fields that the value no longer has. */
enum { SHARED_HISTORY_FIELDS_MAX = 192 };

/* Both are NULL if the setting never existed. Results own their references. */
struct shared_version {
    json_t *value; /* NULL if the setting is removed */
    json_t *history;
};

void shared_version_free(struct shared_version *version);

/* Makes the version that follows `head`. The caller read the value `read`, and wants `value`, or a
 * removal if that is NULL. Fields that it did not change keep their values from `head`. Returns
 * false if memory runs out. */
bool shared_change(const struct shared_rules *rules, const struct shared_version *head,
                   const json_t *read, const json_t *value, const struct shared_dot *dot,
                   struct shared_version *changed);

/* Whether `version` can replace `other` without losing a change that it did not know about. */
bool shared_includes(const struct shared_rules *rules, const struct shared_version *version,
                     const struct shared_version *other);

/* Merges two versions, of which the higher does not include the lower. Sets *conflict to NULL, or
 * to a list with the titles of the fields in conflict. The list is empty if the setting is in
 * conflict as a whole. Returns false if memory runs out. */
bool shared_merge(const struct shared_rules *rules, const struct shared_version *higher,
                  const struct shared_version *lower, struct shared_version *merged,
                  json_t **conflict);
