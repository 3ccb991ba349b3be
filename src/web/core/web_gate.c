// SPDX-License-Identifier: ISC
#include "web/core/web_gate.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/id.h"
#include "lib/base/step.h"
#include "lib/model/endpoint.h"

#define NEW_LINK "Press Enter where \"ppn web\" is running, and open the new link."

/* ---- tables of secrets ---- */

static uint32_t put(struct web_slot *slots, uint32_t count, struct web_secret secret,
                    struct ppn_instant now)
{
    uint32_t at = 0;
    for (uint32_t i = 1; i < count && slots[at].taken; i++) {
        if (!slots[i].taken || ppn_before(slots[i].since, slots[at].since))
            at = i;
    }
    slots[at] = (struct web_slot){secret, true, now};
    return at;
}

static bool is_secret(const struct web_secret *secret, const char *text)
{
    struct web_secret given;
    return text != NULL && ppn_unhex(text, given.bytes, WEB_SECRET_SIZE) == PPN_OK &&
           sodium_memcmp(given.bytes, secret->bytes, WEB_SECRET_SIZE) == 0;
}

static struct web_slot *find(struct web_slot *slots, uint32_t count, const char *text)
{
    for (uint32_t i = 0; i < count; i++) {
        if (slots[i].taken && is_secret(&slots[i].secret, text))
            return &slots[i];
    }
    return NULL;
}

static bool use_up(struct web_slot *slot, int64_t seconds, struct ppn_instant now)
{
    if (slot == NULL)
        return false;
    slot->taken = false;
    return !ppn_due(ppn_after(slot->since, ppn_seconds(seconds)), now);
}

/* ---- visitors ---- */

void web_gate_set_owner(struct web_gate *gate, const char *name)
{
    struct web_account *owner = &gate->accounts[0];
    gate->for_owner = true;
    owner->serial = ++gate->last_serial;
    owner->visitor.right = WEB_RIGHT_OWNER;
    (void)ppn_text_copy(owner->visitor.name, sizeof(owner->visitor.name), name);
}

void web_gate_add_host(struct web_gate *gate, const char *host)
{
    uint32_t at = 0;
    while (at < WEB_HOSTS_MAX && gate->hosts[at][0] != '\0')
        at++;
    PPN_ASSERT(at < WEB_HOSTS_MAX && strlen(host) <= WEB_HOST_MAX);
    (void)ppn_text_copy(gate->hosts[at], sizeof(gate->hosts[at]), host);
}

bool web_gate_knows_host(const struct web_gate *gate, const char *host)
{
    for (uint32_t i = 0; host != NULL && host[0] != '\0' && i < WEB_HOSTS_MAX; i++) {
        if (strcmp(host, gate->hosts[i]) == 0)
            return true;
    }
    return false;
}

static bool same_visitor(const struct web_visitor *a, const struct web_visitor *b)
{
    return a->right == b->right && strcmp(a->name, b->name) == 0 && strcmp(a->id, b->id) == 0 &&
           memcmp(a->addresses, b->addresses, sizeof(a->addresses)) == 0;
}

static void add_device(struct web_gate *gate, const struct web_visitor *device)
{
    struct web_account *unused = NULL;
    PPN_ASSERT(device->right >= WEB_RIGHT_PERSON && device->right <= WEB_RIGHT_OWNER);
    for (uint32_t i = 0; i < WEB_DEVICES_MAX; i++) {
        if (gate->accounts[i].serial == 0) {
            unused = &gate->accounts[i];
        } else if (same_visitor(&gate->accounts[i].visitor, device)) {
            gate->accounts[i].visitor.needs_tls = device->needs_tls;
            return;
        }
    }
    PPN_ASSERT(unused != NULL);
    *unused = (struct web_account){.visitor = *device, .serial = ++gate->last_serial};
}

void web_gate_set_devices(struct web_gate *gate, const struct web_visitor *devices, uint32_t count)
{
    PPN_ASSERT(!gate->for_owner && count <= WEB_DEVICES_MAX);
    for (uint32_t i = 0; i < WEB_DEVICES_MAX; i++) {
        bool stays = false;
        for (uint32_t k = 0; k < count && !stays; k++)
            stays = same_visitor(&gate->accounts[i].visitor, &devices[k]);
        if (!stays)
            gate->accounts[i].serial = 0;
    }
    for (uint32_t k = 0; k < count; k++)
        add_device(gate, &devices[k]);
}

struct web_account *web_gate_account(struct web_gate *gate, const uint8_t source[static 16])
{
    if (gate->for_owner)
        return ppn_address_is_loopback4(source) ? &gate->accounts[0] : NULL;
    for (uint32_t i = 0; i < WEB_DEVICES_MAX && !ppn_address_is_zero(source); i++) {
        struct web_account *account = &gate->accounts[i];
        for (uint32_t k = 0; k < WEB_ADDRESSES_MAX && account->serial != 0; k++) {
            if (memcmp(account->visitor.addresses[k], source, 16) == 0)
                return account;
        }
    }
    return NULL;
}

/* ---- links, sessions and tickets ---- */

void web_gate_add_link(struct web_gate *gate, struct web_secret code, struct web_secret local_code,
                       struct ppn_instant now)
{
    PPN_ASSERT(gate->for_owner);
    gate->local_codes[put(gate->links, WEB_LINKS_MAX, code, now)] = local_code;
}

enum ppn_error web_gate_sign_in(struct web_gate *gate, struct web_account *account,
                                const struct web_sign_in *sign_in, struct ppn_instant now,
                                struct ppn_failure *failure)
{
    struct web_slot *link = find(gate->links, WEB_LINKS_MAX, sign_in->code);
    for (uint32_t i = 0; i < WEB_LINKS_MAX && sign_in->same_user; i++) {
        if (gate->links[i].taken && is_secret(&gate->local_codes[i], sign_in->code))
            link = &gate->links[i];
    }
    if (gate->for_owner && sign_in->code == NULL)
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "The web UI opens only through its link. %s", NEW_LINK);
    if (gate->for_owner && !use_up(link, WEB_LINK_SECONDS, now))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "This link has already been used, or is older than %d minutes. %s",
                        WEB_LINK_SECONDS / 60, NEW_LINK);
    (void)put(account->sessions, WEB_SESSIONS_MAX, sign_in->token, now);
    return PPN_OK;
}

void web_gate_add_ticket(struct web_account *account, struct web_secret ticket,
                         struct ppn_instant now)
{
    (void)put(account->tickets, WEB_TICKETS_MAX, ticket, now);
}

static bool has_session(struct web_account *account, const char *authorization,
                        struct ppn_instant now)
{
    static const char scheme[] = "Bearer ";
    if (authorization == NULL || strncmp(authorization, scheme, sizeof(scheme) - 1) != 0)
        return false;
    struct web_slot *session =
        find(account->sessions, WEB_SESSIONS_MAX, authorization + sizeof(scheme) - 1);
    if (session != NULL)
        session->since = now;
    return session != NULL;
}

static bool has_ticket(struct web_account *account, const char *target, struct ppn_instant now)
{
    char text[WEB_SECRET_TEXT];
    return web_target_parameter(target, "ticket", text, sizeof(text)) &&
           use_up(find(account->tickets, WEB_TICKETS_MAX, text), WEB_TICKET_SECONDS, now);
}

/* ---- the decision ---- */

static struct web_verdict refuse(unsigned status, enum ppn_error code, const char *text)
{
    struct web_verdict verdict = {.status = status};
    (void)ppn_fail(&verdict.failure, code, "%s", text);
    return verdict;
}

/* Browsers omit the Origin header only when a page reads from its own origin. */
static bool origin_fits(const struct web_request *request, enum web_handler handler)
{
    const char *scheme = request->tls ? "https://" : "http://";
    if (request->origin == NULL)
        return handler == WEB_HANDLER_FILE ||
               (handler != WEB_HANDLER_CONSOLE && strcmp(request->method, "GET") == 0);
    return strncmp(request->origin, scheme, strlen(scheme)) == 0 &&
           strcmp(request->origin + strlen(scheme), request->host) == 0;
}

/* A program identifies itself with the PPN-Client header. Prometheus 2 cannot add headers, so
 * metrics are exempt. Another website can then request them, but that changes nothing, and the
 * browser does not let it read the answer. */
static bool is_program(const struct web_gate *gate, const struct web_request *request,
                       enum web_handler handler)
{
    if (gate->for_owner || (handler != WEB_HANDLER_API && handler != WEB_HANDLER_CONSOLE))
        return false;

    return request->names_client ||
           (strcmp(request->method, "GET") == 0 && strcmp(request->target, "/v1/metrics") == 0);
}

static struct web_verdict refuse_right(const struct web_visitor *device, enum web_right needed)
{
    struct web_verdict verdict = {.status = 403};
    if (device->right == WEB_RIGHT_PERSON)
        return refuse(403, PPN_ERROR_UNAUTHORIZED,
                      "This device can use only the VMs of the person it belongs to.");
    if (needed == WEB_RIGHT_OWNER)
        return refuse(
            403, PPN_ERROR_UNAUTHORIZED,
            "Only the owner's device may do this. You can also do it on a machine in the pool.");
    (void)ppn_fail_with(&verdict.failure, PPN_ERROR_UNAUTHORIZED,
                        PPN_NEXT(DEVICE_RIGHT, device->name, "operate"),
                        "This device is read-only. The owner can change that: {next}");
    return verdict;
}

/* Only a sign-in shows that the browser trusts the root, because a program may have its own copy.
 * Each one is reported, in case the daemon could not store an earlier report. */
static bool reports_tls(const struct web_account *account, const struct web_request *request,
                        enum web_handler handler)
{
    return request->tls && !account->visitor.needs_tls && handler == WEB_HANDLER_SIGN_IN;
}

struct web_verdict web_gate_decide(struct web_gate *gate, const struct web_request *request,
                                   struct ppn_instant now)
{
    struct web_account *account = web_gate_account(gate, request->source);
    if (account == NULL)
        return refuse(403, PPN_ERROR_UNAUTHORIZED,
                      "This device does not have permission to open the web UI.");
    if (!web_gate_knows_host(gate, request->host))
        return refuse(403, PPN_ERROR_UNAUTHORIZED,
                      gate->for_owner ? "The web UI answers only at the address and port of its "
                                        "link. With ssh -L, use the same port on both sides."
                                      : "The web UI answers only at pool.ppn.");
    if (!web_target_valid(request->target))
        return refuse(400, PPN_ERROR_INVALID,
                      "The path is malformed, or a name in it contains an invalid character.");
    struct web_route route = web_route_find(request->method, request->target);
    bool program = is_program(gate, request, route.handler);
    if (!program && !gate->for_owner && route.handler == WEB_HANDLER_API &&
        request->origin == NULL && request->authorization == NULL)
        return refuse(origin_fits(request, route.handler) ? 401 : 403, PPN_ERROR_UNAUTHORIZED,
                      "Programs must send the header \"PPN-Client: NAME\", with any name.");
    if (!(program && request->origin == NULL) && !origin_fits(request, route.handler))
        return refuse(403, PPN_ERROR_UNAUTHORIZED,
                      "Only the web UI itself may send this request: the Origin header is missing "
                      "or names another site.");
    if (route.handler == WEB_HANDLER_NONE)
        return refuse(404, PPN_ERROR_NOT_FOUND, "There is no such path.");
    if (gate->tls_only && !request->tls && route.handler != WEB_HANDLER_FILE)
        return refuse(426, PPN_ERROR_UNAUTHORIZED,
                      "The owner has switched plain HTTP off. Open https://pool.ppn.");
    bool from_browser = route.handler != WEB_HANDLER_FILE &&
                        (!program || (request->origin != NULL && !request->from_ppn));
    if (from_browser && account->visitor.needs_tls && !request->tls)
        return refuse(426, PPN_ERROR_UNAUTHORIZED,
                      "This device's browser must use HTTPS. Open https://pool.ppn.");
    if (route.handler == WEB_HANDLER_CONSOLE) {
        if (!program && !has_ticket(account, request->target, now))
            return refuse(403, PPN_ERROR_UNAUTHORIZED,
                          "The ticket has been used or has expired. Open the console again.");
    } else if (!program && route.right != WEB_RIGHT_NONE &&
               !has_session(account, request->authorization, now)) {
        return refuse(401, PPN_ERROR_UNAUTHORIZED,
                      gate->for_owner ? "This browser tab is not signed in. " NEW_LINK
                                      : "This browser tab is not signed in. Reload it.");
    }
    if (account->visitor.right < route.right &&
        !(account->visitor.right == WEB_RIGHT_PERSON &&
          web_route_for_people(request->method, request->target)))
        return refuse_right(&account->visitor, route.right);
    bool as_owner = !gate->for_owner && account->visitor.right == WEB_RIGHT_OWNER &&
                    (route.right == WEB_RIGHT_OWNER || route.passkey);
    if (as_owner && !request->tls)
        return refuse(403, PPN_ERROR_UNAUTHORIZED, "This needs HTTPS. Open https://pool.ppn.");
    /* ppn-node checks the passkey for consoles and for the routes of the API, including those that
     * an upload or its retry calls. It runs an approved command itself. */
    if (as_owner && route.handler != WEB_HANDLER_API && route.handler != WEB_HANDLER_CONSOLE &&
        route.handler != WEB_HANDLER_UPLOAD && route.handler != WEB_HANDLER_IMPORTS)
        return refuse(403, PPN_ERROR_SIGNATURE, "This needs the passkey of this device.");
    return (struct web_verdict){.handler = route.handler,
                                .status = 200,
                                .as_owner = as_owner,
                                .from_browser = from_browser,
                                .reports_tls = reports_tls(account, request, route.handler)};
}
