// SPDX-License-Identifier: ISC
#include "raised.h"
#include "services/problem/core/evaluate_storage.h"

TestSuite(storage, .fini = forget_problems);

static void evaluate(struct host_storage storage)
{
    struct problem_subject self = problem_subject(NULL, 0, "attic");
    forget_problems();
    problem_evaluate_storage(&list, &self, &storage);
}

Test(storage, each_snapshot_tool_gets_its_own_advice)
{
    evaluate((struct host_storage){.timeshift = HOST_TIMESHIFT_RSYNC, .folder = "/srv/ppn"});
    cr_expect(strstr(WORDS(RAISED("timeshift"), FIX), "/srv/ppn/**"));
    NOT_RAISED("snapper");

    evaluate((struct host_storage){.timeshift = HOST_TIMESHIFT_BTRFS, .snapper = "root"});
    cr_expect(strstr(WORDS(RAISED("timeshift"), FIX), "subvolume"));
    cr_expect(strstr(WORDS(RAISED("snapper"), TEXT), "configuration root"));
}

Test(storage, disks_on_a_redundant_file_system_are_not_to_be_converted)
{
    evaluate((struct host_storage){.redundant = true});
    cr_expect_eq(list.count, 0);

    evaluate((struct host_storage){.cow_disks = 2});
    cr_expect(strstr(WORDS(RAISED("btrfs-cow"), FIX), "convert"));

    evaluate((struct host_storage){.cow_disks = 2, .redundant = true});
    cr_expect_null(strstr(WORDS(RAISED("btrfs-cow"), FIX), "convert"));
}
