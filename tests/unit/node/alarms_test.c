// SPDX-License-Identifier: ISC
/* The problems that the admission log proves. */
#include <stdio.h>
#include <string.h>

#include "../admission/fixture.h"
#include "../problem/raised.h"
#include "services/problem/parts.h"

TestSuite(alarms, .fini = forget_problems);

static void judge(const struct fixture *f)
{
    node_problems_find_in_log(&(struct node_pool){.log = f->log}, &(struct problem_subject){0}, &list);
    cr_assert_eq(list.count, 1);
}

/* `by` signs two different entries with one number. */
static void contradict(struct fixture *f, struct admission_keypair *by)
{
    struct fixture other = fixture_empty(f);
    copy_all(f, &other);
    add_admin(f, by, 5, ADMISSION_POWERS_ADMIN);
    add_admin(&other, by, 6, ADMISSION_POWERS_ADMIN);
    copy_all(&other, f);
    judge(f);
    fixture_free(&other);
}

/* No admin key removes one with the power root: see docs/manual/admin-keys.md. */
Test(alarms, a_stolen_root_key_is_put_out_by_the_paper)
{
    struct fixture f = fixture_new();
    contradict(&f, &f.founder);
    const char *fix = WORDS(RAISED("contradiction"), FIX);
    cr_expect_not_null(strstr(fix, "ppn recover --root"), "%s", fix);
    cr_expect_null(strstr(fix, "ppn admin remove"));
    fixture_free(&f);
}

Test(alarms, another_stolen_key_is_put_out_by_an_admin)
{
    struct fixture f = fixture_new();
    struct admission_keypair second = pair(2);
    char print[PPN_FINGERPRINT_TEXT], command[128];
    struct ppn_node_id id = admission_key_node(&second.key);
    add_admin(&f, &f.founder, 2, ADMISSION_POWERS_ADMIN);
    contradict(&f, &second);
    const char *fix = WORDS(RAISED("contradiction"), FIX);
    ppn_fingerprint(&id, print);
    (void)snprintf(command, sizeof(command), "ppn admin remove %s --trust-until ENTRY", print);
    cr_expect_not_null(strstr(fix, command), "%s", fix);
    remove_admin(&f, &f.founder, 2, 0);
    fixture_free(&f);
}

Test(alarms, a_log_of_a_later_version)
{
    struct fixture f = fixture_new();
    struct admission_keypair *by = &f.founder;
    struct admission_entry entry = {.kind = ADMISSION_POLICY,
                                    .as.policy = {ADMISSION_VERSION + 3, 1, 1, 1, 1}};
    struct admission_made made = make_by(&f, &by, 1, entry);
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED);
    judge(&f);
    cr_expect_str_eq(problem_value(RAISED("frozen"), "version"), PROBLEM_NUMBER(ADMISSION_VERSION + 3));
    fixture_free(&f);
}

Test(alarms, two_seals_with_one_number)
{
    struct fixture f = fixture_new();
    struct admission_keypair sealer = pair(5);
    add_admin(&f, &f.founder, 5, ADMISSION_POWER_SEAL);
    struct fixture other = fixture_empty(&f);
    copy_all(&f, &other);
    seal(&f, &sealer);
    seal(&other, &other.founder);
    copy_all(&other, &f);
    judge(&f);
    cr_expect_eq(RAISED("seal-conflict")->advice.other.action, PPN_ACTION_RECOVER_ROOT);
    fixture_free(&other);
    fixture_free(&f);
}
