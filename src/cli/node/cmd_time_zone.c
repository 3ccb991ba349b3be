// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/os/os_time_text.h"
#include "lib/os/os_zone.h"

/* A zone's name can mislead: Etc/GMT+3 is three hours behind UTC. The line goes to standard error,
 * because scripts read the name from standard output. */
static void print_local_time(const char *zone)
{
    char name[OS_ZONE_SIZE];
    if (zone[0] == '\0' || os_zone_find(zone, name) != PPN_OK || setenv("TZ", name, 1) != 0)
        return;

    (void)fflush(stdout);
    (void)fprintf(stderr, "The local time is %s.\n",
                  os_time_text_zoned(cli_now_ms(), OS_TIME_WEEKDAY).text);
}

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
    if (state != NULL && !cli->json && (cli->arg_count > 0 || isatty(STDOUT_FILENO)))
        print_local_time(cli_text(state, "zone"));
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"ZONE", .help = "a name from the time zone database, such as Europe/Berlin"},
    {"none", .help = "let each machine use its own time zone, which is UTC on PPN OS"},
    {0}};

CLI_COMMAND(cli_time_zone, "time-zone", "[ZONE | none]",
            "Shows or sets the time zone for backups, updates and new VMs", .run = run_time_zone,
            .options = options, .arguments = {0, 1, "none"},
            .examples = "ppn time-zone Australia/Sydney\n");
