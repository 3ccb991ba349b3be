// SPDX-License-Identifier: ISC
#include "services/devices/api/action_me.h"

#include <string.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_address.h"
#include "node/api/action.h"
#include "node/api/vm_view.h"
#include "node/vms/directory.h"
#include "services/devices/api/device_locks.h"
#include "services/devices/pcs/sightings.h"
#include "services/devices/people/access.h"
#include "services/devices/people/view.h"
#include "services/https/authority.h"
#include "vm/json/vm_json.h"

/* Finds the person whose device sent the request. Two devices that were added at the same time may
 * share a name. Neither is served then, because one device could otherwise reach the other's
 * VMs. */
static bool find_asker(const struct node_flows *flows, const struct api_request *request,
                       struct person *person, bool *locked)
{
    const struct api_actor actor = api_request_asker(request).actor;
    struct node_device device, found = {.person = 0};
    uint32_t count = 0;
    for (uint32_t cursor = 0; actor.personal && node_device_next(flows->pool, &cursor, &device);) {
        if (device.person != 0 && node_device_sees_page(flows->pool, &device) &&
            strcmp(device.name, actor.who) == 0) {
            found = device;
            count++;
        }
    }
    if (count != 1)
        return false;
    *locked = node_device_locked(flows, &found);
    return people_find(flows->shared, found.person, person);
}

/* A person names a VM only by its id. The VM must exist, or the handler would treat the id as a
 * name. */
bool node_allows_person(void *context, const struct api_request *request)
{
    const struct node_flows *flows = context;
    struct ppn_request_id id;
    struct person person;
    struct node_vm vm;
    bool locked = true;
    if (!find_asker(flows, request, &person, &locked))
        return false;
    if (strchr(api_request_route(request)->pattern, '*') == NULL)
        return true;
    /* For a VM that they may only use, a person gets the routes that answer for one person. */
    const char *query = api_request_route(request)->query;
    bool personal = query != NULL && strcmp(query, "person") == 0;
    const char *whose = api_request_parameter(request, "person");
    if (personal && (whose == NULL || people_id_parse(whose) != person.id))
        return false;
    return !locked && ppn_request_id_parse(api_request_segment(request, 0), &id) == PPN_OK &&
           (personal ? people_may_reach : people_may_operate)(flows->shared, &person, &id) &&
           node_vm_by_id(flows->directory, &id, &vm) == PPN_OK;
}

static void add_published(void *context, const struct ppn_publication *publication,
                          const struct ppn_node_id *)
{
    char id[PPN_UUID_TEXT], address[OS_ENDPOINT_TEXT];
    ppn_request_id_text(&publication->vm, id);
    os_address_text(publication->address, address);
    if (publication->address_bits != 0 && ppn_json_is(context, "id", id))
        (void)json_object_set_new(context, "published_address", json_string(address));
}

/* Adds the address at which the office reaches the VM. */
static json_t *with_lan(const struct node_flows *flows, const struct ppn_lan_status *lan,
                        json_t *vm)
{
    const uint8_t *a = lan->address;
    if (lan->state != PPN_LAN_UNKNOWN)
        (void)json_object_set_new(vm, "lan_state", json_string(ppn_lan_state_words[lan->state]));
    if (ppn_read_u32(a) != 0)
        (void)json_object_set_new(vm, "lan_address",
                                  json_sprintf("%u.%u.%u.%u", a[0], a[1], a[2], a[3]));
    node_publication_each(flows->directory, add_published, vm);
    return vm;
}

/* Lists each field explicitly, so that a new field of VMs is not shown to people by accident. */
static json_t *vm_json(const struct node_flows *flows, const struct node_vm *vm, bool operate)
{
    char id[PPN_UUID_TEXT], ipv4[OS_ENDPOINT_TEXT] = "", url[PPN_APP_URL_TEXT];
    struct node_vm_view_buffer buffer;
    struct api_vm_view view;
    node_view_vm(flows, vm, &buffer, &view);
    const struct ppn_vm_info *info = &view.info;
    ppn_request_id_text(&info->id, id);
    if (!ppn_address_is_zero(info->status.address.ipv4))
        os_address_text(info->status.address.ipv4, ipv4);
    ppn_app_url(&info->config.demand.app, info->config.name, url);
    json_t *health =
        vm_json_value(ppn_field_by_key(&ppn_vm_status_fields, "health"), &info->status);
    json_t *json = json_pack(
        "{ss ss ss ss ss sb sb sb sb ss ss so}", "id", id, "name", info->config.name, "state",
        ppn_vm_state_name(view.node_down ? PPN_VM_LOST : info->status.state), "task",
        info->status.task, "ipv4", ipv4, "windows", info->config.demand.windows, "from_iso",
        info->config.demand.from_iso, "reachable", people_obstacle(flows, vm) == NULL, "operate",
        operate, "app", info->config.demand.app.name, "app_url", url, "health", health);
    return with_lan(flows, &info->status.report.lan, json);
}

/* A person does not learn the PC's address in the office. */
static json_t *pcs_json(const struct node_flows *flows, const struct person *person)
{
    json_auto_t *ids = people_reachable_pcs(flows->shared, person);
    json_t *list = json_array();
    char alias[PC_ADDRESS_TEXT];
    struct pc_list pcs;
    pcs_load(flows->shared, &pcs);
    for (const struct pc *pc = pcs.at; pc < pcs.at + pcs.count; pc++) {
        if (!ppn_json_has(ids, pc->id))
            continue;

        bool online = pc_sighting_by(flows, &flows->pool->identity.id, pc) == PC_ONLINE;
        (void)json_array_append_new(
            list, json_pack("{ss ss ss so sb so}", "id", pc->id, "name", pc->name, "ipv4",
                            pc_address_text(pcs_block(flows->pool) + pc->number, alias), "ports",
                            pc_ports_json(pc), "online", online, "teams",
                            people_view_pc_teams(flows, person, pc)));
    }
    return list;
}

static void run(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct ppn_request_id id;
    struct person person;
    struct node_vm vm;
    bool locked = true;
    if (!find_asker(flows, call->request, &person, &locked)) {
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_PEOPLE),
                       "only a person's device can request this; see {next}");
        return;
    }
    json_auto_t *ids = people_reachable(flows->shared, &person);
    json_t *vms = json_array();
    for (size_t i = 0; people_list_at(ids, i, &id); i++) {
        if (node_vm_by_id(flows->directory, &id, &vm) != PPN_OK)
            continue;

        json_t *item =
            vm_json(flows, &vm, !locked && people_may_operate(flows->shared, &person, &id));
        (void)ppn_json_put(item, "teams", people_view_teams(flows, &person, &id));
        (void)json_array_append_new(vms, item);
    }
    api_reply_json(call->request,
                   json_pack("{so so sb sb so so}", "id", people_id_json(person.id), "name",
                             people_name_json(person.name), "locked",
                             locked && people_may_operate_any(flows->shared, &person), "https",
                             https_authority(flows) != NULL, "vms", vms, "pcs",
                             pcs_json(flows, &person)));
}

const struct node_action node_action_me = {.no_vm = true, .run = run};
