// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "raised.h"
#include "services/problem/core/conditions.h"
#include "services/problem/json/problem_json.h"

enum { VMS = 10 * 256 };

TestSuite(limits, .init = forget_problems, .fini = forget_problems);

/* Ten full machines have lost their backup destination, and then one of them dies. */
static void fail_a_large_pool(void)
{
    for (uint32_t i = 0; i < VMS; i++) {
        const struct problem_subject vm = problem_subject(&i, sizeof(i), "web");
        PROBLEM_ADD(&list, BACKUP_FAILED, &vm);
        PROBLEM_ADD(&list, PROOF_FAILED, &vm);
    }
    PROBLEM_ADD(&list, NODE_DOWN, &(struct problem_subject){.name = "attic"}, "dead");
    problem_sort(&list);
}

Test(limits, the_problems_of_vms_hide_no_machine_and_are_all_counted)
{
    json_auto_t *status = json_object();
    fail_a_large_pool();
    RAISED("node-not-alive");
    problem_json_add_lists(status, &list);
    json_int_t shown = (json_int_t)json_array_size(json_object_get(status, "problems"));
    json_int_t left_out = json_integer_value(json_object_get(status, "problems_left_out"));
    cr_expect_eq(shown + left_out, 2 * VMS + 1);
}

Test(limits, a_silent_machine_is_told_beside_the_alerts_of_all_vms)
{
    struct alert_condition *conditions = calloc(PROBLEM_CONDITIONS_MAX, sizeof(*conditions));
    uint32_t silent = 0;
    fail_a_large_pool();
    uint32_t count =
        problem_conditions(&list, true, PPN_READER_SHELL, conditions, PROBLEM_CONDITIONS_MAX);
    for (uint32_t i = 0; i < count; i++)
        silent += conditions[i].key.kind == ALERT_SILENT;
    free(conditions);
    cr_expect_eq(silent, 1);
}
