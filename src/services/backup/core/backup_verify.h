// SPDX-License-Identifier: ISC
#pragma once

/* Decides when a backup destination is verified, and how much of it is read. Pure. */

#include "services/backup/core/backup_plan.h"

#define BACKUP_VERIFY_SHARE_MIN    (UINT64_C(1) << 30)
#define BACKUP_VERIFY_SERVER_LIMIT (UINT64_C(20) << 30) /* five hours at 10 Mbit/s */
/* JavaScript still reads this number exactly */
#define BACKUP_VERIFY_NO_LIMIT (UINT64_C(1) << 52)

enum {
    /* a destination is read in this many parts (*shares*), one each week */
    BACKUP_VERIFY_SHARES = 4,
    /* the wait before verifying, as the owner may be trying other backups */
    BACKUP_SUSPICION_DELAY_S = 10 * 60,
    BACKUP_SUSPICION_WAIT_S = 15 * 60, /* a new backup waits this long for a verification */
    /* For this long, damage is reported, and new backups can replace the lost data. */
    BACKUP_DAMAGE_S = BACKUP_WEEK_S
};

uint64_t backup_verify_share(uint64_t total_bytes, uint64_t limit_bytes);

/* Whether `span_s` has passed since `then_ms`. A time that far in the future also counts, so that a
 * wrong clock cannot postpone anything for years. */
bool backup_has_passed(int64_t now_ms, int64_t then_ms, int64_t span_s);

/* These values are stored in tasks, and must not change. */
enum backup_verify_scope {
    BACKUP_VERIFY_NOTHING,
    BACKUP_VERIFY_SURVEY, /* only the metadata, to bring the list of damaged backups up to date */
    BACKUP_VERIFY_SHARE,
    BACKUP_VERIFY_ALL
};

/* What is known about the damage that jobs have found (services/backup/state/suspicion.h). Later values need more
 * reading to resolve. */
enum backup_suspicion {
    BACKUP_SUSPICION_NONE,
    BACKUP_SUSPICION_NARROW,    /* found by a verification, or in a backup known to be damaged */
    BACKUP_SUSPICION_LOCATED,   /* the damaged pieces are known, but the job stopped there */
    BACKUP_SUSPICION_UNLOCATED, /* the damage could be anywhere */
    BACKUP_SUSPICION_WIDESPREAD /* there are too many suspects to name */
};

/* Times are in ms since 1970, and 0 for never. */
struct backup_verify_facts {
    uint64_t limit_bytes; /* per week; 0 turns scheduled reading off */
    uint64_t total_bytes; /* the data in the destination; 0 if unknown */
    int64_t share_ms;     /* when the last share was read, or the destination was first seen */
    int64_t all_ms;       /* when everything was last read because of a suspicion */
    int64_t failed_ms;    /* when the last attempt failed or could not repair; 0 after a success */
    int64_t suspected_ms; /* when a job found damage that no verification has resolved yet */
    int64_t found_ms;     /* when the latest damage was found */
    enum backup_suspicion suspicion;
    bool awaited;      /* a backup is waiting for the suspicion to be resolved */
    bool tried;        /* a verification has ended without resolving the suspicion */
    bool blocked;      /* the last repair failed */
    bool dangling;     /* see services/backup/restic/restic_survey.h */
    bool outdated;     /* backups were made or deleted since the damage was surveyed */
    bool prunes, full; /* PPN deletes backups there; the last backup found no space */
};

enum backup_verify_scope backup_verify_due(const struct backup_verify_facts *facts,
                                           struct backup_clock now);
/* Whether a suspicion causes a full pass. Such a pass never overrides the weekly limit. There is at
 * most one such pass a week. The exception is a destination without a limit in which damage was
 * found recently. */
bool backup_suspicion_reads_all(const struct backup_verify_facts *facts, int64_t now_ms);
/* Whether reading the suspects and running a survey is enough to resolve the suspicion. `found`
 * means that they showed new damage. */
bool backup_survey_settles(const struct backup_verify_facts *facts, bool found, int64_t now_ms);
bool backup_write_off_due(const struct backup_verify_facts *facts, int64_t now_ms);
