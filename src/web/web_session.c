// SPDX-License-Identifier: ISC
#include "web/web_session.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/id.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"

enum { ROW_MAX = 256, FIELD_MAX = 16 };

struct web_secret web_secret_new(void)
{
    struct web_secret secret;
    os_random_bytes(secret.bytes, sizeof(secret.bytes));
    return secret;
}

/* Whether the other end of this loopback connection is a socket of this user. Root opens no
 * browser, and a socket that is being closed is listed as root's. */
static bool is_same_user(const struct web_exchange *exchange)
{
    char wanted[ROW_MAX], row[ROW_MAX], user[FIELD_MAX];
    const struct ppn_endpoint *from = &exchange->connection->from;
    uint32_t address;
    bool same = false;
    FILE *table = getuid() != 0 ? fopen("/proc/self/net/tcp", "re") : NULL;
    if (table == NULL)
        return false;
    memcpy(&address, from->address + 12, sizeof(address));
    (void)snprintf(wanted, sizeof(wanted), ": %08X:%04X %08X:%04X 01 ", address, from->port,
                   htonl(INADDR_LOOPBACK), exchange->server->port);
    while (!same && fgets(row, sizeof(row), table) != NULL) {
        const char *at = strstr(row, wanted);
        same = at != NULL && sscanf(at + strlen(wanted), "%*s %*s %*s %15s", user) == 1 &&
               strtoul(user, NULL, 10) == getuid();
    }
    (void)fclose(table);
    return same;
}

static json_t *secret_json(const struct web_secret *secret)
{
    char text[WEB_SECRET_TEXT];
    ppn_hex(secret->bytes, sizeof(secret->bytes), text);
    return json_string(text);
}

static json_t *describe(const struct web_server *server, const struct web_account *account,
                        json_t *token)
{
    return json_pack("{s:i, s:o*, s:s, s:s, s:s, s:b}", "schema", 1, "token", token, "right",
                     web_right_name(account->visitor.right), "who", account->visitor.name, "node",
                     server->node, "device", !server->gate.for_owner);
}

static enum MHD_Result sign_in(struct web_exchange *exchange, struct web_account *account)
{
    struct web_gate *gate = &exchange->server->gate;
    struct ppn_failure failure;
    json_t *body = json_loadb(exchange->body, exchange->body_read, 0, NULL);
    const struct web_sign_in asked = {.code = json_string_value(json_object_get(body, "code")),
                                      .same_user = gate->for_owner && is_same_user(exchange),
                                      .token = web_secret_new()};
    enum ppn_error error = web_gate_sign_in(gate, account, &asked, os_clock_boottime(), &failure);
    json_decref(body);
    if (error == PPN_OK)
        return web_answer_json(exchange, MHD_HTTP_OK,
                               describe(exchange->server, account, secret_json(&asked.token)));
    web_refuse(exchange, MHD_HTTP_UNAUTHORIZED, error, failure.text);
    return web_answer_refusal(exchange);
}

enum MHD_Result web_session_answer(struct web_exchange *exchange)
{
    struct web_account *account =
        web_gate_account(&exchange->server->gate, exchange->connection->from.address);
    if (account == NULL)
        return MHD_NO;
    if (exchange->verdict.handler == WEB_HANDLER_SIGN_IN)
        return sign_in(exchange, account);
    if (exchange->verdict.handler == WEB_HANDLER_SESSION)
        return web_answer_json(exchange, MHD_HTTP_OK, describe(exchange->server, account, NULL));
    struct web_secret ticket = web_secret_new();
    web_gate_add_ticket(account, ticket, os_clock_boottime());
    return web_answer_json(exchange, MHD_HTTP_OK,
                           json_pack("{s:i, s:o}", "schema", 1, "ticket", secret_json(&ticket)));
}
