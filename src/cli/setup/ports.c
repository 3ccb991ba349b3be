// SPDX-License-Identifier: ISC
#include "cli/setup/ports.h"

#include <string.h>

#include "lib/base/json.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_public.h"

enum { RELAY_WAIT_MS = 10000, MOVE_WAIT_MS = 45000, POLL_MS = 500 };

static uint16_t mesh_port(const struct enroll *enroll)
{
    return (uint16_t)cli_number(enroll->there, "listen_port", PPN_PORT_PUBLIC);
}

const char *enroll_rule(const struct enroll *enroll, char text[static ENROLL_RULE_TEXT])
{
    const char *range = setup_given(&enroll->settings, "relay-ports");
    const char *tcp = setup_given(&enroll->settings, "relay-tcp");
    int size =
        snprintf(text, ENROLL_RULE_TEXT, "udp:%u,tcp:%u", mesh_port(enroll), mesh_port(enroll));
    if ((enroll->rights & PPN_RIGHT_RELAY) == 0)
        return text;

    size += snprintf(text + size, (size_t)(ENROLL_RULE_TEXT - size), ",udp:%.20s",
                     range != NULL ? range : "51821-52077");
    if (tcp == NULL || strcmp(tcp, "off") != 0)
        (void)snprintf(text + size, (size_t)(ENROLL_RULE_TEXT - size), ",tcp:%.20s",
                       tcp != NULL ? tcp : "443");
    return text;
}

static bool post_address(struct enroll *enroll, const char *id, bool local)
{
    char target[API_TARGET_MAX], address[OS_ENDPOINT_TEXT];
    struct ppn_endpoint endpoint = enroll->ssh.endpoint;
    endpoint.port = mesh_port(enroll);
    os_endpoint_text(&endpoint, address);

    if (!cli_target(target, sizeof(target), "nodes", id, "/address"))
        return false;

    int code = CLI_OK;
    json_t *body = json_pack("{ss sb sb}", "address", address, "force", true, "local", local);
    json_decref(cli_call(enroll->cli, API_POST, target, body, NULL, &code));
    return code == CLI_OK;
}

void enroll_suggest_address(struct enroll *enroll, const char *id)
{
    const uint8_t *address = enroll->ssh.endpoint.address;
    if (enroll->cli->node == NULL && !ppn_address_is_zero(address) &&
        !ppn_address_is_loopback4(address))
        (void)post_address(enroll, id, true);
}

/* Returns how long to wait for a better test result. Our node needs some time to abandon an old
 * address, and a relay announces its ports shortly after its machine comes up. */
static int64_t timeout_ms(const struct enroll *enroll, const json_t *test, uint32_t rights)
{
    if (cli_text(test, "address")[0] == '\0')
        return 0;
    if (!cli_flag(test, "reachable"))
        return os_address_is_public(enroll->ssh.endpoint.address) ? MOVE_WAIT_MS : 0;

    bool complete = ppn_json_item(json_object_get(test, "ports"), "purpose", "fallback") != NULL;
    return (rights & PPN_RIGHT_RELAY) != 0 && !complete ? RELAY_WAIT_MS : 0;
}

/* Our node uses an address that is not advertised only after a PING to it was answered by the member.
 * That does not prove that the member is there: a host that forwards UDP passes too, and can then see
 * or drop the member's encrypted packets. */
static bool has_moved(const struct enroll *enroll, const json_t *test)
{
    char address[OS_ENDPOINT_TEXT];
    os_address_text(enroll->ssh.endpoint.address, address);
    return os_address_is_public(enroll->ssh.endpoint.address) && !cli_flag(test, "advertised") &&
           ppn_json_is(test, "address", address) && cli_text(test, "dns_name")[0] == '\0' &&
           setup_given(&enroll->settings, "advertise") == NULL;
}

json_t *enroll_test_ports(struct enroll *enroll, const json_t *node)
{
    char target[API_TARGET_MAX];
    const char *id = cli_text(node, "id");
    uint32_t rights = cli_take_rights(node);
    if (!cli_target(target, sizeof(target), "nodes", id, "/address"))
        return NULL;

    json_auto_t *test = cli_fetch(enroll->cli, target);
    for (int64_t start_ms = setup_clock_ms();
         setup_clock_ms() - start_ms < timeout_ms(enroll, test, rights);) {
        cli_progress_show(&enroll->progress, -1, "Testing the ports of %s", enroll->host);
        if (!cli_flag(test, "reachable"))
            enroll_suggest_address(enroll, id);
        setup_pause_ms(POLL_MS);
        json_decref(test);
        test = cli_fetch(enroll->cli, target);
    }
    cli_progress_clear(&enroll->progress);

    bool is_server = enroll->advertises || (rights & (PPN_RIGHT_RENTED | PPN_RIGHT_RELAY)) != 0;
    if (is_server && has_moved(enroll, test) && post_address(enroll, id, false))
        (void)fprintf(stderr, "The pool now uses the new address of %s.\n", cli_text(node, "name"));
    else if (!cli_flag(test, "advertised") && !is_server)
        return NULL;
    return cli_text(test, "address")[0] != '\0' ? json_incref(test) : NULL;
}
