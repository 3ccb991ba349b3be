// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/advice_packed.h"
#include "lib/base/step.h"
#include "lib/model/space.h"
#include "vm/replica/core/replica_choice.h"
#include "vm/replica/core/replica_report.h"

static const struct ppn_node_id target = {{1}}, substitute = {{2}};
static const struct replica_point point = {{5}};
static const struct ppn_failure io = {.code = PPN_ERROR_IO, .text = "it broke"},
                                busy = {.code = PPN_ERROR_BUSY, .text = "not now"};
static struct replica_names names = {"web", "n1", "n2", "n3"};
static struct replica_source source;
static struct ppn_failure report;
static int64_t now_ms;

static void answer(enum replica_answer what, const struct ppn_failure *failure)
{
    struct replica_state state = {
        .answer = what, .round = source.round, .ticket = 9, .point = point, .complete = true};
    if (failure != NULL)
        state.failure = *failure;
    replica_source_state(&source, &source.target, &state, now_ms);
}

static void run_until(enum replica_phase phase)
{
    for (int steps = 0; steps < 100000; steps++) {
        enum replica_source_work work = replica_source_next(&source, now_ms).work;
        if (work == REPLICA_SOURCE_SAVE)
            replica_source_saved(&source, true, now_ms);
        else if (source.phase == phase)
            return;
        now_ms += work == REPLICA_SOURCE_NOTHING ? 100 : 0;
    }
    cr_assert_fail("no round begins");
}

static void begin_taking(void)
{
    run_until(REPLICA_ASKING);
    answer(REPLICA_IDLE, NULL);
    run_until(REPLICA_TAKING);
}

static void round_succeeds(void)
{
    begin_taking();
    replica_source_taken(&source, &point, &point, now_ms);
    answer(REPLICA_UPDATED, NULL);
}

static void target_refuses(const struct ppn_failure *failure)
{
    run_until(REPLICA_ASKING);
    answer(REPLICA_REFUSED, failure);
}

static void source_fails(const struct ppn_failure *failure)
{
    begin_taking();
    replica_source_failed(&source, failure, now_ms);
}

static bool is_current(void)
{
    return replica_shown(&source, now_ms) == PPN_REPLICA_CURRENT;
}

static const char *advice(void)
{
    static struct ppn_packed_advice packed;
    cr_assert(replica_report_failure(&source, &names, &report));
    packed = ppn_advice_pack(report.advice);
    return packed.text;
}

/* The interval is an hour, so the replica's age alone would keep it current for three. */
static void begin(void)
{
    replica_source_init(&source, 1, 7, 0);
    source.every_ms = INT64_C(3600) * 1000;
    replica_source_switch(&source, &target, 0);
    round_succeeds();
    cr_assert(is_current());
}

TestSuite(report, .init = begin);

Test(report, a_replica_is_behind_from_the_third_refusal_until_it_is_updated)
{
    target_refuses(&io);
    target_refuses(&io);
    cr_expect(is_current());
    target_refuses(&io);
    cr_expect_eq(replica_shown(&source, now_ms), PPN_REPLICA_BEHIND);
    cr_expect(replica_is_recent(&source, now_ms), "it still fails over automatically");

    round_succeeds();
    cr_expect(is_current());
    cr_expect_not(replica_report_failure(&source, &names, &report));
}

Test(report, single_failures_between_good_rounds_never_count)
{
    for (int i = 0; i < 10; i++) {
        source_fails(i % 2 == 0 ? &io : &busy);
        now_ms += INT64_C(600) * 1000; /* the machine sleeps before it retries */
        cr_expect(is_current());
        round_succeeds();
    }
}

Test(report, a_new_target_does_not_make_the_old_replica_current)
{
    for (int i = 0; i < 3; i++)
        target_refuses(&io);
    replica_source_switch(&source, &substitute, now_ms);

    begin_taking();
    replica_source_taken(&source, &point, &point, now_ms);
    replica_source_state(
        &source, &substitute,
        &(struct replica_state){
            .answer = REPLICA_UPDATED, .round = source.round, .ticket = 9, .filled_bytes = 4096},
        now_ms);
    cr_expect_not(is_current(), "a slice is no replica");
    round_succeeds();
    cr_expect(is_current());
}

Test(report, rounds_that_stay_busy_report_their_cause)
{
    for (int i = 0; i < REPLICA_STALL_BUSY_S; i++) {
        target_refuses(&busy);
        cr_assert(is_current() && !replica_report_failure(&source, &names, &report));
    }
    target_refuses(&busy);
    cr_expect_not(is_current());
    cr_expect_str_eq(advice(), "|list-tasks|daemon-log n2");
    cr_expect_str_eq(report.text, "not now");

    round_succeeds();
    cr_expect(is_current());
}

Test(report, a_target_that_keeps_restarting_is_reported)
{
    begin_taking();
    replica_source_taken(&source, &point, &point, now_ms);

    for (int i = 0; i < 3; i++) {
        now_ms += INT64_C(15) * 1000;
        replica_source_state(&source, &target,
                             &(struct replica_state){.round = source.round, .complete = true},
                             now_ms);
        run_until(REPLICA_ASKING);
        answer(REPLICA_IDLE, NULL);
    }
    cr_expect_not(is_current());
    cr_expect_str_eq(advice(), "|list-tasks|daemon-log n2");
}

Test(report, a_target_that_reads_its_own_data_is_only_a_delay)
{
    struct ppn_failure preparing = {.code = PPN_ERROR_BUSY, .advice = PPN_CAUSE(COPY_PREPARING)};
    for (int i = 0; i < 10 * REPLICA_STALL_BUSY_S; i++)
        target_refuses(&preparing);

    cr_expect(is_current() && !replica_report_failure(&source, &names, &report));
    cr_expect_eq(replica_report_delay(&source, &names, now_ms).cause, PPN_CAUSE_COPY_PREPARING);
    round_succeeds();
    cr_expect_eq(replica_report_delay(&source, &names, now_ms).cause, PPN_CAUSE_NONE);
}

Test(report, a_long_round_says_what_it_is_doing)
{
    begin_taking();
    cr_expect_eq(replica_report_delay(&source, &names, now_ms).cause, PPN_CAUSE_NONE);
    now_ms += INT64_C(61) * 1000;
    cr_expect_eq(replica_report_delay(&source, &names, now_ms).cause, PPN_CAUSE_COPY_READING);
    replica_source_taken(&source, &point, &point, now_ms);
    cr_expect_eq(replica_report_delay(&source, &names, now_ms).cause, PPN_CAUSE_COPY_SENDING);
    cr_expect(is_current());
}

Test(report, a_silent_target_stalls_the_updates_after_two_minutes)
{
    run_until(REPLICA_ASKING);
    for (int i = 0; i < REPLICA_STALL_SILENT_S; i++) {
        cr_assert(is_current());
        (void)replica_source_next(&source, now_ms += 1000);
    }
    cr_expect_not(is_current());
    cr_expect_str_eq(advice(), "|why n2|protect-on web n3");
}

Test(report, failing_maintenance_is_reported_until_an_update_comes_without_it)
{
    begin_taking();
    replica_source_taken(&source, &point, &point, now_ms);
    answer(REPLICA_UPDATED, &io);
    cr_assert(is_current() && replica_report_maintenance(&source, &names, &report));
    cr_expect_str_eq(ppn_advice_pack(report.advice).text,
                     "copy-unchecked|daemon-log n2|protect-on web n3");

    round_succeeds();
    cr_expect_not(replica_report_maintenance(&source, &names, &report));
}

Test(report, the_steps_name_the_machine_that_failed)
{
    const struct ppn_failure full = {.code = PPN_ERROR_NO_SPACE, .text = "full"};
    target_refuses(&full);
    cr_expect_str_eq(advice(), "|show-space n2|protect-on web n3");
    target_refuses(PPN_ADVISED(PPN_ERROR_REFUSED, ppn_space_advice(""), "full"));
    cr_expect_str_eq(advice(), "|show-space n2|protect-on web n3");

    source_fails(PPN_ADVISED(PPN_ERROR_NO_SPACE, ppn_space_advice("n1"), "full"));
    cr_expect_str_eq(advice(), "|show-space n1|move-away web");
    source_fails(&io);
    cr_expect_str_eq(advice(), "|daemon-log n1");
    cr_expect_str_eq(report.text, "on n1, it broke");

    target_refuses(PPN_ADVISED(PPN_ERROR_IO, PPN_NEXT(SCRUB, "web"), "see {next}"));
    cr_expect_str_eq(advice(), "|scrub web");
    names.alternative = "";
    target_refuses(&io);
    cr_expect_str_eq(advice(), "|daemon-log n2");
}
