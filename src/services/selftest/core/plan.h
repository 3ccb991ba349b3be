// SPDX-License-Identifier: ISC
#pragma once

/* The order of a self-test's checks, and which of them cannot run.
 *
 * A VM boots on each machine, and each of these VMs pings all others. The first VM is then
 * snapshotted, and becomes the *travelling VM*. For each further machine, it is replicated there, a
 * clone of that replica boots, and the VM moves there. Finally it is backed up and restored on
 * machine 0, which runs the test.
 *
 * A failed check skips only the checks that depend on it. Every plan ends with the cleanup. */

#include <stdint.h>

enum { SELFTEST_MACHINES_MAX = 32 };

enum selftest_check {
    SELFTEST_PREPARE,
    SELFTEST_BOOT,
    SELFTEST_NETWORK,
    SELFTEST_SNAPSHOT,
    SELFTEST_REPLICA,
    SELFTEST_REPLICA_BOOT,
    SELFTEST_MOVE,
    SELFTEST_BACKUP,
    SELFTEST_RESTORE,
    SELFTEST_CLEANUP,
    SELFTEST_CHECKS
};

enum selftest_result { SELFTEST_PASSED, SELFTEST_FAILED, SELFTEST_SKIPPED };

struct selftest_plan {
    enum selftest_check check; /* the current check */
    uint32_t machine;          /* the machine that the check is about */
    uint32_t machine_count;    /* set by the caller during PREPARE; at least 1 */
    uint32_t booted_count;
    uint32_t first, home; /* where the travelling VM has booted, and where it is now */
    bool previous_passed;
    bool vm_lost; /* a failed check has left the VM in an unknown state */
    bool booted[SELFTEST_MACHINES_MAX];
    bool drops_large_packets[SELFTEST_MACHINES_MAX]; /* set by the caller */
};

/* Records the result of the current check, which must not be the cleanup, and advances to the next
 * one. */
void selftest_plan_advance(struct selftest_plan *plan, enum selftest_result result);
/* Returns why the current check must be skipped, or NULL. */
const char *selftest_plan_obstacle(const struct selftest_plan *plan);
