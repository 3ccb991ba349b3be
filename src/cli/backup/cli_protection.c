// SPDX-License-Identifier: ISC
#include "cli/backup/cli_protection.h"

#include <string.h>

#include "lib/input/size.h"
#include "lib/os/os_time_text.h"

enum { DAY_S = 86400, DAYS_MAX = 3660, TARGET_TEXT = 64 };

void cli_protection_print(const struct cli *cli, const json_t *protection)
{
    const char *kind = cli_text(protection, "kind"), *label = "protection";

    if (strcmp(kind, "locked") == 0)
        cli_fact(
            cli, label, CLI_GREEN, "Locked until %s",
            os_time_text(cli_number(protection, "locked_until_unix_ms", 0), OS_TIME_MINUTE).text);
    else if (strcmp(kind, "append-only") == 0)
        cli_fact(cli, label, CLI_GREEN, "Append-only");
    else if (strcmp(kind, "offline") == 0)
        cli_fact(cli, label, CLI_GREEN, "Offline");
    else if (strcmp(kind, "deletable") == 0)
        cli_fact(cli, label, CLI_PLAIN, "Can be deleted from this pool");
    else if (protection != NULL)
        cli_fact(cli, label, CLI_YELLOW, "Not known");

    if (cli_text(protection, "note")[0] != '\0')
        cli_fact(cli, "note", CLI_PLAIN, "%s", cli_text(protection, "note"));
    if (cli_text(protection, "missing_permission")[0] != '\0')
        cli_fact(cli, "key", CLI_YELLOW, "can only restore, because it does not have %s",
                 cli_text(protection, "missing_permission"));
    if (cli_text(protection, "failure")[0] != '\0')
        cli_fact(cli, "last check", CLI_YELLOW, "%s", cli_text(protection, "failure"));
}

void cli_protection_remark(const json_t *backup, char text[static CLI_CELL_MAX])
{
    int64_t until_ms = cli_number(backup, "locked_until_unix_ms", 0);

    text[0] = '\0';
    if (until_ms > 0)
        (void)snprintf(text, CLI_CELL_MAX, " (locked until %s)",
                       os_time_text(until_ms, OS_TIME_MINUTE).text);
}

/* Returns NULL unless exactly one of the destinations fits. */
static const json_t *choose(const json_t *destinations, const char *only)
{
    const json_t *chosen = NULL;

    for (size_t i = 0; i < json_array_size(destinations); i++) {
        const json_t *destination = json_array_get(destinations, i);
        if (!ppn_json_is(destination, "kind", "s3") ||
            (only[0] != '\0' && !ppn_json_is(destination, "location", only)))
            continue;
        if (chosen != NULL)
            return NULL;
        chosen = destination;
    }
    return chosen;
}

int cli_extend_locks(struct cli *cli, const char *only, const struct cli_task *task,
                     const char *duration)
{
    char target[TARGET_TEXT];
    uint32_t seconds;
    int code = CLI_OK;
    if (!input_seconds(duration, &seconds) || seconds < DAY_S || seconds > DAYS_MAX * DAY_S)
        return cli_usage(cli, "--extend-locks needs a duration from 1d to %dd, such as 90d",
                         DAYS_MAX);

    json_auto_t *answer = cli_call(cli, API_GET, "/v1/backup-places", NULL, NULL, &code);
    const json_t *destination = choose(json_object_get(answer, "places"), only);
    if (code != CLI_OK)
        return code;
    if (destination == NULL)
        return cli_usage(cli, "--extend-locks needs one S3 destination; choose it with --from");

    code = cli_confirm(cli, task->yes,
                       "Lock all current backups in %s until %s? This cannot be undone, and you "
                       "pay for their storage until then, even if you delete them.",
                       cli_text(destination, "location"),
                       os_time_text(cli_now_ms() + (int64_t)seconds * 1000, OS_TIME_MINUTE).text);
    if (code != CLI_OK)
        return code;

    (void)snprintf(target, sizeof(target), "/v1/backup-places/%.16s/extend-locks",
                   cli_text(destination, "key"));
    return cli_task_run(cli, task, target, json_pack("{s:I}", "seconds", (json_int_t)seconds),
                        NULL);
}
