// SPDX-License-Identifier: ISC
#include "move/move_repair.h"

#include "base/number.h"
#include "base/step.h"

/* The page cache fails all of a large folio, so the bad sector may precede the failed read. */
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

static void on_scanned(void *context, const struct ppn_failure *failure)
{
    struct node_move_repair *repair = context;
    if (failure || repair->work.scan.disk_sectors == 0) {
        finish(repair, failure);
        return;
    }

    repair->merged = vm_departure_status(repair->departure).overlays > 0;
    if (repair->merged)
        vm_departure_merge(repair->departure, repair_disk, repair);
    else
        repair_disk(repair, NULL);
}

static bool begin(struct node_move_repair *repair, vm_done_fn *done)
{
    repair->done = done;
    repair->merged = false;
    if (repair->attempts++ < NODE_MOVE_REPAIRS_MAX)
        return true;

    finish(repair, PPN_ADVISED(PPN_ERROR_IO, PPN_NEXT(KERNEL_LOG),
                               "new read errors keep appearing on its disk; see {next}"));
    return false;
}

void node_move_repair_known(struct node_move_repair *repair, vm_done_fn *done)
{
    if (begin(repair, done))
        repair_disk(repair, NULL);
}

void node_move_repair_layer(struct node_move_repair *repair, uint64_t offset, vm_done_fn *done)
{
    if (begin(repair, done))
        node_task_repair_scan(&repair->work, offset - ppn_min(offset, FOLIO_BYTES_MAX), "",
                              on_scanned);
}

void node_move_repair_cancel(struct node_move_repair *repair)
{
    repair->done = NULL;
    (void)node_task_repair_cancel(&repair->work);
}
