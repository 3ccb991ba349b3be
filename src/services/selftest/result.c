// SPDX-License-Identifier: ISC
/* The result of a self-test, which is that of its task and the content of selftest.json. */

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "services/selftest/selftest.h"

/* A write in a worker thread, which may outlive the test. */
struct selftest_save {
    struct selftest *test;
    char *text;
    struct ppn_failure failure;
    char path[OS_PATH_MAX];
};

static json_int_t now_s(void)
{
    return os_clock_wall().unix_ms / 1000;
}

json_t *selftest_result_new(void)
{
    return json_pack("{s:i, s:I, s:I, s:b, s:[], s:[]}", "version", 1, "started", now_s(),
                     "finished", (json_int_t)0, "passed", false, "steps", "machines");
}

void selftest_record(struct selftest *test, const char *step, const char *node,
                     enum selftest_result result, const char *text, const struct ppn_advice *advice)
{
    static const char *const words[] = {
        [SELFTEST_PASSED] = "passed", [SELFTEST_FAILED] = "failed", [SELFTEST_SKIPPED] = "skipped"};

    /* A text that was cut within a character is not valid JSON, but the result must not be lost. */
    json_t *string = json_string(text);
    json_t *entry = json_pack("{s:s, s:s, s:s, s:o}", "step", step, "node", node, "result",
                              words[result], "text", string != NULL ? string : json_string(""));
    if (advice != NULL)
        (void)ppn_advice_add(entry, advice);
    (void)json_array_append_new(json_object_get(test->result, "steps"), entry);
}

void selftest_measure(struct selftest *test, uint32_t machine, const char *key, json_t *value)
{
    const json_t *machines = json_object_get(test->result, "machines");

    (void)ppn_json_put(ppn_json_item(machines, "node", test->machines[machine].name), key, value);
}

void selftest_record_large_packets(struct selftest *test, uint32_t machine, bool dropped)
{
    test->plan.drops_large_packets[machine] |= dropped;
    selftest_measure(test, machine, "large_packets",
                     json_boolean(!test->plan.drops_large_packets[machine]));
    selftest_measure(test, machine, "large_packets_tested", json_true());
}

/* Returns false, with the reason, if the test has not passed. */
static bool evaluate(const struct selftest *test, struct ppn_failure *failure)
{
    const json_t *steps = json_object_get(test->result, "steps");
    const json_t *failed = ppn_json_item(steps, "result", "failed");

    if (failed != NULL)
        (void)ppn_fail(failure, PPN_ERROR_IO, "the self-test failed at the step \"%s\" on %s",
                       ppn_json_text(failed, "step"), ppn_json_text(failed, "node"));
    else if (ppn_json_item(steps, "step", "interrupted") != NULL)
        (void)ppn_fail(failure, PPN_ERROR_CANCELLED, "the self-test was cancelled");
    else if (ppn_json_item(steps, "step", "snapshot") == NULL)
        (void)ppn_fail(failure, PPN_ERROR_NO_CANDIDATE,
                       "nothing was tested, because no machine can take a test VM");
    else
        return true;
    return false;
}

static void end_task(struct selftest *test, const struct ppn_failure *not_saved)
{
    struct ppn_failure failure;
    bool passed = evaluate(test, &failure);
    json_t *result = json_pack("{s:O, s:s*}", "selftest", test->result, "message",
                               passed ? "The self-test passed." : NULL);

    if (not_saved->code != PPN_OK)
        node_task_advise(test->task, not_saved->advice, "The result could not be saved: %s",
                         not_saved->text);
    node_task_end(test->task, passed ? NULL : &failure, result);
}

static void write_file(void *context)
{
    struct selftest_save *save = context;

    (void)!os_file_replace(save->path, ppn_slice(save->text, strlen(save->text)), 0600,
                           &save->failure);
}

static void on_written(void *context, bool cancelled)
{
    struct selftest_save *save = context;

    if (save->test != NULL && !cancelled)
        end_task(save->test, &save->failure);
    if (save->test != NULL)
        selftest_detach_save(save->test);
    free(save->text);
    free(save);
}

void selftest_detach_save(struct selftest *test)
{
    if (test->save != NULL)
        test->save->test = NULL;
    test->save = NULL;
}

void selftest_finish(struct selftest *test)
{
    const struct node_pool *pool = test->flows->pool;
    struct ppn_failure unused;

    (void)ppn_json_put(test->result, "finished", json_integer(now_s()));
    (void)ppn_json_put(test->result, "passed", json_boolean(evaluate(test, &unused)));

    struct selftest_save *save = calloc(1, sizeof(*save));
    char *text = json_dumps(test->result, JSON_COMPACT | JSON_REAL_PRECISION(6));
    if (save != NULL && text != NULL) {
        *save = (struct selftest_save){.test = test, .text = text};
        if (os_path_join(save->path, sizeof(save->path), pool->options.state_dir,
                         SELFTEST_RESULT_FILE) == PPN_OK &&
            os_worker_submit(pool->worker, write_file, on_written, save) == PPN_OK) {
            test->save = save;
            return;
        }
    }

    free(text);
    free(save);
    end_task(test, &PPN_FAILURE(PPN_ERROR_BUSY, "the machine is too busy"));
}
