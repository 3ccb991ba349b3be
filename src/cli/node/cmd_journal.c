// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"

enum { LINES_DEFAULT = 200, LINES_MAX = 5000 };

static int run(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"lines", required_argument, NULL, 'n'},
                                            CLI_COMMON_OPTIONS};
    char target[API_TARGET_MAX], rest[sizeof("/journal?lines=4294967295")];
    uint32_t count = LINES_DEFAULT;
    json_t *answer = NULL;
    while (cli_getopt(cli, argc, argv, "hn:", options) != -1)
        if (!cli_parse_count(optarg, 1, LINES_MAX, &count))
            return cli_usage(cli, "--lines takes a number from 1 to %d", LINES_MAX);
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    (void)snprintf(rest, sizeof(rest), "/journal?lines=%u", count);
    if (!cli_target(target, sizeof(target), "nodes", argv[optind], rest))
        return cli_usage(cli, "give the name of a node");
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    const json_t *lines = json_object_get(answer, "lines");
    for (size_t i = 0; !cli->json && i < json_array_size(lines); i++) {
        const char *text = json_string_value(json_array_get(lines, i));
        char *line = text != NULL ? strdup(text) : NULL;
        if (line != NULL) {
            cli_clean(line);
            (void)puts(line);
        }
        free(line);
    }
    json_decref(answer);
    return cli_finish(code);
}

const struct cli_command cli_journal = {
    .name = "journal",
    .synopsis = "NODE [--lines N]",
    .summary = "Shows the last lines that ppn-node has logged on any machine",
    .options = "  -n, --lines N    how many (default 200, at most 5000)\n",
    .run = run,
    .group = CLI_GROUP_MACHINES,
    .examples = "ppn journal attic\nppn journal attic --lines 2000\n",
    .complete = "/v1/nodes"};
