// SPDX-License-Identifier: ISC
#pragma once

/* Lets a task that reads a VM's disk wait for a repair, or scan for bad sectors. What was repaired
 * or given up goes into the task's notes. */

#include "vm/host/operations/vm_sector_scan.h"

struct node_task;

struct node_task_repair {
    /* The caller sets these fields, and zeroes the rest. */
    struct vm_host *host;
    struct node_task *task;
    bool accept_damage;
    uint32_t layer; /* the layer that is scanned */
    void *context;

    void (*done)(void *context, const struct ppn_failure *failure);
    struct vm_scrub_waiter *waiter;
    struct vm_sector_scan scan;
};

/* Only one of these two functions may run at a time. `done` is called once, possibly before they
 * return. The first function repairs what the damage record lists, and needs a VM that allows
 * rounds (vm_increment.h). */
void node_task_repair_disk(struct node_task_repair *repair,
                           void (*done)(void *context, const struct ppn_failure *failure));
void node_task_repair_scan(struct node_task_repair *repair, uint64_t from, const char *tag,
                           void (*done)(void *context, const struct ppn_failure *failure));
/* A verification that cannot run must not block the VM, so the task only notes the failure. */
void node_task_note_unverified(struct node_task *task, const struct ppn_failure *failure);
/* `done` is not called. Returns whether anything was running. */
bool node_task_repair_cancel(struct node_task_repair *repair);
