// SPDX-License-Identifier: ISC
/* /v1/nodes/NODE/address. GET tests the ports at the machine's public address. POST resolves a new
 * address, tests it, and stores it only if the machine answers there: a relay that advertised a
 * mistyped address would stop relaying. */

#include <stdlib.h>

#include "lib/input/address.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/set_shared.h"
#include "services/address/addresses.h"
#include "services/address/assigned.h"
#include "services/address/core/search.h"

struct change {
    char address[INPUT_HOST_MAX + sizeof("[]:65535")];
    bool force, local;
};

struct inquiry {
    struct api_request *request; /* NULL if the caller disconnected during the lookup */
    char name[PPN_NAME_MAX + 1];
    struct ppn_profile profile;
    struct node_host host; /* the new address; empty for GET */
    bool self, force, shares, resolving;
    uint32_t found_count, tried;
    struct ppn_endpoint found[OS_RESOLVED_MAX];
    struct port_test test;
};

static json_t *list_ports(const struct port_test *test)
{
    static const char *const purposes[ADDRESS_PORTS] = {"mesh", "relay", "mailboxes", "join",
                                                        "fallback"};
    json_t *list = json_array();
    for (uint32_t port = 0; port < ADDRESS_PORTS; port++) {
        const struct address_range *range = &test->ports.ranges[port];
        json_t *open =
            address_has(test->tested, port) ? json_boolean(address_has(test->open, port)) : NULL;
        if (address_has(test->ports.used, port))
            (void)json_array_append_new(
                list, json_pack("{ss ss si si so*}", "purpose", purposes[port], "protocol",
                                address_has(ADDRESS_UDP, port) ? "udp" : "tcp", "first",
                                range->first, "last", range->last, "open", open));
    }
    return list;
}

static json_t *describe(const struct inquiry *inquiry)
{
    const struct port_test *test = &inquiry->test;
    char address[OS_ENDPOINT_TEXT] = "", blocked[ADDRESS_RULE_TEXT];
    if (test->at.port != 0)
        os_address_text(test->at.address, address);
    address_rule(&test->ports, test->tested & ~test->open, blocked);

    struct ppn_endpoint literal;
    const char *name = inquiry->profile.dns_name;
    bool sets = inquiry->host.host[0] != '\0';
    if (sets)
        name = address_literal(&inquiry->host, &literal) ? "" : inquiry->host.host;

    struct node_host host;
    bool assigned = address_assigned(test->flows->shared, &test->member, &host) != 0;
    return json_pack("{ss ss ss sb sb sb so ss so*}", "node", inquiry->name, "address", address,
                     "dns_name", name, "assigned", assigned, "advertised",
                     address_is_advertised(&inquiry->profile, &test->at), "reachable",
                     test->open != 0, "ports", list_ports(test), "blocked", blocked, "shared",
                     sets ? json_boolean(inquiry->shares) : NULL);
}

static void finish(void *context, const struct ppn_failure *failure)
{
    struct inquiry *inquiry = context;
    api_request_watch(inquiry->request, &(struct api_watch){.context = NULL});
    if (failure != NULL)
        api_reply_failure(inquiry->request, failure);
    else
        api_reply_json(inquiry->request, describe(inquiry));
    free(inquiry);
}

static void on_gone(void *context, struct api_request *)
{
    struct inquiry *inquiry = context;
    inquiry->request = NULL;
    port_test_stop(&inquiry->test);
    node_shared_forget(inquiry->test.flows->shared, inquiry);
    if (!inquiry->resolving)
        free(inquiry);
}

/* Returns NULL after answering the request with an error. */
static struct inquiry *begin(const struct node_call *call, void (*tested)(void *context))
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member member;
    if (!node_serve_member(call->flows, call->request, &call->who, &member))
        return NULL;
    struct inquiry *inquiry = node_call_allocate(call, sizeof(*inquiry));
    if (inquiry == NULL)
        return NULL;

    inquiry->request = call->request;
    inquiry->self = ppn_node_id_equal(&member.id, &pool->identity.id);
    inquiry->test = (struct port_test){
        .flows = call->flows, .member = member.id, .context = inquiry, .done = tested};
    (void)ppn_text_copy(inquiry->name, sizeof(inquiry->name), member.name);
    inquiry->profile = address_profile(pool, &member.id);

    api_request_watch(call->request, &(struct api_watch){.context = inquiry, .gone = on_gone});
    return inquiry;
}

/* A machine cannot test its own firewall, so its ports are only listed. */
static void test_at(struct inquiry *inquiry, const struct ppn_endpoint *at)
{
    if (!inquiry->self && !inquiry->force && at->port != 0) {
        port_test_start(&inquiry->test, at);
        return;
    }

    inquiry->test.at = *at;
    inquiry->test.ports = address_ports_of(&inquiry->profile, at->port);
    inquiry->test.done(inquiry);
}

/* ---- GET ---- */

static void on_current_tested(void *context)
{
    struct inquiry *inquiry = context;
    node_addresses_tested(inquiry->test.flows->addresses, &inquiry->test);
    finish(inquiry, NULL);
}

static void show(const struct node_call *call)
{
    struct inquiry *inquiry = begin(call, on_current_tested);
    if (inquiry == NULL)
        return;

    struct ppn_endpoint at = node_addresses_current(call->flows->addresses, &inquiry->test.member);
    test_at(inquiry, &at);
}

const struct node_action node_action_address = {.no_vm = true, .star = NODE_STAR_NODE, .run = show};

/* ---- POST ---- */

static void store(struct inquiry *inquiry)
{
    const struct port_test *test = &inquiry->test;
    node_addresses_suggest(test->flows->addresses, &test->member, &test->at);
    if (!inquiry->shares) {
        finish(inquiry, NULL);
        return;
    }

    char name[ADDRESS_SETTING_TEXT];
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    json_auto_t *value =
        json_pack("{ss si}", "host", inquiry->host.host, "port", inquiry->host.port);
    address_setting_name(&test->member, name);
    if (value == NULL || node_shared_set(test->flows->shared, name, value, NODE_SHARED_ALL, finish,
                                         inquiry, &failure) != PPN_OK)
        finish(inquiry, &failure);
}

/* A machine cannot ping its own public address through a NAT. It therefore accepts an address as
 * its own in three cases: it already advertises the address, one of its interfaces has the address,
 * or a trusted member sees the address as the source of its packets. */
static bool is_own_address(const struct inquiry *inquiry)
{
    const struct node_flows *flows = inquiry->test.flows;
    const struct ppn_endpoint *at = &inquiry->test.at;
    bool own = address_is_named(&inquiry->profile, at);

    struct node_member other;
    for (uint32_t cursor = 0; !own && node_member_next(flows->pool, &cursor, &other);) {
        const struct path_candidate *path = node_mesh_proven_path(flows->mesh, &other.id);
        own = path != NULL && path->class < PATH_RELAY &&
              node_shared_trusted(flows->pool, &other.id) &&
              ppn_endpoint_equal(&path->observed, at);
    }
    return own;
}

/* Only the mesh port confirms an address. Any web server would pass the test of TCP port 443, and the
 * relay's ports answer even if the given port is wrong. */
static void on_new_tested(void *context)
{
    struct inquiry *inquiry = context;
    struct ppn_failure failure;
    bool confirmed =
        inquiry->self ? is_own_address(inquiry) : address_has(inquiry->test.open, ADDRESS_MESH);

    if (confirmed || inquiry->force) {
        store(inquiry);
    } else if (++inquiry->tried < inquiry->found_count) {
        test_at(inquiry, &inquiry->found[inquiry->tried]);
    } else if (inquiry->self) {
        (void)!ppn_fail(&failure, PPN_ERROR_UNREACHABLE,
                        "%s cannot confirm that %.60s is its own address, so nothing was changed. "
                        "Set it from a machine at another site, or check it and force the change",
                        inquiry->name, inquiry->host.host);
        finish(inquiry, &failure);
    } else {
        (void)!ppn_fail(&failure, PPN_ERROR_UNREACHABLE,
                        "%s does not answer at %.60s, so nothing was changed. Check the address, "
                        "and that its firewall allows UDP port %u, or force the change",
                        inquiry->name, inquiry->host.host, inquiry->host.port);
        finish(inquiry, &failure);
    }
}

static void on_resolved(void *context, enum ppn_error error, const struct ppn_endpoint *endpoints,
                        uint32_t count)
{
    struct inquiry *inquiry = context;
    inquiry->resolving = false;
    if (inquiry->request == NULL) {
        free(inquiry);
        return;
    }

    for (uint32_t i = 0; error == PPN_OK && i < count; i++) {
        if (node_mesh_dialable(inquiry->test.flows->mesh, &endpoints[i]))
            inquiry->found[inquiry->found_count++] = endpoints[i];
    }
    if (inquiry->found_count > 0) {
        test_at(inquiry, &inquiry->found[0]);
        return;
    }

    struct ppn_failure failure;
    (void)!ppn_fail(&failure, PPN_ERROR_INVALID, "%.80s %s; enter the machine's public IP address",
                    inquiry->host.host,
                    error == PPN_OK ? "cannot be reached by other machines" : "cannot be resolved");
    finish(inquiry, &failure);
}

static void reset(const struct node_call *call)
{
    char name[ADDRESS_SETTING_TEXT];
    struct node_member member;
    if (!node_serve_member(call->flows, call->request, &call->who, &member))
        return;

    address_setting_name(&member.id, name);
    node_serve_set_shared(call->flows->shared, call->request, name, NULL, NODE_SHARED_ALL);
}

static void set(const struct node_call *call)
{
    const struct change *change = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure;
    struct node_host host;
    if (change->address[0] == '\0' && !change->local) {
        reset(call);
        return;
    }
    if (input_address(change->address, host.host, &host.port, &failure) != PPN_OK ||
        input_address_plausible(host.host, &failure) != PPN_OK) {
        api_reply_error(call->request, PPN_ERROR_INVALID, "%s", failure.text);
        return;
    }

    struct inquiry *inquiry = begin(call, on_new_tested);
    if (inquiry == NULL)
        return;
    if (host.port == 0)
        host.port = inquiry->profile.candidate_count > 0
                        ? inquiry->profile.candidates[0].endpoint.port
                        : PPN_PORT_PUBLIC;
    inquiry->host = host;

    /* A machine that may not change the shared settings can still use a new address of another
     * machine locally. For its own address it skips the test, because the change will be refused
     * anyway. */
    bool trusted = node_shared_trusted(pool, &pool->identity.id);
    inquiry->shares = !change->local && (inquiry->self || trusted);
    inquiry->force = change->force || (inquiry->self && !trusted);

    inquiry->resolving = true;
    enum ppn_error error = os_resolve(pool->worker, host.host, host.port, on_resolved, inquiry);
    if (error != PPN_OK) {
        (void)!ppn_fail(&failure, error, "%s is too busy; try again", pool->name);
        finish(inquiry, &failure);
    }
}

static const struct api_field change_fields[] = {
    {API_TEXT(struct change, address, "address"), .required = true},
    {API_BOOL(struct change, force, "force")},
    {API_BOOL(struct change, local, "local")},
    API_FIELDS_END};

const struct node_action node_action_set_address = {.no_vm = true,
                                                    .star = NODE_STAR_NODE,
                                                    .arguments_size = sizeof(struct change),
                                                    .fields = change_fields,
                                                    .run = set};
