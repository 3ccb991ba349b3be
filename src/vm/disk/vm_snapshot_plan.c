// SPDX-License-Identifier: ISC
#include "vm/disk/vm_snapshot_plan.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/model/space.h"

enum { INTERRUPTIONS_MAX = 5 };
static const struct ppn_request_id no_task;

enum ppn_error vm_snapshot_check(struct vm_snapshots *list, enum vm_snapshot_verb verb,
                                 const char *name, const struct vm_snapshot_facts *facts,
                                 struct ppn_failure *failure)
{
    const char *vm = facts->here.vm_name;
    bool exists = vm_snapshots_by_name(list, name) != NULL;
    uint32_t limit = verb == VM_SNAPSHOT_TAKE     ? VM_SNAPSHOTS_TAKEN_MAX
                     : verb == VM_SNAPSHOT_REVERT ? VM_SNAPSHOTS_KEPT_MAX
                                                  : VM_SNAPSHOTS_MAX;
    if (!exists && (verb == VM_SNAPSHOT_REMOVE || (verb == VM_SNAPSHOT_REVERT && name[0])))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_SNAPSHOTS, vm),
                             "%s has no snapshot %s; see {next}", vm, name);
    if (verb == VM_SNAPSHOT_REMOVE || verb == VM_SNAPSHOT_TIDY)
        return PPN_OK;
    if (exists && verb == VM_SNAPSHOT_TAKE)
        return ppn_fail(failure, PPN_ERROR_EXISTS,
                        "%s already has a snapshot %s; choose another name", vm, name);
    if (list->count >= limit)
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(LIST_SNAPSHOTS, vm),
                             "%s already has %u snapshots, and cannot have more; see {next}", vm,
                             list->count);
    if (!facts->has_space)
        return ppn_fail_with(
            failure, PPN_ERROR_NO_SPACE, ppn_space_advice(NULL),
            "the disk of the machine that runs %s is nearly full, and this needs a new snapshot, "
            "for which "
            "%" PRIu64
            " MiB must be free; first move this VM or another one to a different machine",
            vm, facts->needed_bytes >> 20);
    if (facts->paused)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(SHOW_VM, vm),
                             "%s is paused, and has data that it could not write; see {next}", vm);
    return PPN_OK;
}

void vm_snapshot_plan_begin(struct vm_snapshot_plan *plan)
{
    struct vm_snapshots *list = &plan->list;
    for (uint32_t i = 0; i < list->count; i++)
        plan->may_be_frozen |= list->all[i].state == VM_SNAPSHOT_TAKING;
    list->unchecked |= vm_snapshots_unfinished(list);
    /* A revert with another id is abandoned, because its task was lost. The disk's earlier state is
     * safe in the snapshot that it took. */
    if (!ppn_request_id_equal(&list->reverting, &plan->id))
        list->reverting = no_task;
}

static bool reverting(const struct vm_snapshot_plan *plan)
{
    return ppn_request_id_equal(&plan->list.reverting, &plan->id);
}

static void fail(struct vm_snapshot_plan *plan, const struct ppn_failure *failure)
{
    if (!plan->outcome.code)
        plan->outcome = *failure;
}

static enum vm_snapshot_action write_list(struct vm_snapshot_plan *plan, const char *step)
{
    plan->dirty = true;
    plan->step_written = step;
    return VM_SNAPSHOT_DO_WRITE;
}

/* This is checked before each step that cannot be undone. */
static bool cancelled(struct vm_snapshot_plan *plan)
{
    if (plan->cancelled)
        (void)ppn_fail(&plan->outcome, PPN_ERROR_CANCELLED, "it was cancelled");
    return plan->cancelled;
}

static bool may_take(struct vm_snapshot_plan *plan, const struct vm_snapshot_facts *facts)
{
    return !cancelled(plan) &&
           vm_snapshot_check(&plan->list, plan->verb, plan->name, facts, &plan->outcome) == PPN_OK;
}

static enum vm_snapshot_action intend_take(struct vm_snapshot_plan *plan,
                                           const struct vm_snapshot_facts *facts)
{
    struct vm_snapshot *snapshot = &plan->subject;
    *snapshot = facts->here;
    snapshot->id = plan->id;
    snapshot->state = VM_SNAPSHOT_TAKING;
    snapshot->guest = facts->runs ? VM_SNAPSHOT_RUNNING : VM_SNAPSHOT_STOPPED;
    if (plan->verb == VM_SNAPSHOT_REVERT)
        vm_snapshots_free_name(&plan->list, plan->name[0] ? "before-revert" : "before-restore",
                               snapshot->name);
    else
        memcpy(snapshot->name, plan->name, sizeof(snapshot->name));
    plan->list.all[plan->list.count++] = *snapshot;
    plan->firmware = VM_SNAPSHOT_FIRMWARE_SAVE;
    plan->created = false;
    return write_list(plan, "taking");
}

/* Takes the snapshot whose id is the plan's. Its entry in the list shows how far that has
 * progressed. */
static enum vm_snapshot_action take(struct vm_snapshot_plan *plan,
                                    const struct vm_snapshot_facts *facts)
{
    struct vm_snapshot *own = vm_snapshots_by_id(&plan->list, &plan->id);
    if (!own)
        return may_take(plan, facts) ? intend_take(plan, facts) : VM_SNAPSHOT_DO_END;
    if (own->state == VM_SNAPSHOT_READY)
        return VM_SNAPSHOT_DO_END;
    if (plan->created) {
        own->state = VM_SNAPSHOT_READY;
        return write_list(plan, "taken");
    }
    plan->subject = *own;
    return facts->runs && !plan->freezing ? VM_SNAPSHOT_DO_FREEZE : VM_SNAPSHOT_DO_CREATE;
}

static enum vm_snapshot_action remove_one(struct vm_snapshot_plan *plan)
{
    struct vm_snapshot *snapshot = vm_snapshots_by_name(&plan->list, plan->name);
    if (!snapshot || cancelled(plan))
        return VM_SNAPSHOT_DO_END;
    snapshot->state = VM_SNAPSHOT_REMOVING;
    return write_list(plan, "removing");
}

/* Undoes a revert to a snapshot that is too large. Some entries of the list do not describe their
 * disks, so the real size is known only after the snapshot has been applied. */
static enum vm_snapshot_action undo_oversized(struct vm_snapshot_plan *plan,
                                              const struct vm_snapshot_facts *facts)
{
    const struct vm_snapshot *kept = vm_snapshots_by_id(&plan->list, &plan->id);

    fail(plan,
         PPN_ADVISED(PPN_ERROR_CONFLICT, PPN_NEXT(RESIZE_DATA_DISK, facts->here.vm_name),
                     "the snapshot has more or larger disks than the VM, so nothing was changed; "
                     "first give the VM the disks that it had at that time: {next}"));
    plan->undoing = true;
    plan->applied = false;
    if (!kept) {
        plan->given_up = true;
        return VM_SNAPSHOT_DO_END;
    }

    plan->subject = *kept;
    return VM_SNAPSHOT_DO_APPLY;
}

/* Once the list says "reverting", the disk must end up at either the requested snapshot or the one
 * that was just taken. */
static enum vm_snapshot_action apply(struct vm_snapshot_plan *plan,
                                     const struct vm_snapshot_facts *facts)
{
    bool restores = !plan->name[0];
    const struct vm_snapshot *wanted = plan->undoing || restores
                                           ? vm_snapshots_by_id(&plan->list, &plan->id)
                                           : vm_snapshots_by_name(&plan->list, plan->name);
    if (!wanted || facts->runs) {
        plan->list.reverting = no_task;
        (void)ppn_fail(&plan->outcome, PPN_ERROR_CONFLICT,
                       "the VM's disk was used while its revert was interrupted; revert again");
        return write_list(plan, NULL);
    }
    plan->subject = *wanted;
    if (!plan->applied)
        return restores && !plan->undoing ? VM_SNAPSHOT_DO_APPLY_FETCHED : VM_SNAPSHOT_DO_APPLY;
    if (!restores && !plan->undoing && plan->disk_bytes > facts->file_bytes)
        return undo_oversized(plan, facts);
    if (!plan->grown && plan->disk_bytes < facts->file_bytes)
        return VM_SNAPSHOT_DO_GROW;
    plan->list.reverting = no_task;
    /* an earlier run may have changed the firmware state */
    plan->firmware = VM_SNAPSHOT_FIRMWARE_RESTORE;
    if (plan->undoing)
        return write_list(plan, "undone");
    plan->list.reverted = plan->id;
    if (restores)
        plan->firmware = VM_SNAPSHOT_FIRMWARE_FETCHED;
    return write_list(plan, "reverted");
}

/* Prepares a revert: stops the guest, saves the current state as a snapshot, and records
 * "reverting". After that, `apply` takes over. */
static enum vm_snapshot_action revert(struct vm_snapshot_plan *plan,
                                      const struct vm_snapshot_facts *facts)
{
    const struct vm_snapshot *kept = vm_snapshots_by_id(&plan->list, &plan->id);
    if (ppn_request_id_equal(&plan->list.reverted, &plan->id))
        return VM_SNAPSHOT_DO_END;
    if (!kept && facts->runs)
        return may_take(plan, facts) ? VM_SNAPSHOT_DO_STOP : VM_SNAPSHOT_DO_END;
    if (!kept || kept->state != VM_SNAPSHOT_READY)
        return take(plan, facts);
    if (cancelled(plan))
        return VM_SNAPSHOT_DO_END;
    plan->list.reverting = plan->id;
    return write_list(plan, "reverting");
}

/* A revert that has begun is completed even after a failure, so that the disk is not left partly
 * changed. Pending removals come next, and then the requested operation. */
static enum vm_snapshot_action work(struct vm_snapshot_plan *plan,
                                    const struct vm_snapshot_facts *facts)
{
    if (reverting(plan))
        return apply(plan, facts);
    if (plan->outcome.code)
        return VM_SNAPSHOT_DO_END;
    for (uint32_t i = 0; i < plan->list.count; i++) {
        if (plan->list.all[i].state == VM_SNAPSHOT_REMOVING) {
            plan->subject = plan->list.all[i];
            return VM_SNAPSHOT_DO_DELETE;
        }
    }
    if (plan->verb == VM_SNAPSHOT_REMOVE)
        return remove_one(plan);
    if (plan->verb == VM_SNAPSHOT_REVERT)
        return revert(plan, facts);
    return plan->verb == VM_SNAPSHOT_TIDY ? VM_SNAPSHOT_DO_END : take(plan, facts);
}

/* The conditions are in order of priority. Thawing comes first, because a frozen guest cannot
 * write. The operation itself runs only when the list is saved and the disk has been queried. */
static enum vm_snapshot_action decide(struct vm_snapshot_plan *plan,
                                      const struct vm_snapshot_facts *facts)
{
    if (plan->freezing && (plan->created || !plan->known || !facts->runs))
        return VM_SNAPSHOT_DO_THAW;
    if (plan->given_up)
        return VM_SNAPSHOT_DO_END;
    if (plan->waits) {
        plan->waits = false;
        return VM_SNAPSHOT_DO_WAIT;
    }
    if (plan->dirty)
        return VM_SNAPSHOT_DO_WRITE;
    if (plan->may_be_frozen && facts->runs)
        return VM_SNAPSHOT_DO_RECOVER;
    if (plan->list.unchecked && !plan->repaired && !facts->runs)
        return VM_SNAPSHOT_DO_REPAIR;
    return plan->known ? work(plan, facts) : VM_SNAPSHOT_DO_QUERY;
}

enum vm_snapshot_action vm_snapshot_plan_next(struct vm_snapshot_plan *plan,
                                              const struct vm_snapshot_facts *facts)
{
    plan->action = decide(plan, facts);
    return plan->action;
}

void vm_snapshot_plan_queried(struct vm_snapshot_plan *plan, const json_t *image)
{
    struct vm_snapshots *list = &plan->list;
    uint32_t count = list->count;
    bool unfinished = vm_snapshots_unfinished(list);
    json_int_t size = json_integer_value(json_object_get(image, "virtual-size"));
    PPN_ASSERT(plan->action == VM_SNAPSHOT_DO_QUERY);
    vm_snapshots_reconcile(list, json_object_get(image, "snapshots"),
                           plan->verb == VM_SNAPSHOT_TAKE_TEMPORARY ? &plan->id : NULL);
    /* A failed removal is cancelled, so that the next operation does not complete it
     * unexpectedly. */
    struct vm_snapshot *named = vm_snapshots_by_name(list, plan->name);
    if (named && plan->outcome.code)
        named->state = VM_SNAPSHOT_READY;
    plan->dirty |= unfinished || list->count != count || vm_snapshots_unfinished(list);
    plan->disk_bytes = size > 0 ? (uint64_t)size : 0;
    plan->known = true;
    plan->step = NULL;
}

static void changed(struct vm_snapshot_plan *plan)
{
    plan->committed = true;
    if (plan->action == VM_SNAPSHOT_DO_CREATE) {
        plan->created = true;
        plan->step = "created";
    } else if (plan->action == VM_SNAPSHOT_DO_DELETE) {
        vm_snapshots_drop(&plan->list, vm_snapshots_by_id(&plan->list, &plan->subject.id));
        (void)write_list(plan, "removed");
        plan->step = "deleted";
    } else if (plan->action == VM_SNAPSHOT_DO_APPLY ||
               plan->action == VM_SNAPSHOT_DO_APPLY_FETCHED) {
        plan->applied = true;
        plan->known = plan->grown = false; /* the disk now has the snapshot's size */
        plan->step = "applied";
    } else {
        plan->grown = true;
        plan->step = "grown";
    }
}

/* Returns whether the action is tried again. */
static bool tries_again(struct vm_snapshot_plan *plan, const struct ppn_failure *failure)
{
    bool full = failure->code == PPN_ERROR_NO_SPACE && reverting(plan) &&
                plan->action != VM_SNAPSHOT_DO_APPLY_FETCHED;
    plan->waits = full || failure->code == PPN_ERROR_BUSY;
    if (full)
        plan->step = "waiting-for-room";
    return full || ((failure->code == PPN_ERROR_CLOSED || failure->code == PPN_ERROR_BUSY) &&
                    ++plan->interruptions <= INTERRUPTIONS_MAX);
}

/* A failed change leaves the disk in an unknown state, so it must be repaired and queried again. A
 * revert that cannot be retried is undone, and the plan gives up if that fails too. */
static void change_failed(struct vm_snapshot_plan *plan, const struct ppn_failure *failure)
{
    plan->list.unchecked = true;
    plan->known = plan->repaired = plan->applied = false;
    if (tries_again(plan, failure))
        return;
    if (plan->undoing) {
        plan->given_up = true;
        plan->outcome = *failure;
        return;
    }
    fail(plan, failure);
    plan->undoing = reverting(plan);
}

static void written(struct vm_snapshot_plan *plan, const struct ppn_failure *failure)
{
    if (!failure) {
        plan->dirty = false;
        plan->firmware = VM_SNAPSHOT_FIRMWARE_KEEP;
        plan->step = plan->step_written;
        plan->step_written = NULL;
        return;
    }
    /* Wait for disk space if the disk has already changed, or if a revert is under way. */
    bool must = (plan->committed && !plan->outcome.code) || reverting(plan) || plan->undoing;
    if (must && failure->code == PPN_ERROR_NO_SPACE) {
        plan->waits = true;
        plan->step = "waiting-for-room";
    } else if (failure->code != PPN_ERROR_BUSY || !tries_again(plan, failure)) {
        fail(plan, failure);
        plan->given_up = true;
    }
}

static void thawed(struct vm_snapshot_plan *plan, bool was_frozen)
{
    plan->freezing = false;
    if (was_frozen && plan->created)
        vm_snapshots_by_id(&plan->list, &plan->id)->guest = VM_SNAPSHOT_FROZEN;
}

void vm_snapshot_plan_done(struct vm_snapshot_plan *plan, const struct ppn_failure *failure)
{
    plan->step = NULL;
    switch ((int)plan->action) {
    case VM_SNAPSHOT_DO_WRITE:
        written(plan, failure);
        return;
    case VM_SNAPSHOT_DO_QUERY:
        PPN_ASSERT(failure);
        plan->given_up = !tries_again(plan, failure);
        if (plan->given_up)
            fail(plan, failure);
        return;
    case VM_SNAPSHOT_DO_REPAIR: /* the next action reports any remaining damage */
        plan->repaired = !failure || !tries_again(plan, failure);
        plan->list.unchecked = failure != NULL;
        plan->dirty |= !failure && !vm_snapshots_unfinished(&plan->list);
        return;
    case VM_SNAPSHOT_DO_RECOVER:
        plan->may_be_frozen = false;
        return;
    case VM_SNAPSHOT_DO_FREEZE:
        plan->freezing = true;
        plan->step = failure ? NULL : "frozen";
        return;
    case VM_SNAPSHOT_DO_THAW:
        thawed(plan, !failure);
        return;
    default:
        if (failure)
            change_failed(plan, failure);
        else
            changed(plan);
    }
}

struct ppn_failure vm_snapshot_plan_outcome(const struct vm_snapshot_plan *plan)
{
    struct ppn_failure outcome = plan->outcome;
    if (outcome.code == PPN_ERROR_CORRUPT)
        outcome.code = PPN_ERROR_IO;
    if (outcome.code && reverting(plan))
        (void)ppn_fail(&outcome, PPN_ERROR_CORRUPT,
                       "the revert failed halfway, so the VM stays off. Before you start it, "
                       "revert again; its last state is its newest snapshot. The cause: %.100s",
                       plan->outcome.text);
    return outcome;
}
