// SPDX-License-Identifier: ISC
#include "services/move/move_repair.h"

#include "lib/base/number.h"
#include "lib/base/step.h"
#include "node/tasks/tasks.h"

/* The page cache fails a large folio as a unit, so the bad sector may come before the failed
 * read. */
enum { FOLIO_BYTES_MAX = 2 << 20 };

static void finish(void *context, const struct ppn_failure *failure)
{
    struct node_move_repair *repair = context;
    vm_done_fn *done = repair->done;

    repair->done = NULL;
    if (done)
        done(repair->context, failure);
}

static void on_repaired(void *context, const struct ppn_failure *failure)
{
    struct node_move_repair *repair = context;

    vm_departure_forbid_rounds(repair->departure);
    if (!failure && repair->merged)
        vm_departure_freeze(repair->departure, 0, finish, repair);
    else
        finish(repair, failure);
}

static void repair_disk(void *context, const struct ppn_failure *failure)
{
    struct node_move_repair *repair = context;
    struct ppn_failure own;

    if (failure || !repair->done)
        finish(repair, failure);
    else if (vm_departure_allow_rounds(repair->departure, &own))
        finish(repair, &own);
    else
        node_task_repair_disk(&repair->work, on_repaired);
}

static void merge_and_repair(struct node_move_repair *repair)
{
    repair->merged = vm_departure_status(repair->departure).overlays > 0;
    if (repair->merged)
        vm_departure_merge(repair->departure, repair_disk, repair);
    else
        repair_disk(repair, NULL);
}

static void on_scanned(void *context, const struct ppn_failure *failure)
{
    struct node_move_repair *repair = context;

    if (failure || repair->work.layer > 0 || repair->work.scan.disk_sectors == 0)
        finish(repair, failure);
    else
        merge_and_repair(repair);
}

static bool begin(struct node_move_repair *repair, vm_done_fn *done)
{
    vm_verifier_cancel(&repair->verifier);
    repair->verifier.needs_repair = false;
    repair->done = done;
    repair->merged = false;
    if (repair->attempts++ < NODE_MOVE_REPAIRS_MAX)
        return true;

    finish(repair, PPN_ADVISED(PPN_ERROR_IO, PPN_NEXT(KERNEL_LOG),
                               "new errors keep appearing on its disk; see {next}"));
    return false;
}

void node_move_repair_known(struct node_move_repair *repair, vm_done_fn *done)
{
    if (begin(repair, done))
        repair_disk(repair, NULL);
}

void node_move_repair_layer(struct node_move_repair *repair, uint32_t layer, uint64_t offset,
                            vm_done_fn *done)
{
    repair->work.layer = layer;
    if (begin(repair, done))
        node_task_repair_scan(&repair->work, offset - ppn_min(offset, FOLIO_BYTES_MAX), "",
                              on_scanned);
}

void node_move_repair_cancel(struct node_move_repair *repair)
{
    repair->done = NULL;
    vm_verifier_cancel(&repair->verifier);
    repair->verifier.needs_repair = false;
    (void)node_task_repair_cancel(&repair->work);
}

/* ---- verifying ---- */

static uint64_t follow(void *context, uint64_t verified)
{
    struct node_move_repair *repair = context;

    repair->verified = verified;
    return node_transfer_limit(repair->transfers, &repair->key, verified);
}

static void on_verified(void *context, const struct ppn_failure *failure)
{
    struct node_move_repair *repair = context;

    if (failure)
        node_task_note_unverified(repair->work.task, failure);
    if (!repair->verifier.needs_repair)
        (void)follow(repair, UINT64_MAX);
}

void node_move_verify(struct node_move_repair *repair, const struct ppn_hash *key, vm_done_fn *done)
{
    const struct ppn_request_id *vm = node_task_vm(repair->work.task);
    struct ppn_failure failure;
    if (repair->verifier.helper || !vm_has_checksums(repair->work.host, vm))
        return;

    repair->key = *key;
    repair->after_mismatch = done;
    repair->verifier = (struct vm_verifier){.host = repair->work.host,
                                            .vm = *vm,
                                            .follow = follow,
                                            .done = on_verified,
                                            .context = repair};
    if (vm_verifier_begin_disk(&repair->verifier, &failure))
        on_verified(repair, &failure);
}

bool node_move_repair_poll(struct node_move_repair *repair)
{
    bool advanced = repair->seen_blocks != repair->verifier.visited_blocks;
    repair->seen_blocks = repair->verifier.visited_blocks;

    /* The layer may change only once the pull is known to be waiting for the verifier. Otherwise
     * the target may have completed the layer before this daemon started, and would never get the
     * writes that a merge adds. */
    if (repair->verifier.needs_repair && follow(repair, repair->verified) > repair->verified) {
        node_transfer_withdraw(repair->transfers, &repair->key);
        if (begin(repair, repair->after_mismatch))
            merge_and_repair(repair);
    }
    return repair->done || (advanced && repair->verifier.helper);
}
