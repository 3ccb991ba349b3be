// SPDX-License-Identifier: ISC
#pragma once

/* The pool's schedule as JSON, in the words that people type: for its shared setting and the API.
 * No I/O. */

#include <jansson.h>

#include "backup/backup_plan.h"
#include "restic/restic_place.h"

#define SCHEDULE_SETTING_NAME "backup-schedule"

struct schedule_setting {
    char place[RESTIC_LOCATION_MAX + 1];
    struct backup_plan plan;
    int64_t since_ms; /* when it was switched on for this place */
};

/* NULL: out of memory. */
json_t *schedule_setting_json(const struct schedule_setting *setting);
/* Takes "every", "at", "keep" and "prove_every", as far as the object has them. INVALID. */
enum ppn_error schedule_plan_change(const json_t *object, struct backup_plan *plan,
                                    struct ppn_failure *failure) PPN_CHECK;
/* False: there is none, or it is damaged or of a newer version. Then nothing is made or forgotten. */
bool schedule_setting_read(const json_t *object, struct schedule_setting *setting);
