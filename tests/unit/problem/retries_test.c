// SPDX-License-Identifier: ISC
#include "raised.h"
#include "services/problem/core/conditions.h"
#include "services/problem/core/evaluate_destination.h"
#include "services/problem/core/evaluate_retries.h"
#include "services/problem/core/judge.h"

#define SET(field, text) (void)ppn_text_copy(field, sizeof(field), text)

static struct ppn_vm_info info = {
    .config = {.name = "web", .protection.copy = PPN_REPLICA_OWN},
    .status = {.state = PPN_VM_RUNNING,
               .protection = {.replica_state = PPN_REPLICA_CURRENT, .replica_node = "bee"}}};
static struct ppn_protection_status *const protection = &info.status.protection;

static void evaluate(const char *note, struct ppn_advice advice)
{
    struct problem_pool pool = {.operates = true, .trusted = true, .machines = 3};
    struct problem_node node = {.subject.name = "attic"};
    SET(protection->replica_note, note);
    protection->replica_advice = ppn_advice_pack(advice);

    forget_problems();
    problem_evaluate_vm(&list, &pool, &node, &(struct problem_vm){.info = &info, .current = true});
}

TestSuite(retries, .fini = forget_problems);

Test(retries, a_stalled_replica_has_the_steps_of_its_cause_and_an_alert)
{
    static const struct {
        enum ppn_replica_state state;
        const char *code;
    } cases[] = {{PPN_REPLICA_BEHIND, "copy-old"},
                 {PPN_REPLICA_NONE, "copy-missing"},
                 {PPN_REPLICA_DAMAGED, "copy-damaged"}};
    struct ppn_advice advice =
        PPN_NEXT_OR(PPN_STEP(DAEMON_LOG, "bee"), PPN_STEP(PROTECT_ON, "web", "cellar"));
    struct alert_condition alert;

    evaluate("on bee, it broke", advice);
    cr_expect_eq(list.count, 0, "a single failure is no problem");

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        protection->replica_state = cases[i].state;
        evaluate("on bee, it broke", advice);
        cr_expect_str_eq(WORDS(RAISED(cases[i].code), FIX),
                         "PPN keeps retrying. Start with sudo journalctl -u ppn-node. "
                         "Alternatively, use ppn protect web --on cellar");

        cr_assert_eq(problem_conditions(&list, true, PPN_READER_NO_SHELL, &alert, 1), 1);
        cr_expect(strstr(alert.text, "on bee, it broke") && !strstr(alert.text, "ppn "), "%s",
                  alert.text);
    }
}

Test(retries, a_slow_update_is_explained_without_a_note)
{
    protection->replica_state = PPN_REPLICA_BEHIND;
    evaluate("",
             (struct ppn_advice){.cause = PPN_CAUSE_COPY_SENDING, .next = PPN_STEP(WHY, "bee")});

    cr_expect_str_eq(problem_value(RAISED("copy-old"), "cause"),
                     "the data is still being sent to the replica's machine");
    cr_expect_str_eq(WORDS(RAISED("copy-old"), FIX), "PPN keeps retrying. Start with ppn why bee");
}

Test(retries, other_work_for_a_vm_is_reported_only_once_it_is_marked_as_lasting)
{
    SET(protection->voter_note, "it needs a third machine");
    evaluate("a snapshot is missing: on bee, it broke", PPN_CAUSE(NONE));
    cr_expect_eq(list.count, 0);

    protection->voters_overdue = true;
    SET(info.status.damage.scrub_note, "ppn-scrub crashed");
    evaluate("a snapshot is missing: on bee, it broke", PPN_CAUSE(COPY_LACKS_SNAPSHOT));
    cr_expect_str_eq(RAISED("copy-snapshots")->advice.next.arguments[0], "web");
    cr_expect_str_eq(RAISED("scrub-failed")->advice.next.arguments[0], "attic");
    cr_expect_str_eq(problem_value(RAISED("failover-unavailable"), "cause"),
                     "it needs a third machine");

    evaluate("bee cannot check it", (struct ppn_advice){.cause = PPN_CAUSE_COPY_UNCHECKED,
                                                        .next = PPN_STEP(DAEMON_LOG, "bee")});
    cr_expect_str_eq(RAISED("copy-unchecked")->advice.next.arguments[0], "bee");
}

Test(retries, a_requirement_that_a_failover_would_break_is_named)
{
    evaluate("it requires the label dc=ok, which bee does not have", PPN_CAUSE(COPY_UNSUITED));
    cr_expect_not_null(strstr(WORDS(RAISED("copy-unsuited"), TEXT), "dc=ok"));
}

Test(retries, a_stuck_move_names_the_machine_at_fault_and_a_step_for_its_cause)
{
    const struct problem_subject target = {.name = "bee"};
    problem_report_move(&list, &target, "web", &PPN_FAILURE(PPN_ERROR_NO_SPACE, "it is full"));

    const struct ppn_step *step = &RAISED("move-stuck")->advice.next;
    cr_expect_eq(step->action, PPN_ACTION_SHOW_SPACE);
    cr_expect_str_eq(step->arguments[0], "bee");
}

Test(retries, a_merge_that_lacks_space_advises_a_move)
{
    SET(info.status.merge_note, "its machine needs 9 MiB more free disk space");
    evaluate("", PPN_CAUSE(NONE));
    cr_expect_eq(RAISED("move-stuck")->advice.next.action, PPN_ACTION_KERNEL_LOG);

    info.status.merge_lacks_space = true;
    evaluate("", PPN_CAUSE(NONE));
    cr_expect_eq(RAISED("move-stuck")->advice.next.action, PPN_ACTION_MOVE_AWAY);
}

Test(retries, the_move_of_a_pinned_vm_names_a_target)
{
    SET(info.config.demand.node, "attic");
    SET(info.status.merge_note, "its machine needs 9 MiB more free disk space");
    info.status.merge_lacks_space = true;
    protection->replica_state = PPN_REPLICA_BEHIND;
    evaluate("it is full", PPN_NEXT_OR(PPN_STEP(SHOW_SPACE, "attic"), PPN_STEP(MOVE_AWAY, "web")));

    cr_expect_eq(RAISED("move-stuck")->advice.next.action, PPN_ACTION_MOVE);
    cr_expect_eq(RAISED("copy-old")->advice.other.action, PPN_ACTION_MOVE);
}

Test(retries, a_failing_merge_has_an_alert_until_it_is_known_to_be_over)
{
    struct alert_condition condition;
    SET(info.status.merge_note, "it broke");
    evaluate("", PPN_CAUSE(NONE));
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_NO_SHELL, &condition, 1), 1);
    cr_expect_eq(condition.key.kind, ALERT_MOVE);

    info.status.merge_note[0] = '\0';
    info.partial = true;
    evaluate("", PPN_CAUSE(NONE));
    cr_expect_not(problem_is_over(&list, &condition.key));

    info.partial = false;
    evaluate("", PPN_CAUSE(NONE));
    cr_expect(problem_is_over(&list, &condition.key));
}

Test(retries, a_failing_takeover_names_both_machines)
{
    const struct problem_subject owner = {.name = "attic"};
    problem_report_failover(&list, &owner, "web", "bee", &PPN_FAILURE(PPN_ERROR_IO, "it broke"));

    const struct ppn_advice *advice = &RAISED("failover-failed")->advice;
    cr_expect_str_eq(advice->next.arguments[0], "attic");
    cr_expect_str_eq(advice->other.arguments[0], "bee");

    forget_problems();
    problem_report_stuck_failover(&list, &(struct problem_subject){.name = "bee"}, "web",
                                  &PPN_FAILURE(PPN_ERROR_NO_SPACE, "it is full"));
    cr_expect_str_eq(WORDS(RAISED("failover-failed"), FIX),
                     "fix the cause on bee, starting with ppn df bee. The failover then continues "
                     "automatically");
}

Test(retries, backups_report_a_failing_deletion_and_omitted_settings)
{
    const struct problem_subject subject = {.name = "attic"};
    problem_evaluate_deletion(&list, &subject, &(struct problem_deletion){"usb", "old", 1, 0, ""});
    problem_report_settings(&list, &subject, false);
    NOT_RAISED("backup-failed");
    NOT_RAISED("settings-not-backed-up");

    problem_evaluate_deletion(&list, &subject,
                              &(struct problem_deletion){"usb", "old", 1, 0, "read-only"});
    problem_report_settings(&list, &subject, true);
    cr_expect_str_eq(problem_value(RAISED("backup-failed"), "cause"), "read-only");
    (void)RAISED("settings-not-backed-up");
}
