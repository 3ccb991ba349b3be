// SPDX-License-Identifier: ISC
#pragma once

/* The pool's schedule: when a backup, a proof or a prune is due, and which machine does it. Pure.
 *
 * Nothing remembers a missed hour. Time is cut into slots that begin at the schedule's hour, and a VM
 * is due while its last backup is from another slot than the present one. So a pool that was off
 * catches up once, a new VM is due at once, and a clock that jumps either way costs one backup. */

#include "backup/core/backup_keep.h"
#include "base/id.h"

enum {
    BACKUP_EVERY_MAX_S = 366 * BACKUP_DAY_S,
    BACKUP_WORD_TEXT = 16,
    BACKUP_IDLE_PER_MILLE = 500 /* the load of each CPU below which a machine is idle */
};

struct backup_plan {
    uint32_t every_s; /* whole hours */
    uint32_t at_s;    /* after local midnight; slots of whole weeks begin on Sunday */
    uint32_t prove_s; /* 0: never */
    struct backup_keep keep;
};

/* Each day at 03:00, 7d,4w,12m, and a proof each week. */
struct backup_plan backup_plan_default(void);

/* "hour", "day", "week", "6h", "2d", "4w"; if `never`, also "never", which is 0. INVALID. */
enum ppn_error backup_every_parse(const char *text, bool never, uint32_t *seconds,
                                  struct ppn_failure *failure) PPN_CHECK;
void backup_every_text(uint32_t seconds, char text[static BACKUP_WORD_TEXT]);
/* "03:00". INVALID. */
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
/* Whether people should be told: a whole slot has passed without a backup. since_ms: the last
 * backup, or when the schedule first covered the VM. */
bool backup_overdue(const struct backup_plan *plan, struct backup_clock now, int64_t since_ms);

enum backup_urge {
    BACKUP_PROOF_NOT_DUE,
    BACKUP_PROOF_WHEN_IDLE,
    BACKUP_PROOF_NOW /* it has waited a day for an idle machine */
};

struct backup_proof_past {
    int64_t first_backup_ms;
    int64_t tried_ms; /* the last proof that came to a verdict */
    bool failed;
    bool newer_backup; /* than the one of that proof */
};
enum backup_urge backup_proof_due(const struct backup_plan *plan, struct backup_clock now,
                                  const struct backup_proof_past *past);

/* A prune frees the space of forgotten backups. It locks the repository and rewrites parts of it, so
 * it runs once a week, or once a day while the place is full. */
bool backup_prune_due(struct backup_clock now, int64_t last_ms, bool forgotten, bool full);

/* A machine that may read the place. */
struct backup_machine {
    struct ppn_node_id id;
    bool alive;
    /* For a proof: */
    bool fits, kvm, on_battery;
    bool runs_vm;
    uint32_t load_per_mille;
    bool has_place; /* else it reads through the machine with the folder */
};

/* Both return an index, or `count` if there is no such machine. Nodes that see the same choose the
 * same, in whatever order they list the machines. */
size_t backup_choose_runner(const struct backup_machine *machines, size_t count);
size_t backup_choose_prover(const struct backup_machine *machines, size_t count,
                            enum backup_urge urge);
