// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

static int run_time_zone(struct cli *cli)
{
    int code = CLI_OK;
    if (cli->arg_count > 0) {
        if (cli->args[0][0] == '\0')
            return cli_usage(cli, "name a zone such as Europe/Berlin, or write none");
        const char *asked = strcmp(cli->args[0], "none") == 0 ? "" : cli->args[0];
        json_decref(cli_call(cli, API_POST, "/v1/time-zone", json_pack("{ss}", "zone", asked), NULL,
                             &code));
    }
    json_auto_t *state =
        code == CLI_OK ? cli_call(cli, API_GET, "/v1/time-zone", NULL, NULL, &code) : NULL;
    if (state != NULL && cli->json)
        cli_print_json(json_incref(state));
    else if (state != NULL)
        (void)puts(cli_text(state, "zone")[0] != '\0' ? cli_text(state, "zone") : "none");
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"ZONE", .help = "a name from the time zone database, such as Europe/Berlin"},
    {"none", .help = "each machine goes by its own zone, and PPN OS by UTC"},
    {0}};

CLI_COMMAND(cli_time_zone, "time-zone", "[ZONE | none]",
            "Shows or sets the time zone for backups, updates and new VMs", .run = run_time_zone,
            .options = options, .arguments = {0, 1, "none"},
            .examples = "ppn time-zone Australia/Sydney\n");
