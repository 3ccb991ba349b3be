// SPDX-License-Identifier: ISC
#include "cli/backup/cli_expire.h"

#include "cli/backup/cli_schedule.h"
#include "cli/common/cli_print.h"
#include "lib/base/json.h"

#define DESTINATIONS "/v1/backup-places"

enum { TARGET_TEXT = 128, FORGERIES_SHOWN = 20 };

/* This never registers a destination, because that would store the stronger key. Without --from, it
 * chooses the only destination, or else the only append-only destination. */
static int find_key(struct cli *cli, const char *from, char key[static RESTIC_REPOSITORY_KEY_TEXT])
{
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, DESTINATIONS, NULL, NULL, &code);
    const json_t *destinations = json_object_get(answer, "places");
    struct restic_location location;
    struct ppn_failure failure;
    size_t count = 0;
    if (answer == NULL)
        return code;
    if (from != NULL &&
        restic_location_parse(from, cli_text(answer, "node"), &location, &failure) != PPN_OK)
        return cli_usage(cli, "%s", failure.text);

    for (size_t i = 0; i < json_array_size(destinations); i++) {
        const json_t *destination = json_array_get(destinations, i);
        bool usual = json_array_size(destinations) == 1 ||
                     json_is_false(json_object_get(destination, "may_expire"));
        if (from != NULL ? ppn_json_is(destination, "location", location.text) : usual)
            count += ppn_text_copy(key, RESTIC_REPOSITORY_KEY_TEXT, cli_text(destination, "key"));
    }
    return count == 1
               ? CLI_OK
               : cli_usage(cli,
                           "choose one of the pool's destinations with --from; see ppn backups");
}

static void print_forgeries(const struct cli *cli, const json_t *preview, FILE *out)
{
    static const char *const heads[] = {"ID", "VM", "TIME", "UPLOADED", "REASON"};
    const json_t *forgeries = json_object_get(preview, "forgeries");
    struct cli_table table;
    if (json_array_size(forgeries) == 0)
        return;

    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(forgeries) && i < FORGERIES_SHOWN; i++) {
        const json_t *forgery = json_array_get(forgeries, i);
        const char *reason = cli_text(forgery, "reason");
        char made[CLI_TEXT_MAX], uploaded[CLI_TEXT_MAX];

        cli_when_text(cli_number(forgery, "time_unix_ms", 0), made);
        cli_when_text(cli_number(forgery, "uploaded_unix_ms", 0), uploaded);
        cli_cell(&table, CLI_DIM, "%.8s", cli_text(forgery, "id"));
        cli_cell(&table, CLI_BOLD, "%s", cli_text(forgery, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", made);
        cli_cell(&table, CLI_PLAIN, "%s", uploaded);
        cli_cell(&table, CLI_RED, "%s",
                 strcmp(reason, "date") == 0    ? "its date contradicts its upload time"
                 : strcmp(reason, "flood") == 0 ? "too many uploads within an hour"
                                                : "it is out of sequence");
    }

    (void)fprintf(
        out,
        "\nBackups that may be forged: %lld. They are kept, with the backups around them.\n"
        "If you cannot explain them, someone else may have the pool's key.\n",
        (long long)cli_number(preview, "forgery_count", 0));
    cli_table_print(cli, &table, out);
}

static void print_preview(const struct cli *cli, const json_t *preview, FILE *out)
{
    static const char *const heads[] = {"VM", ">DELETE", ">KEEP"};
    const json_t *vms = json_object_get(preview, "vms");
    struct cli_table table;

    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        cli_cell(&table, CLI_BOLD, "%s%s", cli_text(vm, "name"),
                 cli_flag(vm, "removed") ? " (removed)" : "");
        cli_cell(&table, CLI_PLAIN, "%lld", (long long)cli_number(vm, "expired", 0));
        cli_cell(&table, CLI_PLAIN, "%lld", (long long)cli_number(vm, "kept", 0));
    }

    (void)fprintf(out, "The retention policy keeps %s. Leftovers to delete: %lld.\n",
                  cli_text(preview, "keep"), (long long)cli_number(preview, "leftovers", 0));
    cli_table_print(cli, &table, out);
    print_forgeries(cli, preview, out);
}

/* Shows the preview and, unless this is a dry run, adds the confirmed plan to `body`. */
static int confirm(struct cli *cli, const struct cli_expiry *expiry, const char *key, bool yes,
                   json_t *body)
{
    char target[TARGET_TEXT];
    int code = CLI_OK;

    (void)snprintf(target, sizeof(target), DESTINATIONS "/%s/expiry?trust_dates=%d", key,
                   expiry->trust_dates);
    api_client_timeout(cli_api(cli), CLI_REPOSITORY_TIMEOUT_S);
    json_auto_t *preview = cli_call(cli, API_GET, target, NULL, NULL, &code);
    api_client_timeout(cli_api(cli), API_CLIENT_TIMEOUT_S);
    if (preview == NULL)
        return code;

    if (expiry->dry_run && cli->json)
        cli_print_json(json_incref(preview));
    else
        print_preview(cli, preview, expiry->dry_run ? stdout : stderr);
    if (expiry->dry_run)
        return CLI_OK;

    (void)json_object_set(body, "plan", json_object_get(preview, "plan"));
    (void)ppn_json_put(body, "trust_dates", json_boolean(expiry->trust_dates));
    return cli_confirm(
        cli, yes, "Delete the expired backups (%lld) and all unused data from %.150s?",
        (long long)cli_number(preview, "expired_count", 0), cli_text(preview, "place"));
}

int cli_expire_run(struct cli *cli, const struct cli_expiry *expiry, const struct cli_task *task,
                   const struct cli_repository *repo)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT], target[TARGET_TEXT];
    json_auto_t *body = json_object();
    if (cli->args[0] != NULL)
        return cli_usage(cli,
                         "--expire and --repair cover a whole destination, so do not name a VM");

    int code = find_key(cli, repo->text, key);
    if (code == CLI_OK && expiry->expires)
        code = confirm(cli, expiry, key, repo->yes, body);
    if (code != CLI_OK || expiry->dry_run)
        return code;

    if (!cli_repository_s3_key(body))
        return cli_usage(cli, "this needs a key that may delete: set AWS_ACCESS_KEY_ID and "
                              "AWS_SECRET_ACCESS_KEY, or run this on a terminal");

    (void)snprintf(target, sizeof(target), DESTINATIONS "/%s/%s", key,
                   expiry->expires ? "expire" : "repair");
    return cli_task_run(cli, task, target, json_incref(body), NULL);
}
