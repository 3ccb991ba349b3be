// SPDX-License-Identifier: ISC
#include "cli/backup/cli_schedule.h"

#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_task.h"
#include "lib/os/os_time_text.h"
#include "services/backup/core/backup_plan.h"

#define TARGET "/v1/backup-schedule"

/* ---- showing ---- */

void cli_when_text(int64_t unix_ms, char text[static CLI_TEXT_MAX])
{
    static const char *const days[] = {"yesterday", "today", "tomorrow"};
    int64_t day = os_time_days_between(cli_now_ms(), unix_ms);
    if (day >= -1 && day <= 1)
        (void)snprintf(text, CLI_TEXT_MAX, "%s %.20s", days[day + 1],
                       os_time_text(unix_ms, OS_TIME_CLOCK).text);
    else
        (void)snprintf(text, CLI_TEXT_MAX, "%.31s", os_time_text(unix_ms, OS_TIME_MINUTE).text);
}

static void print_disks(const struct cli *cli, const json_t *schedule)
{
    const json_t *spares = json_object_get(schedule, "spare_places");
    if (cli_text(schedule, "other_place")[0] != '\0')
        cli_fact(cli, "or to", CLI_PLAIN, "%s", cli_text(schedule, "other_place"));
    for (size_t i = 0; i < json_array_size(spares); i++) {
        const char *repo = json_string_value(json_array_get(spares, i));
        if (repo != NULL)
            cli_fact(cli, "or to", CLI_PLAIN,
                     "%s, where all backups are kept until you name it with ppn backup --or", repo);
    }
    if (cli_text(schedule, "second_place")[0] != '\0')
        cli_fact(cli, "also to", CLI_PLAIN, "%s", cli_text(schedule, "second_place"));
}

static void print_obstacles(const struct cli *cli, const json_t *schedule)
{
    const json_t *obstacles = json_object_get(schedule, "obstacles");
    for (size_t i = 0; i < json_array_size(obstacles); i++) {
        const json_t *obstacle = json_array_get(obstacles, i);
        cli_fact(cli, "problem", CLI_RED, "%s gets no backups: %s", cli_text(obstacle, "place"),
                 cli_text(obstacle, "note"));
    }
}

static void print_waiting(const struct cli *cli, const json_t *schedule)
{
    const json_t *waiting = json_object_get(schedule, "waiting");
    char due[CLI_TEXT_MAX];
    if (!json_is_object(waiting))
        return;
    cli_when_text(cli_number(waiting, "due_unix_ms", 0), due);
    cli_fact(cli, "waiting", CLI_YELLOW, "%s asked for every %s, keeping only %s; in force from %s",
             cli_text(waiting, "by"), cli_text(waiting, "every"), cli_text(waiting, "keep"), due);
    cli_fact(cli, "to cancel", CLI_PLAIN, "ppn backup --keep %s", cli_text(schedule, "keep"));
}

static void print_setting(const struct cli *cli, const json_t *schedule)
{
    const char *runner = cli_text(schedule, "runner"),
               *test_every = cli_text(schedule, "prove_every");
    char next[CLI_TEXT_MAX];
    if (!json_is_object(schedule)) {
        (void)puts("There is no schedule. To create one: ppn backup --to DESTINATION --every day");
        return;
    }
    cli_when_text(cli_number(schedule, "next_unix_ms", 0), next);
    cli_fact(cli, "schedule", CLI_PLAIN, "every %s to %s, next %s", cli_text(schedule, "every"),
             cli_text(schedule, "place"), next);
    print_disks(cli, schedule);
    cli_fact(cli, "keeps", CLI_PLAIN, "%s", cli_text(schedule, "keep"));
    print_waiting(cli, schedule);
    cli_fact(cli, "tests", CLI_PLAIN, "%s%s",
             strcmp(test_every, "never") != 0 ? "a restore test every " : "", test_every);
    if (runner[0] != '\0')
        cli_fact(cli, "runs on", CLI_PLAIN, "%s", runner);
    else
        cli_fact(cli, "runs on", CLI_RED,
                 "nothing: no machine that can open the destination is on");
    print_obstacles(cli, schedule);
    if (cli_text(schedule, "retention_note")[0] != '\0')
        cli_fact(cli, "problem", CLI_RED, "old backups cannot be removed: %s",
                 cli_text(schedule, "retention_note"));
}

/* How much of the backup the last restore test verified, or "" if its record does not say. */
static void coverage_text(const json_t *vm, char text[static CLI_CELL_MAX])
{
    char verified[CLI_TEXT_MAX], total[CLI_TEXT_MAX];
    text[0] = '\0';
    if (cli_number(vm, "proof_data_bytes", 0) <= 0)
        return;

    cli_size_text((uint64_t)cli_number(vm, "proof_verified_bytes", 0), verified);
    cli_size_text((uint64_t)cli_number(vm, "proof_data_bytes", 0), total);
    (void)snprintf(text, CLI_CELL_MAX, "; verified %s of %s", verified, total);
}

static void add_row(struct cli_table *table, const json_t *vm, bool second)
{
    const char *backup_note = cli_text(vm, "backup_note"),
               *restore_test_note = cli_text(vm, "proof_note");
    int64_t backup_ms = cli_number(vm, "backup_unix_ms", 0);
    int64_t tested_ms = cli_number(vm, "proof_unix_ms", 0);
    char when[CLI_TEXT_MAX];
    cli_cell(table, CLI_PLAIN, "%s", cli_text(vm, "name"));
    cli_when_text(backup_ms, when);
    cli_cell(table, backup_note[0] != '\0' ? CLI_RED : CLI_PLAIN, "%s%s",
             backup_ms != 0 ? when : "none", cli_flag(vm, "no_backup") ? " (excluded)" : "");
    cli_when_text(tested_ms, when);
    char coverage[CLI_CELL_MAX];
    coverage_text(vm, coverage);
    if (restore_test_note[0] != '\0')
        cli_cell(table, CLI_RED, "failed%s%s", tested_ms != 0 ? "; last passed " : "",
                 tested_ms != 0 ? when : "");
    else if (tested_ms != 0 && ppn_json_is(vm, "proof_sign", "app"))
        cli_cell(table, CLI_GREEN, "passed %s: the app answers%s", when, coverage);
    else if (tested_ms != 0)
        cli_cell(table, CLI_GREEN, "passed %s, up in %lld s%s%s", when,
                 (long long)cli_number(vm, "proof_boot_s", 0),
                 ppn_json_is(vm, "proof_sign", "disk") ? " (based on disk activity)" : "",
                 coverage);
    else
        cli_cell(table, CLI_PLAIN, "not tested");
    int64_t second_ms = cli_number(vm, "second_backup_unix_ms", 0);
    cli_when_text(second_ms, when);
    if (second)
        cli_cell(table, CLI_PLAIN, "%s", second_ms != 0 ? when : "none");
}

static void print_note(const json_t *vm, const char *key, const char *what)
{
    char line[2 * CLI_CELL_MAX];
    (void)snprintf(line, sizeof(line), "The %s of %s failed: %s", what, cli_text(vm, "name"),
                   cli_text(vm, key));
    cli_clean(line);
    if (cli_text(vm, key)[0] != '\0')
        (void)puts(line);
}

static void print_retention(const json_t *vm)
{
    char due[CLI_TEXT_MAX], line[2 * CLI_CELL_MAX];
    if (cli_flag(vm, "on_hold")) {
        (void)snprintf(line, sizeof(line),
                       "The backups of %s are on hold: none is deleted until the app reports that "
                       "its problem is resolved.",
                       cli_text(vm, "name"));
        cli_clean(line);
        (void)puts(line);
        return;
    }

    if (cli_number(vm, "thinning_unix_ms", 0) == 0)
        return;
    cli_when_text(cli_number(vm, "thinning_unix_ms", 0), due);
    (void)snprintf(
        line, sizeof(line),
        "Old backups of %s will be deleted starting %s. To keep them: ppn backup %s --off",
        cli_text(vm, "name"), due, cli_text(vm, "name"));
    cli_clean(line);
    (void)puts(line);
}

static bool is_wanted(const json_t *vm, const char *name)
{
    return name == NULL || ppn_json_is(vm, "name", name) || ppn_json_is(vm, "id", name);
}

static void print_all(const struct cli *cli, const json_t *answer, const char *vm)
{
    static const char *const heads[] = {"VM", "LAST BACKUP", "RESTORE TEST", "SECOND DESTINATION"};
    bool second = cli_text(json_object_get(answer, "schedule"), "second_place")[0] != '\0';
    const json_t *vms = json_object_get(answer, "vms");
    struct cli_table table;
    bool any = false;
    print_setting(cli, json_object_get(answer, "schedule"));
    for (size_t i = 0; i < json_array_size(vms); i++)
        any |= is_wanted(json_array_get(vms, i), vm);
    if (!any)
        return;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]) - !second);
    for (size_t i = 0; i < json_array_size(vms); i++)
        if (is_wanted(json_array_get(vms, i), vm))
            add_row(&table, json_array_get(vms, i), second);
    (void)putchar('\n');
    cli_table_print(cli, &table, stdout);
    for (size_t i = 0; i < json_array_size(vms); i++) {
        if (!is_wanted(json_array_get(vms, i), vm))
            continue;
        print_note(json_array_get(vms, i), "backup_note", "backup");
        print_note(json_array_get(vms, i), "proof_note", "restore test");
        print_retention(json_array_get(vms, i));
    }
}

json_t *cli_schedule_add(struct cli *cli, json_t *object)
{
    int code = CLI_OK;
    (void)json_object_update_new(object, cli_call(cli, API_GET, TARGET, NULL, NULL, &code));
    return object;
}

void cli_schedule_print(struct cli *cli, const char *vm)
{
    json_auto_t *answer = cli_schedule_add(cli, json_object());
    (void)putchar('\n');
    if (json_object_size(answer) > 0)
        print_all(cli, answer, vm);
}

/* A location for a command that the user may paste into a shell. */
static const char *as_argument(const char *location)
{
    return strpbrk(location, " '\"\\$`&;|<>()[]{}*?!#~") != NULL ? "DESTINATION" : location;
}

void cli_schedule_offer(struct cli *cli, const char *location)
{
    json_auto_t *answer = cli->json ? NULL : cli_fetch(cli, TARGET);
    if (json_is_null(json_object_get(answer, "schedule")))
        (void)fprintf(stderr,
                      "Nothing is backed up automatically. To back up all VMs there every night: "
                      "ppn backup --to %s --every day\n",
                      as_argument(location));
}

const char *cli_schedule_effect_of_forgetting(struct cli *cli, const char *location)
{
    json_auto_t *answer = cli_fetch(cli, TARGET);
    const json_t *schedule = json_object_get(answer, "schedule");
    bool stops =
        ppn_json_is(schedule, "second_place", location) ||
        (ppn_json_is(schedule, "place", location) && cli_text(schedule, "other_place")[0] == '\0');
    return stops ? " The schedule uses it, so those backups will stop." : "";
}

/* ---- changing ---- */

static bool has_settings(const struct cli_schedule *schedule)
{
    return schedule->every != NULL || schedule->at != NULL || schedule->keep != NULL ||
           schedule->test_every != NULL || schedule->other_repo != NULL ||
           schedule->second_repo != NULL;
}

bool cli_schedule_given(const struct cli_schedule *schedule)
{
    return has_settings(schedule) || schedule->off || schedule->on;
}

/* Checks the options first, so that no repository is created for a command that then fails. */
static int check_options(struct cli *cli, const struct cli_schedule *given)
{
    struct backup_plan plan;
    struct ppn_failure failure;
    if (given->every && backup_every_parse(given->every, false, &plan.every_s, &failure) != PPN_OK)
        return cli_usage(cli, "--every: %s", failure.text);
    if (given->at && backup_hour_parse(given->at, &plan.at_s, &failure) != PPN_OK)
        return cli_usage(cli, "--at: %s", failure.text);
    if (given->keep && backup_keep_parse(given->keep, &plan.keep, &failure) != PPN_OK)
        return cli_usage(cli, "--keep: %s", failure.text);
    if (given->test_every &&
        backup_every_parse(given->test_every, true, &plan.restore_test_s, &failure) != PPN_OK)
        return cli_usage(cli, "--prove-every: %s", failure.text);
    return CLI_OK;
}

static bool keeps_less(const char *before, const char *after)
{
    struct backup_keep old, next;
    return backup_keep_parse(before, &old, NULL) == PPN_OK &&
           backup_keep_parse(after, &next, NULL) == PPN_OK && backup_keep_is_less(&old, &next);
}

/* Asks before retention is shortened, because one wrong letter could delete a year of backups. */
static int confirm_keep(struct cli *cli, const char *keep, bool yes)
{
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, TARGET, NULL, NULL, &code);
    const char *before = cli_text(json_object_get(answer, "schedule"), "keep");
    if (code == CLI_OK && keeps_less(before, keep))
        code = cli_confirm(cli, yes,
                           "The schedule keeps %s now. Delete the backups that %s does not keep?",
                           before, keep);
    return code;
}

static bool names_repository(const struct cli_repository *repo)
{
    return repo->text != NULL || repo->ca != NULL || repo->new_keys;
}

/* Leaves `location` empty if the option is missing, or is "none". */
static int resolve_further(struct cli *cli, struct cli_repository repo, const char *text,
                           char location[static RESTIC_LOCATION_MAX + 1])
{
    repo.text = text;
    return text == NULL || strcmp(text, "none") == 0 ? CLI_OK
                                                     : cli_repository_resolve(cli, &repo, location);
}

/* The second disk of a rotation, or "" if the schedule has no rotation. */
static const char *other_disk(const json_t *schedule)
{
    const char *named = cli_text(schedule, "other_place"),
               *spare =
                   json_string_value(json_array_get(json_object_get(schedule, "spare_places"), 0));
    return named[0] != '\0' || spare == NULL ? named : spare;
}

/* If one of the disks has kept its path on another machine, the other one probably has too. */
static void print_end_of_rotation(const json_t *before, const json_t *after)
{
    const char *disks[] = {cli_text(before, "place"), other_disk(before)};
    char other[2 * sizeof(struct restic_location)] = "DESTINATION", line[4 * sizeof(other)];
    struct restic_location now, old[2];
    if (disks[1][0] == '\0' || other_disk(after)[0] != '\0' ||
        restic_location_parse(cli_text(after, "place"), "", &now, NULL) != PPN_OK ||
        restic_location_parse(disks[0], "", &old[0], NULL) != PPN_OK ||
        restic_location_parse(disks[1], "", &old[1], NULL) != PPN_OK)
        return;

    for (size_t i = 0; i < 2; i++)
        if (now.kind == RESTIC_FOLDER && strcmp(now.path, old[i].path) == 0)
            (void)snprintf(other, sizeof(other), "%s:%s", now.host, old[1 - i].path);
    (void)snprintf(line, sizeof(line),
                   "The rotation of %s and %s has ended. To rotate two disks again: "
                   "ppn backup %s--or %s",
                   old[0].text, old[1].text, now.kind == RESTIC_FOLDER ? "" : "--to DESTINATION ",
                   as_argument(other));
    cli_clean(line);
    (void)puts(line);
}

static int set(struct cli *cli, const struct cli_schedule *given, const struct cli_repository *repo)
{
    char location[RESTIC_LOCATION_MAX + 1] = "", other[RESTIC_LOCATION_MAX + 1] = "";
    char second[RESTIC_LOCATION_MAX + 1] = "";
    json_auto_t *answer = NULL;
    int code = check_options(cli, given);
    if (code == CLI_OK && given->keep != NULL)
        code = confirm_keep(cli, given->keep, repo->yes);
    if (code == CLI_OK && names_repository(repo) &&
        (repo->text != NULL || given->second_repo == NULL))
        code = cli_repository_resolve(cli, repo, location);
    if (repo->text == NULL)
        location[0] = '\0'; /* the schedule keeps its repository */
    if (code == CLI_OK)
        code = resolve_further(cli, *repo, given->other_repo, other);
    if (code == CLI_OK)
        code = resolve_further(cli, *repo, given->second_repo, second);
    if (code != CLI_OK)
        return code;
    bool may_end_rotation = !cli->json && repo->text != NULL && given->other_repo == NULL;
    json_auto_t *before = may_end_rotation ? cli_fetch(cli, TARGET) : NULL;
    json_t *body =
        json_pack("{s:s, s:s*, s:s*, s:s*, s:s*, s:s*, s:s*}", "place", location, "every",
                  given->every, "at", given->at, "keep", given->keep, "prove_every",
                  given->test_every, "other_place", given->other_repo != NULL ? other : NULL,
                  "second_place", given->second_repo != NULL ? second : NULL);
    json_decref(cli_call(cli, API_POST, TARGET, body, NULL, &code));
    if (code == CLI_OK)
        code = cli_simple(cli, API_GET, TARGET, NULL, &answer);
    if (code == CLI_OK && !cli->json) {
        print_setting(cli, json_object_get(answer, "schedule"));
        print_end_of_rotation(json_object_get(before, "schedule"),
                              json_object_get(answer, "schedule"));
        cli_advise(cli, stdout, PPN_NEXT(LIST_BACKUPS),
                   "VMs without a recent backup there will be backed up now. See: {next}");
    }
    return code;
}

static int leave_out(struct cli *cli, const char *vm, bool out)
{
    char target[API_TARGET_MAX];
    if (!cli_target(target, sizeof(target), "vms", vm, "/change"))
        return cli_usage(cli, "that is not a valid VM name; see ppn ls");
    int code = cli_simple(cli, API_POST, target, json_pack("{s:b}", "no_backup", out), NULL);
    if (code == CLI_OK && !cli->json)
        (void)printf(out ? "%s is excluded from the schedule. Its backups are kept.\n"
                         : "%s is included in the schedule again.\n",
                     vm);
    return code;
}

int cli_schedule_run(struct cli *cli, const struct cli_schedule *schedule, const char *vm,
                     const struct cli_repository *repo)
{
    bool more = has_settings(schedule) || names_repository(repo);
    if ((schedule->on && schedule->off) || ((schedule->on || schedule->off) && more))
        return cli_usage(cli, "--on and --off cannot be combined with other options");
    if (vm != NULL && more)
        return cli_usage(cli, "the schedule applies to all VMs, so do not name a VM");
    if (vm != NULL)
        return leave_out(cli, vm, schedule->off);
    if (schedule->on)
        return cli_usage(cli,
                         "--on needs a VM; to create a schedule, use --to DESTINATION --every day");
    if (!schedule->off)
        return set(cli, schedule, repo);
    int code = cli_simple(cli, API_DELETE, TARGET, NULL, NULL);
    if (code == CLI_OK && !cli->json)
        (void)puts("The schedule is off. All backups are kept.");
    return code;
}
