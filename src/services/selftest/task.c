// SPDX-License-Identifier: ISC
/* The task, which has one step for each check. After a restart or a cancellation, only the cleanup runs. */

#include "services/selftest/selftest.h"

enum { DEADLINE_S = 90, BACKUP_DEADLINE_S = 300 };

static selftest_fn *const checks[SELFTEST_CHECKS] = {
    [SELFTEST_PREPARE] = selftest_prepare, [SELFTEST_BOOT] = selftest_boot,
    [SELFTEST_NETWORK] = selftest_network, [SELFTEST_SNAPSHOT] = selftest_snapshot,
    [SELFTEST_REPLICA] = selftest_replica, [SELFTEST_REPLICA_BOOT] = selftest_replica_boot,
    [SELFTEST_MOVE] = selftest_move,       [SELFTEST_BACKUP] = selftest_backup,
    [SELFTEST_RESTORE] = selftest_restore, [SELFTEST_CLEANUP] = selftest_cleanup};

static void time_out(struct selftest *test)
{
    const struct ppn_failure *waiting = &test->waiting;

    selftest_fail(test,
                  PPN_ADVISED(PPN_ERROR_TIMEOUT, waiting->advice, "timed out: %s", waiting->text));
}

static void run_check(void *work)
{
    struct selftest *test = work;
    enum selftest_check check = test->plan.check;
    const char *obstacle = selftest_plan_obstacle(&test->plan);
    if (obstacle != NULL) {
        selftest_skip(test, PPN_ADVISED(PPN_ERROR_REFUSED, (struct ppn_advice){0}, "%s", obstacle));
        return;
    }

    bool uses_restic = check == SELFTEST_BACKUP || check == SELFTEST_RESTORE;
    test->began = os_now(test->flows->pool->loop);
    test->waiting = PPN_FAILURE(PPN_ERROR_TIMEOUT, "the machine is not responding");
    selftest_set_deadline(test, ppn_seconds(uses_restic ? BACKUP_DEADLINE_S : DEADLINE_S),
                          time_out);
    if (check == SELFTEST_CLEANUP || selftest_watch_link(test))
        checks[check](test);
}

/* Except for the first and the last, each text is followed by the name of a machine. */
static const struct node_step_row steps[SELFTEST_CHECKS] = {
    [SELFTEST_PREPARE] = {"prepare", "Preparing the self-test", .run = run_check},
    [SELFTEST_BOOT] = {"boot", "Booting a test VM on", .run = run_check},
    [SELFTEST_NETWORK] = {"network", "Testing the network from", .run = run_check},
    [SELFTEST_SNAPSHOT] = {"snapshot", "Testing a snapshot on", .run = run_check},
    [SELFTEST_REPLICA] = {"replica", "Replicating the test VM to", .run = run_check},
    [SELFTEST_REPLICA_BOOT] = {"replica-boot", "Booting a clone of the replica on",
                               .run = run_check},
    [SELFTEST_MOVE] = {"move", "Moving the test VM to", .run = run_check},
    [SELFTEST_BACKUP] = {"backup", "Backing up the test VM to", .run = run_check},
    [SELFTEST_RESTORE] = {"restore", "Restoring the backup on", .run = run_check},
    [SELFTEST_CLEANUP] = {"cleanup", "Cleaning up", .run = run_check},
};

/* Records why the remaining checks will not run. */
static void give_up(struct selftest *test, enum selftest_result result, const char *text,
                    const struct ppn_advice *advice)
{
    selftest_stop_check(test);
    selftest_record(test, "interrupted", test->flows->pool->name, result, text, advice);
    test->plan.check = SELFTEST_CLEANUP;
}

static bool open_test(void *work, struct node_task *task, void *flows)
{
    struct selftest *test = work;
    test->flows = flows;
    test->task = task;
    test->state = json_deep_copy(node_task_state(task));
    test->result = json_object_get(test->state, "result");
    test->plan = (struct selftest_plan){.check = node_task_row(task), .machine_count = 1};
    (void)ppn_text_copy(test->machines[0].name, PPN_NAME_MAX + 1, test->flows->pool->name);

    if (node_task_resumed(task))
        test->actor = (struct api_actor){.via = "cli", .who = "ppn-node"};
    selftest_open_check(test);
    selftest_open_calls(test);
    selftest_open_console(test);
    if (!node_task_resumed(task) || test->plan.check == SELFTEST_CLEANUP)
        return true;

    give_up(test, SELFTEST_FAILED, "ppn-node was restarted during the self-test. Run it again.",
            NULL);
    node_task_rewind(task, SELFTEST_CLEANUP);
    return true;
}

/* A machine that cannot store a step still has to clean up. */
static void on_store_failed(void *work, const struct ppn_failure *failure)
{
    struct selftest *test = work;

    if (test->plan.check != SELFTEST_CLEANUP)
        give_up(test, SELFTEST_FAILED, failure->text, &failure->advice);
    run_check(test);
}

static void cancel_test(void *work)
{
    struct selftest *test = work;

    if (test->plan.check != SELFTEST_CLEANUP) {
        give_up(test, SELFTEST_SKIPPED, "The self-test was cancelled.", NULL);
        selftest_store_check(test);
    } else if (test->to_clean == NULL) {
        node_task_repeat(test->task, ppn_ms(0)); /* the cancellation arrived before the step ran */
    }
}

static void close_test(void *work)
{
    struct selftest *test = work;

    selftest_stop_check(test);
    selftest_detach_save(test);
    json_decref(test->state);
    json_decref(test->to_clean);
}

const struct node_task_kind selftest_kind = {.name = SELFTEST_KIND,
                                             .version = 1,
                                             .steps = steps,
                                             .step_count = SELFTEST_CHECKS,
                                             .work_size = sizeof(struct selftest),
                                             .open_work = open_test,
                                             .on_failure = on_store_failed,
                                             .on_cancel = cancel_test,
                                             .close_work = close_test};

const struct node_task *selftest_running(const struct node_tasks *tasks)
{
    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;)
        if (node_task_kind_of(task) == &selftest_kind && !node_task_finished(task))
            return task;
    return NULL;
}

void selftest_describe(struct selftest *work, struct api_actor actor,
                       struct node_task_request *request)
{
    *work = (struct selftest){.actor = actor};
    request->kind = &selftest_kind;
    request->work = work;
    request->step = (struct node_task_step){
        .row = SELFTEST_PREPARE,
        .state = json_pack("{s:o, s:[]}", "result", selftest_result_new(), "used")};
}
