// SPDX-License-Identifier: ISC
#pragma once

/* The pool's schedule as JSON, with values as users type them: for its shared setting and the API.
 * No I/O. */

#include <jansson.h>

#include "lib/base/name.h"
#include "services/backup/core/backup_plan.h"
#include "services/backup/restic/restic_repository.h"

#define SCHEDULE_SETTING_NAME "backup-schedule"
/* A duplicate of the setting, which survives switching the schedule off and a change by 0.3.0. */
#define SCHEDULE_LAST_NAME "backup-last-schedule"

/* How concurrent changes of these two settings are merged. */
extern const struct shared_rules schedule_rules, schedule_last_rules;

enum { SCHEDULE_WAIT_DAYS = 7 };
#define SCHEDULE_WAIT_MS ((int64_t)SCHEDULE_WAIT_DAYS * BACKUP_DAY_S * 1000)

/* A shorter retention that is not in force yet. */
struct schedule_waiting {
    int64_t asked_ms; /* identifies the request; 0 if no change is waiting */
    uint32_t every_s;
    struct backup_keep keep;
    char by[PPN_NAME_MAX + 1];
};

struct schedule_setting {
    char repo[RESTIC_LOCATION_MAX + 1];
    char other_repo[RESTIC_LOCATION_MAX + 1]; /* a second disk, or "" */
    /* a destination that also gets every backup, or "" */
    char second_repo[RESTIC_LOCATION_MAX + 1];
    int64_t second_since_ms;
    struct backup_plan plan;
    int64_t since_ms; /* when it was switched on for this repository */
    struct schedule_waiting waiting;
    bool checked; /* it has been through schedule_setting_change, which 0.3.0 skips */
};

/* Returns NULL if memory runs out. */
json_t *schedule_setting_json(const struct schedule_setting *setting);
/* Applies those of "every", "at", "keep" and "prove_every" that the object has, or fails with
 * INVALID. */
enum ppn_error schedule_plan_change(const json_t *object, struct backup_plan *plan,
                                    struct ppn_failure *failure) PPN_CHECK;
/* Returns false if the setting is absent, damaged or too new. No backup is then made or deleted. */
bool schedule_setting_read(const json_t *object, struct schedule_setting *setting);

struct schedule_request {
    const char *by; /* who is asking; NULL if it is known to be the owner */
    /* the request has "keep" or "every", so it replaces a waiting change */
    bool names_rule;
    bool new_repo;              /* the request names a repository that no schedule names now */
    bool has_unmanaged_backups; /* that repository has backups, which nothing else would delete */
    int64_t now_ms;
};

/* `setting` holds the requested schedule, and is changed to the one to store. `last` is all zeros
 * if there never was a schedule. Unless the owner asks, the result keeps every backup that `last`
 * keeps, and the rest of the change has to wait. */
void schedule_setting_change(const struct schedule_setting *last,
                             const struct schedule_request *request,
                             struct schedule_setting *setting);
