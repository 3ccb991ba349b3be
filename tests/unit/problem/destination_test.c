// SPDX-License-Identifier: ISC
#include "raised.h"
#include "services/problem/core/conditions.h"
#include "services/problem/core/evaluate_destination.h"

static const struct problem_subject pool = {.name = "office"};
static struct problem_destination facts = {
    .location = "attic:/media/usb", .vm = "", .failure = "", .obstacle = ""};

static void evaluate(void)
{
    forget_problems();
    problem_evaluate_destination(&list, &pool, &facts);
}

Test(destination, damage_is_reported_for_a_week_or_while_a_vm_is_at_risk, .fini = forget_problems)
{
    facts.recent = true;
    evaluate();
    (void)RAISED("backup-repaired");

    facts.affected_backups = 3;
    evaluate();
    cr_expect_eq(RAISED("backup-damaged")->row, PROBLEM_OLD_BACKUPS_DAMAGED);

    facts.recent = false;
    evaluate();
    cr_expect_eq(list.count, 0);

    facts.vm = "web";
    evaluate();
    cr_expect_eq(RAISED("backup-damaged")->row, PROBLEM_BACKUP_DAMAGED);

    facts.obstacle = facts.failure = "read-only";
    evaluate();
    cr_expect_eq(RAISED("backup-damaged")->row, PROBLEM_BACKUP_UNREPAIRED);
    (void)RAISED("backup-unverified");
}

Test(destination, a_suspicion_becomes_an_error_if_it_cannot_be_settled, .fini = forget_problems)
{
    facts.suspect = true;
    evaluate();
    cr_expect_eq(RAISED("backup-suspect")->row, PROBLEM_BACKUP_SUSPECT);

    facts.stuck = true;
    evaluate();
    cr_expect_eq(RAISED("backup-suspect")->row, PROBLEM_BACKUP_STILL_SUSPECT);
}

Test(destination, the_alert_names_the_latest_deletion, .fini = forget_problems)
{
    struct alert_condition conditions[3];

    problem_evaluate_deletion(&list, &pool, &(struct problem_deletion){"a", "old", 1, 0, ""});
    problem_evaluate_deletion(&list, &pool, &(struct problem_deletion){"a", "new", 2, 5000, ""});
    problem_evaluate_deletion(&list, &pool, &(struct problem_deletion){"b", "new", 2, 5000, ""});

    (void)RAISED("backup-deletion");
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, conditions, 3), 1);
    cr_expect_str_eq(conditions->name, "new");
}

Test(destination, a_loss_alerts_and_suggests_a_time_for_a_bucket, .fini = forget_problems)
{
    struct problem_loss loss = {"s3:https://nas/b", "0123456789abcdef", NULL, 5, 0};
    struct alert_condition condition;

    for (unsigned i = 0; i < 4; i++) {
        loss.lost_backups = i % 2;
        loss.as_of = i < 2 ? NULL : "2026-01-31T14:00:00Z";
        forget_problems();
        problem_evaluate_loss(&list, &pool, &loss);

        (void)RAISED("backups-lost");
        cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
        cr_expect(strstr(condition.text, "--from 0123456789abcdef --dismiss-loss") != NULL);
        cr_expect_eq(strstr(condition.text, "--as-of 2026-01-31T14:00:00Z") != NULL, i >= 2);
    }
}

enum { DAY_MS = 24 * 3600 * 1000 };

static void evaluate_on_day(struct problem_protection protection, int64_t day)
{
    protection.location = "s3:https://nas/b";
    protection.note = protection.failure = "a cause";
    protection.rule = protection.rule != NULL ? protection.rule : "";
    protection.now_unix_ms = day * DAY_MS;
    forget_problems();
    problem_evaluate_protection(&list, &pool, &protection);
}

Test(destination, a_bucket_warns_for_a_week_before_and_after_its_protection_ends,
     .fini = forget_problems)
{
    struct problem_protection locked = {.ends_unix_ms = 10LL * DAY_MS};
    struct problem_protection weakened = {.weakened_unix_ms = 10LL * DAY_MS};
    struct alert_condition condition;

    evaluate_on_day(locked, 3);
    cr_expect_eq(list.count, 0);
    evaluate_on_day(locked, 4);
    cr_expect_eq(RAISED("backup-unprotected")->row, PROBLEM_LOCKS_EXPIRING);
    cr_expect_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);

    evaluate_on_day(weakened, 16);
    cr_expect_eq(RAISED("backup-unprotected")->row, PROBLEM_PROTECTION_LOST);
    cr_expect_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
    evaluate_on_day(weakened, 17);
    cr_expect_eq(list.count, 0);
}

Test(destination, a_rule_that_takes_backups_away_is_one_problem_with_an_alert,
     .fini = forget_problems)
{
    struct alert_condition condition;

    evaluate_on_day((struct problem_protection){.rule = "expiry", .weakened_unix_ms = DAY_MS}, 2);
    cr_expect_eq(list.count, 1);
    cr_expect_eq(RAISED("backup-lifecycle")->row, PROBLEM_BUCKET_EXPIRES);
    cr_expect_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);

    evaluate_on_day((struct problem_protection){.rule = "archive"}, 2);
    cr_expect_eq(RAISED("backup-lifecycle")->row, PROBLEM_BUCKET_ARCHIVES);
    cr_expect_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
}

Test(destination, a_failing_check_is_reported_after_a_day, .fini = forget_problems)
{
    struct problem_protection failing = {.failing_unix_ms = DAY_MS};

    evaluate_on_day(failing, 1);
    cr_expect_eq(list.count, 0);
    evaluate_on_day(failing, 2);
    (void)RAISED("protection-unchecked");
}

Test(destination, each_obstacle_to_encrypting_the_secrets_names_its_machine,
     .fini = forget_problems)
{
    forget_problems();
    problem_evaluate_secrets(&list, &pool, BACKUP_SECRETS_NO_OBSTACLE, "attic");
    cr_expect_eq(list.count, 0);

    for (enum backup_secrets_obstacle obstacle = BACKUP_SECRETS_OLD;
         obstacle <= BACKUP_SECRETS_UNERASED; obstacle++) {
        forget_problems();
        problem_evaluate_secrets(&list, &pool, obstacle, "attic");
        const struct ppn_step *next = &RAISED("backup-secrets")->advice.next;
        if (obstacle == BACKUP_SECRETS_SWAP)
            cr_expect(next->action == PPN_ACTION_ENCRYPT_SWAP &&
                      strcmp(next->arguments[0], "attic") == 0);
    }
}

Test(destination, a_locked_destination_has_the_step_that_unlocks_it, .fini = forget_problems)
{
    struct ppn_failure why;
    (void)ppn_fail_with(&why, PPN_ERROR_UNREACHABLE, PPN_NEXT(UNLOCK, "attic"), "use {next}");

    forget_problems();
    problem_evaluate_locked(&list, &pool, "attic:/media/usb", &why);
    cr_expect_eq(RAISED("backups-locked")->advice.next.action, PPN_ACTION_UNLOCK);
}

Test(destination, each_obstacle_of_the_schedule_is_a_warning, .fini = forget_problems)
{
    struct problem_stopped stopped = {.location = "attic:/usb", .cause = "why", .every = "6h"};

    for (stopped.obstacle = BACKUP_DESTINATION_UNKNOWN; stopped.obstacle <= BACKUP_FULL;
         stopped.obstacle++) {
        forget_problems();
        problem_evaluate_stopped(&list, &pool, &stopped);
        cr_expect_eq(problem_type(RAISED("backups-stopped")->row)->severity,
                     PROBLEM_SEVERITY_WARNING);
    }
}

Test(destination, the_fix_changes_only_the_destination_that_is_missing, .fini = forget_problems)
{
    struct problem_stopped stopped = {BACKUP_DESTINATION_UNKNOWN, "attic:/usb", "why", "6h", false};

    problem_evaluate_stopped(&list, &pool, &stopped);
    cr_expect_not_null(strstr(WORDS(RAISED("backups-stopped"), FIX), "--every 6h"));

    forget_problems();
    stopped.is_second = true;
    problem_evaluate_stopped(&list, &pool, &stopped);
    cr_expect_not_null(strstr(WORDS(RAISED("backups-stopped"), FIX), "--also"));
}

Test(destination, a_fix_names_the_destination_only_if_a_shell_reads_it_as_one_word,
     .fini = forget_problems)
{
    struct problem_stopped stopped = {BACKUP_MACHINE_GONE, "attic:/usb", "why", "6h", false};

    problem_evaluate_stopped(&list, &pool, &stopped);
    cr_expect_not_null(strstr(WORDS(RAISED("backups-stopped"), FIX), "--forget attic:/usb)"));

    forget_problems();
    stopped.location = "attic:/my disk";
    problem_evaluate_stopped(&list, &pool, &stopped);
    cr_expect_not_null(strstr(WORDS(RAISED("backups-stopped"), FIX), "--forget DESTINATION)"));
}

Test(destination, a_failed_restore_is_reported_for_a_week, .fini = forget_problems)
{
    struct problem_restore restore = {.task = "1234", .cause = "1 of 9 items failed"};

    problem_evaluate_restore(&list, &pool, &restore);
    cr_expect_eq(RAISED("restore-failed")->advice.next.action, PPN_ACTION_SHOW_POOL_RESTORE);

    forget_problems();
    restore.age_ms = INT64_C(7) * 24 * 3600 * 1000;
    problem_evaluate_restore(&list, &pool, &restore);
    NOT_RAISED("restore-failed");
}
