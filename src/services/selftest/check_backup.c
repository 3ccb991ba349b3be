// SPDX-License-Identifier: ISC
/* Backs the travelling VM up to a temporary folder of this machine, and restores it here. */

#include "lib/base/json.h"
#include "node/keys/sealing.h"
#include "services/backup/create/backup.h"
#include "services/backup/destination/repository.h"
#include "services/selftest/selftest.h"

/* ---- backup ---- */

static void on_backed_up(struct selftest *test, const json_t *result)
{
    (void)ppn_text_copy(test->backup, sizeof(test->backup),
                        ppn_json_text(json_object_get(result, "backup"), "id"));
    selftest_pass(test, "The test VM was backed up to a temporary folder.");
}

static void back_up(struct selftest *test)
{
    selftest_run_task(test,
                      json_pack("{s:s, s:s}", "vm", selftest_vm(test), "place", test->destination),
                      on_backed_up, "backups");
}

static void fail_repository(struct selftest *test)
{
    selftest_fail(test, PPN_ADVISED(test->waiting.code, test->waiting.advice,
                                    "the temporary backup destination cannot be created: %s",
                                    test->waiting.text));
}

static void on_repository(void *context, const struct restic_repository *repo,
                          [[maybe_unused]] bool created, const struct ppn_failure *failure)
{
    struct selftest *test = context;
    if (failure != NULL) {
        /* Defer the failure: the repository operation is still in use, and ending the check would
         * free it. */
        test->waiting = *failure;
        selftest_wait(test, ppn_ms(0), fail_repository);
        return;
    }

    (void)ppn_text_copy(test->destination, sizeof(test->destination), repo->location.text);
    test->stamp = selftest_write_stamp(test, selftest_vm(test), back_up);
}

static bool is_backing_up(const struct node_tasks *tasks)
{
    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;)
        if (!node_task_finished(task) && strcmp(node_task_kind_name(task), NODE_BACKUP_KIND) == 0)
            return true;
    return false;
}

static const char *obstacle(const struct node_flows *flows)
{
    if (node_sealing_confirmed(flows->keys) || node_sealing_lost(flows->keys))
        return "A sealed machine does not store backups on its system disk.";
    if (is_backing_up(flows->tasks))
        return "This machine is busy with another backup.";
    return NULL;
}

void selftest_backup(struct selftest *test)
{
    const struct node_flows *flows = test->flows;
    const char *reason = obstacle(flows);
    struct ppn_failure failure;

    if (reason != NULL)
        selftest_skip(test, PPN_ADVISED(PPN_ERROR_REFUSED, (struct ppn_advice){0}, "%s", reason));
    else if (node_repository_add_temporary(flows->backups, on_repository, test, &failure) != PPN_OK)
        selftest_fail(test, &failure);
}

/* ---- restore ---- */

static void pass_restore(struct selftest *test)
{
    selftest_pass(test, "The restored VM booted, and had the data from the backup.");
}

static void on_restored(struct selftest *test, const json_t *)
{
    selftest_expect_stamp(test, test->restored, test->stamp, pass_restore);
}

static void on_original_off(struct selftest *test, const json_t *)
{
    char name[PPN_NAME_MAX + 1];

    selftest_new_id(test->restored);
    selftest_vm_name(test->restored, name);
    json_t *body =
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:b}", "id", test->restored, "name", name,
                  "place", test->destination, "backup", test->backup, "required_node",
                  selftest_machine(test)->name, "copy", "off", "no_backup", true, "unique", true);
    selftest_run_task(test, body, on_restored, "restores");
}

/* The original is switched off, so that no machine needs memory for two test VMs. */
void selftest_restore(struct selftest *test)
{
    selftest_call(test, API_POST, NULL, on_original_off, "vms/%s/kill", selftest_vm(test));
}
