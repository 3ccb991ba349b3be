// SPDX-License-Identifier: ISC
#pragma once

/* What a subject declares about its shared settings, so that concurrent changes can be merged
 * (shared_merge.h). All zeros is the safe default: the value is never merged, a removal wins over
 * a change, the later of two changes wins, and the owner is notified. */

#include <jansson.h>

enum { SHARED_WITH_MAX = 2 };

/* A key of the value. Keys without a rule are merged like those whose rule is all zeros: in a
 * conflict, a value wins over a missing key, and otherwise the later change wins. */
struct shared_field {
    const char *key;
    /* names the field in the problem; NULL if a conflict in it is of no interest to the owner */
    const char *title;
    /* The value is a list of texts, each of which is a field. In a conflict, a removal wins. */
    bool set;
    /* A change of this key also counts as a change of these, because it depends on their values. */
    const char *with[SHARED_WITH_MAX];
    /* Resolves a conflict between two different values, which may have any type. Returns a new
     * reference, or NULL if memory runs out. */
    json_t *(*choose)(json_t *later, json_t *earlier);
};

enum shared_removal {
    SHARED_REMOVAL_WINS,
    SHARED_REMOVAL_LOSES,
    SHARED_REMOVAL_IS_FINAL /* it also wins over later changes, because no name is used twice */
};

struct shared_rules {
    /* The daemons write the setting to report a state, and it holds no decision of the owner. Its
     * records carry no history, so the latest one wins. */
    bool automatic;
    /* If not NULL, the value is an object that is merged by field. The list ends with {}. */
    const struct shared_field *fields;
    /* If two values differ in this key, they describe different things and are not merged. The one
     * whose key was changed later wins. */
    const char *identity;
    enum shared_removal removal;
    /* A value that has this key wins a conflict with one that does not. That includes a later value
     * from 0.6.0, which cannot read such a value, and so did not mean to replace it. */
    const char *prevailing;
    /* The key that says when the value's credentials were last replaced, in Unix milliseconds. The
     * newer credentials win a conflict, so that another change cannot bring the old ones back. A
     * value without it may have replaced them with its last change. */
    const char *credentials_date;
    /* Drops from a merged value what its fields cannot have together. Returns the title of the
     * field that it changed, or NULL. */
    const char *(*repair)(json_t *value);

    bool quiet;            /* conflicts are resolved, but not reported */
    const char *title;     /* names the setting in the problem: "the person" */
    const char *title_key; /* the text under this key follows the title */
};

/* A row of a table that ends with {}. The first row that matches a setting applies. */
struct shared_kind {
    const char *name; /* a prefix if it ends with a slash */
    const struct shared_rules *rules;
};

/* `kinds` may be NULL. Returns the default rules if no row matches. */
const struct shared_rules *shared_rules_of(const struct shared_kind *kinds, const char *name);
