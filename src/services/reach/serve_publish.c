// SPDX-License-Identifier: ISC
#include "services/reach/serve_publish.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api_json.h"
#include "api/api_request.h"
#include "lib/model/endpoint.h"
#include "lib/base/json.h"
#include "lib/input/text.h"
#include "node/pool/flows.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "services/reach/internal_domain.h"
#include "services/replica/reply.h"
#include "node/reach/answering.h"
#include "node/reach/domain_lookups.h"
#include "node/reach/publish.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "node/vms/publication.h"
#include "lib/os/os_clock.h"
#include "vm/core/vm_publish.h"
#include "vm/host/vm_host.h"

/* What a request says about a domain. */
enum scope { SCOPE_UNCHANGED, SCOPE_INTERNAL, SCOPE_PUBLIC };

/* A port that is being published. The answering node is asked first, then the VM's node. For an
 * internal domain, port 443 is published in the office between these two steps. */
struct publishing {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_vm vm;
    struct ppn_publication publication;
    struct node_publish_ask ask;
    bool is_signed;
    enum scope scope;
    bool needs_office_port;
    uint8_t office_address[16];       /* of that port, which the lists may not have yet */
    struct ppn_publication postponed; /* the domain, while its office port is being published */
    struct node_directory_wait wait; /* for the current ports of the VM */
};

/* ---- views ---- */

static void add_address(struct api_port_view *view, const uint8_t address[static 16])
{
    for (uint32_t i = 0; i < view->address_count; i++) {
        if (memcmp(view->addresses[i], address, 16) == 0)
            return;
    }
    if (view->address_count < PPN_ENDPOINTS_MAX)
        memcpy(view->addresses[view->address_count++], address, 16);
}

/* Public addresses come first. A domain shows only public addresses if there are any, because they
 * go into the public DNS. */
static void add_addresses(const struct node_pool *pool, const struct ppn_node_id *id,
                          struct api_port_view *view)
{
    struct ppn_profile profile;
    if (!node_profile_by_id(pool, id, &profile))
        return;
    for (uint32_t near = 0; near < 2; near++) {
        if (near == 1 && view->domain[0] != '\0' && view->address_count > 0)
            return;
        for (uint32_t i = 0; i < profile.candidate_count; i++) {
            if ((profile.candidates[i].kind == PPN_ENDPOINT_LAN) == (near == 1))
                add_address(view, profile.candidates[i].endpoint.address);
        }
    }
}

struct rival {
    const struct node_pool *pool;
    const struct ppn_publication *publication;
    const struct ppn_node_id *answering;
    bool found;
};

/* Two VMs can get the same port during a network partition. The newer publication wins, as in
 * node/reach/publish.c. */
static void look_for_rival(void *context, const struct ppn_publication *other,
                           const struct ppn_node_id *host)
{
    struct rival *rival = context;
    (void)host;
    if (ppn_publication_contradicts(other, rival->publication) &&
        ppn_publication_older(rival->publication, other) &&
        node_publication_counts(rival->pool, other, rival->answering))
        rival->found = true;
}

static void view_forwarding(const struct node_flows *flows,
                            const struct ppn_publication *publication,
                            const struct ppn_node_id *host, struct node_member *answering,
                            struct node_vm *vm, struct api_port_view *view)
{
    static char advised[PPN_FAILURE_TEXT_MAX]; /* a view is written before the next one is made */
    const struct node_pool *pool = flows->pool;
    *view = (struct api_port_view){.vm_id = publication->vm,
                                   .port = publication->port,
                                   .vm_port = publication->vm_port,
                                   .domain = publication->domain,
                                   .udp = publication->udp,
                                   .signer = publication->signer};
    bool known = node_vm_by_id(flows->directory, &publication->vm, vm) == PPN_OK;
    view->vm = known ? vm->info.config.name : "";
    view->lan_only = ppn_node_id_is_zero(&publication->node);
    if (view->lan_only)
        add_address(view, publication->address);
    if (!node_publication_answering(pool, publication, host, answering)) {
        if (node_publication_withheld(pool, publication, host, answering)) {
            view->withheld_by = answering->name;
            view->problem = advised;
            view->problem_advice = PPN_NEXT(ACCEPT_ROUTER, answering->name);
            ppn_advise(advised, sizeof(advised), &view->problem_advice,
                       "the pool does not know the router of its machine. If that is yours: {next}");
            return;
        }
        view->problem = view->lan_only
                            ? "none of your machines on that network may serve it: publish it again"
                            : "the machine that served or published it no longer has the "
                              "permission: unpublish it, then publish it again";
        return;
    }
    view->node = answering->name;
    if (!view->lan_only)
        add_addresses(pool, &answering->id, view);
    if (!ppn_publication_is_internal(publication) &&
        !ppn_node_id_equal(&answering->id, &pool->identity.id) &&
        !node_member_alive(pool, &answering->id))
        view->problem = "the machine that serves it cannot be reached";
    else if (node_publish_is_taken(flows->publish, publication))
        view->problem = "another device has this address: change that device's address, or "
                        "unpublish all ports of the VM, then publish them again";
    else if (known && vm->info.status.state != PPN_VM_RUNNING)
        view->problem = advised;
    struct rival rival = {pool, publication, &answering->id, false};
    node_publication_each(flows->directory, look_for_rival, &rival);
    if (rival.found)
        view->problem = "something else was published there later: unpublish one of the two";
    if (view->problem == advised) {
        view->problem_advice = PPN_NEXT(LIST_VMS);
        ppn_advise(advised, sizeof(advised), &view->problem_advice,
                   "the VM is not running: see {next}");
    }
}

static void view_port(const struct node_flows *flows, const struct ppn_publication *publication,
                      const struct ppn_node_id *host, struct node_member *answering,
                      struct node_vm *vm, struct api_port_view *view)
{
    view_forwarding(flows, publication, host, answering, vm, view);
    if (ppn_publication_is_internal(publication))
        internal_domain_view(flows, publication, view->vm[0] != '\0' ? vm : NULL,
                             view->node != NULL ? &answering->id : NULL, view);
}

struct listing {
    const struct node_flows *flows;
    node_port_fn *fn;
    void *context;
};

static void list_port(void *context, const struct ppn_publication *publication,
                      const struct ppn_node_id *host)
{
    const struct listing *listing = context;
    struct api_port_view view;
    struct node_member member;
    struct node_vm vm;
    view_port(listing->flows, publication, host, &member, &vm, &view);
    listing->fn(listing->context, &view);
}

void node_port_each(const struct node_flows *flows, node_port_fn *fn, void *context)
{
    node_publication_each(flows->directory, list_port, &(struct listing){flows, fn, context});
}

static void add_port(void *context, const struct api_port_view *view)
{
    api_list_add_port(context, view);
}

static void serve_ports(const struct node_call *call)
{
    node_domain_lookups_hurry(node_publish_lookups(call->flows->publish));
    api_list_begin(call->request, API_LIST_PORTS);
    node_port_each(call->flows, add_port, call->request);
    api_list_end(call->request);
}

const struct node_action node_action_ports = {.no_vm = true, .run = serve_ports};

/* ---- requests ---- */

/* A port of a VM at which a machine answers, or a domain. */
struct asked {
    char domain[PPN_DOMAIN_MAX + 1]; /* "": a port */
    uint16_t port, vm_port;
    bool udp;
    enum scope scope;
    bool replace; /* the port may already lead to another port of the VM */
    /* The answering node; "": a machine in the LAN of the VM's node, or for a domain the only
     * machine with a public address. */
    char node[PPN_NAME_MAX + 1];
};

#define DOMAIN_RULE                                                                                \
    "like shop.example.com, with only a-z, 0-9 and '-'; write other names in the form xn--..."

static const char *const protocols[] = {"tcp", "udp"};

/* Domains are not case-sensitive. */
static void read_domain(struct api_fields *fields, void *arguments)
{
    struct asked *asked = arguments;
    if (asked->domain[0] == '\0')
        return;
    for (char *c = asked->domain; *c != '\0'; c++)
        *c = input_lower((uint8_t)*c);
    asked->port = asked->vm_port = PPN_PORT_HTTPS;
    if (!ppn_domain_valid(asked->domain))
        api_fields_fail(fields, "a domain is " DOMAIN_RULE);
}

static const struct api_field publish_fields[] = {
    {API_CHECKED(struct asked, domain, "domain", NULL, DOMAIN_RULE)},
    {API_POSITIVE(struct asked, port, "port", UINT16_MAX)},
    {API_POSITIVE(struct asked, vm_port, "vm_port", UINT16_MAX)},
    {API_NAME(struct asked, node, "node")},
    {API_BOOL(struct asked, replace, "replace")},
    API_FIELDS_END};

static void read_publish(struct api_fields *fields, void *arguments)
{
    enum { PROTOCOL_MAX = 7 };
    struct asked *asked = arguments;
    json_auto_t *protocol = api_field_take(fields, "protocol");
    const char *word = protocol != NULL ? json_string_value(protocol) : "tcp";
    bool is_port = asked->port != 0;
    if (is_port == (asked->domain[0] != '\0'))
        api_fields_fail(fields, "give one of \"port\" and \"domain\"");
    asked->udp = is_port && word != NULL && strcmp(word, "udp") == 0;
    /* Beside a domain, any short word is accepted and means nothing. */
    if (word == NULL ||
        (is_port ? !asked->udp && strcmp(word, "tcp") != 0 : strlen(word) > PROTOCOL_MAX))
        api_fields_fail(fields, "the protocol must be tcp or udp");
    if (api_fields_has(fields, "internal")) {
        bool internal = false;
        api_field_bool(fields, "internal", &internal);
        asked->scope = internal ? SCOPE_INTERNAL : SCOPE_PUBLIC;
        if (is_port)
            api_fields_fail(fields, "only a domain can have \"internal\"");
    }
    if (asked->vm_port == 0)
        asked->vm_port = asked->port;
    read_domain(fields, asked);
}

static const struct api_field unpublish_parameters[] = {
    {API_NUMBER(struct asked, port, "port", UINT16_MAX)},
    {API_FIELD(struct asked, udp, "protocol", WORD, .words = protocols, .max = 1,
               .rule = "tcp or udp")},
    {API_CHECKED(struct asked, domain, "domain", NULL, DOMAIN_RULE)},
    API_FIELDS_END};

/* ---- publishing ---- */

static void end_publishing(struct publishing *publishing)
{
    node_publish_forget(publishing->flows->publish, &publishing->ask);
    free(publishing);
}

static void on_gone(void *context, struct api_request *request)
{
    (void)request;
    end_publishing(context);
}

static void sign_and_store(struct publishing *publishing)
{
    const struct node_pool *pool = publishing->flows->pool;
    publishing->publication.signed_unix_ms = (uint64_t)os_clock_wall().unix_ms;
    node_publication_sign(&pool->network, &pool->identity.id, pool->identity.secret_key,
                          &publishing->publication);
    publishing->is_signed = true;
    node_publish_ask(publishing->flows->publish, &publishing->vm.node, &publishing->publication,
                     &publishing->ask);
}

static void publish_office_port(struct publishing *publishing)
{
    struct ppn_publication *port = &publishing->publication;
    publishing->needs_office_port = false;
    publishing->postponed = *port;
    memset(port->domain, 0, sizeof(port->domain));
    port->node = (struct ppn_node_id){};
    port->port = port->vm_port = PPN_PORT_HTTPS;
    node_publish_ask(publishing->flows->publish, &publishing->vm.node, port, &publishing->ask);
}

static void publish_postponed(struct publishing *publishing)
{
    struct ppn_publication office_port = publishing->publication;
    publishing->publication = publishing->postponed;
    publishing->postponed = (struct ppn_publication){};
    memcpy(publishing->office_address, office_port.address, sizeof(office_port.address));
    sign_and_store(publishing);
}

static void on_answer(void *context, const struct ppn_publication *answer,
                      const struct ppn_failure *failure)
{
    struct publishing *publishing = context;
    const struct node_flows *flows = publishing->flows;
    struct api_request *request = publishing->request;
    struct node_member member;
    struct node_vm vm;
    struct api_port_view view;
    if (failure != NULL) {
        struct ppn_failure why = *failure;
        end_publishing(publishing);
        api_reply_failure(request, &why);
        return;
    }
    if (publishing->needs_office_port) {
        publish_office_port(publishing);
        return;
    }
    if (publishing->is_signed && publishing->postponed.domain[0] != '\0') {
        publish_postponed(publishing);
        return;
    }
    if (publishing->is_signed) {
        view_port(flows, &publishing->publication, &publishing->vm.node, &member, &vm, &view);
        if (!ppn_address_is_zero(publishing->office_address))
            memcpy(view.internal.office_address, publishing->office_address, 16);
        json_t *port = json_pack("{so}", "port", api_json_port(&view));
        vm = publishing->vm;
        end_publishing(publishing);
        node_serve_replicated(flows, request, &vm, port);
        return;
    }
    /* Take the address only for a LAN publication. A named machine must not choose an address at
     * which other machines would answer. */
    if (ppn_node_id_is_zero(&publishing->publication.node)) {
        memcpy(publishing->publication.address, answer->address, sizeof(answer->address));
        publishing->publication.address_bits = answer->address_bits;
    }
    sign_and_store(publishing);
}

/* The only member with a public address. */
static bool find_public(const struct node_pool *pool, struct node_member *found,
                        struct ppn_failure *failure)
{
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    while (node_member_next(pool, &cursor, &member)) {
        struct ppn_profile profile;
        bool is_public = false;
        if (!node_profile_by_id(pool, &member.id, &profile))
            continue;
        for (uint32_t i = 0; i < profile.candidate_count; i++)
            is_public |= profile.candidates[i].kind == PPN_ENDPOINT_PUBLIC;
        if (is_public && count++ == 0)
            *found = member;
    }
    if (count == 1)
        return true;
    (void)ppn_fail(failure, PPN_ERROR_INVALID,
                   count > 1 ? "several machines have a public address; choose one: --on NODE"
                             : "no machine has a public address in its settings (advertise); name "
                               "one that is reachable from the internet: --on NODE");
    return false;
}

/* A domain stays on its machine when it is or becomes internal, or stops being so. */
static bool find_current(const struct node_flows *flows, const struct asked *asked,
                         const struct ppn_publication *publication, struct node_member *found)
{
    struct internal_domain_facts facts = internal_domain_facts(flows, publication);
    return (facts.is_internal || asked->scope != SCOPE_UNCHANGED) &&
           !ppn_node_id_is_zero(&facts.node) && node_member_now(flows->pool, &facts.node, found);
}

/* Sets the port or the domain, and the node that answers. False: the request got an error. */
static bool describe_asked(const struct node_call *call, const struct asked *asked,
                           const struct ppn_request_id *vm, struct ppn_publication *publication)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member member = {.name = NULL};
    struct ppn_failure failure = {0};
    if (asked->node[0] != '\0' && !node_member_by_name(pool, asked->node, &member)) {
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                       "no node %s; see {next}", asked->node);
        return false;
    }

    *publication = (struct ppn_publication){
        .vm = *vm, .port = asked->port, .vm_port = asked->vm_port, .udp = asked->udp};
    memcpy(publication->domain, asked->domain, sizeof(asked->domain));
    if (asked->domain[0] != '\0' && member.name == NULL &&
        !find_current(call->flows, asked, publication, &member) &&
        !find_public(pool, &member, &failure)) {
        api_reply_failure(call->request, &failure);
        return false;
    }
    publication->node = member.id;
    return true;
}

/* Makes a domain internal if the request says so, or if it says nothing and the VM's domains are
 * internal. `vm` is NULL for a VM that does not exist yet. False: the request got an error. */
static bool apply_scope(const struct node_flows *flows, struct api_request *request,
                        enum scope scope, const struct node_vm *vm,
                        struct ppn_publication *publication)
{
    struct ppn_failure failure = {};
    struct internal_domain_facts facts = internal_domain_facts(flows, publication);
    bool was_internal = facts.has_internal || (vm != NULL && ppn_node_id_is_zero(&facts.node) &&
                                               vm->info.status.report.https.internal);
    if (publication->domain[0] == '\0' || scope == SCOPE_PUBLIC ||
        (scope == SCOPE_UNCHANGED && !was_internal))
        return true;

    ppn_publication_set_internal(publication);
    if (internal_domain_check(flows->pool, publication, vm != NULL ? &vm->node : NULL, &failure) ==
        PPN_OK)
        return true;
    api_reply_failure(request, &failure);
    return false;
}

static void ask_answering_node(struct publishing *publishing)
{
    const struct ppn_node_id *node = &publishing->publication.node;
    api_request_watch(publishing->request,
                      &(struct api_watch){.context = publishing, .gone = on_gone});
    node_publish_ask(publishing->flows->publish,
                     ppn_node_id_is_zero(node) ? &publishing->vm.node : node,
                     &publishing->publication, &publishing->ask);
}

struct displaced {
    const struct ppn_publication *wanted;
    uint16_t vm_port; /* where the port leads now; 0 if nothing would be displaced */
};

static void look_for_displaced(void *context, const struct ppn_publication *known,
                               const struct ppn_node_id *host)
{
    struct displaced *displaced = context;
    (void)host;
    if (ppn_request_id_equal(&known->vm, &displaced->wanted->vm) &&
        vm_publication_replaces(known, displaced->wanted) &&
        known->vm_port != displaced->wanted->vm_port)
        displaced->vm_port = known->vm_port;
}

/* False: the request got an error. */
static bool publish_domain(struct publishing *publishing)
{
    struct ppn_publication *domain = &publishing->publication;
    if (!apply_scope(publishing->flows, publishing->request, publishing->scope, &publishing->vm,
                     domain))
        return false;
    publishing->needs_office_port = ppn_publication_is_internal(domain) &&
                                    !publishing->vm.info.config.demand.lan &&
                                    !internal_domain_facts(publishing->flows, domain).has_office_port;
    publishing->ask.makes_public = publishing->scope == SCOPE_PUBLIC;
    ask_answering_node(publishing);
    return true;
}

/* Repeating a publication is allowed, but changing where the port leads unpublishes a service. */
static void publish_unless_displacing(void *context)
{
    struct publishing *publishing = context;
    const struct ppn_publication *wanted = &publishing->publication;
    struct displaced displaced = {.wanted = wanted};
    if (publishing->request != NULL && publishing->flows->pool->stopping) {
        api_reply_error(publishing->request, PPN_ERROR_CLOSED, "ppn-node is stopping");
    } else if (publishing->request != NULL && wanted->domain[0] != '\0') {
        if (publish_domain(publishing))
            return;
    } else if (publishing->request != NULL) {
        node_publication_each(publishing->flows->directory, look_for_displaced, &displaced);
        if (displaced.vm_port == 0) {
            ask_answering_node(publishing);
            return;
        }
        api_reply_with(publishing->request, PPN_ERROR_CONFLICT, PPN_CAUSE(PORT_PUBLISHED),
                       "%sport %u already leads to port %u of %s; choose another port, or replace "
                       "that one",
                       wanted->udp ? "UDP " : "", wanted->port, displaced.vm_port,
                       publishing->vm.info.config.name);
    }
    free(publishing);
}

static void on_gone_while_listing(void *context, struct api_request *request)
{
    (void)request;
    ((struct publishing *)context)->request = NULL;
}

/* The VM's node is asked for its list first, because the previous command may have changed it. */
static void check_displaced(struct publishing *publishing)
{
    const struct node_flows *flows = publishing->flows;
    const struct ppn_node_id *host = &publishing->vm.node;
    publishing->wait =
        (struct node_directory_wait){.context = publishing, .done = publish_unless_displacing};
    api_request_watch(publishing->request,
                      &(struct api_watch){.context = publishing, .gone = on_gone_while_listing});
    if (ppn_node_id_equal(host, &flows->pool->identity.id) ||
        !node_member_alive(flows->pool, host) ||
        node_directory_ask(flows->directory, host, &publishing->wait) != PPN_OK)
        publish_unless_displacing(publishing);
}

static void serve_vm_publish(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    const struct asked *arguments = call->arguments;
    struct ppn_publication asked;
    const struct node_vm vm = call->vm;
    if (ppn_address_is_zero(vm.info.status.address.ipv6)) {
        api_reply_error(request, PPN_ERROR_CONFLICT, "VM %s has no network", vm.info.config.name);
        return;
    }
    if (!describe_asked(call, arguments, &vm.info.id, &asked))
        return;
    struct publishing *publishing = node_call_allocate(call, sizeof(*publishing));
    if (publishing == NULL)
        return;
    *publishing =
        (struct publishing){.flows = flows, .request = request, .vm = vm, .publication = asked};
    struct ppn_publication *publication = &publishing->publication;
    publishing->scope = arguments->scope;
    memcpy(publication->ipv4, vm.info.status.address.ipv4, sizeof(publication->ipv4));
    memcpy(publication->ipv6, vm.info.status.address.ipv6, sizeof(publication->ipv6));
    publishing->ask.context = publishing;
    publishing->ask.done = on_answer;
    if (arguments->replace && asked.domain[0] == '\0')
        ask_answering_node(publishing);
    else
        check_displaced(publishing);
}

const struct node_action node_action_vm_publish = {
    .while_held = true, .no_forward = true, .arguments_size = sizeof(struct asked),
    .fields = publish_fields, .read = read_publish, .run = serve_vm_publish};

/* ---- previews ---- */

/* POST /v1/ports/preview asks the first, unsigned question of a publication, which no release
 * stores. The VM need not exist yet. */
struct preview {
    struct asked asked;
    char vm[PPN_UUID_TEXT]; /* "": a new VM */
    char vm_node[PPN_NAME_MAX + 1];
    struct ppn_request_id id;
};

static const struct api_field preview_fields[] = {{API_TEXT(struct preview, vm, "vm_id")},
                                                  {API_NAME(struct preview, vm_node, "vm_node")},
                                                  API_FIELDS_END};

static void read_preview(struct api_fields *fields, void *arguments)
{
    struct preview *preview = arguments;
    json_auto_t *closing = api_field_take(fields, "closing");

    api_fields_read(fields, publish_fields, &preview->asked);
    read_publish(fields, &preview->asked);
    if (closing != NULL && !json_is_array(closing))
        api_fields_fail(fields, "field \"closing\" must be a list of items of GET /v1/ports");
    if (preview->vm[0] != '\0' && ppn_request_id_parse(preview->vm, &preview->id) != PPN_OK)
        api_fields_fail(fields, "field \"vm_id\" must be the ID of a VM");
}

/* Like unpublishing, an item of "closing" covers its port on all nodes. */
static bool is_closing(void *list, const struct ppn_publication *publication)
{
    char vm[PPN_UUID_TEXT];
    ppn_request_id_text(&publication->vm, vm);

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *port = json_array_get(list, i);
        if (strcmp(ppn_json_text(port, "vm_id"), vm) == 0 &&
            strcmp(ppn_json_text(port, "domain"), publication->domain) == 0 &&
            strcmp(ppn_json_text(port, "protocol"), protocols[publication->udp]) == 0 &&
            ppn_json_count(port, "port") == publication->port)
            return true;
    }
    return false;
}

static void answer_preview(const struct node_pool *pool, struct api_request *request,
                           const struct ppn_node_id *node)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = ppn_node_id_is_zero(node) ? "" : node_member_name(pool, node, scratch);

    api_reply_json(request, json_pack("{s:s}", "node", name));
}

static void on_previewed(void *context, const struct ppn_publication *answer,
                         const struct ppn_failure *failure)
{
    struct publishing *publishing = context;
    const struct node_pool *pool = publishing->flows->pool;
    struct api_request *request = publishing->request;
    struct ppn_node_id node = publishing->publication.node;
    if (failure != NULL) {
        on_answer(context, answer, failure);
        return;
    }

    end_publishing(publishing);
    answer_preview(pool, request, &node);
}

static void ask_for_preview(const struct node_call *call, const struct ppn_node_id *to,
                            const struct ppn_publication *publication)
{
    struct publishing *publishing = node_call_allocate(call, sizeof(*publishing));
    uint8_t range4[16], range4_bits;
    if (publishing == NULL)
        return;

    *publishing = (struct publishing){.flows = call->flows,
                                      .request = call->request,
                                      .publication = *publication,
                                      .ask = {.context = publishing, .done = on_previewed}};
    /* The question must lead to an address of the guests, but not to a particular one. */
    node_guest_ranges(call->flows->pool, range4, &range4_bits, publishing->publication.ipv6);

    api_request_watch(call->request, &(struct api_watch){.context = publishing, .gone = on_gone});
    node_publish_ask(call->flows->publish, to, &publishing->publication, &publishing->ask);
}

static void serve_port_preview(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct preview *preview = call->arguments;
    json_t *closing = json_object_get(call->body, "closing");
    struct ppn_publication publication;
    struct ppn_failure failure;
    struct node_member host;
    struct node_vm vm;
    bool exists = node_vm_by_id(flows->directory, &preview->id, &vm) == PPN_OK;
    if (!describe_asked(call, &preview->asked, &preview->id, &publication) ||
        !apply_scope(flows, call->request, preview->asked.scope, exists ? &vm : NULL, &publication))
        return;

    if (ppn_node_id_is_zero(&publication.node)) {
        if (node_member_by_name(flows->pool, preview->vm_node, &host))
            ask_for_preview(call, &host.id, &publication);
        else
            api_reply_error(call->request, PPN_ERROR_INVALID,
                            "a port on the LAN needs \"vm_node\", the name of the VM's node");
        return;
    }

    /* A port that is about to be closed works today, and its node would only call it taken. */
    if (node_publish_check_listed(flows->publish, &publication, is_closing, closing, &failure) !=
        PPN_OK)
        api_reply_failure(call->request, &failure);
    else if (node_publish_check_listed(flows->publish, &publication, NULL, NULL, &failure) != PPN_OK)
        answer_preview(flows->pool, call->request, &publication.node);
    else
        ask_for_preview(call, &publication.node, &publication);
}

const struct node_action node_action_port_preview = {
    .no_vm = true, .arguments_size = sizeof(struct preview), .fields = preview_fields,
    .read = read_preview, .run = serve_port_preview};

/* ---- unpublishing ---- */

/* Removes the publications with this `port` and `udp` on any node. */
static void serve_vm_unpublish(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct asked *asked = call->arguments;
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_publication publication = {.vm = info->id, .port = asked->port, .udp = asked->udp};
    memcpy(publication.domain, asked->domain, sizeof(asked->domain));
    enum ppn_error error = vm_host_unpublish(node_own_vms_host(flows->own_vms), &publication);
    if (error == PPN_ERROR_NOT_FOUND && asked->domain[0] != '\0')
        api_reply_with(call->request, error, PPN_NEXT(LIST_PUBLISHED),
                       "%s is not published for %s; see {next}", asked->domain, info->config.name);
    else if (error == PPN_ERROR_NOT_FOUND)
        api_reply_with(call->request, error, PPN_NEXT(LIST_PUBLISHED),
                       "%s port %u is not published for %s; see {next}", asked->udp ? "UDP" : "TCP",
                       asked->port, info->config.name);
    else
        node_serve_outcome(flows, call->request, &call->vm, error, "closed");
}

const struct node_action node_action_vm_unpublish = {
    .while_held = true, .arguments_size = sizeof(struct asked), .parameters = unpublish_parameters,
    .read = read_domain, .run = serve_vm_unpublish};
