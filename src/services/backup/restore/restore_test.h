// SPDX-License-Identifier: ISC
#pragma once

/* The restore test (task kind `proof`) boots a VM's newest backup. The guest's disk is an empty overlay
 * on the served backup, so only the pieces that it reads are fetched and verified. A *full* test then
 * verifies all the others too, without storing them.
 *
 * It runs on a machine that may read the repository. The guest is a temporary VM
 * (vm/arrival/vm_test_boot.h) with the task's id, the name "proof", new keys, and no NIC.
 *
 *   look -> fetch the firmware state -> boot -> remove -> [verify]
 *   a failure or a cancellation -> remove
 *
 * Invariants: the guest is in no list, has no address, and is emulated only if its VM may be. Its
 * memory and the space for its writes are reserved. When the task has ended, it has no process and
 * no files. Retention keeps the backup throughout (pin.h).
 * Only a fault of the backup itself counts against the backup.
 *
 *   what fails                               then
 *   the backup is damaged, or does not boot  the test has failed
 *   the repository, space, the key, QEMU     there is no verdict, and the schedule tries again
 *   the daemon or the power                  the next daemon removes the guest; nothing is reported
 *   the same, during `verify`                it resumes at the last stored position */

#include "services/backup/core/backup_plan.h"
#include "services/backup/create/backup.h"
#include "services/backup/state/report_event.h"

struct node_vm;

#define NODE_RESTORE_TEST_KIND "proof"

/* The caller embeds this struct, which must outlive the tasks. */
struct node_restore_tests {
    struct node_backups *backups;
    /* `event` has no time yet. An event that names no repository must not be reported. */
    void (*ended)(void *context, const struct report_event *event);
    void *context;
};

void node_restore_tests_register(struct node_restore_tests *tests);

/* Chooses the machine that tests this VM's backup. NO_CANDIDATE says why there is none. */
enum ppn_error node_restore_test_choose(const struct node_backups *backups,
                                        const struct restic_repository *repo,
                                        const struct node_vm *vm, enum backup_urgency urgency,
                                        struct ppn_node_id *tester,
                                        struct ppn_failure *failure) PPN_CHECK;

/* Fills in the task request, except for its id and asker. `vm` must live as long as the request. */
void node_restore_test_describe(const struct ppn_vm_info *vm, const struct restic_repository *repo,
                                bool full, struct node_task_request *request);
