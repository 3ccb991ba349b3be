// SPDX-License-Identifier: ISC
#include "services/devices/people/reach.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "node/reach/names.h"
#include "node/reach/names_text.h"
#include "node/reach/transit.h"
#include "services/devices/pcs/gateway.h"
#include "services/devices/pcs/pcs.h"
#include "services/devices/people/access.h"
#include "vm/host/vm_host.h"
#include "vm/net/vm_nic.h"

struct dns_server {
    const struct node_flows *flows;
    uint64_t person;
    struct node_names *names; /* NULL if the server is not running */
};

struct people_reach {
    const struct node_flows *flows;
    struct node_shared_watch watch;
    struct os_closure update;
    bool full;
    struct pcs_gateway *gateway;
    struct dns_server servers[VM_PEOPLE_DEVICES_MAX]; /* indexed by port */
};

/* ---- the firewall ---- */

struct search {
    struct {
        struct vm_block addresses;
        json_t *vms;
    } devices[VM_DEVICES_MAX];
    uint32_t device_count;
    struct vm_pair grants[VM_GRANTS_MAX];
    uint32_t count;
    bool full;
};

static struct vm_block block_of(const uint8_t ipv4[static 16], const uint8_t ipv6[static 16])
{
    struct vm_block block;
    memcpy(block.ipv4, ipv4, sizeof(block.ipv4));
    memcpy(block.ipv6, ipv6, sizeof(block.ipv6));
    return block;
}

static bool grant(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    const struct vm_address *address = &vm->info.status.address;
    if (vm->info.status.state == PPN_VM_TRASHED || vm->info.status.state == PPN_VM_DAMAGED)
        return true;
    for (uint32_t i = 0; i < search->device_count; i++) {
        if (!people_list_has(search->devices[i].vms, &vm->info.id))
            continue;
        if (search->count == VM_GRANTS_MAX)
            search->full = true;
        else
            search->grants[search->count++] = (struct vm_pair){
                block_of(address->ipv4, address->ipv6), search->devices[i].addresses};
    }
    return true;
}

static void update_grants(struct people_reach *reach)
{
    static struct search search;
    const struct node_flows *flows = reach->flows;
    struct vm_nic *nic = vm_host_nic(flows->host);
    struct node_device device;
    struct person person;
    search.device_count = search.count = 0;
    search.full = false;
    for (uint32_t cursor = 0;
         search.device_count < VM_DEVICES_MAX && node_device_next(flows->pool, &cursor, &device);) {
        if (!people_find(flows->shared, device.person, &person))
            continue;
        search.devices[search.device_count].addresses = block_of(device.guests4, device.guests6);
        search.devices[search.device_count++].vms = people_reachable(flows->shared, &person);
    }
    if (search.device_count > 0)
        node_transit_vms(flows->pool, flows->directory, grant, &search);
    for (uint32_t i = 0; i < search.device_count; i++)
        json_decref(search.devices[i].vms);
    if (search.full && !reach->full)
        ppn_log(
            PPN_LOG_WARN, "people",
            "text=\"people have too many devices and VMs: some devices cannot reach their VMs\"");
    reach->full = search.full;
    if (nic != NULL)
        vm_nic_grants(nic, search.grants, search.count);
}

static json_t *pcs_of(const struct node_shared *shared, uint64_t id)
{
    struct person person;
    return people_find(shared, id, &person) ? people_reachable_pcs(shared, &person) : nullptr;
}

/* ---- names ---- */

static bool shows(const void *context, const struct ppn_request_id *vm)
{
    const struct dns_server *server = context;
    struct person person;
    return people_find(server->flows->shared, server->person, &person) &&
           people_may_reach(server->flows->shared, &person, vm);
}

static struct node_named_machine *name_pcs(const void *context, uint32_t *count)
{
    static struct node_named_machine named[PCS_MAX];
    static struct pc_list pcs;
    const struct dns_server *server = context;
    json_auto_t *ids = pcs_of(server->flows->shared, server->person);
    pcs_load(server->flows->shared, &pcs);

    *count = 0;
    for (const struct pc *pc = pcs.at; pc < pcs.at + pcs.count; pc++) {
        if (!ppn_json_has(ids, pc->id))
            continue;
        named[*count].name = pc->name;
        ppn_address_from_ipv4(pcs_block(server->flows->pool) + pc->number,
                              named[(*count)++].address);
    }
    return named;
}

static void update_servers(struct people_reach *reach)
{
    const struct node_flows *flows = reach->flows;
    uint64_t wanted[VM_PEOPLE_DEVICES_MAX] = {0};
    struct node_device device;
    struct person person;
    uint8_t page[16];
    node_page_address(flows->pool, page); /* the web UI's address is in the first block */
    for (uint32_t cursor = 0; node_device_next(flows->pool, &cursor, &device);) {
        if (node_device_sees_page(flows->pool, &device) &&
            people_find(flows->shared, device.person, &person))
            wanted[vm_people_dns_port(page, device.guests4) - VM_PEOPLE_DNS_PORT_FIRST] = person.id;
    }
    for (uint32_t i = 0; i < VM_PEOPLE_DEVICES_MAX; i++) {
        struct dns_server *server = &reach->servers[i];
        const struct node_names_view view = {.port = (uint16_t)(VM_PEOPLE_DNS_PORT_FIRST + i),
                                             .shows = shows,
                                             .hosts = name_pcs,
                                             .context = server};
        if (server->person != wanted[i]) {
            node_names_close(server->names);
            *server = (struct dns_server){.flows = flows, .person = wanted[i]};
        }
        if (server->person != 0 && server->names == NULL)
            server->names = node_names_open(flows->pool, flows->directory, &view);
        node_names_touch(server->names);
    }
}

/* ---- the service ---- */

void people_reach_update(struct people_reach *reach)
{
    if (reach == NULL)
        return;
    update_grants(reach);
    pcs_gateway_update(reach->gateway);
    update_servers(reach);
}

static void update(void *context)
{
    people_reach_update(context);
}

void people_reach_changed(struct people_reach *reach)
{
    if (reach != NULL)
        os_defer(reach->flows->pool->loop, &reach->update);
}

struct people_reach *people_reach_open(const struct node_flows *flows)
{
    struct people_reach *reach = calloc(1, sizeof(*reach));
    if (reach == NULL)
        return NULL;
    reach->gateway = pcs_gateway_open(flows, pcs_of);
    if (reach->gateway == NULL) {
        free(reach);
        return NULL;
    }
    reach->flows = flows;
    reach->watch = (struct node_shared_watch){.changed = update, .context = reach};
    node_shared_watch(flows->shared, &reach->watch);
    os_closure_init(&reach->update, update, reach);
    return reach;
}

void people_reach_close(struct people_reach *reach)
{
    if (reach == NULL)
        return;
    node_shared_unwatch(reach->flows->shared, &reach->watch);
    os_defer_cancel(reach->flows->pool->loop, &reach->update);
    for (uint32_t i = 0; i < VM_PEOPLE_DEVICES_MAX; i++)
        node_names_close(reach->servers[i].names);
    pcs_gateway_close(reach->gateway);
    free(reach);
}
