// SPDX-License-Identifier: ISC
#pragma once

/* What the files of the update's task share. update_task.c has the table of steps, and the two
 * files named below implement them. A step's function is called again and again, until it calls
 * update_advance. */

#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "services/app/core/update_plan.h"
#include "vm/host/operations/vm_snapshot.h"
#include "vm/host/vm_host.h"

enum { UPDATE_AGAIN_S = 3 };   /* the delay between two checks, or two reverts on a full disk */
enum { UPDATE_RULES_S = 120 }; /* how long the firewall may take to apply a change */

/* The parts of the step SNAPSHOT. They are not stored, because a resumed update installs nothing. */
enum update_phase {
    UPDATE_TAKING,
    UPDATE_ENDING_LOG,  /* the write log is suspended from here on */
    UPDATE_REPLICATING, /* without the hold, which would block the replica's round */
    UPDATE_PAUSING      /* waits for the last round to end */
};

struct update_work {
    const struct node_flows *flows;
    struct node_task *task;
    uint32_t slot; /* PPN_VMS_MAX if the slot is unknown */
    bool app;
    bool quotes; /* the guest's last lines may be stored with the task */
    struct vm_hold *hold;
    struct vm_snapshot_op *op;
    struct os_child *child;
    /* These are reset for each step. */
    bool begun;
    enum update_phase phase;
    struct ppn_instant
        deadline; /* for repeating a failed script, or for ENDING_LOG; zero if not set */
};

enum update_step update_step_of(const struct update_work *work);
/* Returns NULL only if the VM no longer exists, which a step's function need not handle. */
const struct vm_record *update_record(const struct update_work *work);
bool update_is_nightly(const struct update_work *work);
bool update_ports_closed(const struct update_work *work);
void update_make_printable(char *text);

/* Runs the step again soon. */
void update_poll(const struct update_work *work);
/* These end the step. `cause` is used only for a failure, and is worded to follow "because". */
void update_advance(struct update_work *work, enum update_event event,
                    const struct ppn_failure *cause);
void update_fail(struct update_work *work, enum ppn_error code, const char *cause);

/* ---- update_guest.c ---- */

void update_run_script(struct update_work *work);
void update_flush(struct update_work *work);
void update_shut_down(struct update_work *work);
void update_verify(struct update_work *work);
/* Stops the script. The step then runs again, and finds out why it cannot continue. */
void update_stop_script(struct update_work *work);
/* Allows a guest that shut down or crashed to start again, but not one that a user killed. If it
 * returns false, call it again later. */
bool update_want_running(const struct update_work *work);

/* ---- update_snapshots.c ---- */

struct ppn_request_id update_snapshot_id(const struct update_work *work,
                                         enum vm_snapshot_verb verb);

void update_remove_old_snapshots(struct update_work *work);
void update_take_snapshot(struct update_work *work);
void update_revert(struct update_work *work);
/* Returns "" if the update has taken no snapshot. The name is valid until one of these four
 * functions is called again. */
const char *update_snapshot_name(const struct update_work *work);
