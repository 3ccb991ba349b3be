// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"

static void print_machines(const json_t *state)
{
    const json_t *machines = json_object_get(state, "machines");
    (void)printf("server    %s\nmachines ", cli_text(state, "node")[0] != '\0'
                                                ? cli_text(state, "node")
                                                : "none until a device connects");
    for (size_t i = 0; i < json_array_size(machines); i++) {
        const char *name = json_string_value(json_array_get(machines, i));
        (void)printf(" %s", name != NULL ? name : "");
    }
    (void)puts(json_array_size(machines) > 1
                   ? ""
                   : " (it takes two in that network to survive a failure)");
}

static void print_state(const struct cli *cli, const json_t *state)
{
    const char *address = cli_text(state, "address"), *router = cli_text(state, "router");
    if (!cli_flag(state, "on")) {
        cli_advise(cli, stdout, PPN_NEXT(VPN_ON),
                   "The VPN is off, so each device depends on one machine. To change that: {next}");
        return;
    }
    if (address[0] == '\0') {
        (void)puts(
            "The VPN is on. This machine is rented or may not operate, so it takes no part.");
        return;
    }
    (void)puts("The VPN is on, and new devices use it.");
    (void)printf("endpoint  %s\naddress   %s\n", cli_text(state, "endpoint"), address);
    print_machines(state);
    (void)printf("Your router must give %s to nobody else", address);
    if (router[0] != '\0')
        (void)printf(", and must %s.\n", router);
    else
        cli_advise(cli, stdout, PPN_NEXT(VPN_ENDPOINT),
                   ".\nNew devices connect only in your office. For everywhere, name the router's "
                   "public address: {next}");
}

static int show(struct cli *cli)
{
    json_auto_t *state = NULL;
    int code = cli_simple(cli, API_GET, "/v1/vpn", NULL, &state);
    if (state != NULL && !cli->json)
        print_state(cli, state);
    return code;
}

static int change(struct cli *cli, enum api_method method, const char *target, json_t *body)
{
    int code = CLI_OK;
    json_decref(cli_call(cli, method, target, body, NULL, &code));
    return code == CLI_OK ? show(cli) : code;
}

static const char *address, *endpoint;

static int run_vpn(struct cli *cli)
{
    const char *word = cli->arg_count > 0 ? cli->args[0] : "";
    if (address != NULL || endpoint != NULL) {
        json_t *body = strcmp(word, "on") == 0
                           ? json_pack("{ss* ss*}", "address", address, "endpoint", endpoint)
                           : NULL;
        return body != NULL ? cli_finish(change(cli, API_POST, "/v1/vpn", body))
                            : cli_usage(cli, "write on --address ADDRESS or on --endpoint HOST");
    }
    if (strcmp(word, "on") == 0)
        return cli_finish(change(cli, API_POST, "/v1/vpn/on", json_object()));
    if (strcmp(word, "off") == 0)
        return cli_finish(change(cli, API_DELETE, "/v1/vpn", NULL));
    return word[0] == '\0' ? cli_finish(show(cli)) : cli_usage(cli, "write on or off");
}

static const struct cli_option options[] = {
    {"on", .help = "new devices connect to an address that your machines share"},
    {"off", .help = "forgets the key, once no device uses it"},
    {"--endpoint HOST", "the public name or address of your router", .text = &endpoint},
    {"--address ADDR",
     "the LAN address that the machines share for the VPN (default: a free address)",
     .text = &address},
    {0}};

CLI_COMMAND(cli_vpn, "vpn", "[on [--endpoint HOST[:PORT]] [--address ADDRESS] | off]",
            "Manages the VPN that keeps devices connected if a machine fails", .run = run_vpn,
            .options = options, .arguments = {0, 1, "on off"},
            .examples = "ppn vpn on\nppn vpn on --endpoint office.example.org\n");
