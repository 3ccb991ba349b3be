// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>

#include "cli/setup/enroll.h"
#include "cli/setup/invite.h"
#include "cli/setup/ports.h"
#include "lib/base/json.h"
#include "lib/input/address.h"
#include "lib/input/text.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "node/pool/options_file.h"

/* A machine joins by connecting to a member, and then starts the first WireGuard handshake. A
 * server cannot do either if the member is behind a router. So its join goes through the SSH
 * connection, and our side starts the handshake. From then on the nodes tell each other their
 * addresses, and remember them. */

enum {
    JOIN_WAIT_MS = 120000,
    MEET_WAIT_MS = 90000,
    CALL_AFTER_MS = 2000,
    POLL_MS = 250,
    WORDS_MAX = 64 * 1024,
    TARGET_MAX = INPUT_HOST_MAX + 16
};

/* ---- the way to our node ---- */

static void join_port(const struct enroll *enroll, char target[static TARGET_MAX])
{
    char host[INPUT_HOST_MAX + 1] = "127.0.0.1", address[TARGET_MAX] = "";
    uint16_t port = 0;
    struct node_options_file file = {0};
    struct input_setting listen;
    if (enroll->cli->node != NULL)
        (void)ppn_text_copy(address, sizeof(address), enroll->cli->node);
    else if (node_options_file_read(SETUP_CONFIG, INPUT_SETTINGS_FILE_MAX, &file, NULL) == PPN_OK &&
             setup_find(ppn_slice(file.bytes, file.size), "listen", &listen) &&
             !input_only(listen.value, INPUT_DIGITS))
        (void)input_copy(address, sizeof(address), listen.value);
    free(file.bytes);
    if (address[0] != '\0')
        (void)!input_address(address, host, &port, NULL);
    (void)snprintf(target, TARGET_MAX, "[%s]:%lld", host,
                   port != 0 ? port
                             : (long long)cli_number(enroll->here, "listen_port", PPN_PORT_PUBLIC));
}

/* Finds an endpoint of our node to which the other machine can connect. */
static int find_way(struct enroll *enroll, struct ppn_endpoint *way)
{
    const json_t *endpoints = json_object_get(enroll->here, "endpoints");
    char target[TARGET_MAX], address[OS_ENDPOINT_TEXT], words[OS_ENDPOINT_TEXT + 16];
    for (size_t i = 0; i < json_array_size(endpoints) && i < PPN_ENDPOINTS_MAX; i++) {
        const json_t *item = json_array_get(endpoints, i);
        if (os_endpoint_parse(cli_text(item, "address"), (uint16_t)cli_number(item, "port", 0),
                              way) != PPN_OK)
            continue;
        os_address_text(way->address, address);
        (void)snprintf(words, sizeof(words), "reach %s %u", address, way->port);
        int code = enroll_step(enroll, "the search for this node", words, ppn_slice("", 0));
        if (code != CLI_OK || enroll_fact_is(enroll_ssh_report(&enroll->ssh), "reached", "yes"))
            return code;
    }
    cli_progress_show(&enroll->progress, -1,
                      "%s cannot connect to this machine, so it joins through SSH", enroll->host);
    cli_progress_clear(&enroll->progress);
    join_port(enroll, target);
    ppn_address_from_ipv4(0x7f000001, way->address);
    return enroll_ssh_forward(&enroll->ssh, target, &way->port) ? CLI_OK : CLI_FAILED;
}

/* Replaces the token's endpoints. They are only hints, because the log identifies an invite by its
 * key. */
static int invite(struct enroll *enroll, char text[static ADMISSION_TOKEN_TEXT_MAX])
{
    struct admission_token token;
    struct ppn_endpoint way;
    char rights[PPN_RIGHTS_TEXT];
    cli_progress_clear(&enroll->progress);
    (void)fprintf(stderr, "Inviting %s as %s machine (permissions: %s)\n", enroll->host,
                  (enroll->rights & PPN_RIGHT_RENTED) != 0 ? "a rented" : "your own",
                  ppn_rights_text(enroll->rights, rights));
    int code = find_way(enroll, &way);
    cli_progress_clear(&enroll->progress);
    if (code == CLI_OK)
        code = enroll_invite(enroll->cli, &enroll->keys, enroll->machine, enroll->rights,
                             enroll->own, &token);
    if (code == CLI_OK) {
        token.endpoint_count = 1;
        token.endpoints[0] = way;
        code = admission_token_text(&token, text) == PPN_OK ? CLI_OK : CLI_FAILED;
    }
    sodium_memzero(&token, sizeof(token));
    return code;
}

/* ---- joining ---- */

static int wait_for_member(struct enroll *enroll)
{
    for (int64_t end_ms = setup_clock_ms() + JOIN_WAIT_MS;; setup_pause_ms(4 * POLL_MS)) {
        int code = enroll_step(enroll, "the join", "status", ppn_slice("", 0));
        if (code != CLI_OK)
            return code;
        enroll_take_status(enroll);
        const char *phase = enroll->there != NULL ? cli_text(enroll->there, "phase") : "no answer";
        if (enroll_is_member(enroll))
            return CLI_OK;
        if (cli_in_phase(enroll->there, "refused") || cli_in_phase(enroll->there, "revoked"))
            return enroll_fail(enroll, CLI_REFUSED, "%s cannot join. It says: %s", enroll->host,
                               phase);
        if (setup_clock_ms() > end_ms)
            return enroll_fail(enroll, CLI_TIMEOUT,
                               "%s is not a member yet; repeat this command. It says: %s",
                               enroll->host, phase);
    }
}

int enroll_join(struct enroll *enroll, bool invited)
{
    static char words[WORDS_MAX];
    char token[ADMISSION_TOKEN_TEXT_MAX] = "";
    struct ppn_writer out = ppn_writer(words, sizeof(words));
    if (!invited && enroll->settings.count == 0) /* the package has restarted the node */
        return wait_for_member(enroll);
    ppn_write(&out, input_string(invited ? "setup token=@-" : "setup"));
    setup_words(&enroll->settings, &out);
    ppn_write_u8(&out, 0);
    if (out.overflow)
        return enroll_fail(enroll, CLI_USAGE, "the settings exceed the limit of %d KiB",
                           WORDS_MAX / 1024);
    int code = invited ? invite(enroll, token) : CLI_OK;
    if (code == CLI_OK) {
        cli_progress_show(&enroll->progress, -1, "Starting the node on %s", enroll->host);
        code = enroll_step(enroll, "ppn setup", words, input_string(token));
    }
    sodium_memzero(token, sizeof(token));
    if (code != CLI_OK)
        return code;
    if (enroll->ssh.result.err.size > 0) {
        cli_progress_clear(&enroll->progress);
        setup_show(&enroll->ssh.result.err, 10);
    }
    return wait_for_member(enroll);
}

/* ---- the first handshake ---- */

static json_t *find_node(struct enroll *enroll)
{
    json_auto_t *nodes = cli_fetch_list(enroll->cli, "/v1/nodes");
    return json_incref(ppn_json_item(nodes, "id", cli_text(enroll->there, "id")));
}

int enroll_wait_in_mesh(struct enroll *enroll, json_t **node)
{
    int64_t end_ms = setup_clock_ms() + MEET_WAIT_MS, call_ms = setup_clock_ms() + CALL_AFTER_MS;
    cli_progress_show(&enroll->progress, -1, "Waiting for %s in the mesh", enroll->host);
    for (; setup_clock_ms() < end_ms; setup_pause_ms(POLL_MS)) {
        json_decref(*node);
        *node = find_node(enroll);
        /* The version arrives in the member's profile, so its addresses are known then, too. */
        if (ppn_json_is(*node, "state", "alive") &&
            ppn_json_is(*node, "version", cli_text(enroll->there, "version")))
            return CLI_OK;
        if (*node != NULL && setup_clock_ms() > call_ms) {
            enroll_suggest_address(enroll, cli_text(*node, "id"));
            call_ms = end_ms;
        }
        cli_progress_tick(&enroll->progress);
    }

    char rule[ENROLL_RULE_TEXT];
    return enroll_fail(enroll, CLI_TIMEOUT,
                       "%s is a member, but this machine cannot reach it. Allow incoming %s in its "
                       "provider's firewall and its own, and repeat this command",
                       enroll->host, enroll_rule(enroll, rule));
}
