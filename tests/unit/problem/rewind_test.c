// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/model/disk_layout.h"
#include "lib/model/rights.h"
#include "raised.h"
#include "services/problem/core/conditions.h"
#include "services/problem/core/evaluate_rewind.h"

static struct ppn_vm_info vm, entry;
static struct problem_rewind facts;

static void reset(void)
{
    vm = (struct ppn_vm_info){.id = {{1}}, .config = {.name = "web", .demand.disk_bytes = 1 << 20}};
    entry = (struct ppn_vm_info){.id = {{2}},
                                 .config = {.name = "web-new", .demand = vm.config.demand},
                                 .status.protection.rewound_point = "recovery-1"};
    facts = (struct problem_rewind){.entry = &entry, .node = "attic", .vm = &vm, .can_fetch = true};
}

/* Evaluates the facts, and resets them. */
static bool advises(const char *words)
{
    struct alert_condition conditions[2];
    forget_problems();
    problem_evaluate_rewind(&list, &facts);
    reset();

    cr_assert(RAISED("disk-rewound"));
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, conditions, 2), 1);
    cr_assert_eq(conditions[0].key.kind, ALERT_REWOUND);
    return strstr(conditions[0].text, words) != NULL;
}

Test(rewind, the_newer_state_is_offered_in_place_only_if_that_works, .init = reset)
{
    static const char separately[] = "ppn trash restore web-new --node attic";
    cr_expect(advises("ppn recovery-points web --restore recovery-1"));
    cr_expect(advises("ppn recovery-points web --keep-current"));

    entry.status.protection.rewound_point[0] = '\0';
    cr_expect(advises(separately));
    facts.can_fetch = false;
    cr_expect(advises(separately));

    entry.config.demand.encrypted = true;
    entry.config.lock.key_id[0] = 1;
    cr_expect(advises("encrypt it again"));
    facts.vm = NULL;
    cr_expect(advises("ppn trash empty web-new --node attic"));
}

Test(rewind, a_resize_is_advised_if_nothing_else_is_in_the_way, .init = reset)
{
    entry.config.demand.disk_bytes *= 2;
    cr_expect(advises("ppn resize web --disk 2M"));

    entry.config.demand.data_disks[0] = 1 << 30;
    cr_assert_eq(ppn_disks_place(&entry.config.demand, NULL), PPN_OK);
    cr_expect(advises("ppn resize web --data-disk 1G"));

    entry.config.demand.disk_bytes *= 2;
    facts.can_fetch = false;
    cr_expect(advises("as a separate VM"));

    entry.config.demand.disk_bytes *= 2;
    facts.node_untrusted = true;
    cr_expect(advises("as a separate VM"));
}

Test(rewind, untrusted_machines_are_named_and_the_step_needs_no_further_option, .init = reset)
{
    cr_expect_not(advises("is rented"));
    facts.untrusted_source = "cloud";
    cr_expect(advises("cloud is rented"));

    facts.node_untrusted = true;
    cr_expect(advises("attic is rented"));
    cr_expect_eq(list.items[0].advice.next.action, PPN_ACTION_RESTORE_NEWER_SEPARATELY);
    facts.node_untrusted = true;
    cr_expect(advises("recovery-1 with --allow-rented"));
}

Test(rewind, a_missing_vm_that_only_a_rented_machine_reports_is_marked)
{
    struct problem_node node = {.subject = {.id = {1}, .name = "attic"},
                                .rights = PPN_RIGHT_OPERATE,
                                .health.missing = {ALERT_BAD, 1, "web", {{7}}, 1, {"cloud"}},
                                .missing_vm_untrusted = true};
    struct alert_condition condition;
    forget_problems();
    problem_evaluate_missing_vms(&list, &node);

    cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
    cr_expect_not_null(strstr(condition.text, "cloud is rented"));
    cr_expect_null(strstr(condition.text, "attic is rented"));
    cr_expect_not_null(strstr(condition.text, "switch attic off"));
}

Test(rewind, a_machine_that_has_lost_a_vm_raises_an_alert)
{
    struct problem_node node = {.subject = {.id = {1}, .name = "attic"},
                                .rights = PPN_RIGHT_OPERATE,
                                .health.missing = {ALERT_BAD, 1, "web", {{7}}, 1, {"cellar"}},
                                .namesake_node = "shed"};
    struct alert_condition condition;
    forget_problems();
    problem_evaluate_missing_vms(&list, &node);

    cr_assert(RAISED("vm-missing"));
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
    cr_expect_eq(condition.key.kind, ALERT_VM_MISSING);
    cr_expect_not_null(strstr(condition.text, "ppn takeover attic"));
    cr_expect_not_null(strstr(condition.text, "on shed is a different one"));
    cr_expect_not_null(
        strstr(condition.text, "ppn copies rm 07000000-0000-0000-0000-000000000000 --node cellar"));
}

Test(rewind, a_vanished_vm_is_restored_only_if_it_has_a_backup)
{
    static struct ppn_vm_info web = {.id = {{7}}, .config.name = "web"};
    struct problem_node node = {
        .subject = {.id = {1}, .name = "attic"}, .vanished = &web, .vanished_count = 1};
    struct alert_condition condition;

    for (int64_t backup_unix_ms = 0; backup_unix_ms <= 1; backup_unix_ms++) {
        web.status.protection.backup_unix_ms = backup_unix_ms;
        forget_problems();
        problem_evaluate_missing_vms(&list, &node);

        cr_assert(RAISED("vm-missing"));
        cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
        cr_expect_eq(condition.key.kind, ALERT_VM_MISSING);
        cr_expect_eq(strstr(condition.text, "ppn restore web") != NULL, backup_unix_ms != 0);
        cr_expect_not_null(
            strstr(condition.text, "ppn rm --lost 07000000-0000-0000-0000-000000000000"));
    }
}
