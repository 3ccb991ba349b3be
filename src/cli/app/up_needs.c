// SPDX-License-Identifier: ISC
#include "cli/app/up_needs.h"

#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/json.h"
#include "lib/input/text.h"
#include "lib/model/firewall.h"
#include "lib/os/os_public.h"

/* ---- servers ---- */

static bool has_lan(const json_t *vm)
{
    return cli_flag(vm, "lan") || cli_number(vm, "vlan", 0) != 0 ||
           ppn_json_is(vm, "vlan_tags", "pass");
}

/* With `any_address`, only the ports are compared. */
static bool has_rule(const json_t *vm, struct ppn_outbound_rule needed, bool any_address)
{
    const json_t *rules = json_object_get(vm, "outbound");
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *text = json_array_get(rules, i);
        struct ppn_outbound_rule rule;
        if (ppn_outbound_parse(json_string_value(text), json_string_length(text), &rule, NULL) !=
            PPN_OK)
            continue;
        if (any_address)
            needed = (struct ppn_outbound_rule){rule.address, needed.port, rule.bits};
        if (ppn_outbound_covers(rule, needed))
            return true;
    }
    return false;
}

/* The VM itself, which is 172.17.0.1 on Docker's default network, or another VM. */
static bool is_inside(const char *host)
{
    const char *dot = strrchr(host, '.');
    return app_is_among(host, "localhost 0.0.0.0 172.17.0.1 ::1") ||
           input_begins(input_string(host), "127.") || input_begins(input_string(host), "[::1]") ||
           (dot != NULL && input_is(input_string(dot), ".ppn"));
}

enum up_reach up_needs_reach(const struct app_compose_server *server, const json_t *vm,
                             struct ppn_failure *why)
{
    char port[sizeof(":65535")] = "";
    struct ppn_outbound_rule needed;
    const char *host = server->host;
    bool is_address = ppn_outbound_parse(host, strlen(host), &needed, NULL) == PPN_OK;
    bool is_private = os_host_is_private(host);
    bool is_closed = is_private || cli_flag(vm, "no_internet");
    needed.port = server->port;
    if (has_lan(vm) || is_inside(host) || has_rule(vm, needed, !is_address) ||
        (!is_closed && (is_address || !server->is_share)))
        return UP_REACH_OPEN;

    if (server->port != 0)
        (void)snprintf(port, sizeof(port), ":%u", server->port);
    if (!is_closed)
        (void)ppn_fail(why, PPN_ERROR_REFUSED,
                       "if %.60s is on your office network, the VM needs an outbound rule with its "
                       "IPv4 address (--outbound ADDRESS%s), or a LAN interface (--lan)",
                       host, port);
    else if (!is_address)
        (void)ppn_fail(why, PPN_ERROR_REFUSED,
                       "the VM cannot reach %.60s; write its IPv4 address here, and give the VM an "
                       "outbound rule (--outbound ADDRESS%s) or a LAN interface (--lan)",
                       host, port);
    else
        (void)ppn_fail(why, PPN_ERROR_REFUSED,
                       "the VM cannot reach %.15s; give it an outbound rule (--outbound %.15s%s)%s",
                       host, host, port, is_private ? " or a LAN interface (--lan)" : "");
    return is_closed ? UP_REACH_CLOSED : UP_REACH_UNKNOWN;
}

static bool is_address_of_vm(struct cli *cli, const char *host)
{
    json_auto_t *vms = cli_fetch_list(cli, "/v1/vms");
    for (size_t i = 0; i < json_array_size(vms); i++) {
        if (ppn_json_is(json_array_get(vms, i), "ipv4", host))
            return true;
    }
    return false;
}

/* An existing VM gets only a warning, because its guest may have a VPN or the image already. If the
 * setup fails there, the app goes back to its previous files. */
static int check_servers(struct cli *cli, const struct up_source *source, const json_t *vm,
                         bool is_new)
{
    int code = CLI_OK;
    for (size_t i = 0; i < source->compose.server_count; i++) {
        const struct app_compose_server *server = &source->compose.servers[i];
        struct ppn_failure why;
        enum up_reach reach = up_needs_reach(server, vm, &why);
        if (reach == UP_REACH_OPEN || is_address_of_vm(cli, server->host))
            continue;
        (void)up_error_at(source->compose_files, server->line, "", why.text);
        if (is_new && reach == UP_REACH_CLOSED)
            code = CLI_USAGE;
    }
    return code;
}

/* ---- CPUs ---- */

/* Returns 0 if no machine says how many it has. */
static int64_t most_cpus(struct cli *cli)
{
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    int64_t most = 0;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        int64_t cpus = cli_number(json_array_get(nodes, i), "cpus", 0);
        most = cpus > most ? cpus : most;
    }
    return most;
}

static int check_cpus(struct cli *cli, const struct up_source *source, const json_t *options,
                      const json_t *vm)
{
    unsigned needed = source->compose.cpus;
    struct ppn_failure why = {};
    if (needed <= 1)
        return CLI_OK;

    int64_t running = cli_number(json_object_get(json_object_get(vm, "pending"), "vcpus"), "now",
                                 cli_number(vm, "vcpus", 0));
    int64_t most = running < needed ? most_cpus(cli) : 0;
    if (cli_number(options, "vcpus", needed) < needed)
        (void)ppn_fail(&why, PPN_ERROR_INVALID,
                       "this needs a VM with %u CPUs; lower the number here, or raise --cpus",
                       needed);
    else if (most > 0 && most < needed)
        (void)ppn_fail(&why, PPN_ERROR_INVALID,
                       "this needs a VM with %u CPUs, but no machine has more than %lld; lower the "
                       "number here",
                       needed, (long long)most);
    if (why.code != PPN_OK)
        return up_error_at(source->compose_files, source->compose.cpus_line, "", why.text);
    if (vm == NULL || running >= needed)
        return CLI_OK;

    /* A VM gets more CPUs only when it starts, and the user chooses when to interrupt it. */
    const char *name = cli_text(vm, "name");
    if (cli_number(vm, "vcpus", 0) >= needed)
        return cli_fail(cli, PPN_ERROR_CONFLICT, PPN_NEXT(RESTART, name),
                        "the project needs %u CPUs, which %s gets at its next start. First use "
                        "{next}",
                        needed, name);
    return cli_fail(cli, PPN_ERROR_CONFLICT,
                    PPN_NEXT_OR(PPN_STEP(CHANGE, name), PPN_STEP(RESTART, name)),
                    "the project needs %u CPUs, but %s has %lld. First give it more (--cpus %u) "
                    "with {next}, and then use {other}",
                    needed, name, (long long)running, needed);
}

int up_needs_check(struct cli *cli, const struct up_source *source, const json_t *options,
                   const json_t *vm)
{
    if (!source->is_compose)
        return CLI_OK;
    if (vm == NULL && cli_flag(options, "no_internet") &&
        json_array_size(json_object_get(options, "outbound")) == 0)
        return cli_usage(cli, "--no-internet: a new VM has to download Docker and the project's "
                              "images; add this option afterwards with ppn change");

    int code = check_servers(cli, source, vm != NULL ? vm : options, vm == NULL);
    return code == CLI_OK ? check_cpus(cli, source, options, vm) : code;
}
