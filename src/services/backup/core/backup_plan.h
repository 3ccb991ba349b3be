// SPDX-License-Identifier: ISC
#pragma once

/* Decides when a backup, a restore test or a prune is due, and which machine does it. Pure.
 *
 * Missed runs are not recorded. Time is divided into slots that begin at the schedule's hour, and a
 * VM is due while its last backup is not in the current slot. So a pool that was off catches up
 * with one backup, a new VM is due at once, and a clock jump in either direction causes one extra
 * backup. */

#include "lib/base/id.h"
#include "services/backup/core/backup_keep.h"

enum {
    BACKUP_EVERY_MAX_S = 366 * BACKUP_DAY_S,
    BACKUP_WORD_TEXT = 16,
    BACKUP_IDLE_PER_MILLE = 500 /* a machine is idle below this load per CPU */
};

struct backup_plan {
    uint32_t every_s; /* whole hours */
    /* seconds after local midnight; slots of whole weeks begin on Sunday */
    uint32_t at_s;
    uint32_t restore_test_s; /* the interval of restore tests; 0 for never */
    struct backup_keep keep;
};

/* A backup each day at 03:00, the retention 7d,4w,12m, and a restore test each week. */
struct backup_plan backup_plan_default(void);

/* Reads "hour", "day", "week", "6h", "2d" or "4w". If `never` is set, it also reads "never" as 0.
 * Anything else is INVALID. */
enum ppn_error backup_every_parse(const char *text, bool never, uint32_t *seconds,
                                  struct ppn_failure *failure) PPN_CHECK;
void backup_every_text(uint32_t seconds, char text[static BACKUP_WORD_TEXT]);
/* Reads a time of day such as "03:00", or fails with INVALID. */
enum ppn_error backup_hour_parse(const char *text, uint32_t *at_s,
                                 struct ppn_failure *failure) PPN_CHECK;
void backup_hour_text(uint32_t at_s, char text[static BACKUP_WORD_TEXT]);

struct backup_clock {
    int64_t unix_ms;
    backup_zone_fn *zone;
};

/* All times below are in ms since 1970, and 0 for never. */

int64_t backup_next_slot_ms(const struct backup_plan *plan, struct backup_clock now);
bool backup_due(const struct backup_plan *plan, struct backup_clock now, int64_t last_ms);
/* Whether a whole slot has passed without a backup, which deserves a warning. `since_ms` is the
 * time of the last backup, or when the schedule first covered the VM. */
bool backup_overdue(const struct backup_plan *plan, struct backup_clock now, int64_t since_ms);

enum backup_urgency {
    BACKUP_TEST_NOT_DUE,
    BACKUP_TEST_WHEN_IDLE,
    BACKUP_TEST_NOW /* it has waited a day for an idle machine */
};

struct backup_test_history {
    int64_t first_backup_ms;
    int64_t tried_ms; /* the last restore test that passed or failed */
    bool failed;
    bool newer_backup; /* a backup was made since that test */
};
enum backup_urgency backup_test_due(const struct backup_plan *plan, struct backup_clock now,
                                    const struct backup_test_history *past);

/* A prune frees the space of forgotten backups. It locks the repository and rewrites parts of it,
 * so it runs once a week, or once a day while the repository is full. */
bool backup_prune_due(struct backup_clock now, int64_t last_ms, bool forgotten, bool full);

/* A machine that may read the repository. */
struct backup_machine {
    struct ppn_node_id id;
    bool alive;
    /* The fields below matter only for a restore test. */
    bool fits, kvm, on_battery;
    bool runs_vm;
    uint32_t load_per_mille;
    bool has_repo; /* it opens the repository itself, not through another machine */
};

/* These choose the machine that runs restic, and the one that runs a restore test. Both return an
 * index, or `count` if no machine can. The order of the list does not matter, so nodes with the
 * same view agree. */
size_t backup_choose_runner(const struct backup_machine *machines, size_t count);
size_t backup_choose_tester(const struct backup_machine *machines, size_t count,
                            enum backup_urgency urgency);
