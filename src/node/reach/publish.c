// SPDX-License-Identifier: ISC
#include "node/reach/publish.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/pool/pool.h"
#include "node/reach/answering.h"
#include "node/reach/domain_lookups.h"
#include "node/reach/domains.h"
#include "node/reach/lan_address.h"
#include "node/reach/transit.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "node/vms/publication.h"
#include "node/vms/vm_owner.h"
#include "lib/os/os_port.h"

enum { ANSWER_PATIENCE_S = 20, WRITE_PATIENCE_S = 10, WRITE_POLL_MS = 10, JUDGINGS_MAX = 32 };

/* A question that is being answered, of this node itself (ask) or of a member (exchange). */
struct judging {
    struct node_publish *publish;
    struct judging *next;
    struct ppn_publication publication;
    bool makes_public;
    struct node_publish_ask *ask;
    struct node_exchange exchange;
    struct ppn_instant until;
    struct os_timer timer;
    struct node_lan_search search;
};

struct node_publish {
    struct node_publish_config config;
    struct os_closure update;
    struct judging *judgings;
    struct vm_published answered[VM_PUBLISHED_MAX];
    /* Parallel to `answered`; a domain has two. */
    struct ppn_publication publications[VM_PUBLISHED_MAX];
    uint32_t count;
    struct node_domain domains[VM_PUBLISHED_MAX];
    struct node_domain_lookups *lookups;
    struct node_lan_addresses lans;
    struct node_transit transit;
    struct os_timer transit_ends;
};

/* ---- ports that this node answers ---- */

static const char *own_use(const struct node_pool *pool, const struct ppn_publication *publication)
{
    const struct node_options *options = &pool->options;
    uint16_t port = publication->port;
    bool relays = (node_rights(pool) & PPN_RIGHT_RELAY) != 0;
    if (port == options->listen.port)
        return "PPN itself (the mesh, and machines that join)";
    if (port == PPN_PORT_PEER || port == PPN_PORT_PROBE_REQUEST)
        return "PPN itself (connections between its members)";
    if (relays && !publication->udp && port == options->relay_tcp_port)
        return "PPN itself (the relay, for machines whose network allows only web traffic)";
    if (relays && publication->udp && port >= options->relay_port &&
        port <= options->relay_port_last)
        return "PPN itself (the relay)";
    return NULL;
}

static bool answers_here(const struct vm_published *published)
{
    return ppn_address_is_zero(published->from.ipv6);
}

/* Whether the two publications conflict on this node. It ignores their node ids, because one may
 * name an earlier identity of this node. */
static bool excludes(const struct node_publish *publish, uint32_t i,
                     const struct ppn_publication *publication)
{
    struct ppn_publication other = publish->publications[i];
    other.node = publication->node;
    return answers_here(&publish->answered[i]) &&
           (ppn_publication_same_place(&other, publication) ||
            ppn_publication_contradicts(&other, publication));
}

/* The newest signature wins on every node, so a machine cannot take a port by listing an old
 * publication. False: another publication keeps the port. True: the conflicting ones were
 * removed. */
static bool take_place(struct node_publish *publish, const struct ppn_publication *publication)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < publish->count; i++) {
        if (excludes(publish, i, publication) &&
            !ppn_publication_older(&publish->publications[i], publication))
            return false;
    }
    for (uint32_t i = 0; i < publish->count; i++) {
        if (excludes(publish, i, publication))
            continue;
        publish->answered[kept] = publish->answered[i];
        publish->publications[kept++] = publish->publications[i];
    }
    publish->count = kept;
    return true;
}

/* Checks the port again, because the signer may not have asked this machine. */
static bool can_answer(struct node_publish *publish, const struct ppn_publication *publication)
{
    struct node_lan lan = node_publication_lan(publication);
    if (!ppn_address_is_zero(lan.address))
        return node_lan_want(&publish->lans, &lan);
    return publication->domain[0] != '\0' || own_use(publish->config.pool, publication) == NULL;
}

/* Uses only addresses that the VM still owns. A lost address leads to a VM of another machine. */
static void set_guest(const struct node_pool *pool, const struct ppn_publication *publication,
                      const struct ppn_node_id *host, struct vm_published *published)
{
    struct node_member member;
    struct ppn_vm_info vm = {.id = publication->vm};
    memcpy(vm.status.address.ipv4, publication->ipv4, sizeof(vm.status.address.ipv4));
    memcpy(vm.status.address.ipv6, publication->ipv6, sizeof(vm.status.address.ipv6));
    if (node_member_by_id(pool, host, &member))
        node_vm_own_addresses(pool, &member, &vm);
    memcpy(published->ipv4, vm.status.address.ipv4, sizeof(published->ipv4));
    memcpy(published->ipv6, vm.status.address.ipv6, sizeof(published->ipv6));
}

static void put(struct node_publish *publish, const struct ppn_publication *publication,
                const struct vm_published *published)
{
    if (publish->count == VM_PUBLISHED_MAX)
        return;
    publish->publications[publish->count] = *publication;
    publish->answered[publish->count++] = *published;
}

struct exposure {
    const struct ppn_publication *publication;
    bool found;
};

static void look_for_exposed(void *context, const struct ppn_publication *internal,
                             const struct ppn_node_id *)
{
    struct exposure *exposure = context;
    exposure->found |= ppn_publication_exposes(exposure->publication, internal) &&
                       node_publication_same_guest(exposure->publication, internal);
}

/* An internal domain wins over a later publication, because the VM's machine may have stored that
 * one without knowing the rule. */
static bool is_exposing(const struct node_publish *publish,
                        const struct ppn_publication *publication)
{
    struct exposure exposure = {.publication = publication};
    if (publication->vm_port == PPN_PORT_HTTPS)
        node_publication_each(publish->config.directory, look_for_exposed, &exposure);
    return exposure.found;
}

static bool add(void *context, const struct ppn_publication *publication,
                const struct ppn_node_id *host)
{
    struct node_publish *publish = context;
    const struct node_pool *pool = publish->config.pool;
    const struct ppn_node_id *self = &pool->identity.id;
    struct node_member answering;
    struct vm_published published = {.port = publication->port,
                                     .vm_port = publication->vm_port,
                                     .udp = publication->udp,
                                     .proxied = publication->domain[0] != '\0',
                                     .address_bits = publication->address_bits};
    memcpy(published.address, publication->address, sizeof(published.address));
    set_guest(pool, publication, host, &published);
    /* Without an address it is a copy that is arriving or has left, and must not take the port. */
    if ((ppn_address_is_zero(published.ipv4) && ppn_address_is_zero(published.ipv6)) ||
        !node_publication_answering(pool, publication, host, &answering) ||
        is_exposing(publish, publication))
        return false;
    if (ppn_node_id_equal(&answering.id, self)) {
        if (!can_answer(publish, publication) || !take_place(publish, publication))
            return false;
    } else if (ppn_address_is_zero(publication->address) && ppn_node_id_equal(host, self) &&
               !ppn_address_is_zero(answering.guests6)) {
        memcpy(published.from.ipv4, answering.guests4, sizeof(published.from.ipv4));
        memcpy(published.from.ipv6, answering.guests6, sizeof(published.from.ipv6));
    } else {
        return false;
    }
    put(publish, publication, &published);
    if (published.proxied && !ppn_publication_is_internal(publication)) {
        published.port = published.vm_port = PPN_PORT_HTTP;
        put(publish, publication, &published);
    }
    return true;
}

/* Connects by IPv6 only if one of the two machines has no IPv4 block. */
static void serve_domains(struct node_publish *publish)
{
    const struct node_pool *pool = publish->config.pool;
    struct node_member self;
    uint32_t count = 0;
    bool ipv4 =
        node_member_by_id(pool, &pool->identity.id, &self) && !ppn_address_is_zero(self.guests4);
    for (uint32_t i = 0; i < publish->count; i++) {
        const struct vm_published *vm = &publish->answered[i];
        const uint8_t *address = ipv4 && !ppn_address_is_zero(vm->ipv4) ? vm->ipv4 : vm->ipv6;
        if (!vm->proxied || vm->port != publish->publications[i].port || !answers_here(vm) ||
            ppn_address_is_zero(address))
            continue;
        struct node_domain *domain = &publish->domains[count++];
        memcpy(domain->name, publish->publications[i].domain, sizeof(domain->name));
        memcpy(domain->address, address, sizeof(domain->address));
        domain->internal = ppn_publication_is_internal(&publish->publications[i]);
    }
    node_domains_serve(publish->config.domains, publish->domains, count);
}

static void update(void *context)
{
    struct node_publish *publish = context;
    const struct node_publish_config *config = &publish->config;
    publish->count = 0;
    node_lan_begin(&publish->lans);
    if (config->pool->phase == NODE_MEMBER)
        os_timer_at(&publish->transit_ends, node_transit_each(&publish->transit, config->pool,
                                                              config->directory, add, publish));
    node_lan_end(&publish->lans);
    if (vm_host_answer(node_own_vms_host(config->own_vms), publish->answered, publish->count))
        ppn_log(PPN_LOG_ERROR, "publish",
                "text=\"out of memory: published ports were not updated\"");
    serve_domains(publish);
    node_domain_lookups_changed(publish->lookups);
}

void node_publish_changed(struct node_publish *publish)
{
    if (publish != NULL)
        os_defer(publish->config.pool->loop, &publish->update);
}

struct node_domain_lookups *node_publish_lookups(const struct node_publish *publish)
{
    return publish->lookups;
}

bool node_publish_is_taken(const struct node_publish *publish,
                           const struct ppn_publication *publication)
{
    return node_lan_is_taken(&publish->lans, publication->address);
}

/* ---- questions ---- */

static void finish(struct judging *judging, const struct ppn_failure *failure)
{
    struct node_publish_ask *ask = judging->ask;
    struct ppn_publication publication = judging->publication;
    struct judging **at = &judging->publish->judgings;
    while (*at != judging)
        at = &(*at)->next;
    *at = judging->next;
    os_timer_stop(&judging->timer);
    node_lan_search_stop(&judging->search);
    if (node_exchange_is_open(&judging->exchange)) {
        struct wire_peer_frame frame = {.kind = WIRE_PEER_PUBLISHED, .publication = publication};
        if (failure == NULL && node_exchange_send(&judging->exchange, &frame) != PPN_OK)
            ppn_log(PPN_LOG_DEBUG, "publish", "text=\"an answer was not sent\"");
        if (failure != NULL)
            judging->exchange.advice = ppn_advice_pack(failure->advice);
        node_exchange_close(&judging->exchange, failure != NULL,
                            failure != NULL ? failure->code : PPN_OK,
                            failure != NULL ? failure->text : "");
    }
    free(judging);
    if (ask != NULL)
        ask->done(ask->context, &publication, failure);
}

struct search {
    const struct node_publish *publish;
    const struct ppn_publication *wanted;
    node_publish_closes_fn *closes; /* may be NULL */
    void *context;
    struct ppn_publication taken;
    bool found;
};

static void look(void *context, const struct ppn_publication *publication,
                 const struct ppn_node_id *host)
{
    struct search *search = context;
    (void)host;
    if (ppn_publication_contradicts(publication, search->wanted) &&
        node_publication_counts(search->publish->config.pool, publication, &publication->node) &&
        (search->closes == NULL || !search->closes(search->context, publication))) {
        search->taken = *publication;
        search->found = true;
    }
}

static enum ppn_error taken(const struct node_pool *pool, const struct ppn_publication *publication,
                            const char *what, const char *who, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    return ppn_fail(failure, PPN_ERROR_EXISTS,
                    "%s port %u of %s is taken by %s%s; choose another one: OTHER:%u",
                    publication->udp ? "UDP" : "TCP", publication->port,
                    node_member_name(pool, &publication->node, scratch), what, who,
                    publication->vm_port);
}

/* For two publications of one VM, of which one would expose the other. */
static enum ppn_error refuse_exposure(const struct ppn_publication *known, const char *vm,
                                      struct ppn_failure *failure)
{
    char port[sizeof("65535")];
    (void)snprintf(port, sizeof(port), "%u", known->port);
    const char *what = known->domain[0] != '\0' ? known->domain : port;
    if (ppn_publication_is_internal(known))
        return ppn_fail_with(failure, PPN_ERROR_EXISTS, PPN_NEXT(UNPUBLISH, vm, what),
                             "this would expose the internal domain %s of %s; use another VM, or "
                             "first: {next}",
                             what, vm);
    return ppn_fail_with(failure, PPN_ERROR_EXISTS, PPN_NEXT(UNPUBLISH, vm, what),
                         "the web server of %s is public at %s%s, so it cannot have an internal "
                         "domain; first: {next}",
                         vm, what == port ? "port " : "", what);
}

static bool is_exposure(const struct ppn_publication *a, const struct ppn_publication *b)
{
    return ppn_publication_exposes(a, b) || ppn_publication_exposes(b, a);
}

/* EXISTS if another VM has the port; the failure names it. The asker's node is the most likely to
 * know that name. */
enum ppn_error node_publish_check_listed(const struct node_publish *publish,
                                         const struct ppn_publication *publication,
                                         node_publish_closes_fn *closes, void *context,
                                         struct ppn_failure *failure)
{
    struct search search = {
        .publish = publish, .wanted = publication, .closes = closes, .context = context};
    struct node_vm vm;
    node_publication_each(publish->config.directory, look, &search);
    if (!search.found)
        return PPN_OK;
    const struct node_pool *pool = publish->config.pool;
    bool known = node_vm_by_id(publish->config.directory, &search.taken.vm, &vm) == PPN_OK;
    const char *what = known ? "the VM " : "another VM", *who = known ? vm.info.config.name : "";
    if (is_exposure(&search.taken, publication))
        return refuse_exposure(&search.taken, who, failure);
    const char *domain = search.taken.domain;
    char scratch[PPN_FINGERPRINT_TEXT], port[8], end[PPN_NAME_MAX + PPN_DOMAIN_MAX + 64] = "";
    if (publication->domain[0] == '\0')
        return domain[0] != '\0' ? taken(pool, publication, "the domain ", domain, failure)
                                 : taken(pool, publication, what, who, failure);
    (void)snprintf(port, sizeof(port), "%u", search.taken.port);
    struct ppn_advice advice = {0};
    if (known) {
        advice = PPN_NEXT(UNPUBLISH, who, domain[0] != '\0' ? domain : port);
        ppn_advise(end, sizeof(end), &advice, "; to free it: {next}");
    }
    if (domain[0] != '\0')
        return ppn_fail_with(failure, PPN_ERROR_EXISTS, advice, "%s is taken by %s%s%s", domain,
                             what, who, end);
    return ppn_fail_with(failure, PPN_ERROR_EXISTS, advice,
                         "a domain needs TCP port %s of %s, but %s%s is using it%s", port,
                         node_member_name(pool, &search.taken.node, scratch), what, who, end);
}

/* EXISTS if the port is in use on this node; the failure says by whom. */
static enum ppn_error check_free(const struct node_publish *publish,
                                 const struct ppn_publication *publication,
                                 struct ppn_failure *failure)
{
    const struct node_pool *pool = publish->config.pool;
    const char *own = own_use(pool, publication);
    struct ppn_failure program = {0};
    if (node_publish_check_listed(publish, publication, NULL, NULL, failure) != PPN_OK)
        return failure->code;
    if (publication->domain[0] != '\0')
        return node_domains_check(publish->config.domains, failure);
    if (own != NULL)
        return taken(pool, publication, own, "", failure);
    if (os_port_check(publication->udp, publication->port, pool->options.interface, &program) !=
        PPN_OK)
        return taken(pool, publication, program.text, "", failure);
    return PPN_OK;
}

static void look_whether_written(void *context)
{
    struct judging *judging = context;
    struct node_publish *publish = judging->publish;
    struct vm_host *host = node_own_vms_host(publish->config.own_vms);
    struct ppn_failure failure = {0};
    if (vm_host_written(host, &judging->publication.vm)) {
        finish(judging, NULL);
        return;
    }
    if (!ppn_due(judging->until, os_now(publish->config.pool->loop))) {
        os_timer_after(&judging->timer, ppn_ms(WRITE_POLL_MS));
        return;
    }
    (void)ppn_fail(&failure, PPN_ERROR_IO, "it cannot be recorded: %s", vm_host_warning(host));
    finish(judging, &failure);
}

/* All members without `operate` together may use half of the allowed publications. */
static bool has_room(const struct node_publish *publish, const struct ppn_node_id *asker)
{
    const struct node_pool *pool = publish->config.pool;
    struct ppn_publications all;
    uint32_t count = 0;
    vm_host_publications(node_own_vms_host(publish->config.own_vms), &all);
    for (uint32_t i = 0; i < all.count; i++)
        count += !node_member_operates(pool, &all.list[i].signer);
    return count < PPN_PUBLICATIONS_MAX / 2 || node_member_operates(pool, asker);
}

/* The VM's machine decides this, because the asker may not know the VM's internal domains. */
static enum ppn_error check_internal(const struct judging *judging,
                                     const struct ppn_vm_config *config,
                                     struct ppn_failure *failure)
{
    const struct ppn_publication *wanted = &judging->publication;
    for (uint32_t i = 0; i < config->publication_count; i++) {
        const struct ppn_publication *known = &config->publications[i];
        if (!is_exposure(known, wanted))
            continue;
        if (strcmp(known->domain, wanted->domain) != 0)
            return refuse_exposure(known, config->name, failure);
        if (ppn_publication_is_internal(known) && !judging->makes_public)
            return ppn_fail(failure, PPN_ERROR_CONFLICT,
                            "%s is internal; to change that, use --public on an upgraded machine",
                            known->domain);
    }
    return PPN_OK;
}

/* Stores the publication if the VM is here, and the asker signed it and may handle the VM. */
static enum ppn_error keep(const struct judging *judging, const struct ppn_node_id *asker,
                           struct ppn_failure *failure)
{
    const struct node_publish *publish = judging->publish;
    const struct ppn_publication *publication = &judging->publication;
    const struct node_pool *pool = publish->config.pool;
    struct vm_host *host = node_own_vms_host(publish->config.own_vms);
    struct ppn_vm_info info;
    struct node_member self;
    if (!vm_host_find(host, &publication->vm, &info) || !node_vm_allows(pool, &info, asker) ||
        !node_member_by_id(pool, &pool->identity.id, &self))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no such VM of yours on %s", pool->name);
    node_vm_own_addresses(pool, &self, &info);
    if (!ppn_node_id_equal(&publication->signer, asker) ||
        memcmp(publication->ipv4, info.status.address.ipv4, sizeof(info.status.address.ipv4)) !=
            0 ||
        memcmp(publication->ipv6, info.status.address.ipv6, sizeof(info.status.address.ipv6)) !=
            0 ||
        !node_publication_sound(publication) ||
        !node_publication_check(&pool->network, publication))
        return ppn_fail(failure, PPN_ERROR_INVALID, "this is not signed for this VM");
    if (check_internal(judging, &info.config, failure) != PPN_OK)
        return failure->code;
    if (!has_room(publish, asker))
        return ppn_fail(failure, PPN_ERROR_FULL,
                        "%s has reached its limit on published ports for machines without the "
                        "`operate` permission",
                        pool->name);
    enum ppn_error error = vm_host_publish(host, publication);
    if (error == PPN_ERROR_FULL && info.config.publication_count < PPN_PUBLICATIONS_OF_VM_MAX)
        return ppn_fail_with(failure, error, PPN_NEXT(LIST_PUBLISHED),
                             "the VMs on %s already have %d ports and domains, which is the limit; "
                             "see {next}",
                             pool->name, PPN_PUBLICATIONS_MAX);
    if (error == PPN_ERROR_FULL)
        return ppn_fail_with(failure, error, PPN_NEXT(LIST_PUBLISHED),
                             "%s already has %d published ports, which is the limit; see {next}",
                             info.config.name, PPN_PUBLICATIONS_OF_VM_MAX);
    return error == PPN_OK
               ? PPN_OK
               : ppn_fail(failure, error, "VM %s: %s", info.config.name, ppn_error_text(error));
}

static void on_lan(void *context, const struct ppn_failure *failure)
{
    struct judging *judging = context;
    struct ppn_failure why = failure != NULL ? *failure : (struct ppn_failure){0};
    memcpy(judging->publication.address, judging->search.lan.address, 16);
    judging->publication.address_bits = judging->search.lan.bits;
    finish(judging, failure != NULL ? &why : NULL);
}

/* All ports of a VM are at one address, unless its machine left that LAN. */
static void find_address(struct judging *judging)
{
    const struct node_pool *pool = judging->publish->config.pool;
    struct ppn_publication *publication = &judging->publication;
    struct ppn_publications own;
    struct ppn_failure failure = {0};
    if ((node_rights(pool) & PPN_RIGHT_RENTED) != 0) {
        (void)ppn_fail(&failure, PPN_ERROR_UNSUPPORTED,
                       "the VM runs on the rented machine %s, outside your networks; choose a "
                       "machine that serves the port at its own addresses: --on NODE",
                       pool->name);
        finish(judging, &failure);
        return;
    }
    if (ppn_router_closes(pool->load.router)) {
        (void)ppn_fail_with(&failure, PPN_ERROR_CONFLICT, PPN_NEXT(ACCEPT_ROUTER, pool->name),
                            "the VM runs on %s, which is not behind a router that the pool knows. "
                            "If it is on your own network: {next}",
                            pool->name);
        finish(judging, &failure);
        return;
    }
    vm_host_publications(node_own_vms_host(judging->publish->config.own_vms), &own);
    for (uint32_t i = 0; i < own.count; i++) {
        struct node_lan lan = node_publication_lan(&own.list[i]);
        if (!ppn_request_id_equal(&own.list[i].vm, &publication->vm) ||
            !node_lan_in(&lan, &pool->profile, &pool->profile))
            continue;
        memcpy(publication->address, own.list[i].address, sizeof(publication->address));
        publication->address_bits = own.list[i].address_bits;
        finish(judging, NULL);
        return;
    }
    judging->search = (struct node_lan_search){
        .pool = pool, .context = judging, .done = on_lan, .vm = publication->vm};
    node_lan_search(&judging->search);
}

static void judge(struct judging *judging, const struct ppn_node_id *asker)
{
    static const uint8_t unsigned_yet[PPN_PUBLICATION_SIGNATURE];
    struct node_publish *publish = judging->publish;
    const struct node_pool *pool = publish->config.pool;
    struct ppn_publication *publication = &judging->publication;
    struct ppn_failure failure = {0};
    if (memcmp(publication->signature, unsigned_yet, sizeof(unsigned_yet)) != 0) {
        if (keep(judging, asker, &failure) == PPN_OK)
            look_whether_written(judging);
        else
            finish(judging, &failure);
        return;
    }
    publication->signer = *asker;
    if (!node_publication_counts(pool, publication, &pool->identity.id))
        (void)ppn_fail_with(
            &failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
            "only machines with the `operate` permission can open ports on %s; see {next}",
            pool->name);
    else if (ppn_node_id_is_zero(&publication->node)) {
        find_address(judging);
        return;
    } else
        (void)!check_free(publish, publication, &failure);
    finish(judging, failure.code != PPN_OK ? &failure : NULL);
}

static struct judging *begin(struct node_publish *publish,
                             const struct ppn_publication *publication)
{
    uint32_t count = 0;
    for (const struct judging *judging = publish->judgings; judging; judging = judging->next)
        count++;
    struct judging *judging = count < JUDGINGS_MAX ? calloc(1, sizeof(*judging)) : NULL;
    if (judging == NULL)
        return NULL;
    judging->publish = publish;
    judging->publication = *publication;
    judging->until = ppn_after(os_now(publish->config.pool->loop), ppn_seconds(WRITE_PATIENCE_S));
    os_timer_init(&judging->timer, publish->config.pool->loop, look_whether_written, judging);
    judging->next = publish->judgings;
    publish->judgings = judging;
    return judging;
}

static void asker_gone(void *context, enum ppn_error reason, const char *text)
{
    (void)reason;
    (void)text;
    finish(context, NULL);
}

static void asker_frame(void *context, const struct wire_peer_frame *frame)
{
    (void)frame;
    finish(context, NULL);
}

void node_publish_frame(struct node_publish *publish, struct node_link *link,
                        const struct wire_peer_frame *frame)
{
    struct judging *judging = begin(publish, &frame->publication);
    struct wire_peer_frame close = {
        .kind = WIRE_PEER_CLOSE,
        .stream = frame->stream,
        .close = {.reason = PPN_ERROR_BUSY, .text = ppn_slice("busy", 4)}};
    struct ppn_node_id asker = *node_link_peer(link);
    if (judging != NULL) {
        judging->makes_public = frame->makes_public;
        judging->exchange = (struct node_exchange){
            .context = judging, .on_frame = asker_frame, .on_end = asker_gone};
        if (node_exchange_accept(link, frame, &judging->exchange, ppn_seconds(0)) == PPN_OK) {
            judge(judging, &asker);
            return;
        }
        finish(judging, NULL);
    }
    (void)(node_link_send(link, &close) == PPN_OK);
}

static void answer(void *context, const struct wire_peer_frame *frame)
{
    struct node_publish_ask *ask = context;
    struct ppn_publication publication = frame->publication;
    struct ppn_failure failure = {0};
    node_exchange_close(&ask->exchange, false, PPN_OK, NULL);
    if (frame->kind != WIRE_PEER_PUBLISHED)
        (void)ppn_fail(&failure, PPN_ERROR_INVALID, "an answer of the wrong kind");
    ask->done(ask->context, &publication, failure.code != PPN_OK ? &failure : NULL);
}

static void no_answer(void *context, enum ppn_error reason, const char *text)
{
    struct node_publish_ask *ask = context;
    struct ppn_failure failure = {0};
    (void)ppn_fail_with(&failure, reason != PPN_OK ? reason : PPN_ERROR_CLOSED,
                        ppn_advice_unpack(&ask->exchange.advice), "%s", text);
    ask->done(ask->context, NULL, &failure);
}

void node_publish_ask(struct node_publish *publish, const struct ppn_node_id *to,
                      const struct ppn_publication *publication, struct node_publish_ask *ask)
{
    const struct node_pool *pool = publish->config.pool;
    struct wire_peer_frame frame = {
        .kind = WIRE_PEER_PUBLISH, .publication = *publication, .makes_public = ask->makes_public};
    struct ppn_failure failure = {0};
    ask->exchange = (struct node_exchange){.context = ask, .on_frame = answer, .on_end = no_answer};
    if (!ppn_node_id_is_zero(&publication->node) &&
        node_publish_check_listed(publish, publication, NULL, NULL, &failure) != PPN_OK) {
        ask->done(ask->context, NULL, &failure);
        return;
    }
    if (ppn_node_id_equal(to, &pool->identity.id)) {
        struct judging *judging = begin(publish, publication);
        if (judging == NULL) {
            no_answer(ask, PPN_ERROR_BUSY, "this node is too busy; try again");
            return;
        }
        judging->ask = ask;
        judging->makes_public = ask->makes_public;
        judge(judging, &pool->identity.id);
        return;
    }
    enum ppn_error error = node_exchange_open(publish->config.peers, to, &ask->exchange,
                                              ppn_seconds(ANSWER_PATIENCE_S), &frame);
    if (error != PPN_OK)
        no_answer(ask, error, ppn_error_text(error));
}

void node_publish_forget(struct node_publish *publish, struct node_publish_ask *ask)
{
    node_exchange_close(&ask->exchange, true, PPN_ERROR_CANCELLED,
                        "the node that asked disconnected");
    for (struct judging *judging = publish->judgings; judging != NULL; judging = judging->next) {
        if (judging->ask == ask)
            judging->ask = NULL;
    }
}

/* ---- open and close ---- */

enum ppn_error node_publish_open(const struct node_publish_config *config,
                                 struct node_publish **out, struct ppn_failure *failure)
{
    struct node_publish *publish = calloc(1, sizeof(*publish));
    if (publish != NULL)
        publish->lookups = node_domain_lookups_open(config->pool, config->directory);
    if (publish == NULL || publish->lookups == NULL) {
        free(publish);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    publish->config = *config;
    publish->lans.pool = config->pool;
    os_closure_init(&publish->update, update, publish);
    os_timer_init(&publish->transit_ends, config->pool->loop, update, publish);
    *out = publish;
    node_publish_changed(publish);
    return PPN_OK;
}

void node_publish_close(struct node_publish *publish)
{
    if (publish == NULL)
        return;
    while (publish->judgings != NULL) {
        publish->judgings->ask = NULL;
        finish(publish->judgings, NULL);
    }
    os_defer_cancel(publish->config.pool->loop, &publish->update);
    os_timer_stop(&publish->transit_ends);
    node_lan_begin(&publish->lans);
    node_lan_end(&publish->lans);
    node_domain_lookups_close(publish->lookups);
    free(publish);
}
