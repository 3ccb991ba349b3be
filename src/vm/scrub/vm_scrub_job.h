// SPDX-License-Identifier: ISC
#pragma once

/* Private to src/vm/scrub. A job exists while a VM has scrubbing or repairs to do. It runs one
 * short *activity* at a time, which is a list of steps for its script. An activity reaches QEMU
 * through a *visit*: steps that run in a session of vm/increment, and start over if other work
 * preempts them. */

#include "vm/core/vm_pace.h"
#include "vm/increment/vm_increment_session.h"
#include "vm/scrub/core/scrub_case.h"
#include "vm/scrub/core/scrub_schedule.h"
#include "vm/scrub/vm_scrub.h"
#include "vm/scrub/vm_scrub_helper.h"
#include "vm/scrub/vm_scrub_hooks.h"
#include "vm/scrub/vm_scrub_pace.h"

struct vm_scrubs {
    struct vm_host *host;
    struct vm_scrub_hooks hooks;
    struct os_timer poll_timer;
    struct vm_scrubbed *vms;
    struct vm_pacer pacer;
};

/* One pass over the disk. */
struct vm_scrub_pass {
    enum {
        VM_PASS_NONE,
        VM_PASS_BEGIN,
        VM_PASS_DISK,
        VM_PASS_SNAPSHOTS,
        VM_PASS_END,
        VM_PASS_REFRESH, /* the only stage of VM_SCRUB_TABLE */
        VM_PASS_DONE
    } stage;
    uint32_t block;
    struct ppn_request_id snapshot; /* zero if the newest snapshot is next */
};

struct vm_scrub_job {
    struct vm_script script;
    struct vm_scope scope;
    struct ppn_instant image_since; /* for vm_base_image_require in the current activity */
    struct vm_increment_round *visit;
    struct vm_scrub_helper helper;

    /* These belong to the current visit. */
    char replica_bitmap[VM_BITMAP_NAME]; /* empty if the replica cannot be compared */
    struct ppn_request_id flushed_point; /* the table's point when the disk was last flushed */
    struct vm_scrub_slice slice;
    struct scrub_answer scanned;

    /* `scrub` is the complete, paced pass. `search` looks for damage in the current disk at full
     * speed, and `refresh` only updates the table. `pass` is the active one, or NULL during a repair. */
    struct vm_scrub_pass scrub, search, refresh, *pass;
    struct ppn_instant save_at, list_at, checked_until;
    bool has_list, fresh_list;

    /* Blocks wait for their examination in helper.shared->found, or in the damage record. A *sweep*
     * examines all blocks in that record. */
    uint32_t found_next, found_count;
    bool sweeping;
    uint32_t sweep_block;

    bool accepts;
    uint32_t writes, marked;
    struct scrub_case cases[SCRUB_BATCH_MAX];

    /* The scheduler collects and resets these. */
    uint64_t read_bytes;
    struct scrub_header refreshed;
    struct scrub_ranges repaired, accepted;

    struct vm_scrub_fetch fetch;
};

/* For a step of a visit. In a step of an activity, the job is script->owner. */
static inline struct vm_scrub_job *vm_scrub_visitor(const struct vm_script *script)
{
    return vm_session_of(script)->request.context;
}

/* ---- the activities ---- */

/* Returns the next activity of job->pass (vm_scrub_pass.c). */
vm_script_step *const *vm_scrub_pass_activity(const struct vm_scrub_job *job);
/* Examines and repairs the next batch of waiting blocks (vm_scrub_repair.c). */
extern vm_script_step *const vm_scrub_repairing[];
/* Resumes a guest that a repair may have paused. */
void vm_scrub_resume_guest(struct vm_instance *instance);

/* ---- their operations (vm_scrub_visit.c) ---- */

void vm_scrub_visit(struct vm_script *script, vm_script_step *const *steps);
/* A step. It waits until the base image has been verified, whatever the outcome. */
void vm_scrub_await_image(struct vm_script *script);
/* Sends job->fetch. */
void vm_scrub_ask_replica(struct vm_script *script);

/* ---- steps and operations of a visit ---- */

/* The first step. It opens the table, and finds the bitmap for the point in job->fetch. */
void vm_scrub_open(struct vm_script *script);
/* Advances the table to a new point, so that its bitmap is empty. */
void vm_scrub_advance(struct vm_script *script);
/* Makes disk.qcow2 show everything that the guest wrote before the table's point. */
void vm_scrub_flush(struct vm_script *script);
/* Runs SCRUB_OP_FILTER on the batch, or on what a scan has found. vm_session_clean must follow. */
void vm_scrub_filter(struct vm_script *script);
/* Runs ppn-scrub with the source table, or with these descriptors. */
void vm_scrub_run(struct vm_script *script, struct scrub_order *order);
void vm_scrub_run_with(struct vm_script *script, struct scrub_order *order, int table, int other);
/* Fails the visit if the last run could not use the source table. */
void vm_scrub_need_table(struct vm_script *script);
