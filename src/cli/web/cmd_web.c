// SPDX-License-Identifier: ISC
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_guest_files.h"
#include "lib/os/os_process.h"

/* A VM that is created in the web UI gets the same SSH keys as one created with ppn run. */
static void pass_keys(void)
{
    json_auto_t *keys = json_array();
    cli_keys_of_person(keys);
    char *text = json_dumps(keys, JSON_COMPACT);
    (void)setenv("PPN_WEB_SSH_KEYS", text != NULL ? text : "[]", 1);
    free(text);
}

/* Replaces this process with ppn-web, and returns only if that fails. */
static int become_server(const struct cli *cli, const char *node, const char *port, bool open)
{
    /* The socket's path is made absolute for ppn-web's children. */
    char program[OS_PROGRAM_MAX], *socket = realpath(cli->socket, NULL);
    const char *argv[] = {program,  "--socket", socket != NULL ? socket : cli->socket,
                          "--node", node,       "--port",
                          port,     NULL,       NULL,
                          NULL};
    size_t count = sizeof(argv) / sizeof(argv[0]) - 3;
    if (open)
        argv[count++] = "--open";
    if (cli->json)
        argv[count] = "--json";
    os_process_helper("ppn-web", PPN_HELPERS_FROM_BIN, program);
    (void)execv(program, (char *const *)argv);
    (void)fprintf(stderr, "ppn web: cannot start %s: %s. Install PPN again\n", program,
                  strerror(errno));
    free(socket);
    return CLI_FAILED;
}

static const char *port = "0";
static bool no_open;

static int run(struct cli *cli)
{
    uint32_t number;
    int code = CLI_OK;
    if (!cli_parse_count(port, 0, UINT16_MAX, &number))
        return cli_usage(cli, "--port: expected a number up to 65535");
    if (cli->node != NULL)
        return cli_usage(
            cli, "this command works only on a machine of the pool; log in to one with ssh");
    json_auto_t *status = cli_call(cli, API_GET, "/v1/status", NULL, NULL, &code);
    if (status == NULL)
        return code;
    pass_keys();
    code = become_server(cli, cli_text(status, "name"), port, !no_open);
    return code;
}

static const struct cli_option options[] = {
    {"--no-open", "print the link without opening a browser", .flag = &no_open},
    {"--port N", "listen on this port of 127.0.0.1 (default: any free port)", .text = &port},
    {0}};

CLI_COMMAND(cli_web, "web", "[--no-open] [--port N]",
            "Opens the web UI in a browser, using a single-use link", .run = run,
            .options = options, .examples = "ppn web\nppn web --no-open --port 8080\n");
