// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "cli/admin/cli_backup_key.h"
#include "cli/backup/backup_match.h"
#include "cli/backup/cli_expire.h"
#include "cli/backup/cli_protection.h"
#include "cli/backup/cli_repository.h"
#include "cli/backup/cli_schedule.h"
#include "cli/backup/cli_verify.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "lib/base/json.h"

/* The disks that the schedule rotates. An absent one is not an error while another is attached. */
struct rotation {
    json_t *repos;
    size_t away;
};

/* Appends the backups of one repository to `all`. */
static int gather(struct cli *cli, const json_t *repo, struct rotation *rotation, json_t *all)
{
    struct api_client_failure failure;
    char *text = NULL, line[sizeof(failure.failure.text)];
    if (cli_repository_list(cli, cli_text(repo, "location"), &text, &failure) != PPN_OK) {
        if (failure.failure.code != PPN_ERROR_UNREACHABLE ||
            !ppn_json_has(rotation->repos, cli_text(repo, "location")) ||
            ++rotation->away == json_array_size(rotation->repos))
            return cli_failed(cli, &failure);
        (void)ppn_text_copy(line, sizeof(line), failure.failure.text);
        cli_clean(line);
        (void)fprintf(stderr, "One of the rotating disks is not listed: %s\n", line);
        return CLI_OK;
    }
    json_t *answer = json_loads(text, 0, NULL);
    free(text);
    if (answer == NULL) {
        (void)fputs("ppn backups: ppn-node's answer is not valid JSON\n", stderr);
        return CLI_FAILED;
    }
    const json_t *backups = json_object_get(answer, "backups");
    for (size_t i = 0; i < json_array_size(backups); i++) {
        json_t *backup = json_array_get(backups, i);
        (void)json_object_set(backup, "place", json_object_get(repo, "location"));
        (void)json_array_append(all, backup);
    }
    json_decref(answer);
    return CLI_OK;
}

/* Keeps the backups that `vm` refers to, or all if it is NULL. The backups of VMs in the pool get
 * the field "current_name". */
static int select_backups(struct cli *cli, const char *vm, json_t *all)
{
    int code = CLI_OK;
    json_auto_t *pool = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    const json_t *vms = json_object_get(pool, "vms");
    json_auto_t *owners =
        vm != NULL ? backup_match_owners((struct backup_lists){vms, all}, vm) : NULL;

    for (size_t i = json_array_size(all); i-- > 0;) {
        json_t *backup = json_array_get(all, i);
        const json_t *owner = ppn_json_item(vms, "id", backup_match_owner(backup));
        if (code != CLI_OK || (vm != NULL && !backup_match_is_of(backup, owners)))
            (void)json_array_remove(all, i);
        else if (owner != NULL)
            (void)json_object_set(backup, "current_name", json_object_get(owner, "name"));
    }
    return code;
}

/* Distinguishes VMs that have had the same name. */
static void describe_owner(const json_t *backup, char *text, size_t capacity)
{
    const char *now = cli_text(backup, "current_name");

    text[0] = '\0';
    if (backup_match_is_inherited(backup))
        (void)snprintf(text, capacity, " (before its restore, as VM %.36s)",
                       cli_text(backup, "vm"));
    else if (!cli_flag(backup, "this_pool"))
        (void)snprintf(text, capacity, " (of another pool)");
    else if (now[0] == '\0')
        (void)snprintf(text, capacity, " (removed VM %.36s)", cli_text(backup, "vm"));
    else if (!ppn_json_is(backup, "name", now))
        (void)snprintf(text, capacity, " (then named %.63s)", cli_text(backup, "name"));
}

static void print_backups(const struct cli *cli, const json_t *all)
{
    static const char *const heads[] = {"VM", "TIME", ">AGE", ">DATA", "ID", "DESTINATION"};
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *backup = json_array_get(all, i);
        int64_t unix_ms = cli_number(backup, "time_unix_ms", 0);
        char age[CLI_TEXT_MAX], size[CLI_TEXT_MAX];
        cli_age_text(cli_now_ms() - unix_ms, age);
        cli_size_text((uint64_t)cli_number(backup, "data_bytes", 0), size);
        char owner[2 * PPN_NAME_MAX];
        bool in_pool = json_object_get(backup, "current_name") != NULL;
        describe_owner(backup, owner, sizeof(owner));
        cli_cell(&table, CLI_BOLD, "%s", cli_text(backup, in_pool ? "current_name" : "name"));
        cli_cell(&table, CLI_PLAIN, "%s", backup_match_time_text(all, i).text);
        cli_cell(&table, CLI_PLAIN, "%s", age);
        cli_cell(&table, CLI_PLAIN, "%s", size);
        cli_cell(&table, CLI_DIM, "%.8s", cli_text(backup, "id"));
        char damage[2 * CLI_TEXT_MAX] = "";
        cli_size_text((uint64_t)cli_number(backup, "lost_bytes", 0), size);
        if (cli_flag(backup, "damaged"))
            (void)snprintf(damage, sizeof(damage), " (damaged: up to %s lost)", size);
        else if (cli_flag(backup, "suspect"))
            (void)snprintf(damage, sizeof(damage), " (suspect: not checked for damage yet)");
        char lock[CLI_CELL_MAX];
        cli_protection_remark(backup, lock);
        cli_cell(&table, damage[0] != '\0' ? CLI_RED : CLI_PLAIN, "%s%s%s%s%s",
                 cli_text(backup, "place"), damage, lock,
                 cli_flag(backup, "encrypted") ? " (encrypted VM)" : "", owner);
    }
    cli_table_print(cli, &table, stdout);
}

/* An unreachable repository does not hide the others. `only` is a location, or "" for all. */
static int show(struct cli *cli, const char *only, const char *vm, bool pages)
{
    int code = CLI_OK;
    cli_backup_key_erase(cli);
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/backup-places", NULL, NULL, &code);
    json_t *repos = json_object_get(answer, "places"), *all = json_array();
    const json_t *view = ppn_json_item(json_object_get(answer, "views"), "location", only);
    bool several = !pages && only[0] == '\0' && json_array_size(repos) > 1;
    struct rotation rotation = {.repos = several ? cli_repository_scheduled(cli) : NULL};
    for (size_t i = 0; i < json_array_size(repos); i++) {
        const json_t *repo = json_array_get(repos, i);
        const char *location = cli_text(repo, "location");
        if (only[0] != '\0' && strcmp(only, location) != 0)
            continue;
        int one = pages ? cli_repository_print_sheet(cli, location, stdout)
                        : gather(cli, repo, &rotation, all);
        code = code != CLI_OK ? code : one;
    }
    if (view != NULL)
        code = pages ? cli_repository_print_sheet(cli, only, stdout)
                     : gather(cli, view, &rotation, all);
    int selected = json_array_size(all) > 0 ? select_backups(cli, vm, all) : CLI_OK;
    code = code != CLI_OK ? code : selected;
    if (answer != NULL && !pages && cli->json)
        cli_print_json(cli_schedule_add(cli, json_pack("{s:O, s:O, s:O}", "schema",
                                                       json_object_get(answer, "schema"), "places",
                                                       repos, "backups", all)));
    else if (json_array_size(all) > 0)
        print_backups(cli, all);
    else if (code == CLI_OK && view != NULL)
        (void)fputs("There was no backup at that time. Try another time.\n", stderr);
    else if (code == CLI_OK && rotation.away == 0 && (!pages || json_array_size(repos) == 0))
        (void)fputs("There is no backup yet. Make one: ppn backup VM --to DESTINATION\n", stderr);
    if (!pages && !cli->json && view == NULL && json_array_size(repos) > 0)
        cli_schedule_print(cli, vm);
    if (!pages && !cli->json)
        cli_verify_print(cli, repos, only);
    json_decref(rotation.repos);
    json_decref(all);
    return code;
}

static int forget(struct cli *cli, const char *text, bool yes)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT], target[128];
    struct restic_location location;
    struct ppn_failure failure;
    int code = CLI_OK;
    json_t *answer = cli_call(cli, API_GET, "/v1/backup-places", NULL, NULL, &code);
    if (answer != NULL &&
        restic_location_parse(text, cli_text(answer, "node"), &location, &failure))
        code = cli_usage(cli, "%s", failure.text);
    else if (answer != NULL)
        cli_repository_unalias(answer, &location);
    json_decref(answer);
    if (answer == NULL || code != CLI_OK)
        return code;
    code = cli_confirm(cli, yes,
                       "Forget %s and its password? Its backups are kept, but you will need its "
                       "recovery sheet or the recovery phrase to open them.%s",
                       location.text, cli_schedule_effect_of_forgetting(cli, location.text));
    restic_repository_key(location.text, key);
    (void)snprintf(target, sizeof(target), "/v1/backup-places/%s", key);
    return code != CLI_OK ? code : cli_simple(cli, API_DELETE, target, NULL, NULL);
}

static struct cli_repository repo;
static const char *forgotten;
static bool pages;
static bool verifies, share, deletes, keeps;
static const char *limit, *extension;
static struct cli_task task;
static struct cli_expiry expiry;
static bool dismisses;

static int count_actions(void)
{
    return verifies + deletes + keeps + dismisses + expiry.expires + expiry.repairs +
           (limit != NULL) + (extension != NULL) + (pages || forgotten != NULL);
}

static int check_action(struct cli *cli)
{
    if (count_actions() > 1)
        return cli_usage(cli,
                         "choose only one of --verify, --verify-limit, --delete, "
                         "--cancel-delete, --extend-locks, --dismiss-loss, --expire, --repair, "
                         "--recovery-sheet and --forget");
    if (extension != NULL && cli->args[0] != NULL)
        return cli_usage(cli, "backups share data, so locks are extended for a whole destination; "
                              "do not name a VM");
    if ((share || (task.detach && extension == NULL && !expiry.expires && !expiry.repairs)) &&
        !verifies)
        return cli_usage(cli, "--share and --detach need --verify");
    if ((expiry.dry_run || expiry.trust_dates) && !expiry.expires)
        return cli_usage(cli, "--dry-run and --trust-dates need --expire");
    if ((verifies || limit != NULL) && cli->args[0] != NULL)
        return cli_usage(cli, "verification covers a whole destination, so do not name a VM");
    if ((deletes || keeps) && cli->args[0] == NULL)
        return cli_usage(cli, "--delete and --cancel-delete need the name or ID of a removed VM");
    return CLI_OK;
}

static int act(struct cli *cli, const char *location)
{
    if (verifies)
        return cli_verify_run(cli, &task, location, share);
    if (limit != NULL)
        return cli_verify_set_limit(cli, location, limit);
    task.yes = repo.yes;
    if (extension != NULL)
        return cli_extend_locks(cli, location, &task, extension);
    if (dismisses)
        return cli_backups_dismiss_loss(cli, location);
    if (deletes)
        return cli_backups_delete(cli, location, cli->args[0], repo.yes);
    if (keeps)
        return cli_backups_keep(cli, location, cli->args[0]);
    return show(cli, location, cli->args[0], pages);
}

static int run(struct cli *cli)
{
    char location[RESTIC_LOCATION_MAX + 1] = "";
    if (!cli_arguments(cli, 0, pages || forgotten != NULL ? 0 : 1))
        return cli->exit;
    int usage = check_action(cli);
    if (usage != CLI_OK)
        return usage;
    if (repo.as_of != NULL && count_actions() > 0)
        return cli_usage(cli, "--as-of only lists backups, because an earlier state is read-only");
    if (dismisses && cli->args[0] != NULL)
        return cli_usage(cli, "a loss is dismissed for a whole destination, so do not name a VM");
    if (repo.new_keys && count_actions() > 0)
        return cli_usage(cli, "--new-keys cannot be combined with another action");
    if (expiry.expires || expiry.repairs)
        return cli_expire_run(cli, &expiry, &task, &repo);
    if (forgotten != NULL && (pages || repo.text != NULL))
        return cli_usage(cli, "--forget cannot be combined with --recovery-sheet or --from");
    if (forgotten != NULL)
        return forget(cli, forgotten, repo.yes);
    int code =
        repo.text != NULL || repo.ca != NULL || repo.new_keys || repo.phrase || repo.as_of != NULL
            ? cli_repository_resolve(cli, &repo, location)
            : CLI_OK;
    return code != CLI_OK ? code : act(cli, location);
}

static const struct cli_option options[] = {
    {"--from DESTINATION", "use only this destination", .text = &repo.text},
    CLI_AS_OF_OPTION(&repo),
    {"--verify", "read back all stored data, repair damage, and report the affected backups",
     .flag = &verifies},
    {"--share", "with --verify, read only the next weekly portion, within the destination's limit",
     .flag = &share},
    CLI_DETACH_OPTION(&task),
    {"--verify-limit SIZE",
     "how much the weekly verification may read: a size such as 5G, unlimited, off or default",
     .text = &limit, .complete = "unlimited off default"},
    {"--delete", "delete all backups of a removed VM, after a waiting period of seven days",
     .flag = &deletes},
    {"--cancel-delete", "cancel a pending --delete", .flag = &keeps},
    {"--extend-locks DURATION",
     "lock all current backups in an S3 bucket for this long, such as 90d; it cannot be undone",
     .text = &extension},
    {"--dismiss-loss", "stop reporting backups that were deleted outside PPN", .flag = &dismisses},
    {"--expire",
     "apply the retention policy to an append-only S3 destination, using a key that is allowed to "
     "delete",
     .flag = &expiry.expires},
    {"--dry-run", "with --expire, only show what would be deleted", .flag = &expiry.dry_run},
    {"--trust-dates", "with --expire, do not check for forged backups",
     .flag = &expiry.trust_dates},
    {"--repair",
     "repair the known damage in an append-only S3 destination, using a key that is allowed to "
     "delete",
     .flag = &expiry.repairs},
    {"--recovery-sheet",
     "print the recovery sheet, which has the password you need to restore if the whole pool is "
     "lost",
     .alias = "page", .flag = &pages},
    {"--forget DESTINATION", "remove this destination from the pool without deleting its backups",
     .text = &forgotten},
    CLI_NEW_KEYS_OPTION(&repo),
    CLI_CA_OPTION(&repo),
    CLI_PASSWORD_OPTION(&repo),
    CLI_PHRASE_OPTION(&repo),
    CLI_YES_OPTION(&repo.yes),
    {0}};

CLI_COMMAND(cli_backups, "backups",
            "[VM] [--from DESTINATION] [--verify | --recovery-sheet | OPTION...]",
            "Lists completed backups, their test results and the schedule", .run = run,
            .options = options, .arguments = {0, 1, "/v1/vms"},
            .examples = "ppn backups web\nppn backups --verify\nppn backups --recovery-sheet\n");
