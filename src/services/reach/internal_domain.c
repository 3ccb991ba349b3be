// SPDX-License-Identifier: ISC
#include "services/reach/internal_domain.h"

#include <string.h>

#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "lib/model/features.h"
#include "node/pool/rented.h"
#include "node/reach/answering.h"
#include "node/reach/domain_lookups.h"
#include "node/reach/publish.h"
#include "node/vms/directory.h"
#include "node/vms/outbound_lan.h"
#include "node/vms/publication.h"

static_assert(sizeof((struct api_internal_view){}.caa) == NODE_CAA_RECORD_TEXT);

struct search {
    struct ppn_publication wanted;
    struct internal_domain_facts facts;
};

static void add_facts(void *context, const struct ppn_publication *known,
                      const struct ppn_node_id *host)
{
    struct search *search = context;
    struct internal_domain_facts *facts = &search->facts;
    if (!node_publication_same_guest(known, &search->wanted))
        return;

    facts->has_internal |= ppn_publication_is_internal(known);
    if (strcmp(known->domain, search->wanted.domain) == 0 && !facts->is_internal) {
        facts->is_internal = ppn_publication_is_internal(known);
        facts->node = known->node;
    }
    if (ppn_node_id_is_zero(&known->node) && known->port == PPN_PORT_HTTPS && !known->udp) {
        facts->has_office_port = true;
        facts->office_port = *known;
        facts->host = *host;
    }
}

struct internal_domain_facts internal_domain_facts(const struct node_flows *flows,
                                                   const struct ppn_publication *publication)
{
    struct search search = {.wanted = *publication};
    struct node_vm vm;
    if (ppn_address_is_zero(publication->ipv6) &&
        node_vm_by_id(flows->directory, &publication->vm, &vm) == PPN_OK)
        memcpy(search.wanted.ipv6, vm.info.status.address.ipv6, sizeof(search.wanted.ipv6));
    node_publication_each(flows->directory, add_facts, &search);
    return search.facts;
}

static bool is_outdated(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct ppn_profile profile;
    return node_profile_by_id(pool, id, &profile) &&
           (profile.features & PPN_FEATURE_INTERNAL_DOMAINS) == 0;
}

static enum ppn_error refuse_outdated(const struct node_pool *pool, const struct ppn_node_id *id,
                                      struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, id, scratch);
    return ppn_fail_with(failure, PPN_ERROR_UNSUPPORTED, PPN_NEXT(UPGRADE),
                         "%s runs an older version of PPN, so it cannot serve an internal domain: "
                         "upgrade %s",
                         name, name);
}

enum ppn_error internal_domain_check(const struct node_pool *pool,
                                     const struct ppn_publication *publication,
                                     const struct ppn_node_id *host, struct ppn_failure *failure)
{
    if (node_domain_is_reserved(publication->domain))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "no public authority issues certificates for .ppn names; use a name in a "
                        "domain that you own, like vault.example.com");
    if (!node_member_operates(pool, &pool->identity.id))
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                             "only machines with the `operate` permission can publish an internal "
                             "domain; see {next}");
    if (host != nullptr && !node_member_is_own(pool, host))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "the VM runs on a rented machine, whose provider could read its key, and "
                        "which devices cannot reach; move it to one of your own machines");
    if (host != nullptr && is_outdated(pool, host))
        return refuse_outdated(pool, host, failure);
    return is_outdated(pool, &publication->node)
               ? refuse_outdated(pool, &publication->node, failure)
               : PPN_OK;
}

/* ---- views ---- */

static const char *renewal_problem(const struct node_pool *pool, const struct node_vm *vm,
                                   const struct ppn_node_id *answering)
{
    const struct ppn_vm_status *status = &vm->info.status;
    if (answering == nullptr)
        return nullptr;
    if (is_outdated(pool, answering))
        return "its public machine runs an older version of PPN: upgrade that machine";
    if (is_outdated(pool, &vm->node))
        return "the VM's machine runs an older version of PPN: upgrade that machine";
    if (!ppn_node_id_equal(answering, &pool->identity.id) && !node_member_alive(pool, answering))
        return "its public machine cannot be reached: start that machine";
    if (status->health == PPN_HEALTH_OK && status->report.grows_live &&
        status->report.https.server == PPN_HTTPS_UNKNOWN)
        return "an older version of PPN set the app up: set it up again, which keeps its data";
    return nullptr;
}

/* Finds the address, and returns whether this machine is in the office that uses it. */
static bool find_office(const struct node_flows *flows, const struct ppn_publication *publication,
                        const struct node_vm *vm, uint8_t address[static 16])
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_node_id *self = &pool->identity.id;
    const struct ppn_lan_status *lan = &vm->info.status.report.lan;
    struct internal_domain_facts facts = internal_domain_facts(flows, publication);
    struct node_member there = {.id = vm->node};
    if (facts.has_office_port) {
        memcpy(address, facts.office_port.address, 16);
        if (!node_publication_answering(pool, &facts.office_port, &facts.host, &there))
            return false;
    } else if (lan->state == PPN_LAN_OK) {
        address[10] = address[11] = 0xff;
        memcpy(address + 12, lan->address, sizeof(lan->address));
    } else {
        return false;
    }
    return !node_router_closes(pool, self) &&
           (ppn_node_id_equal(self, &there.id) || node_same_lan(pool, self, &there.id));
}

static uint32_t count_of(const struct node_domain_addresses *found,
                         const uint8_t address[static 16])
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < found->count; i++)
        count += memcmp(found->list[i], address, 16) == 0;
    return count;
}

static enum api_record_state state_of(const struct node_domain_addresses *found, uint32_t right)
{
    return right > 0 && right == found->count ? API_RECORD_OK : API_RECORD_WRONG;
}

/* If the answer has an address that only insiders get, the public records are hidden from here. */
static enum api_record_state public_state(const struct node_domain_addresses *found,
                                          const struct ppn_publication *publication,
                                          const struct api_port_view *view)
{
    uint32_t right = 0;
    for (uint32_t i = 0; i < view->address_count; i++)
        right += count_of(found, view->addresses[i]);
    bool hidden =
        count_of(found, view->internal.office_address) + count_of(found, publication->ipv4) > 0;
    return !found->known || hidden || view->address_count == 0 ? API_RECORD_UNCHECKED
                                                               : state_of(found, right);
}

/* An office PC without an IPv6 entry of its own would get the public machine's, and try that first.
 * So the public DNS should have only IPv4 addresses. */
static void keep_ipv4(struct api_port_view *view)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < view->address_count; i++) {
        if (ppn_address_is_ipv4(view->addresses[i]))
            memmove(view->addresses[kept++], view->addresses[i], 16);
    }
    if (kept > 0)
        view->address_count = kept;
}

void internal_domain_view(const struct node_flows *flows, const struct ppn_publication *publication,
                          const struct node_vm *vm, const struct ppn_node_id *answering,
                          struct api_port_view *view)
{
    struct api_internal_view *internal = &view->internal;
    view->is_internal = true;
    keep_ipv4(view);
    if (vm == nullptr)
        return;

    const struct ppn_https_status *https = &vm->info.status.report.https;
    const char *account = ppn_acme_account_valid(https->account) ? https->account : "";
    bool in_office = find_office(flows, publication, vm, internal->office_address);
    internal->renewal_problem = renewal_problem(flows->pool, vm, answering);
    if (account[0] != '\0')
        node_caa_record(account, internal->caa);
    else if (vm->info.status.state == PPN_VM_RUNNING && internal->renewal_problem == nullptr)
        internal->awaits_account =
            https->server == PPN_HTTPS_RUNNER || vm->info.status.health == PPN_HEALTH_STARTING;

    const struct node_domain_records *records =
        node_domain_lookups_find(node_publish_lookups(flows->publish), publication->domain);
    if (records == nullptr)
        return;
    internal->public_dns = public_state(&records->internet, publication, view);
    internal->caa_dns =
        node_caa_protects(&records->caa, account) ? API_RECORD_OK : API_RECORD_WRONG;
    if (in_office && count_of(&records->local, publication->ipv4) == 0)
        internal->office_dns =
            state_of(&records->local, count_of(&records->local, internal->office_address));
}
