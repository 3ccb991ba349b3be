// SPDX-License-Identifier: ISC
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "cli/node/report_collect.h"
#include "lib/os/os_file.h"

#define DEFAULT_STATE_DIR "/var/lib/ppn"

enum { WAIT_S = 100 }; /* the daemon gives up after 90 s */

static const char *collect_from;

/* The daemon can read the journal and the self-test for users who cannot. A report matters most
 * when the daemon is broken, so this program then collects one itself. It does not do so if the
 * daemon has refused the caller. */
static json_t *get_report(struct cli *cli, int *code)
{
    struct api_client_failure failure = {0};
    struct api_client_call call = {.method = API_GET, .target = "/v1/report"};
    char *text = NULL;
    api_client_timeout(cli_api(cli), WAIT_S);
    enum ppn_error error =
        collect_from == NULL ? api_client_do(cli_api(cli), &call, &text, &failure) : PPN_OK;
    if (error == PPN_ERROR_UNAUTHORIZED || error == PPN_ERROR_PERMISSION) {
        *code = cli_failed(cli, &failure);
        return NULL;
    }

    json_t *report = error == PPN_OK && text != NULL ? json_loads(text, 0, NULL) : NULL;
    free(text);
    if (report == NULL)
        report = cli_report_collect(cli, collect_from != NULL ? collect_from : DEFAULT_STATE_DIR);
    if (report == NULL)
        *code = cli_fail(cli, PPN_ERROR_NO_MEMORY, CLI_NO_ADVICE, "out of memory");
    return report;
}

static bool write_report(const json_t *report, FILE *out)
{
    return json_dumpf(report, out, JSON_INDENT(2)) == 0 && fputc('\n', out) != EOF &&
           fflush(out) == 0;
}

static int save(struct cli *cli, const json_t *report, const char *path)
{
    FILE *file = fopen(path, "wxe");
    bool written = file != NULL && write_report(report, file);
    int cause = errno;
    if (file != NULL && fclose(file) != 0 && written) {
        written = false;
        cause = errno;
    }
    if (written)
        return CLI_OK;

    if (file != NULL)
        (void)unlink(path);
    return cli_fail(cli, os_errno(cause), CLI_NO_ADVICE,
                    "cannot create %s: %s. Choose another file", path, strerror(cause));
}

static void print_summary(const json_t *report, const char *path)
{
    const json_t *machines = json_object_get(report, "machines");
    size_t incomplete = 0;
    for (size_t i = 0; i < json_array_size(machines); i++)
        incomplete += json_array_size(json_object_get(json_array_get(machines, i), "missing")) > 0;

    (void)printf("Wrote %s. Names and addresses are replaced, and nothing was sent.\n", path);
    if (incomplete > 0)
        (void)printf("It is incomplete for %zu of %zu machines. Look for \"missing\" in the file "
                     "to see why.\n",
                     incomplete, json_array_size(machines));
}

static int run(struct cli *cli)
{
    const char *path = cli->args[0];
    int code = CLI_OK;
    json_auto_t *report = get_report(cli, &code);
    if (report == NULL)
        return code;
    if (strcmp(path, "-") == 0)
        return cli_finish(write_report(report, stdout) ? CLI_OK : CLI_FAILED);

    code = save(cli, report, path);
    if (code == CLI_OK && cli->json)
        cli_print_json(json_pack("{si so*}", "schema", API_SCHEMA, "file", json_string(path)));
    else if (code == CLI_OK)
        print_summary(report, path);
    return cli_finish(code);
}

/* The daemon runs the command with this hidden option, and names its state folder. */
static const struct cli_option options[] = {{"--collect FOLDER", NULL, .text = &collect_from}, {0}};

CLI_COMMAND(cli_report, "report", "FILE",
            "Writes a file for a bug report, without secrets, names or addresses", .run = run,
            .options = options, .arguments = {1, 1, NULL}, .examples = "ppn report report.json\n");
