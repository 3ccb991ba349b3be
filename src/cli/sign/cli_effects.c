// SPDX-License-Identifier: ISC
#include "cli/sign/cli_effects.h"

#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "lib/model/rights.h"

enum { TEXT_MAX = 1024, POLL_MS = 100, CONFIRM_POLLS = 50, PUBLISH_TRIES = 10 };

/* Prints one line without control characters, because `ppn --node` does not trust the node. */
[[gnu::format(printf, 1, 2)]] static void tell(const char *format, ...)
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

/* The same, for a line that suggests a next step. */
static void __attribute__((format(printf, 3, 4)))
advise(const struct cli *cli, struct ppn_advice advice, const char *format, ...)
{
    char text[TEXT_MAX], worded[CLI_ADVISED_MAX];
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(text, sizeof(text), &advice, format, arguments);
    va_end(arguments);
    tell("%s", cli_advised(cli, text, &advice, worded));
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

/* Whether one ppn unpublish would end both ports, on whichever machines they are. */
static bool is_same_port(const json_t *a, const json_t *b)
{
    return same(a, b, "vm_id") && same(a, b, "port") && same(a, b, "protocol") &&
           same(a, b, "domain");
}

static bool has_same_port(const json_t *list, const json_t *port)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (is_same_port(json_array_get(list, i), port))
            return true;
    }
    return false;
}

/* Whether an open `port` is closed in `list`. A port that is not listed was removed with its VM. */
static bool is_closed_in(const json_t *port, const json_t *list)
{
    bool closed = false;
    for (size_t i = 0; is_answered(port) && i < json_array_size(list); i++) {
        const json_t *other = json_array_get(list, i);
        if (!is_same_port(port, other) || !same(port, other, "lan_only"))
            continue;
        if (same(port, other, "node"))
            return false;
        closed = closed || !is_answered(other);
    }
    return closed;
}

/* Formats the arguments of ppn publish that publish this port on `node`. */
static void port_text(const json_t *port, const char *node, char text[static TEXT_MAX])
{
    const char *vm = cli_text(port, cli_text(port, "vm")[0] != '\0' ? "vm" : "vm_id");
    bool lan = cli_flag(port, "lan_only");
    if (cli_text(port, "domain")[0] != '\0')
        (void)snprintf(text, TEXT_MAX, "%s --domain %s%s --on %s", vm, cli_text(port, "domain"),
                       cli_flag(port, "internal") ? " --internal" : "", node);
    else
        (void)snprintf(text, TEXT_MAX, "%s %lld:%lld%s%s%s", vm,
                       (long long)cli_number(port, "port", 0),
                       (long long)cli_number(port, "vm_port", 0),
                       ppn_json_is(port, "protocol", "udp") ? "/udp" : "", lan ? "" : " --on ",
                       lan ? "" : node);
}

static json_t *port_request(const json_t *port)
{
    const char *node = cli_flag(port, "lan_only") ? NULL : cli_text(port, "node");
    if (cli_text(port, "domain")[0] != '\0')
        return json_pack("{s:s, s:s*, s:o*}", "domain", cli_text(port, "domain"), "node", node,
                         "internal", cli_flag(port, "internal") ? json_true() : NULL);
    return json_pack("{s:O, s:O, s:s, s:s*}", "port", json_object_get(port, "port"), "vm_port",
                     json_object_get(port, "vm_port"), "protocol", cli_text(port, "protocol"),
                     "node", node);
}

static bool publish_again(struct cli *cli, const json_t *port, struct api_client_failure *failure)
{
    char target[TEXT_MAX];
    if (!cli_target(target, sizeof(target), "vms", cli_text(port, "vm_id"), "/ports"))
        return false;
    json_auto_t *body = port_request(port);
    struct api_client_call call = {.method = API_POST, .target = target, .body = body};
    enum ppn_error error = PPN_ERROR_EXISTS;
    /* haproxy exits when its last domain is unpublished, and holds its ports for a moment. */
    for (int i = 0; i < PUBLISH_TRIES && error == PPN_ERROR_EXISTS; i++) {
        char *answer = NULL;
        (void)poll(NULL, 0, i * POLL_MS);
        error = api_client_do(cli_api(cli), &call, &answer, failure);
        free(answer);
    }
    return error == PPN_OK;
}

/* The argument of ppn unpublish after the VM. */
static void port_key(const json_t *port, char text[static TEXT_MAX])
{
    if (cli_text(port, "domain")[0] != '\0')
        (void)snprintf(text, TEXT_MAX, "%s", cli_text(port, "domain"));
    else
        (void)snprintf(text, TEXT_MAX, "%lld%s", (long long)cli_number(port, "port", 0),
                       ppn_json_is(port, "protocol", "udp") ? "/udp" : "");
}

static bool unpublish(struct cli *cli, const json_t *port, struct api_client_failure *failure)
{
    char target[TEXT_MAX], rest[TEXT_MAX], *answer = NULL;
    if (cli_text(port, "domain")[0] != '\0')
        (void)snprintf(rest, sizeof(rest), "/ports?domain=%s", cli_text(port, "domain"));
    else
        (void)snprintf(rest, sizeof(rest), "/ports?port=%lld&protocol=%s",
                       (long long)cli_number(port, "port", 0), cli_text(port, "protocol"));
    if (!cli_target(target, sizeof(target), "vms", cli_text(port, "vm_id"), rest))
        return false;
    struct api_client_call call = {.method = API_DELETE, .target = target};
    enum ppn_error error = api_client_do(cli_api(cli), &call, &answer, failure);
    free(answer);
    return error == PPN_OK;
}

/* What one decision did to the ports. */
struct effects {
    struct cli *cli;
    json_t *now, *nodes;
    json_t *ended; /* the ports that this command has unpublished */
    uint32_t id_count;
    const struct ppn_node_id *ids; /* the identities of a revoked machine */
};

/* Whether the revoked machine signed the port, under an identity that is no longer a member. */
static bool is_of_revoked(const struct effects *effects, const json_t *port)
{
    const char *text = cli_text(port, "signer_id");
    struct ppn_node_id signer;
    if (ppn_unhex(text, signer.bytes, sizeof(signer.bytes)) != PPN_OK)
        return false;
    for (uint32_t i = 0; i < effects->id_count; i++) {
        if (ppn_node_id_equal(&effects->ids[i], &signer))
            return cli_node_find(effects->nodes, text) == NULL;
    }
    return false;
}

/* Whether ppn publish can publish this port again in the same location. */
static bool can_republish(const struct effects *effects, const json_t *port)
{
    return cli_flag(port, "lan_only") ||
           cli_node_find(effects->nodes, cli_text(port, "node")) != NULL;
}

static void describe(const struct effects *effects, const json_t *port, char text[static TEXT_MAX])
{
    port_text(port, can_republish(effects, port) ? cli_text(port, "node") : "NODE", text);
}

static enum cli_ports ask(const struct effects *effects, const json_t *port, enum cli_ports how)
{
    char text[TEXT_MAX], answer[TEXT_MAX] = "";
    /* A thief cannot have published a port that another machine signed. That port is only waiting
     * for a replacement machine. */
    if (!is_of_revoked(effects, port))
        return how == CLI_PORTS_KEEP ? how : CLI_PORTS_NAME;
    if (how != CLI_PORTS_ASK)
        return how;
    if (effects->cli->json || effects->cli->tunnel != NULL || isatty(STDIN_FILENO) != 1)
        return CLI_PORTS_NAME;
    describe(effects, port, text);
    tell("  %s: do you recognise this port, and want to keep it? If not, it is unpublished. [y/N]",
         text);
    if (fgets(answer, sizeof(answer), stdin) == NULL)
        return CLI_PORTS_NAME;
    return answer[0] == 'y' || answer[0] == 'Y' ? CLI_PORTS_KEEP : CLI_PORTS_CLOSE;
}

static void print_unpublish_hint(const struct cli *cli, const json_t *port)
{
    char key[TEXT_MAX];
    port_key(port, key);
    advise(cli, PPN_NEXT(UNPUBLISH_ANY), "    to unpublish it, run on a member: {next} %s %s",
           cli_text(port, cli_text(port, "vm")[0] != '\0' ? "vm" : "vm_id"), key);
}

static bool end_port(struct effects *effects, json_t *port, bool open)
{
    char text[TEXT_MAX];
    struct api_client_failure failure = {0};
    describe(effects, port, text);
    if (has_same_port(effects->ended, port) ||
        (effects->cli->tunnel == NULL && unpublish(effects->cli, port, &failure))) {
        (void)json_array_append(effects->ended, port);
        tell("  unpublished: %s", text);
        return true;
    }
    tell("  %s, and not unpublished (%s): %s", open ? "still open" : "closed for now",
         effects->cli->tunnel != NULL ? "--node cannot do that" : failure.failure.text, text);
    print_unpublish_hint(effects->cli, port);
    return !open;
}

static void leave_port(const struct effects *effects, const json_t *port, bool open, bool wanted)
{
    char text[TEXT_MAX];
    struct api_client_failure failure = {0};
    bool ended = has_same_port(effects->ended, port), placed = can_republish(effects, port);
    describe(effects, port, text);
    if (open && !ended) {
        tell("  still open, because its machine was replaced: %s", text);
        if (!wanted)
            print_unpublish_hint(effects->cli, port);
    } else if (!placed && !ended && is_answered(port)) {
        advise(effects->cli, PPN_NEXT(REPUBLISH),
               "  closed until a machine replaces %s, or: {next} %s", cli_text(port, "node"), text);
    } else if (!placed || !wanted || effects->cli->tunnel != NULL) {
        advise(effects->cli, PPN_NEXT(REPUBLISH),
               "  closed; to open it, run on a member: {next} %s", text);
    } else if (publish_again(effects->cli, port, &failure)) {
        tell("  published again from here: %s", text);
    } else {
        advise(effects->cli, PPN_NEXT(REPUBLISH), "  closed (%s); to open it: {next} %s",
               failure.failure.text, text);
    }
}

/* Copies of the ports that have closed or that the revoked machine signed, each with "open". */
static json_t *list_affected(const struct effects *effects, const json_t *before)
{
    json_t *affected = json_array();
    for (size_t i = 0; i < json_array_size(before); i++) {
        if (is_closed_in(json_array_get(before, i), effects->now))
            (void)json_array_append_new(affected, json_copy(json_array_get(before, i)));
    }
    for (size_t i = 0; i < json_array_size(effects->now); i++) {
        json_t *port = json_array_get(effects->now, i);
        if (!is_of_revoked(effects, port) || (!is_answered(port) && has_same_port(affected, port)))
            continue;
        port = json_copy(port);
        (void)json_object_set_new(port, "open", json_boolean(is_answered(port)));
        (void)json_array_append_new(affected, port);
    }
    return affected;
}

/* All ports are unpublished before any is published again, because unpublishing also closes the
 * same port of the VM on other machines. Ports that other machines signed are then published again,
 * too. */
static bool settle(struct effects *effects, const json_t *before, enum cli_ports how)
{
    json_t *affected = list_affected(effects, before), *left = json_array();
    bool done = true;
    if (json_array_size(affected) > 0)
        tell("This affects published ports; use ppn unpublish to close any that you do not "
             "recognise:");
    for (size_t i = 0; i < json_array_size(affected); i++) {
        json_t *port = json_array_get(affected, i);
        enum cli_ports answer = ask(effects, port, how);
        (void)json_object_set_new(port, "wanted", json_boolean(answer == CLI_PORTS_KEEP));
        if (answer == CLI_PORTS_CLOSE)
            done = end_port(effects, port, cli_flag(port, "open")) && done;
        else
            (void)json_array_append(left, port);
    }
    for (size_t i = 0; i < json_array_size(left); i++) {
        const json_t *port = json_array_get(left, i);
        leave_port(effects, port, cli_flag(port, "open"), cli_flag(port, "wanted"));
    }
    for (size_t i = 0; i < json_array_size(effects->now); i++) {
        const json_t *port = json_array_get(effects->now, i);
        if (is_answered(port) && !is_of_revoked(effects, port) &&
            has_same_port(effects->ended, port))
            leave_port(effects, port, true, true);
    }
    json_decref(left);
    json_decref(affected);
    return done;
}

/* The ports that a revoked machine signed become valid again when another machine replaces it. */
static void name_reopened(const json_t *before, const json_t *now)
{
    for (size_t i = 0; i < json_array_size(now); i++) {
        char text[TEXT_MAX];
        const json_t *port = json_array_get(now, i);
        if (!is_closed_in(port, before))
            continue;
        port_text(port, cli_text(port, "node"), text);
        tell("Open again: %s. If you do not recognise it, close it with ppn unpublish.", text);
    }
}

json_t *cli_ports_before(struct cli *cli)
{
    return cli_fetch_list(cli, "/v1/ports");
}

bool cli_ports_settle(struct cli *cli, json_t *before, const struct ppn_node_id *ids,
                      uint32_t id_count, enum cli_ports how)
{
    struct effects effects = {.cli = cli, .ended = json_array(), .ids = ids, .id_count = id_count};
    effects.now = json_array_size(before) > 0 ? cli_fetch_list(cli, "/v1/ports") : NULL;
    effects.nodes = effects.now != NULL ? cli_fetch_list(cli, "/v1/nodes") : NULL;
    bool done = effects.nodes != NULL ? settle(&effects, before, how)
                                      : how != CLI_PORTS_CLOSE || json_array_size(before) == 0;
    name_reopened(before, effects.now);
    json_decref(effects.ended);
    json_decref(effects.nodes);
    json_decref(effects.now);
    json_decref(before);
    return done;
}

void cli_ports_name(struct cli *cli, json_t *before)
{
    (void)cli_ports_settle(cli, before, NULL, 0, CLI_PORTS_NAME);
}

void cli_warn_unseen_ports(struct cli *cli, const char *who)
{
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    bool sees_all = false;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (cli_flag(node, "self"))
            sees_all = (cli_take_rights(node) & PPN_RIGHT_OPERATE) != 0 && cli->tunnel == NULL;
    }
    if (!sees_all)
        tell("Ports that were published from %s may be open again, and this machine may not see "
             "them. \"ppn publish\" on a member with the `operate` permission shows all of them.",
             who);
}

void cli_warn_leased_signer(struct cli *cli)
{
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (cli_flag(node, "self") && cli_number(node, "lease_until_unix_ms", 0) != 0)
            tell("It closes when the lease of this machine ends. To keep it open, publish it on a "
                 "machine without a lease.");
    }
}

/* ---- members ---- */

static bool is_worth_waiting(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (cli_flag(node, "revocation_pending") && ppn_json_is(node, "state", "alive"))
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
        tell("A machine applies the revocation when its ppn-node is running and reaches the pool. "
             "Until then, if it is on, the revoked machine may still be able to reach it and its "
             "VMs.");
    json_decref(nodes);
}

void cli_compare_replacement(struct cli *cli, const char *who, uint32_t old_rights)
{
    char text[PPN_RIGHTS_TEXT];
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    const json_t *node = cli_node_find(nodes, who);
    if (node != NULL && cli_take_rights(node) != old_rights)
        tell("It has the permissions %s. To give it those of the machine that it replaces: ppn "
             "rights %s %s",
             cli_text(node, "rights"), cli_text(node, "name"), ppn_rights_text(old_rights, text));
}
