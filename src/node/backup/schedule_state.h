// SPDX-License-Identifier: ISC
#pragma once

/* For schedule.c, which does the work, and schedule_view.c, which says how it stands. */

#include "node/backup/proof.h"
#include "node/backup/retention.h"
#include "node/backup/schedule_setting.h"
#include "node/vms/vm_owner.h"

enum { SCHEDULE_WAITS_MAX = 256 }; /* with more failing VMs, some are tried again early */

/* The back-off after failures. It is not stored: a new daemon tries at once. */
struct schedule_wait {
    struct ppn_request_id vm;
    bool proof;
    uint32_t failures;
    struct ppn_instant until;
};

struct node_schedule {
    struct node_backups *backups;
    const struct node_move_parts *parts;
    struct node_shared *shared;
    struct node_report *report;
    struct node_retention retention;
    struct node_proofs proofs;
    struct os_timer timer;

    bool on; /* the next three are valid */
    struct schedule_setting setting;
    struct restic_place place;
    char key[RESTIC_PLACE_KEY_TEXT];
    uint32_t folder_count;
    struct {
        char key[RESTIC_PLACE_KEY_TEXT];
        struct ppn_node_id node;
    } folders[NODE_PLACES_MAX];

    bool just_made; /* under this daemon, for a folder of this machine */
    bool beginning; /* a task is being written */
    bool full;      /* the last backup found no room */
    struct schedule_wait place_wait, retention_wait, waits[SCHEDULE_WAITS_MAX];
};

struct backup_clock schedule_clock(const struct node_schedule *schedule);
bool schedule_covers(const struct ppn_vm_info *vm);
/* False: no machine that opens the place is alive. */
bool schedule_runner(const struct node_schedule *schedule, struct ppn_node_id *runner);
/* The last proof of the VM that came to a verdict. */
const struct report_event *schedule_verdict(const struct node_schedule *schedule,
                                            const struct ppn_request_id *vm, const char *place);
/* Fills the backup and proof fields of status.protection; the context is the schedule. */
void schedule_describe(void *context, struct node_vm *vm);
void schedule_describe_own(void *context, struct ppn_vm_info *info);
