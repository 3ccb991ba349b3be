// SPDX-License-Identifier: ISC
#include "services/move/move_space.h"

#include <inttypes.h>
#include <sys/stat.h>

#include "lib/model/space.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "lib/store/store_reserve.h"
#include "services/move/core/move_budget.h"

#define MIB (UINT64_C(1) << 20)

_Static_assert(MOVE_SHUTDOWN_BYTES + (2 * MOVE_KEPT_BYTES) <= STORE_RESERVE_BYTES,
               "the reserve covers a shutdown, the steps before it, and the next move");
_Static_assert(MOVE_SHUTDOWN_BYTES + 0 == VM_SHUTDOWN_BYTES, "the guest may use what is freed");

/* Returns whether the reserve is on the file system that holds the VMs. */
static bool measure(const char *state_dir, struct move_budget *budget)
{
    char vms[OS_PATH_MAX] = "";
    struct stat state, folder;
    bool shared = os_path_join(vms, sizeof(vms), state_dir, "vms") == PPN_OK &&
                  stat(state_dir, &state) == 0 && stat(vms, &folder) == 0 &&
                  state.st_dev == folder.st_dev;

    budget->disk = os_space_at(vms);
    budget->reserve_bytes = shared ? store_reserve_bytes(state_dir) : 0;
    budget->full_bytes = store_reserve_full_bytes(budget->disk.total_bytes);
    return shared;
}

static uint64_t shortage_mib(const struct move_budget *budget, enum move_need need)
{
    return (move_budget_shortage(budget, need) + MIB - 1) / MIB;
}

enum ppn_error node_move_space_check(const struct node_pool *pool, const char *vm, bool shuts_down,
                                     struct ppn_failure *failure)
{
    struct move_budget budget;
    (void)measure(pool->options.state_dir, &budget);

    uint64_t mib = shortage_mib(&budget, shuts_down ? MOVE_NEED_PLANNED_SHUTDOWN : MOVE_NEED_STEP);
    if (mib == 0)
        return PPN_OK;

    if (shortage_mib(&budget, MOVE_NEED_STEP) == 0)
        return ppn_fail_with(failure, PPN_ERROR_NO_SPACE, ppn_space_advice(pool->name),
                             "%s needs %" PRIu64 " MiB more free disk space to shut down %s. First "
                             "move a VM that needs no restart, or free up space: {next}",
                             pool->name, mib, vm);
    return ppn_fail_with(failure, PPN_ERROR_NO_SPACE, ppn_space_advice(pool->name),
                         "%s needs %" PRIu64 " MiB more free disk space to move %s, because its "
                         "reserve is used up. Free up space: {next}",
                         pool->name, mib, vm);
}

/* Frees space for a step. work->number is the enum move_need. Unless work->bytes is 0, that much is
 * preallocated in the layer work->other. */
static enum ppn_error provide(struct vm_work *work)
{
    enum move_need need = (enum move_need)work->number;
    struct move_budget budget;
    bool shared = measure(work->directory, &budget);

    uint64_t mib = need == MOVE_NEED_SHUTDOWN ? shortage_mib(&budget, need) : 0;
    if (mib > 0)
        return ppn_fail_with(
            &work->failure, PPN_ERROR_NO_SPACE, ppn_space_advice(NULL),
            "its machine needs %" PRIu64 " MiB more free disk space to shut it down", mib);

    if (shared)
        store_reserve_resize(work->directory, move_budget_reserve(&budget, need));
    if (work->bytes > 0)
        os_space_preallocate(work->other, work->bytes);
    return PPN_OK;
}

static void run_work(struct vm_script *script)
{
    vm_script_work(script, &((struct node_move_space *)script->owner)->work);
}

static vm_script_step *const steps[] = {run_work, NULL};

void node_move_space_init(struct node_move_space *space, const struct node_pool *pool)
{
    vm_script_init(&space->script, pool->loop, pool->options.state_dir, space);
    space->script.worker = pool->worker;
}

void node_move_space_provide(struct node_move_space *space, const struct vm_departure *departure,
                             enum move_step step, vm_done_fn *done, void *context)
{
    space->work = (struct vm_work){.run = provide, .number = MOVE_NEED_STEP, .patient = true};
    if (departure != NULL && step != MOVE_STEP_LAST && step != MOVE_STEP_UNDO) {
        struct vm_departure_status status = vm_departure_status(departure);
        bool shuts_down = step == MOVE_STEP_HALT && status.running;

        space->work.number = shuts_down ? MOVE_NEED_SHUTDOWN : MOVE_NEED_STEP;
        space->work.bytes = shuts_down ? MOVE_SHUTDOWN_BYTES : OS_SPACE_PREALLOCATED_BYTES;
        vm_departure_path(departure, status.overlays, space->work.other);
    }
    vm_script_begin(&space->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
}

bool node_move_space_for_failover(struct node_move_space *space, vm_done_fn *done, void *context)
{
    struct move_budget budget;
    (void)measure(space->script.directory, &budget);
    if (move_budget_reserve(&budget, MOVE_NEED_FAILOVER) == budget.reserve_bytes)
        return false;

    space->work = (struct vm_work){.run = provide, .number = MOVE_NEED_FAILOVER, .patient = true};
    vm_script_begin(&space->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
    return true;
}
