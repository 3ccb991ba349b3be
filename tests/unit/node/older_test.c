// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "base/step.h"
#include "node/pool/older.h"

/* The texts are those that 0.3.0 lists. */

Test(older, a_frozen_vm_and_a_copy_that_cannot_start_get_their_causes)
{
    struct ppn_vm_info info = {
        .config.name = "shop",
        .status.reason = "frozen until attic or cellar confirms that it was not started elsewhere; "
                         "if they are off, use ppn thaw",
        .status.protection.replica_note = "attic could not start it: it has 2 CPUs"};
    node_older_vm(&info);
    cr_assert_str_eq(info.status.reason_advice.text, "frozen|thaw shop");
    cr_assert_str_eq(info.status.protection.replica_advice.text, "copy-cannot-start");
}

Test(older, a_reason_that_repeats_the_problem_still_equals_it)
{
    char problem[PPN_REASON_MAX + 1];
    struct ppn_vm_info info = {.config.name = "shop",
                               .status.problem = PPN_PROBLEM_PANIC,
                               .status.reason =
                                   "it does not boot: the guest's kernel panicked; see ppn logs"};
    (void)ppn_vm_problem_text(PPN_PROBLEM_PANIC, "shop", problem);
    node_older_vm(&info);
    cr_assert_str_eq(info.status.reason, problem);
    cr_assert_str_eq(info.status.reason_advice.text, "guest-problem|logs shop");
}

Test(older, other_reasons_and_the_advice_of_newer_members_stay)
{
    struct ppn_vm_info info = {.status.reason = "frozen pizza",
                               .status.protection.replica_note = "attic could not start it",
                               .status.protection.replica_advice = {"|doctor"}};
    node_older_vm(&info);
    cr_assert_str_empty(info.status.reason_advice.text);
    cr_assert_str_eq(info.status.protection.replica_advice.text, "|doctor");
}
