// SPDX-License-Identifier: ISC
#include <getopt.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli_complete.h"
#include "cli/cli_help.h"
#include "cli/common/cli.h"
#include "cli/common/cli_advice.h"
#include "cli/image/download.h"
#include "cli/sign/cli_tunnel.h"
#include "lib/host/os_release.h"
#include "ppn_version.h"

static void look_around(struct cli *cli)
{
    const char *socket = getenv("PPN_SOCKET"), *no_colour = getenv("NO_COLOR");
    const char *kind = getenv("TERM"), *failures = getenv("PPN_FAILURES");
    bool dumb = kind != NULL && strcmp(kind, "dumb") == 0;
    cli->socket = socket != NULL && socket[0] != '\0' ? socket : CLI_DEFAULT_SOCKET;
    cli->own_socket = cli->socket;
    cli->terminal = isatty(STDOUT_FILENO) == 1;
    cli->progress = isatty(STDERR_FILENO) == 1 && !dumb;
    cli->colour = cli->terminal && !dumb && (no_colour == NULL || no_colour[0] == '\0');
    cli->json_failures = failures != NULL && strcmp(failures, "json") == 0;
    cli->exit = -1;
}

static int print_version(void)
{
    (void)puts("ppn " PPN_VERSION);
    return cli_finish(CLI_OK);
}

static int print_commands(const char *next_word)
{
    cli_help_commands(stdout, next_word != NULL && strcmp(next_word, "--all") == 0);
    return cli_finish(CLI_OK);
}

/* Options before the command; the exit code, or -1 to go on at optind. */
static int global_options(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"version", no_argument, NULL, 'V'},
                                            {"node", required_argument, NULL, 'N'},
                                            {"key", required_argument, NULL, 'k'},
                                            {"socket", required_argument, NULL, 'S'},
                                            {"json", no_argument, NULL, 'J'},
                                            {"help", no_argument, NULL, 'h'},
                                            {0}};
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
            return print_version();
        case 'h':
            return print_commands(argv[optind]);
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
        cli_help_commands(stderr, false);
        return CLI_USAGE;
    }
    argc -= optind;
    argv += optind;
    char *help[] = {argv[1], "--help", NULL};
    if (strcmp(argv[0], "version") == 0)
        return print_version();
    if (strcmp(argv[0], "complete") == 0)
        return cli_complete(&cli, argc - 1, argv + 1);
    if (strcmp(argv[0], "help") == 0) {
        if (argc == 1 || cli_find(argv[1]) == NULL)
            return print_commands(argv[1]);
        argc = 2;
        argv = help;
    }
    cli.command = strcmp(argv[0], "download") == 0 ? &cli_download_command : cli_find(argv[0]);
    if (cli.command == NULL) {
        cli_help_unknown(argv[0], stderr);
        return CLI_USAGE;
    }
    if (sodium_init() < 0) {
        (void)fputs("ppn: libsodium cannot be initialised\n", stderr);
        return CLI_FAILED;
    }
    host_os_detect(cli.socket);
    /* Without --key, ppn recover opens the tunnel itself, with the recovery key. */
    code = cli.command == &cli_recover && cli.node_key == NULL ? CLI_OK : cli_tunnel_open(&cli);
    if (code != CLI_OK)
        return code;
    code = cli_execute(&cli, cli.command, argc, argv);
    if (cli.help)
        cli.exit = cli_help_command(&cli);
    cli_json_error(&cli, cli.exit >= 0 ? cli.exit : code);
    api_client_close(cli.api);
    cli_tunnel_close(cli.tunnel);
    return cli.exit >= 0 ? cli.exit : code;
}
