// SPDX-License-Identifier: ISC
#pragma once

/* The schedule's part of `ppn backup` and `ppn backups`. */

#include "cli/backup/cli_repository.h"
#include "cli/common/cli_print.h"

/* The schedule's options as typed. Starts as all zeros. */
struct cli_schedule {
    const char *every, *at, *keep, *test_every, *other_repo, *second_repo;
    bool off, on;
};

enum {
    CLI_SCHEDULE_EVERY = CLI_LONG + 64,
    CLI_SCHEDULE_AT,
    CLI_SCHEDULE_KEEP,
    CLI_SCHEDULE_TEST_EVERY,
    CLI_SCHEDULE_OR,
    CLI_SCHEDULE_ALSO,
    CLI_SCHEDULE_OFF,
    CLI_SCHEDULE_ON
};

#define CLI_SCHEDULE_OPTIONS                                                                       \
    {"every", required_argument, NULL, CLI_SCHEDULE_EVERY},                                        \
        {"at", required_argument, NULL, CLI_SCHEDULE_AT},                                          \
        {"keep", required_argument, NULL, CLI_SCHEDULE_KEEP},                                      \
        {"prove-every", required_argument, NULL, CLI_SCHEDULE_TEST_EVERY},                         \
        {"or", required_argument, NULL, CLI_SCHEDULE_OR},                                          \
        {"also", required_argument, NULL, CLI_SCHEDULE_ALSO},                                      \
        {"off", no_argument, NULL, CLI_SCHEDULE_OFF},                                              \
    {                                                                                              \
        "on", no_argument, NULL, CLI_SCHEDULE_ON                                                   \
    }
#define CLI_SCHEDULE_HELP                                                                          \
    "  --every day      without a VM: back up all VMs each hour, day, week, 6h, 2d...\n"           \
    "  --at 03:00       the time of day\n"                                                         \
    "  --keep 7d,4w,12m the last backup of so many hours, days, weeks, months, years; or all\n"    \
    "  --prove-every week\n"                                                                       \
    "                   boot each VM's backup this often; or never\n"                              \
    "  --or PLACE       a second disk: the schedule takes the one that is there; or none\n"        \
    "  --also PLACE     a second place, which gets every backup too; or none\n"                    \
    "  --off            end the schedule; with a VM, leave that VM out of it\n"                    \
    "  --on             with a VM: take it in again\n"

/* Stores an option from getopt if it is one of the schedule's, and ignores any other. */
void cli_schedule_take(struct cli_schedule *schedule, int letter);
bool cli_schedule_given(const struct cli_schedule *schedule);
/* Does what the options say. `vm` may be NULL. Returns the exit code. */
int cli_schedule_run(struct cli *cli, const struct cli_schedule *schedule, const char *vm,
                     const struct cli_repository *repo);

/* Prints the schedule, and each VM's (or only `vm`'s) last backup, restore test and errors. */
void cli_schedule_print(struct cli *cli, const char *vm);
/* Adds the same to `object`, as "schedule" and "vms", and returns it. */
json_t *cli_schedule_add(struct cli *cli, json_t *object);

/* "today 03:12", "yesterday 03:12", "2026-01-05 03:12", in local time. */
void cli_when_text(int64_t unix_ms, char text[static CLI_TEXT_MAX]);
