// SPDX-License-Identifier: ISC
#include "cli/cli_effects.h"

#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/rights.h"
#include "cli/cli_admin.h"
#include "cli/cli_print.h"

enum { TEXT_MAX = 1024, POLL_MS = 100, CONFIRM_POLLS = 50, PUBLISH_TRIES = 10 };

static void tell(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* One line. Names come from the node, which `ppn --node` does not trust. */
static void tell(const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    cli_clean(text);
    (void)fflush(stdout);
    (void)fprintf(stderr, "%s\n", text);
}

static const json_t *find_node(const json_t *nodes, const char *who)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (cli_node_meant(json_array_get(nodes, i), who))
            return json_array_get(nodes, i);
    }
    return NULL;
}

/* ---- published ports ---- */

static bool same(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key)) != 0;
}

static bool is_answered(const json_t *port)
{
    return cli_text(port, "node")[0] != '\0';
}

/* A port that is no longer listed went with its VM. One VM may have a port at several machines. */
static bool is_closed_in(const json_t *port, const json_t *list)
{
    bool closed = false;
    for (size_t i = 0; is_answered(port) && i < json_array_size(list); i++) {
        const json_t *other = json_array_get(list, i);
        if (!same(port, other, "vm_id") || !same(port, other, "port") ||
            !same(port, other, "protocol") || !same(port, other, "domain") ||
            !same(port, other, "lan_only"))
            continue;
        if (same(port, other, "node"))
            return false;
        closed = closed || !is_answered(other);
    }
    return closed;
}

/* The arguments of ppn publish that make this port at `node`. */
static void port_text(const json_t *port, const char *node, char text[static TEXT_MAX])
{
    const char *vm = cli_text(port, cli_text(port, "vm")[0] != '\0' ? "vm" : "vm_id");
    bool lan = cli_flag(port, "lan_only");
    if (cli_text(port, "domain")[0] != '\0')
        (void)snprintf(text, TEXT_MAX, "%s --domain %s --on %s", vm, cli_text(port, "domain"),
                       node);
    else
        (void)snprintf(text, TEXT_MAX, "%s %lld:%lld%s%s%s", vm,
                       (long long)cli_number(port, "port", 0),
                       (long long)cli_number(port, "vm_port", 0),
                       strcmp(cli_text(port, "protocol"), "udp") == 0 ? "/udp" : "",
                       lan ? "" : " --on ", lan ? "" : node);
}

static json_t *port_request(const json_t *port)
{
    const char *node = cli_flag(port, "lan_only") ? NULL : cli_text(port, "node");
    if (cli_text(port, "domain")[0] != '\0')
        return json_pack("{s:s, s:s*}", "domain", cli_text(port, "domain"), "node", node);
    return json_pack("{s:O, s:O, s:s, s:s*}", "port", json_object_get(port, "port"), "vm_port",
                     json_object_get(port, "vm_port"), "protocol", cli_text(port, "protocol"),
                     "node", node);
}

static bool publish_again(struct cli *cli, const json_t *port, struct api_client_failure *failure)
{
    char target[TEXT_MAX];
    if (!cli_target(target, sizeof(target), "vms", cli_text(port, "vm_id"), "/ports"))
        return false;
    json_t *body = port_request(port);
    struct api_client_call call = {.method = API_POST, .target = target, .body = body};
    enum ppn_error error = PPN_ERROR_EXISTS;
    /* The haproxy that ends with the last domain holds its ports for a moment. */
    for (int i = 0; i < PUBLISH_TRIES && error == PPN_ERROR_EXISTS; i++) {
        char *answer = NULL;
        (void)poll(NULL, 0, i * POLL_MS);
        error = api_client_do(cli_api(cli), &call, &answer, failure);
        free(answer);
    }
    json_decref(body);
    return error == PPN_OK;
}

static bool is_wanted(const struct cli *cli, enum cli_ports how, const char *port)
{
    char answer[TEXT_MAX] = "";
    if (how != CLI_PORTS_ASK || cli->json || isatty(STDIN_FILENO) != 1)
        return how == CLI_PORTS_KEEP;
    tell("  %s: if you know this port, publish it again from here? [y/N]", port);
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

static void settle_port(struct cli *cli, const json_t *port, const json_t *nodes,
                        enum cli_ports how)
{
    char text[TEXT_MAX];
    struct api_client_failure failure = {0};
    const char *node = cli_text(port, "node");
    bool gone = !cli_flag(port, "lan_only") && find_node(nodes, node) == NULL;
    port_text(port, gone ? "NODE" : node, text);
    if (gone)
        tell("  closed until a machine replaces %s, or: ppn publish %s", node, text);
    else if (cli->tunnel != NULL || !is_wanted(cli, how, text))
        tell("  closed; to open it, on a member: ppn publish %s", text);
    else if (publish_again(cli, port, &failure))
        tell("  published again from here: %s", text);
    else
        tell("  closed (%s); to open it: ppn publish %s", failure.failure.text, text);
}

/* The ports that a revoked machine signed count again when another machine replaces it. */
static void name_reopened(const json_t *before, const json_t *now)
{
    for (size_t i = 0; i < json_array_size(now); i++) {
        char text[TEXT_MAX];
        const json_t *port = json_array_get(now, i);
        if (!is_closed_in(port, before))
            continue;
        port_text(port, cli_text(port, "node"), text);
        tell("Open again: %s. If you do not know it, end it with ppn unpublish.", text);
    }
}

json_t *cli_ports_before(struct cli *cli)
{
    return cli_fetch_list(cli, "/v1/ports");
}

void cli_ports_settle(struct cli *cli, json_t *before, enum cli_ports how)
{
    json_t *now = json_array_size(before) > 0 ? cli_fetch_list(cli, "/v1/ports") : NULL;
    json_t *nodes = now != NULL ? cli_fetch_list(cli, "/v1/nodes") : NULL;
    bool any = false;
    for (size_t i = 0; i < json_array_size(before); i++) {
        const json_t *port = json_array_get(before, i);
        if (!is_closed_in(port, now))
            continue;
        if (!any)
            tell("This affects published ports; ppn unpublish ends any that you do not know:");
        any = true;
        settle_port(cli, port, nodes, how);
    }
    name_reopened(before, now);
    json_decref(nodes);
    json_decref(now);
    json_decref(before);
}

void cli_warn_leased_signer(struct cli *cli)
{
    json_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (cli_flag(node, "self") && cli_number(node, "lease_until_unix_ms", 0) != 0)
            tell("It closes when the lease of this machine ends. To keep it open, publish it on a "
                 "machine without a lease.");
    }
    json_decref(nodes);
}

/* ---- members ---- */

static bool is_worth_waiting(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (cli_flag(node, "revocation_pending") && strcmp(cli_text(node, "state"), "alive") == 0)
            return true;
    }
    return false;
}

void cli_name_unconfirmed(struct cli *cli)
{
    json_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    bool any = false;
    for (int i = 0; i < CONFIRM_POLLS && is_worth_waiting(nodes); i++) {
        (void)poll(NULL, 0, POLL_MS);
        json_t *newer = cli_fetch_list(cli, "/v1/nodes");
        if (newer == NULL)
            break;
        json_decref(nodes);
        nodes = newer;
    }
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *detail = cli_text(node, "state_detail");
        if (!cli_flag(node, "revocation_pending"))
            continue;
        tell("This is not confirmed yet by %s (%s).", cli_text(node, "name"),
             detail[0] != '\0' ? detail : cli_text(node, "state"));
        any = true;
    }
    if (any)
        tell("A machine obeys when its ppn-node runs and reaches the pool. If it is on, it and its "
             "VMs may be open to the revoked one until then.");
    json_decref(nodes);
}

void cli_compare_replacement(struct cli *cli, const char *who, uint32_t old_rights)
{
    char text[PPN_RIGHTS_TEXT];
    json_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    const json_t *node = find_node(nodes, who);
    if (node != NULL && cli_take_rights(node) != old_rights)
        tell("It has the rights %s. For those of the machine that it replaces: ppn rights %s %s",
             cli_text(node, "rights"), cli_text(node, "name"), ppn_rights_text(old_rights, text));
    json_decref(nodes);
}
