// SPDX-License-Identifier: ISC
#include "lib/host/rsync_filter.h"

#include <criterion/criterion.h>

#include "lib/base/random.h"

#define DISK "/var/lib/ppn/vms/id/disk.qcow2"

static bool excludes(const char *first, const char *second)
{
    struct host_rsync_filter filter = {0};
    host_rsync_add(&filter, first);
    host_rsync_add(&filter, second);
    return host_rsync_excludes(&filter, DISK);
}

static const char *const matching[] = {"/var/lib/ppn/**", "/var/lib/ppn/***", "/var/lib/ppn/*",
                                       "/var/lib/ppn",    "/var/lib/ppn/",    "- /var/lib/ppn",
                                       "/var/*/ppn",      "/var/**",          "ppn",
                                       "lib/ppn/",        "*.qcow2",          "/**/vms"};
static const char *const others[] = {
    "/var/lib/pp", "/var/lib/ppn2/**",  "/lib/ppn",          "/*/ppn", "pn", "disk.qcow2/",
    "/home/*/**",  "+ /var/lib/ppn/**", "/var/lib/docker/*", "+ ",     "/"};

Test(rsync_filter, patterns)
{
    for (size_t i = 0; i < sizeof(matching) / sizeof(*matching); i++)
        cr_expect(excludes(matching[i], NULL), "%s", matching[i]);
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        cr_expect_not(excludes(others[i], NULL), "%s", others[i]);
}

Test(rsync_filter, the_first_rule_decides_but_an_excluded_folder_is_not_entered)
{
    cr_expect_not(excludes("+ /var/lib/**", "/var/lib/ppn/**"));
    cr_expect(excludes("/var/lib/ppn/**", "+ /var/lib/**"));
    cr_expect(excludes("+ *.qcow2", "/var/lib/ppn"));
}

Test(rsync_filter, an_exclusion_at_the_top_always_works)
{
    struct ppn_random random;
    ppn_random_init(&random, 7);
    for (int round = 0; round < 200; round++) {
        struct host_rsync_filter filter = {0};
        host_rsync_add(&filter, "/var/lib/ppn/**");
        for (uint64_t i = ppn_random_below(&random, 2ULL * HOST_RSYNC_RULES_MAX); i > 0; i--)
            host_rsync_add(&filter,
                           others[ppn_random_below(&random, sizeof(others) / sizeof(*others))]);
        cr_assert(host_rsync_excludes(&filter, DISK));
    }
}
