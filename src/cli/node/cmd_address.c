// SPDX-License-Identifier: ISC
#include "cli/node/cmd_address.h"

#include <string.h>

#include "cli/common/cli_print.h"

static bool force, reset, accepts, refuses;

static const char *purpose_text(const char *purpose)
{
    static const char *const texts[][2] = {{"mesh", "traffic to this machine"},
                                           {"relay", "relay requests and remote access"},
                                           {"mailboxes", "relayed traffic"},
                                           {"join", "joining the pool"},
                                           {"fallback", "networks that block UDP"}};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        if (strcmp(texts[i][0], purpose) == 0)
            return texts[i][1];
    }
    return purpose;
}

static void add_row(struct cli_table *table, const json_t *port)
{
    long long first = cli_number(port, "first", 0), last = cli_number(port, "last", 0);
    if (first == last)
        cli_cell(table, CLI_PLAIN, "%s:%lld", cli_text(port, "protocol"), first);
    else
        cli_cell(table, CLI_PLAIN, "%s:%lld-%lld", cli_text(port, "protocol"), first, last);

    if (json_object_get(port, "open") == NULL)
        cli_cell(table, CLI_PLAIN, "not tested");
    else if (cli_flag(port, "open"))
        cli_cell(table, CLI_GREEN, "open");
    else
        cli_cell(table, CLI_RED, "no answer");

    cli_cell(table, CLI_PLAIN, "%s", purpose_text(cli_text(port, "purpose")));
}

void cli_address_print(const struct cli *cli, const json_t *answer, FILE *out)
{
    static const char *const heads[] = {"PORT", "STATE", "NEEDED FOR"};
    const char *node = cli_text(answer, "node"), *address = cli_text(answer, "address");
    const char *name = cli_text(answer, "dns_name"), *blocked = cli_text(answer, "blocked");
    if (address[0] == '\0') {
        (void)fprintf(out, "%s has no public address.\n", node);
        return;
    }
    (void)fprintf(out, "The public address of %s is %s%s%s.\n", node, name,
                  name[0] != '\0' ? ", currently " : "", address);

    const json_t *ports = json_object_get(answer, "ports");
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(*heads));
    for (size_t i = 0; i < json_array_size(ports); i++)
        add_row(&table, json_array_get(ports, i));
    cli_table_print(cli, &table, out);
    if (blocked[0] == '\0')
        return;

    if (!cli_flag(answer, "reachable"))
        (void)fprintf(
            out, "Check that %s is running. If its address has changed: ppn address %s ADDRESS\n",
            node, node);
    (void)fprintf(out,
                  "Allow incoming %s in its provider's firewall and its own.\n"
                  "To test the ports again: ppn address %s\n",
                  blocked, node);
}

static int decide_router(struct cli *cli)
{
    char target[API_TARGET_MAX];
    if (accepts == refuses || force || reset || cli->arg_count > 1)
        return cli_usage(cli, "give --accept-router or --refuse-router alone");
    if (!cli_target(target, sizeof(target), "nodes", cli->args[0], "/router"))
        return cli_usage(cli, "give the name of a machine");

    int code = cli_simple(cli, accepts ? API_POST : API_DELETE, target, NULL, NULL);
    if (code == CLI_OK && !cli->json)
        (void)printf("%s %s LAN interfaces and published ports to its present network.\n",
                     cli->args[0], accepts ? "now offers" : "no longer offers");
    return cli_finish(code);
}

static int run(struct cli *cli)
{
    if (accepts || refuses)
        return decide_router(cli);

    char target[API_TARGET_MAX];
    bool sets = cli->arg_count > 1;
    if (!cli_target(target, sizeof(target), "nodes", cli->args[0], "/address"))
        return cli_usage(cli, "give the name of a machine");
    if (sets && reset)
        return cli_usage(cli, "give an address or --reset, not both");
    if (sets ? cli->args[1][0] == '\0' : force)
        return cli_usage(cli, "give the machine's new IP address or DNS name");

    json_t *body = NULL;
    if (sets || reset)
        body = json_pack("{ss sb}", "address", sets ? cli->args[1] : "", "force", force);
    if (sets && body == NULL)
        return cli_usage(cli, "the address is not valid text");

    json_auto_t *answer = NULL;
    int code = cli_simple(cli, sets || reset ? API_POST : API_GET, target, body, &answer);
    if (answer == NULL || cli->json)
        return cli_finish(code);

    if (reset)
        (void)printf("%s will use its own advertise setting again.\n", cli->args[0]);
    else
        cli_address_print(cli, answer, stdout);
    if (sets)
        (void)puts(cli_flag(answer, "shared")
                       ? "If another site is still offline in a minute, run this command there too."
                       : "This machine may not change the pool's settings, so run this command on "
                         "one of your own machines too.");
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"ADDRESS", .help = "the machine's new IP address or DNS name, optionally with :PORT"},
    {"--force", "set the address without testing that the machine answers there", .flag = &force},
    {"--reset", "return to the machine's own advertise setting", .flag = &reset},
    {"--accept-router", "offer VMs and published ports to the network that the machine is on now",
     .flag = &accepts},
    {"--refuse-router", "stop offering them to that network", .flag = &refuses},
    {0}};

CLI_COMMAND(cli_address, "address",
            "NODE [ADDRESS [--force] | --reset | --accept-router | --refuse-router]",
            "Tests a machine's public ports, or sets its address or router", .run = run,
            .options = options, .arguments = {1, 2, "/v1/nodes"},
            .examples = "ppn address cloud\n"
                        "ppn address cloud 203.0.113.9\n"
                        "ppn address attic --accept-router\n");
