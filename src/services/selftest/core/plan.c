// SPDX-License-Identifier: ISC
#include "services/selftest/core/plan.h"

#include <stddef.h>

#include "lib/base/assert.h"

static void go(struct selftest_plan *plan, enum selftest_check check, uint32_t machine)
{
    plan->check = check;
    plan->machine = machine;
}

/* Goes to this check on the next machine that has booted. Returns false if there is no such
 * machine. */
static bool go_to_next_booted(struct selftest_plan *plan, enum selftest_check check)
{
    for (uint32_t machine = plan->machine + 1; machine < plan->machine_count; machine++) {
        if (plan->booted[machine]) {
            go(plan, check, machine);
            return true;
        }
    }
    return false;
}

static void after_boot(struct selftest_plan *plan)
{
    plan->booted[plan->machine] = plan->previous_passed;
    if (plan->previous_passed && plan->booted_count++ == 0)
        plan->first = plan->home = plan->machine;

    if (plan->machine + 1 < plan->machine_count)
        plan->machine++;
    else
        go(plan, plan->booted_count > 0 ? SELFTEST_NETWORK : SELFTEST_CLEANUP, plan->first);
}

void selftest_plan_advance(struct selftest_plan *plan, enum selftest_result result)
{
    PPN_ASSERT(plan->check < SELFTEST_CLEANUP);
    plan->previous_passed = result == SELFTEST_PASSED;

    switch (plan->check) {
    case SELFTEST_PREPARE:
        go(plan, plan->previous_passed ? SELFTEST_BOOT : SELFTEST_CLEANUP, 0);
        break;
    case SELFTEST_BOOT:
        after_boot(plan);
        break;
    case SELFTEST_NETWORK:
        if (!go_to_next_booted(plan, SELFTEST_NETWORK))
            go(plan, SELFTEST_SNAPSHOT, plan->first);
        break;
    case SELFTEST_SNAPSHOT:
        plan->vm_lost = result == SELFTEST_FAILED;
        if (!go_to_next_booted(plan, SELFTEST_REPLICA))
            plan->check = SELFTEST_REPLICA;
        break;
    case SELFTEST_MOVE:
        plan->vm_lost |= result == SELFTEST_FAILED;
        if (plan->previous_passed)
            plan->home = plan->machine;
        if (!go_to_next_booted(plan, SELFTEST_REPLICA))
            go(plan, SELFTEST_BACKUP, 0);
        break;
    case SELFTEST_REPLICA:
    case SELFTEST_REPLICA_BOOT:
    case SELFTEST_BACKUP:
    case SELFTEST_RESTORE:
        plan->check++;
        break;
    case SELFTEST_CLEANUP:
    case SELFTEST_CHECKS:
        break;
    }
}

const char *selftest_plan_obstacle(const struct selftest_plan *plan)
{
    enum selftest_check check = plan->check;
    bool transfers = check >= SELFTEST_REPLICA && check <= SELFTEST_BACKUP;
    bool needs_two = check == SELFTEST_NETWORK || (transfers && check != SELFTEST_BACKUP);

    if (needs_two && plan->booted_count < 2)
        return plan->machine_count < 2 ? "This needs a second machine."
                                       : "This needs a test VM on a second machine.";
    if (transfers && plan->vm_lost)
        return "The test VM is unusable after the failure above.";
    if (transfers && plan->machine != plan->home && plan->drops_large_packets[plan->machine] &&
        plan->drops_large_packets[plan->home])
        return "The connection drops large packets.";
    if (check == SELFTEST_REPLICA_BOOT && !plan->previous_passed)
        return "There is no replica to boot.";
    if (check == SELFTEST_RESTORE && !plan->previous_passed)
        return "There is no backup to restore.";
    if (check == SELFTEST_RESTORE && !plan->booted[0])
        return "Only this machine can read the backup, and it has not run a test VM.";
    return NULL;
}
