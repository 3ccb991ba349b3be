// SPDX-License-Identifier: ISC
#include "cli/app/folder_versions.h"

#include <unistd.h>

#include "cli/app/app_client.h"
#include "cli/backup/cli_files.h"
#include "cli/backup/cli_schedule.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "cli/common/cli_task.h"
#include "lib/base/json.h"
#include "lib/os/os_time_text.h"

#define BEFORE_ALARM "before-alarm"

enum { POLL_S = 2, LABEL_SIZE = 16 };

static struct {
    const char *to, *at, *destination;
    bool backup, download, dry_run, undo, yes;
} given;

const struct cli_option folder_version_options[] = {
    {"--to WHEN",
     "with rollback: an ID, " BEFORE_ALARM
     ", or the latest version up to a time such as 2026-01-31 or "
     "\"2026-01-31 14:00\"",
     .text = &given.to},
    {"--backup", "roll back to a backup instead of a previous version", .flag = &given.backup},
    {"--from DESTINATION", "roll back to a backup in this backup destination",
     .text = &given.destination},
    {"--dry-run", "only list the files that the rollback would change", .flag = &given.dry_run},
    {"--undo", "undo the last rollback of this folder or path", .flag = &given.undo},
    {"--at WHEN", "with versions: list the files in this version", .text = &given.at},
    {"--download", "with --at: write the file to standard output, or a folder as a ZIP archive",
     .flag = &given.download},
    CLI_YES_OPTION(&given.yes),
    {0}};

static bool is_verb(const struct cli *cli, const char *verb)
{
    return strcmp(cli->args[0], verb) == 0;
}

static bool is_when(const char *text)
{
    struct os_time_span span;
    return text == NULL || strcmp(text, BEFORE_ALARM) == 0 || os_time_parse(text, &span) ||
           (strlen(text) >= 8 && text[strspn(text, "0123456789abcdef")] == '\0');
}

int folder_versions_check(struct cli *cli)
{
    given.backup |= given.destination != NULL;

    if (!is_verb(cli, "rollback") && (given.to != NULL || given.undo))
        return cli_usage(cli, "--to and --undo apply only to rollback");
    if (is_verb(cli, "rollback") && (given.to != NULL) == given.undo)
        return cli_usage(cli, "rollback needs either --to WHEN or --undo");
    if (given.to == NULL && (given.backup || given.dry_run))
        return cli_usage(cli, "--backup, --from and --dry-run apply only to rollback --to");
    if (given.at != NULL && !is_verb(cli, "versions"))
        return cli_usage(cli, "--at applies only to versions");
    if (given.download && (given.at == NULL || cli->json || isatty(STDOUT_FILENO)))
        return cli_usage(cli, "--download needs --at WHEN and > FILE, and cannot print JSON");
    if (!is_when(given.to) || !is_when(given.at))
        return cli_usage(cli, "WHEN must be an ID, " BEFORE_ALARM
                              ", or a time such as 2026-01-31 or \"2026-01-31 14:00\"");
    if (given.backup && strcmp(given.to, BEFORE_ALARM) == 0)
        return cli_usage(cli,
                         BEFORE_ALARM " is a previous version; choose a backup by its time or ID");
    return CLI_OK;
}

/* ---- choosing the source ---- */

static const json_t *fact_of(const json_t *entry, const char *name)
{
    return ppn_json_item(json_object_get(entry, "facts"), "name", name);
}

/* Sets the field "version". The list starts with the newest. */
static int choose_version(struct cli *cli, const json_t *versions, const char *when)
{
    struct os_time_span span;
    bool by_time = os_time_parse(when, &span);
    const json_t *version;

    for (size_t i = 0; (version = json_array_get(versions, i)) != NULL; i++) {
        char text[CLI_TEXT_MAX];
        int64_t saved_ms =
            1000 * (int64_t)(uint32_t)cli_number(fact_of(version, "saved"), "value", 0);
        if ((by_time && saved_ms <= span.last_unix_ms) || ppn_json_is(version, "name", when) ||
            fact_of(version, when) != NULL) {
            cli_when_text(saved_ms, text);
            (void)fprintf(stderr, "Using the version from %s.\n", text);
            (void)json_object_set(cli->body, "version", json_object_get(version, "name"));
            return CLI_OK;
        }
    }

    return cli_fail(
        cli, PPN_ERROR_NOT_FOUND, CLI_NO_ADVICE,
        "no version of %.80s matches %.32s; list them with ppn folder versions, or roll back "
        "with --backup",
        cli->args[1], when);
}

/* Makes the app stage the backup's files, and sets the field "backup" to their label. */
static int fetch_backup(struct cli *cli, const char *vm, const char *path)
{
    static const struct cli_task task = {.quiet = true};
    char destination[RESTIC_REPOSITORY_KEY_TEXT], id[RESTIC_ID_TEXT];
    int code = cli_restore_choose(cli, vm, &(struct cli_repository){.text = given.destination},
                                  given.to, destination, id);
    if (code != CLI_OK)
        return code;

    json_t *label = json_stringn(id, strnlen(id, LABEL_SIZE));
    (void)json_object_set(cli->body, "backup", label);
    json_t *body = json_pack("{ss ss ss so}", "path", path, "backup", id, "place", destination,
                             "stage", label);
    return cli_task_run_on(cli, &task, vm, "put-back", body, NULL);
}

/* ---- downloads ---- */

static bool write_out(void *, struct ppn_slice bytes)
{
    return fwrite(bytes.data, 1, bytes.size, stdout) == bytes.size;
}

static int download(struct cli *cli, const char *vm)
{
    char route[API_TARGET_MAX], path[API_TARGET_MAX], version[API_TARGET_MAX];
    char target[API_TARGET_MAX];
    const size_t prefix = strlen("/v1//");
    if (!cli_target(route, sizeof(route), "vms", vm, "/download") ||
        !cli_target(path, sizeof(path), "", cli->args[1], "") ||
        !cli_target(version, sizeof(version), "", cli_text(cli->body, "version"), "") ||
        snprintf(target, sizeof(target), "%s?path=%s&version=%s", route, path + prefix,
                 version + prefix) >= (int)sizeof(target))
        return cli_usage(cli, "the path is too long; download a folder above it");

    struct api_client_call call = {.method = API_GET, .target = target, .on_bytes = write_out};
    struct api_client_failure failure;
    api_client_timeout(cli_api(cli), 0);
    enum ppn_error error = cli_request(cli, &call, NULL, &failure);
    if (cli_finish(CLI_OK) != CLI_OK)
        return cli_fail(cli, PPN_ERROR_IO, CLI_NO_ADVICE,
                        "the download could not be saved; check the free disk space");
    return error == PPN_OK ? CLI_OK : cli_failed(cli, &failure);
}

/* ---- jobs ---- */

static int print_outcome(struct cli *cli, json_t *job)
{
    if (!ppn_json_is(job, "state", "done"))
        return cli_fail(cli, PPN_ERROR_IO, CLI_NO_ADVICE, "%s",
                        job != NULL ? cli_text(job, "message") : "the app no longer lists the job");

    if (cli->json)
        cli_print_json(json_pack("{sO}", "job", job));
    else
        app_print_result(job);
    return CLI_OK;
}

/* Asks for confirmation, runs an action, and waits for the job that it starts. */
static int run_job(struct cli *cli, const char *vm, const json_t *status, const char *name)
{
    const json_t *action = ppn_json_item(json_object_get(status, "actions"), "name", name);
    int code = cli_confirm(cli, given.yes, "%s Continue?", cli_text(action, "help"));
    json_auto_t *started = code == CLI_OK ? app_ask(cli, vm, name, cli->body, &code) : NULL;
    if (started == NULL)
        return code;

    for (;; (void)sleep(POLL_S)) {
        json_auto_t *now = app_get(cli, vm, "/app", &code);
        if (now == NULL) {
            (void)fprintf(stderr, "The job continues. To follow it: ppn app %s --wait\n", vm);
            return code;
        }

        json_auto_t *job = json_deep_copy(
            ppn_json_item(json_object_get(now, "jobs"), "name", cli_text(started, "job")));
        if (!ppn_json_is(job, "state", "running"))
            return print_outcome(cli, job);
    }
}

static int roll_back(struct cli *cli, const char *vm, const json_t *status)
{
    int code = CLI_OK;
    if (given.dry_run)
        return app_act(cli, vm, "rollback-preview", cli->body, true);

    if (!given.yes && !cli->json) {
        json_auto_t *preview = app_ask(cli, vm, "rollback-preview", cli->body, &code);
        if (preview == NULL)
            return code;
        app_print_result(preview);
        (void)puts("To list these files, use --dry-run.");
    }
    return run_job(cli, vm, status, "folder-rollback");
}

static int use_versions(struct cli *cli, const char *vm, const json_t *status)
{
    int code = CLI_OK;
    json_auto_t *listed = app_ask(cli, vm, "version-list", cli->body, &code);
    const json_t *versions = json_object_get(listed, "entries");
    const char *when = given.to != NULL ? given.to : given.at;
    if (listed == NULL)
        return code;

    if (when == NULL && cli->json) {
        cli_print_json(json_incref(listed));
    } else if (when == NULL) {
        app_print_lists(listed);
        app_print_result(listed);
    } else {
        code = given.backup ? fetch_backup(cli, vm, cli_text(listed, "path"))
                            : choose_version(cli, versions, when);
    }

    if (when == NULL || code != CLI_OK)
        return code;
    if (given.download)
        return download(cli, vm);
    return given.to != NULL ? roll_back(cli, vm, status)
                            : app_act(cli, vm, "version-files", cli->body, true);
}

int folder_versions_run(struct cli *cli, const char *vm, const json_t *status)
{
    const char *item = cli->args[1];
    size_t size = strcspn(item, "/");
    if (!ppn_json_put(cli->body, "name", json_stringn(item, size)) ||
        !ppn_json_put(cli->body, "path", json_string(item + size)))
        return cli_usage(cli, "a name must be UTF-8");
    if (ppn_json_item(json_object_get(status, "actions"), "name", "version-list") == NULL)
        return cli_fail(cli, PPN_ERROR_UNSUPPORTED, CLI_NO_ADVICE,
                        "the recipe of %s is too old for this; set the app up again with ppn up, "
                        "which keeps its data",
                        vm);

    if (is_verb(cli, "purge"))
        return run_job(cli, vm, status, "version-purge");
    return given.undo ? run_job(cli, vm, status, "rollback-undo") : use_versions(cli, vm, status);
}
