// SPDX-License-Identifier: ISC
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "lib/os/os_time_text.h"
#include "pool/admission/explain.h"

static void print_log(struct cli *cli, const json_t *answer)
{
    static const char *const heads[] = {"TIME", "ENTRY", "KIND", "BY", "WHAT"};
    struct cli_table table;
    size_t index;
    json_t *entry;
    const json_t *verdict = json_object_get(answer, "verdict");
    cli_table_init(&table, heads, 5);
    json_array_foreach(json_object_get(answer, "entries"), index, entry)
    {
        bool effective = cli_flag(entry, "effective");
        const char *author = cli_text(entry, "author_name");
        char key[20];
        (void)snprintf(key, sizeof(key), "key %.4s-%.4s", cli_text(entry, "author"),
                       cli_text(entry, "author") + strnlen(cli_text(entry, "author"), 4));
        cli_cell(&table, CLI_DIM, "%s",
                 os_time_text(cli_number(entry, "time_unix_ms", 0), OS_TIME_SECOND).text);
        cli_cell(&table, CLI_CYAN, "%.12s", cli_text(entry, "id"));
        cli_cell(&table, effective ? CLI_BOLD : CLI_DIM, "%s", cli_text(entry, "kind"));
        cli_cell(&table, CLI_PLAIN, "%.20s", author[0] != '\0' ? author : key);
        cli_cell(&table, effective ? CLI_PLAIN : CLI_DIM, "%s%s",
                 cli_text(entry, "text")[0] != '\0' ? cli_text(entry, "text")
                                                    : cli_text(entry, "subject"),
                 effective ? "" : " (overruled)");
    }
    cli_table_print(cli, &table, stdout);
    if (verdict != NULL)
        (void)printf("%s%s%s: %s\n",
                     cli_colour(cli, cli_flag(verdict, "valid") ? CLI_GREEN : CLI_RED),
                     cli_flag(verdict, "valid") ? "valid" : "NOT VALID", cli_colour(cli, CLI_PLAIN),
                     cli_text(verdict, "text"));
}

static bool on_export(void *context, struct ppn_slice bytes)
{
    return fwrite(bytes.data, 1, bytes.size, context) == bytes.size;
}

static int export_log(struct cli *cli, const char *path)
{
    struct api_client_failure failure;
    bool to_stdout = strcmp(path, "-") == 0;
    FILE *file = to_stdout ? stdout : fopen(path, "wxe");
    if (file == NULL) {
        (void)fprintf(stderr, "ppn log: cannot create %s: %s\n", path, strerror(errno));
        return CLI_FAILED;
    }
    struct api_client_call call = {
        .method = API_GET, .target = "/v1/log/export", .context = file, .on_bytes = on_export};
    enum ppn_error error = api_client_do(cli_api(cli), &call, NULL, &failure);
    bool written = to_stdout ? fflush(file) == 0 : fclose(file) == 0;
    if (error != PPN_OK) {
        if (!to_stdout)
            (void)unlink(path);
        return cli_failed(cli, &failure);
    }
    if (!written)
        (void)fprintf(stderr, "ppn log: cannot write %s: %s\n", path, strerror(errno));
    return written ? CLI_OK : CLI_FAILED;
}

static int audit(struct cli *cli, const char *who)
{
    static struct admission_audit trail;
    struct cli_admin admin;
    struct ppn_node_id id;
    int code = cli_admin_open_log(cli, &admin);
    enum ppn_error error = PPN_ERROR_NOT_FOUND;
    if (code == CLI_OK && admission_node_find(admin.log, who, &id))
        error = admission_audit_node(admin.log, &id, &trail);
    if (code == CLI_OK && error != PPN_OK) {
        (void)fprintf(stderr, "ppn log: the log does not mention a machine \"%s\"; see ppn log\n",
                      who);
        code = CLI_NOT_FOUND;
    }
    for (uint32_t i = 0; code == CLI_OK && i < trail.count; i++) {
        struct os_time_text when = os_time_text(trail.lines[i].time_unix_ms, OS_TIME_SECOND);
        json_t *line =
            json_pack("{s:I, s:s}", "time_unix_ms", (json_int_t)trail.lines[i].time_unix_ms, "text",
                      trail.lines[i].text);
        if (cli->json)
            (void)json_dumpf(line, stdout, JSON_COMPACT);
        else
            (void)printf("%s%s%s  %s", cli_colour(cli, CLI_DIM), when.text,
                         cli_colour(cli, CLI_PLAIN), trail.lines[i].text);
        (void)printf("\n");
        json_decref(line);
    }
    if (code == CLI_OK && trail.truncated)
        (void)fprintf(stderr, "Some entries are not shown; ppn log --json lists them all.\n");
    cli_admin_close(&admin);
    return code;
}

/* Whether the node and this program agree on which log entries are in force. If the log grew
 * between the two answers, they cannot be compared, and the result is true. */
static bool same_evaluation(const struct admission *log, const json_t *entries)
{
    size_t index;
    json_t *entry;
    uint32_t at;
    if (json_array_size(entries) != admission_entry_count(log))
        return true;
    json_array_foreach(entries, index, entry)
    {
        if (admission_record_find_text(log, cli_text(entry, "id"), &at) != PPN_OK ||
            admission_record_at(log, at).live != cli_flag(entry, "effective"))
            return false;
    }
    return true;
}

/* This command verifies the log itself, because the node has other work and could lie. */
static int verify_log(struct cli *cli, json_t *answer)
{
    struct cli_admin admin;
    int code = cli_admin_open_log(cli, &admin);
    if (code != CLI_OK && !admin.broken)
        return code;
    bool valid = code == CLI_OK && same_evaluation(admin.log, json_object_get(answer, "entries"));
    const char *text =
        valid
            ? "every signature and every link was checked, and the list of members matches the log"
            : "this node's log must not be trusted";
    (void)json_object_set_new(answer, "verdict",
                              json_pack("{s:b, s:s}", "valid", valid, "text", text));
    cli_admin_close(&admin);
    return valid ? CLI_OK : CLI_PROBLEMS;
}

static const char *file;
static bool verify;

static int cmd_log(struct cli *cli)
{
    if (cli->arg_count > 0 && strcmp(cli->args[0], "audit") == 0 && !verify && file == NULL) {
        if (!cli_arguments(cli, 2, 2))
            return cli->exit;
        return cli_finish(audit(cli, cli->args[1]));
    }
    if (!cli_arguments(cli, 0, 0))
        return cli->exit;
    if (file != NULL)
        return cli_finish(export_log(cli, file));
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/log", NULL, NULL, &code);
    if (answer == NULL)
        return code;
    if (verify)
        code = verify_log(cli, answer);
    if (cli->json)
        cli_print_json(json_incref(answer));
    else
        print_log(cli, answer);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"audit NODE", "show who admitted NODE, when, and on whose authority", .complete = "/v1/nodes"},
    {"--verify", "verify every signature in the log", .flag = &verify},
    {"--export FILE", "write the signed entries to FILE (- for standard output)", .text = &file},
    {0}};

CLI_COMMAND(cli_log, "log", "[audit NODE | --verify | --export FILE]",
            "Shows the admission log, the signed record of membership changes", .run = cmd_log,
            .options = options, .arguments = {0, 2, "audit"}, .examples = "ppn log audit attic\n");
