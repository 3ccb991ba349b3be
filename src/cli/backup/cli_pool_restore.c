// SPDX-License-Identifier: ISC
#include "cli/backup/cli_pool_restore.h"

#include <unistd.h>

#include "cli/backup/cli_schedule.h"
#include "cli/common/cli_advice.h"
#include "lib/base/json.h"

static void print_item(const struct cli *cli, const json_t *item, FILE *out)
{
    char title[CLI_ADVISED_MAX], when[CLI_TEXT_MAX];
    if (ppn_json_is(item, "state", "ready"))
        (void)snprintf(title, sizeof(title), "%s [%s]", cli_text(item, "title"),
                       cli_text(item, "id"));
    else
        (void)snprintf(title, sizeof(title), "%s", cli_text(item, "title"));
    cli_clean(title);
    (void)fprintf(out, "  %s", title);

    if (json_object_get(item, "time_unix_ms") != NULL) {
        cli_when_text(cli_number(item, "time_unix_ms", 0), when);
        (void)fprintf(out, ", backed up %s", when);
    }
    if (cli_text(item, "text")[0] != '\0')
        (void)fprintf(out, ": %s", CLI_ADVISED(cli, item, "text"));
    (void)fputc('\n', out);
}

static void print_items(const struct cli *cli, const json_t *plan, FILE *out)
{
    static const char *const groups[][2] = {
        {"present", "Already in the pool"},
        {"ready", "Ready to restore"},
        {"done", "Restored"},
        {"skipped", "Skipped"},
        {"unavailable", "Cannot be restored"},
        {"failed", "Failed"},
    };
    const json_t *items = json_object_get(plan, "items");

    for (size_t group = 0; group < sizeof(groups) / sizeof(groups[0]); group++) {
        if (ppn_json_item(items, "state", groups[group][0]) == NULL)
            continue;

        (void)fprintf(out, "%s:\n", groups[group][1]);
        for (size_t i = 0; i < json_array_size(items); i++)
            if (ppn_json_is(json_array_get(items, i), "state", groups[group][0]))
                print_item(cli, json_array_get(items, i), out);
        (void)fputc('\n', out);
    }
}

static void print_origin(const json_t *settings, FILE *out)
{
    char when[CLI_TEXT_MAX];
    if (settings == NULL)
        return;

    cli_when_text(cli_number(settings, "time_unix_ms", 0), when);
    (void)fprintf(out,
                  "These are the settings of the pool %s, as signed by its machine %s (%s).\n"
                  "The old recovery phrase has %sopened their keys.\n"
                  "A stolen machine can forge all of this, except the pool ID.\n"
                  "Compare the pool ID with your recovery sheet: %.32s\n"
                  "To exclude a person or device, pass the name in brackets to --skip.\n\n",
                  cli_text(settings, "pool"), cli_text(settings, "writer"), when,
                  cli_flag(settings, "phrase_verified") ? "" : "NOT ",
                  cli_text(settings, "pool_id"));
}

/* A misspelt exclusion must not give a device its access back. */
static int check_exclusions(struct cli *cli, const json_t *skip, const json_t *plan)
{
    for (size_t i = 0; i < json_array_size(skip); i++) {
        const char *id = json_string_value(json_array_get(skip, i));
        if (ppn_json_item(json_object_get(plan, "items"), "id", id) == NULL)
            return cli_usage(cli, "there is no item \"%s\" to skip; --dry-run lists the items", id);
    }
    return CLI_OK;
}

json_t *cli_pool_restore_preview(struct cli *cli, const json_t *request, FILE *out, int *code)
{
    json_t *body = json_deep_copy(request);
    (void)json_object_update_missing_new(body, json_pack("{ss}", "settings", "all"));

    json_auto_t *plan = cli_call(cli, API_POST, "/v1/pool-restores/preview", body, NULL, code);
    if (plan == NULL)
        return NULL;

    *code = check_exclusions(cli, json_object_get(request, "skip"), plan);
    if (*code != CLI_OK)
        return NULL;

    if (cli->json && out == stdout) {
        cli_print_json(json_incref(plan));
    } else {
        print_items(cli, plan, out);
        print_origin(json_object_get(plan, "settings"), out);
    }
    return json_incref(plan);
}

static bool offers_settings(const json_t *plan)
{
    const json_t *items = json_object_get(plan, "items");
    for (size_t i = 0; i < json_array_size(items); i++)
        if (cli_flag(json_array_get(items, i), "setting"))
            return true;
    return false;
}

static const char *ask_mode(void)
{
    static const char *const modes[] = {"all", "new-keys", "none"};
    char answer[CLI_TEXT_MAX];

    (void)fputs(
        "  1  Restore everything. No machine was stolen, and I recognise all of the above.\n"
        "  2  Use new keys, because a machine may have been stolen. Devices, backup\n"
        "     destinations and the schedule are not restored.\n"
        "  3  Restore only the VMs.\n",
        stderr);
    do {
        (void)fputs("Choose 1, 2 or 3, or press Ctrl-C to cancel: ", stderr);
        if (fgets(answer, sizeof(answer), stdin) == NULL)
            return "none";
    } while (answer[0] < '1' || answer[0] > '3' || answer[1] != '\n');
    return modes[answer[0] - '1'];
}

bool cli_pool_restore_confirm(const struct cli_task *task, const json_t *plan, json_t *request)
{
    const char *mode = cli_text(request, "settings");
    if (mode[0] == '\0')
        mode =
            offers_settings(plan) && !task->yes && isatty(STDIN_FILENO) == 1 ? ask_mode() : "none";
    if (strcmp(mode, "none") == 0)
        return false;

    (void)json_object_set(request, "settings_backup",
                          json_object_get(json_object_get(plan, "settings"), "backup"));
    return ppn_json_put(request, "settings", json_string(mode));
}

int cli_pool_restore_run(struct cli *cli, const struct cli_task *task, const json_t *request)
{
    json_auto_t *finished = NULL;
    int code = cli_task_run(cli, task, "/v1/pool-restores", json_deep_copy(request), &finished);

    if (!cli->json)
        print_items(cli, json_object_get(finished, "result"), stdout);
    return code;
}

void cli_pool_restore_remind(const json_t *plan)
{
    if (offers_settings(plan))
        (void)fputs(
            "The pool's settings were not restored. To restore them, run this command again with\n"
            "--settings all, or with --settings new-keys if a machine may have been stolen.\n",
            stderr);
}
