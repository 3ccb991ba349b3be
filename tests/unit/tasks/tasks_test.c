// SPDX-License-Identifier: ISC
#include "node/tasks/tasks.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/vm.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "node/pool/pool.h"

/* Tasks on a real store, with a kind that only records its callbacks. */

enum { SEEDS = 20, MOVES = 60, TURNS = 4 };

static struct node_pool pool = {.name = "attic"};
static struct node_tasks *tasks;
static char folder[] = "/tmp/ppn-tasks-XXXXXX";
static bool disk_full;
static unsigned writing;
static int64_t clock_lead_ms;

static struct {
    unsigned starts, resumes, cancels, closes, answers, steps, runs;
    struct ppn_failure failure; /* of the last answer or step */
} told;

/* ---- the disk and the clock ---- */

struct commit {
    store_done_fn *done;
    void *context;
    bool fails;
};

static void on_committed(void *context, enum ppn_error error)
{
    struct commit commit = *(struct commit *)context;
    free(context);
    writing--;
    if (commit.done != NULL)
        commit.done(commit.context, commit.fails ? PPN_ERROR_NO_SPACE : error);
}

// NOLINTBEGIN(*-reserved-identifier,cert-dcl*,readability-identifier-naming)
void __real_store_commit(struct store *, struct store_batch *, store_done_fn *, void *);
void __wrap_store_commit(struct store *, struct store_batch *, store_done_fn *, void *);
void __real_os_timer_after(struct os_timer *timer, struct ppn_duration delay);
void __wrap_os_timer_after(struct os_timer *timer, struct ppn_duration delay);
struct ppn_wall __real_os_clock_wall(void);
struct ppn_wall __wrap_os_clock_wall(void);

struct ppn_wall __wrap_os_clock_wall(void)
{
    return (struct ppn_wall){__real_os_clock_wall().unix_ms + clock_lead_ms};
}

void __wrap_store_commit(struct store *store, struct store_batch *batch, store_done_fn *done,
                         void *context)
{
    struct commit *commit = malloc(sizeof(*commit));
    cr_assert_not_null(commit);
    *commit = (struct commit){done, context, disk_full};
    if (disk_full) {
        store_batch_free(batch);
        store_batch_init(batch);
    }
    writing++;
    __real_store_commit(store, batch, on_committed, commit);
}

/* A write is repeated at once. */
void __wrap_os_timer_after(struct os_timer *timer, struct ppn_duration delay)
{
    (void)delay;
    __real_os_timer_after(timer, ppn_ms(0));
}
// NOLINTEND(*-reserved-identifier,cert-dcl*,readability-identifier-naming)

static void nothing(void *context)
{
    (void)context;
}

static void turn(void)
{
    struct os_timer timer = {0};
    os_timer_init(&timer, pool.loop, nothing, NULL);
    os_timer_after(&timer, ppn_ms(0));
    os_loop_turn(pool.loop);
    os_timer_stop(&timer);
}

static void settle(void)
{
    for (int i = 0; i < TURNS; i++) {
        turn();
        if (writing > 0)
            os_loop_turn(pool.loop);
        while (writing > 0 && !disk_full)
            os_loop_turn(pool.loop);
    }
}

/* ---- the kind ---- */

enum { FIRST, COPY, COPY_RETRIED, SWITCH, STEPS };

static void on_run(void *work)
{
    (void)work;
    told.runs++;
}

static void on_step_failure(void *work, const struct ppn_failure *failure)
{
    (void)work;
    told.steps++;
    told.failure = *failure;
}

static void on_step(void *work)
{
    on_step_failure(work, &(struct ppn_failure){0});
}

static bool runs_when_resumed;

static bool on_open(void *work, struct node_task *task, void *context)
{
    (void)context;
    cr_assert_eq(*(int *)work, 0);
    *(int *)work = 1;
    told.starts += !node_task_resumed(task);
    told.resumes += node_task_resumed(task);
    return !node_task_resumed(task) || runs_when_resumed;
}

static void on_cancel(void *work)
{
    (void)work;
    told.cancels++;
}

static void on_close(void *work)
{
    cr_assert_eq(*(int *)work, 1);
    told.closes++;
}

static void on_done(void *counter, struct node_task *task, const struct ppn_failure *failure)
{
    (void)task;
    (*(unsigned *)counter)++;
    told.failure = failure != NULL ? *failure : (struct ppn_failure){0};
}

static const struct node_step_row steps[STEPS] = {
    [FIRST] = {"first", "Beginning", .run = on_run},
    [COPY] = {"copy", .run = on_step},
    [COPY_RETRIED] = {"copy", .run = on_step, .retry = true},
    [SWITCH] = {"switch", .run = on_step, .no_return = true},
};

static struct node_task_kind kind = {.name = "count",
                                     .version = 2,
                                     .steps = steps,
                                     .step_count = STEPS,
                                     .work_size = sizeof(int),
                                     .open_work = on_open,
                                     .on_failure = on_step_failure,
                                     .on_cancel = on_cancel,
                                     .close_work = on_close};

static void on_fatal(void *context, const char *text)
{
    (void)context;
    cr_assert_fail("%s", text);
}

static void open_tasks(bool with_kind)
{
    struct ppn_failure failure;
    cr_assert_eq(store_open(pool.loop,
                            &(struct store_config){.directory = folder, .on_fatal = on_fatal},
                            &pool.store, &failure),
                 PPN_OK, "%s", failure.text);
    cr_assert_eq(node_tasks_open(&(struct node_tasks_config){.pool = &pool}, &tasks, NULL), PPN_OK);
    if (with_kind)
        node_tasks_register(tasks, &kind, NULL);
    node_tasks_resume(tasks);
}

static void restart(bool with_kind)
{
    node_tasks_close(tasks);
    store_close(pool.store);
    open_tasks(with_kind);
}

static void set_up(void)
{
    ppn_log_level_set(PPN_LOG_ERROR);
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(os_loop_open(&pool.loop, NULL), PPN_OK);
    open_tasks(true);
}

static void tear_down(void)
{
    node_tasks_close(tasks);
    store_close(pool.store);
    os_loop_close(pool.loop);
    cr_assert_eq(os_directory_remove("/tmp", strrchr(folder, '/') + 1, NULL), PPN_OK);
}

TestSuite(tasks, .init = set_up, .fini = tear_down, .timeout = 300);

static const struct ppn_request_id *id(unsigned number)
{
    static struct ppn_request_id made;
    made = (struct ppn_request_id){{[14] = (uint8_t)(number >> 8), [15] = (uint8_t)number}};
    return &made;
}

static struct ppn_failure why;

static enum ppn_error ask(unsigned number, unsigned vm)
{
    struct node_task_request request = {
        .kind = &kind, .subject = "web", .step = {.row = FIRST, .state = json_integer(0)}};
    request.id = *id(number);
    request.vm = *id(vm);
    return node_task_begin(tasks, &request, on_done, &told.answers, &why);
}

static struct node_task *begin(unsigned number, unsigned vm)
{
    cr_assert_eq(ask(number, vm), PPN_OK, "%s", why.text);
    settle();
    return node_tasks_find(tasks, id(number));
}

static void step(struct node_task *task, struct node_task_step next)
{
    node_task_step(task, &next);
}

static const char *shown(unsigned number, const char *key)
{
    static char text[1024];
    json_t *json = node_task_json(node_tasks_find(tasks, id(number)));
    const json_t *value = json_object_get(json, key);
    text[value != NULL ? json_dumpb(value, text, sizeof(text) - 1, JSON_COMPACT | JSON_ENCODE_ANY)
                       : 0] = '\0';
    json_decref(json);
    return text;
}

Test(tasks, it_is_resumed_at_its_last_step_and_keeps_its_result)
{
    struct node_task *task = begin(1, 9);
    cr_assert(told.starts == 1 && told.answers == 1);
    node_task_note(task, "it takes %d minutes", 5);
    node_task_advise(task, PPN_NEXT(LIST_TRASH), "see {next}");
    step(task, (struct node_task_step){.row = COPY, .state = json_pack("{s:i}", "at", 7)});
    cr_assert_str_eq(node_task_step_name(task), "first");
    settle();
    node_task_progress(task, 3, 10);
    cr_expect_str_eq(shown(1, "done_bytes"), "3");
    restart(true);
    cr_assert(told.closes == 1 && told.resumes == 1 && told.starts == 1);
    task = node_tasks_find(tasks, id(1));
    cr_expect_str_eq(node_task_step_name(task), "copy");
    cr_expect_eq(json_integer_value(json_object_get(node_task_state(task), "at")), 7);
    cr_expect_str_eq(shown(1, "notes"), "[\"it takes 5 minutes\",\"see ppn trash\"]");
    cr_expect_not_null(
        strstr(shown(1, "notes_advice"), "[{},{\"next\":{\"action\":\"list-trash\""));
    cr_expect_str_eq(shown(1, "result"), "", "the state of a kind is never shown");
    node_task_end(task, NULL, json_pack("{s:s}", "message", "copied"));
    settle();
    restart(true);
    cr_expect(told.closes == 2 && told.resumes == 1);
    cr_expect_str_eq(shown(1, "state"), "\"done\"");
    cr_expect_str_eq(shown(1, "result"), "{\"message\":\"copied\"}");
}

Test(tasks, a_failure_keeps_its_advice)
{
    struct ppn_failure failure;
    (void)ppn_fail_with(&failure, PPN_ERROR_NO_SPACE, PPN_NEXT(LIST_TRASH), "see {next}");
    node_task_end(begin(1, 9), &failure, NULL);
    settle();
    restart(true);
    cr_expect_not_null(strstr(shown(1, "error"), "\"next\":{\"action\":\"list-trash\""));
}

Test(tasks, a_step_is_repeated_until_the_task_goes_on_or_ends)
{
    struct node_task *task = begin(1, 9);
    cr_expect_str_eq(shown(1, "text"), "\"Beginning\"");
    node_task_repeat(task, ppn_ms(0));
    settle();
    cr_assert_eq(told.runs, 2);
    node_task_repeat(task, ppn_ms(0));
    node_task_go(task, COPY);
    settle();
    cr_assert(told.runs == 2 && told.steps == 1);
    node_task_after(task, ppn_ms(0), on_run);
    node_task_end(task, NULL, NULL);
    cr_assert(told.closes == 1 && node_task_work(task) == NULL);
    settle();
    cr_expect_eq(told.runs, 2);
}

Test(tasks, a_resumed_task_runs_its_stored_step_if_the_table_has_it)
{
    runs_when_resumed = true;
    node_task_go(begin(1, 9), SWITCH);
    settle();
    restart(true);
    cr_assert_eq(told.steps, 1);
    settle();
    cr_assert_eq(told.steps, 2);
    kind.resumes_at_once = true;
    restart(true);
    cr_assert_eq(told.steps, 3);
    kind.step_count = SWITCH;
    restart(true);
    cr_expect(told.resumes == 2 && told.runs == 1);
    cr_expect_not_null(strstr(shown(1, "notes"), "upgrade attic"));
}

Test(tasks, without_on_failure_a_step_that_is_not_stored_ends_the_task)
{
    struct node_task *task = begin(1, 9);
    kind.on_failure = NULL;
    cr_assert_eq(node_task_cancel(task, NULL), PPN_OK);
    node_task_go(task, SWITCH);
    settle();
    cr_expect_str_eq(shown(1, "state"), "\"cancelled\"");
    cr_expect(told.steps == 0 && told.closes == 1);
}

Test(tasks, a_repeated_request_starts_nothing)
{
    cr_assert_eq(ask(1, 9), PPN_OK);
    node_task_end(begin(1, 9), NULL, NULL);
    cr_assert_eq(told.answers, 2);
    settle();
    restart(true);
    cr_expect(node_task_finished(begin(1, 9)));
    cr_expect(told.answers == 3 && told.starts == 1);
    cr_expect_eq(ask(1, 8), PPN_ERROR_CONFLICT);
}

Test(tasks, one_task_holds_a_vm_from_its_request_until_its_end_is_stored)
{
    static struct ppn_vm_info info;
    cr_assert_eq(ask(0x1a2b, 9), PPN_OK);
    cr_expect_eq(ask(2, 9), PPN_ERROR_CONFLICT);
    cr_expect_str_eq(why.text, "VM web is busy with a task (count); wait for it: ppn tasks wait "
                               "00001a2b, or end it: ppn tasks cancel 00001a2b");
    cr_expect(begin(3, 8) != NULL && begin(4, 0) != NULL && begin(5, 0) != NULL);
    info.id = *id(9);
    node_tasks_mark(tasks, &info);
    cr_expect_str_eq(info.status.task, "count");
    disk_full = true;
    node_task_end(node_tasks_find(tasks, id(0x1a2b)), NULL, NULL);
    settle();
    cr_expect_eq(ask(2, 9), PPN_ERROR_CONFLICT);
    cr_expect_not_null(strstr(shown(0x1a2b, "notes"), "no space left"));
    disk_full = false;
    settle();
    node_tasks_mark(tasks, &info);
    cr_expect_str_eq(info.status.task, "");
    cr_expect_not_null(begin(2, 9));
}

Test(tasks, on_a_full_disk_none_begins_and_a_step_fails_or_waits)
{
    disk_full = true;
    cr_assert_null(begin(1, 9));
    cr_assert(told.starts == 0 && told.failure.code == PPN_ERROR_NO_SPACE);
    disk_full = false;
    struct node_task *task = begin(1, 9);
    disk_full = true;
    step(task, (struct node_task_step){.row = SWITCH, .state = json_integer(1)});
    settle();
    cr_assert(told.steps == 1 && told.failure.code == PPN_ERROR_NO_SPACE);
    cr_expect_str_eq(node_task_step_name(task), "first");
    cr_expect_eq(json_integer_value(node_task_state(task)), 0);
    cr_expect_str_eq(shown(1, "cancellable"), "true");
    step(task, (struct node_task_step){.row = COPY_RETRIED});
    settle();
    cr_assert_eq(told.steps, 1);
    disk_full = false;
    settle();
    cr_assert(told.steps == 2 && told.failure.code == PPN_OK);
    disk_full = true;
    cr_assert_eq(node_task_cancel(task, NULL), PPN_OK);
    settle();
    cr_expect_eq(told.cancels, 1);
}

Test(tasks, a_state_that_is_too_big_is_an_error)
{
    static char text[300 * 1024];
    memset(text, 'x', sizeof(text) - 1);
    step(begin(1, 9), (struct node_task_step){.row = COPY_RETRIED, .state = json_string(text)});
    settle();
    cr_expect_eq(told.failure.code, PPN_ERROR_TOO_BIG);
}

Test(tasks, a_cancellation_waits_for_the_step_and_survives_a_restart)
{
    struct node_task *task = begin(1, 9);
    step(task, (struct node_task_step){.row = COPY});
    turn();
    cr_assert_eq(node_task_cancel(task, NULL), PPN_OK);
    cr_assert_eq(node_task_cancel(task, NULL), PPN_OK);
    settle();
    cr_assert(told.steps == 1 && told.cancels == 1);
    restart(true);
    settle();
    cr_assert(told.resumes == 1 && told.cancels == 2);
    task = node_tasks_find(tasks, id(1));
    node_task_end(task, &PPN_FAILURE(PPN_ERROR_CANCELLED, "undone"), NULL);
    settle();
    cr_expect_str_eq(shown(1, "state"), "\"cancelled\"");
    cr_expect_eq(node_task_cancel(task, NULL), PPN_OK);
}

Test(tasks, of_a_cancellation_and_the_point_of_no_return_the_first_wins)
{
    struct node_task *task = begin(1, 9);
    cr_assert_eq(node_task_cancel(task, NULL), PPN_OK);
    step(task, (struct node_task_step){.row = SWITCH});
    settle();
    cr_expect(told.failure.code == PPN_ERROR_CANCELLED && told.cancels == 0);
    cr_expect_str_eq(node_task_step_name(task), "first");
    task = begin(2, 8);
    step(task, (struct node_task_step){.row = SWITCH});
    cr_expect_eq(node_task_cancel(task, NULL), PPN_ERROR_CONFLICT);
    settle();
    step(task, (struct node_task_step){.row = COPY});
    settle();
    restart(true);
    cr_expect_eq(node_task_cancel(node_tasks_find(tasks, id(2)), &why), PPN_ERROR_CONFLICT);
    cr_expect_not_null(strstr(why.text, "too far"));
}

Test(tasks, those_of_a_newer_program_are_left_alone)
{
    static const char newer[] = "{\"version\":2}";
    struct ppn_slice key = ppn_slice("task/0123456789abcdef", strlen("task/0123456789abcdef"));
    struct store_batch batch;
    char value[sizeof(newer)];
    size_t size;
    cr_assert_eq(node_task_cancel(begin(1, 9), NULL), PPN_OK);
    settle();
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, key, ppn_slice(newer, sizeof(newer)));
    cr_assert_eq(store_commit_sync(pool.store, &batch), PPN_OK);
    kind.version = 1;
    for (int with_kind = 0; with_kind < 2; with_kind++) {
        restart(with_kind);
        cr_expect_not_null(begin(1, 9));
        cr_expect_eq(node_tasks_check_free(tasks, id(9), NULL), PPN_ERROR_CONFLICT);
        cr_expect_eq(node_task_cancel(node_tasks_find(tasks, id(1)), NULL), PPN_ERROR_VERSION);
        cr_expect_not_null(strstr(shown(1, "notes"), "upgrade attic"));
    }
    cr_expect_eq(told.resumes, 0);
    kind.version = 3;
    restart(true);
    cr_expect_eq(told.resumes, 1);
    cr_expect_eq(node_task_version(node_tasks_find(tasks, id(1))), 2);
    cr_expect_eq(store_get_copy(pool.store, STORE_META, key, value, sizeof(value), &size), PPN_OK);
}

static unsigned count_tasks(void)
{
    unsigned count = 0;
    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;)
        count++;
    return count;
}

static void run_tasks(unsigned first, unsigned last)
{
    for (unsigned i = first; i <= last; i++)
        cr_assert_eq(ask(i, i), PPN_OK);
    settle();
    for (unsigned i = first; i <= last; i++)
        node_task_end(node_tasks_find(tasks, id(i)), NULL, NULL);
    settle();
}

Test(tasks, history_and_unfinished_ones_are_bounded)
{
    run_tasks(2000, 2010);
    for (unsigned i = 1; i <= NODE_TASKS_UNFINISHED_MAX; i++)
        cr_assert_eq(ask(i, i), PPN_OK);
    cr_expect_eq(ask(1000, 1000), PPN_ERROR_FULL);
    cr_expect_eq(ask(0, 1000), PPN_ERROR_INVALID);
    settle();
    for (unsigned i = 3; i <= NODE_TASKS_UNFINISHED_MAX; i++)
        node_task_end(node_tasks_find(tasks, id(i)), NULL, NULL);
    settle();
    node_task_end(node_tasks_find(tasks, id(2)), NULL, NULL);
    settle();
    restart(true);
    cr_expect_eq(count_tasks(), NODE_TASKS_HISTORY_MAX + 1);
    cr_expect(node_tasks_find(tasks, id(1)) != NULL && node_tasks_find(tasks, id(2)) != NULL);
}

Test(tasks, the_results_of_two_tasks_for_each_vm_are_kept_for_a_day)
{
    run_tasks(1, 2 * PPN_VMS_MAX);
    cr_expect_eq(count_tasks(), 2 * PPN_VMS_MAX);

    clock_lead_ms = (int64_t)NODE_TASKS_RECENT_S * 1000;
    run_tasks(1000, 1000);
    cr_expect_eq(count_tasks(), NODE_TASKS_HISTORY_MIN);
    cr_expect_not_null(node_tasks_find(tasks, id(1000)));
    cr_expect_null(node_tasks_find(tasks, id(1)));
}

/* The state is the number of the step. */
struct walk {
    json_int_t confirmed, asked;
    unsigned steps; /* told.steps when the last one was asked for */
    bool waits, cancelled;
};

static void move_at_random(struct walk *walk, unsigned number, unsigned dice)
{
    struct node_task *task = node_tasks_find(tasks, id(number));
    if (dice == 0) {
        restart(true);
        json_int_t found = json_integer_value(node_task_state(node_tasks_find(tasks, id(number))));
        cr_assert(found == walk->confirmed || (walk->waits && found == walk->asked));
        *walk = (struct walk){.confirmed = found, .asked = walk->asked};
    } else if (dice == 1) {
        disk_full = !disk_full;
    } else if (dice == 2 && walk->confirmed > 2) {
        walk->cancelled = walk->cancelled || node_task_cancel(task, NULL) == PPN_OK;
    } else if (dice < 6 && !walk->waits) {
        walk->asked++;
        step(task, (struct node_task_step){.row = walk->asked == 6 ? SWITCH : COPY,
                                           .state = json_integer(walk->asked)});
        walk->waits = true;
        walk->steps = told.steps;
    } else if (dice < 9) {
        turn();
    } else {
        settle();
    }
    if (!walk->waits || told.steps == walk->steps)
        return;
    walk->waits = false;
    walk->confirmed = told.failure.code == PPN_OK ? walk->asked : walk->confirmed;
    cr_assert(!walk->cancelled || walk->confirmed != 6,
              "cancelled, and past its point of no return");
}

Test(tasks, no_confirmed_step_is_lost_in_any_order_of_events)
{
    json_int_t confirmed = 0;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct walk walk = {0};
        unsigned dice = seed;
        disk_full = false;
        cr_assert_not_null(begin(seed, seed));
        for (int i = 0; i < MOVES; i++)
            move_at_random(&walk, seed, (unsigned)rand_r(&dice) % 12);
        restart(true);
        confirmed += walk.confirmed;
    }
    cr_expect_gt(confirmed, SEEDS);
}
