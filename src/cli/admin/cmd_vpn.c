// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/admin/cli_pcs.h"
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
    (void)puts(json_array_size(machines) > 1 ? "" : " (two are needed to survive a failure)");
}

static void print_instructions(const struct cli *cli, const json_t *state)
{
    const char *router = cli_text(state, "router");
    const char *relay = json_string_value(json_array_get(json_object_get(state, "relays"), 0));
    if (cli_flag(state, "relayed")) {
        (void)puts("Devices connect through the relay, so your router needs no changes.");
        if (cli_text(state, "relay_host")[0] == '\0')
            (void)puts("If the relay's address can change, set its DNS name with --relay and "
                       "--endpoint before you add devices.");
        return;
    }

    (void)printf("Your router must not assign %s to any other device%s%s.\n",
                 cli_text(state, "address"), router[0] != '\0' ? ", and must " : "", router);
    if (router[0] != '\0' && !cli_flag(state, "office_only"))
        return;

    cli_advise(cli, stdout, relay != NULL ? PPN_NEXT(VPN_RELAY, relay) : PPN_NEXT(VPN_ENDPOINT),
               "New devices connect only in your office. For remote access, use %s: {next}",
               relay != NULL ? "your relay" : "your router's public address");
}

static void print_state(const struct cli *cli, const json_t *state)
{
    const char *address = cli_text(state, "address");
    if (!cli_flag(state, "on")) {
        cli_advise(cli, stdout, PPN_NEXT(VPN_ON),
                   "The VPN is off, so each device depends on one machine. To change that: {next}");
        return;
    }
    if (address[0] == '\0') {
        (void)puts("The VPN is on. This machine does not serve it, because it is rented or does "
                   "not have the `operate` permission.");
        return;
    }
    (void)puts("The VPN is on, and new devices use it.");
    (void)printf("endpoint  %s\naddress   %s\n", cli_text(state, "endpoint"), address);
    if (cli_text(state, "relay")[0] != '\0')
        (void)printf("relay     %s%s\n", cli_text(state, "relay"),
                     cli_flag(state, "relayed") ? "" : " (only for existing devices)");
    print_machines(state);
    print_instructions(cli, state);
}

static int show(struct cli *cli)
{
    json_auto_t *state = NULL;
    int code = cli_simple(cli, API_GET, "/v1/vpn", NULL, &state);
    if (state != NULL && !cli->json) {
        print_state(cli, state);
        cli_pcs_append(cli);
    }
    return code;
}

static int change(struct cli *cli, enum api_method method, const char *target, json_t *body)
{
    int code = CLI_OK;
    json_decref(cli_call(cli, method, target, body, NULL, &code));
    return code == CLI_OK ? show(cli) : code;
}

static const char *address, *endpoint, *relay;
static bool no_relay;

static int run_vpn(struct cli *cli)
{
    const char *word = cli->arg_count > 0 ? cli->args[0] : "";
    if (strstr(word, "pc") != NULL && endpoint == NULL && relay == NULL && !no_relay)
        return cli_finish(cli_pcs_run(cli, address));
    if (json_object_size(cli->body) > 0)
        return cli_usage(cli, "--ports and --name apply only to office PCs");
    if (cli->arg_count > 1 && strstr(word, "pc") == NULL)
        return cli_usage(cli, "only add-pc, change-pc and rm-pc take a name");
    if (address != NULL || endpoint != NULL || relay != NULL || no_relay) {
        json_t *body =
            strcmp(word, "on") == 0
                ? json_pack("{ss* ss* ss* so*}", "address", address, "endpoint", endpoint, "relay",
                            relay, "no_relay", no_relay ? json_true() : NULL)
                : NULL;
        return body != NULL ? cli_finish(change(cli, API_POST, "/v1/vpn", body))
                            : cli_usage(cli, "these options can only be used with \"on\"");
    }
    if (strcmp(word, "on") == 0)
        return cli_finish(change(cli, API_POST, "/v1/vpn/on", json_object()));
    if (strcmp(word, "off") == 0)
        return cli_finish(change(cli, API_DELETE, "/v1/vpn", NULL));
    return word[0] == '\0' ? cli_finish(show(cli))
                           : cli_usage(cli, "expected on, off, pcs, add-pc, change-pc or rm-pc");
}

static const struct cli_option options[] = {
    {"on", .help = "turn the VPN on: new devices connect to an address that your machines share"},
    {"off",
     .help = "turn the VPN off and discard its key; this is possible only when no device uses it"},
    {"pcs", .help = "list the office PCs that people can reach from home"},
    {"add-pc NAME ADDRESS", .help = "give the PC at this LAN address the name NAME.ppn"},
    {"change-pc NAME", "change an office PC's address, ports or name", .complete = "/v1/pcs"},
    {"rm-pc NAME", "remove an office PC, and close its connections", .complete = "/v1/pcs"},
    {"--endpoint HOST",
     "the public name or address of your router; with --relay, the relay's DNS name",
     .text = &endpoint},
    {"--relay NODE", "connect devices through this relay, with no changes to your router",
     .text = &relay},
    {"--no-relay", "stop using the relay, which disconnects the devices that depend on it",
     .flag = &no_relay},
    {"--address ADDR",
     "the LAN address that the machines share for the VPN (default: a free address); "
     "with change-pc, the PC's address",
     .text = &address},
    {"--ports PORT,...", "the PC's TCP and UDP ports (default: 3389, for Remote Desktop)",
     .take = cli_pcs_take_ports},
    {"--name NAME", "with change-pc: rename the PC", .key = "name"},
    {0}};

CLI_COMMAND(cli_vpn, "vpn",
            "[on [OPTION]... | off] | pcs | add-pc NAME ADDRESS [--ports PORT,...] | "
            "change-pc NAME OPTION... | rm-pc NAME",
            "Manages the VPN for devices, and the office PCs that they reach", .run = run_vpn,
            .options = options, .arguments = {0, 3, "on off pcs add-pc change-pc rm-pc"},
            .examples =
                "ppn vpn on\nppn vpn on --relay cloud\nppn vpn on --endpoint office.example.org\n"
                "ppn vpn add-pc anna-pc 192.168.1.50\n");
