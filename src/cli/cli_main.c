// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli_complete.h"
#include "cli/cli_help.h"
#include "cli/common/cli.h"
#include "cli/sign/cli_tunnel.h"
#include "host/advice.h"

static void look_around(struct cli *cli)
{
    const char *socket = getenv("PPN_SOCKET"), *no_colour = getenv("NO_COLOR");
    const char *kind = getenv("TERM");
    bool dumb = kind != NULL && strcmp(kind, "dumb") == 0;
    cli->socket = socket != NULL && socket[0] != '\0' ? socket : CLI_DEFAULT_SOCKET;
    cli->own_socket = cli->socket;
    cli->terminal = isatty(STDOUT_FILENO) == 1;
    cli->progress = isatty(STDERR_FILENO) == 1 && !dumb;
    cli->colour = cli->terminal && !dumb && (no_colour == NULL || no_colour[0] == '\0');
    cli->exit = -1;
}

/* Options before the command; the exit code, or -1 to go on at optind. */
static int global_options(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"version", no_argument, NULL, 'V'},
                                            {"node", required_argument, NULL, 'N'},
                                            {"key", required_argument, NULL, 'k'},
                                            CLI_COMMON_OPTIONS};
    int letter;
    while ((letter = getopt_long(argc, argv, "+hV", options, NULL)) != -1) {
        switch (letter) {
        case 'S':
            cli->socket = optarg;
            break;
        case 'J':
            cli->json = true;
            break;
        case 'N':
            cli->node = optarg;
            break;
        case 'k':
            cli->node_key = optarg;
            break;
        case 'V':
            (void)puts("ppn " PPN_VERSION);
            return cli_finish(CLI_OK);
        case 'h':
            cli_help_commands(stdout);
            return cli_finish(CLI_OK);
        default:
            (void)fputs("Try \"ppn --help\".\n", stderr);
            return CLI_USAGE;
        }
    }
    return -1;
}

int cli_main(int argc, char **argv)
{
    struct cli cli = {0};
    look_around(&cli);
    int code = global_options(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (optind == argc) {
        cli_help_commands(stderr);
        return CLI_USAGE;
    }
    const char *name = argv[optind];
    char *again[] = {argv[0], name[0] == 'v' ? "--version" : "--help", NULL};
    if (strcmp(name, "version") == 0 || strcmp(name, "help") == 0) {
        if (name[0] == 'h' && optind + 1 < argc && cli_find(argv[optind + 1]) != NULL)
            name = again[0] = argv[optind + 1];
        argc = 2;
        argv = again;
        optind = 0;
        if (cli_find(name) == NULL)
            return global_options(&cli, argc, argv);
    } else if (strcmp(name, "complete") == 0) {
        return cli_complete(&cli, argc - optind - 1, argv + optind + 1);
    } else {
        argc -= optind;
        argv += optind;
        optind = 0; /* the subcommand scans its own arguments from the start */
    }
    cli.command = cli_find(name);
    if (cli.command == NULL) {
        cli_help_unknown(name, stderr);
        return CLI_USAGE;
    }
    if (sodium_init() < 0) {
        (void)fputs("ppn: libsodium does not start\n", stderr);
        return CLI_FAILED;
    }
    host_advice_open(cli.socket);
    code = cli_tunnel_open(&cli);
    if (code != CLI_OK)
        return code;
    code = cli.command->run(&cli, argc, argv);
    if (cli.exit == CLI_OK) /* only --help ends a command so */
        cli.exit = cli_help_examples(cli.command);
    api_client_close(cli.api);
    cli_tunnel_close(cli.tunnel);
    return cli.exit >= 0 ? cli.exit : code;
}
