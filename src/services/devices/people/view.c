// SPDX-License-Identifier: ISC
#include "services/devices/people/view.h"

#include "lib/base/json.h"
#include "node/api/find.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/devices/pcs/sightings.h"
#include "services/devices/people/access.h"

bool people_find_listed(const struct node_flows *flows, const json_t *list, size_t index,
                        struct node_vm *vm)
{
    struct api_vm_ref ref = {.is_id = true};
    return people_list_at(list, index, &ref.id) &&
           (node_vm_by_id(flows->directory, &ref.id, vm) == PPN_OK ||
            node_vm_trashed_newest(flows->directory, &ref, vm) == PPN_OK);
}

static json_t *vm_json(const struct node_flows *flows, const struct node_vm *vm, bool operate)
{
    return json_pack("{so ss sb ss*}", "id", ppn_json_uuid(&vm->info.id), "name",
                     vm->info.config.name, "operate", operate, "problem",
                     people_obstacle(flows, vm));
}

/* Lists the direct grants, and omits VMs that no longer exist on any machine. A program may write
 * this list back, so it must not include the VMs of teams, which would become direct grants. */
static json_t *vms_json(const struct node_flows *flows, const struct person *person)
{
    json_t *vms = json_array();
    struct node_vm vm;
    for (size_t i = 0; i < json_array_size(person->vms); i++) {
        if (people_find_listed(flows, person->vms, i, &vm))
            (void)json_array_append_new(
                vms, vm_json(flows, &vm, people_list_has(person->operate, &vm.info.id)));
    }
    return vms;
}

static json_t *named_json(const struct person *person)
{
    return json_pack("{so so}", "id", people_id_json(person->id), "name",
                     people_name_json(person->name));
}

json_t *people_view_teams(const struct node_flows *flows, const struct person *person,
                          const struct ppn_request_id *vm)
{
    json_t *teams = json_array();
    struct person team;
    for (uint32_t cursor = 0; people_next_team_of(flows->shared, person, &cursor, &team);) {
        if (vm == nullptr || people_list_has(team.vms, vm))
            (void)json_array_append_new(teams, named_json(&team));
    }
    return teams;
}

static json_t *access_json(const struct node_flows *flows, const struct person *person)
{
    json_auto_t *ids = people_reachable(flows->shared, person);
    json_t *access = json_array();
    struct node_vm vm;
    for (size_t i = 0; i < json_array_size(ids); i++) {
        if (!people_find_listed(flows, ids, i, &vm))
            continue;

        json_t *item = vm_json(flows, &vm, people_may_operate(flows->shared, person, &vm.info.id));
        (void)ppn_json_put(item, "direct", json_boolean(people_list_has(person->vms, &vm.info.id)));
        (void)ppn_json_put(item, "teams", people_view_teams(flows, person, &vm.info.id));
        (void)json_array_append_new(access, item);
    }
    return access;
}

json_t *people_view_pc_teams(const struct node_flows *flows, const struct person *person,
                             const struct pc *pc)
{
    json_t *teams = json_array();
    struct person team;
    for (uint32_t cursor = 0; people_next_team_of(flows->shared, person, &cursor, &team);) {
        if (ppn_json_has(team.pcs, pc->id))
            (void)json_array_append_new(teams, named_json(&team));
    }
    return teams;
}

const char *people_tunnel_misses(const struct node_flows *flows, const struct node_device *device,
                                 const struct pc *pc)
{
    struct node_member machine;
    bool misses = node_member_by_id(flows->pool, &device->node, &machine) &&
                  node_member_alive(flows->pool, &machine.id) &&
                  !pc_is_found(pc_sighting_by(flows, &machine.id, pc));
    return misses ? machine.name : nullptr;
}

static json_t *pc_problem_json(const struct node_flows *flows, const struct person *person,
                               const struct pc *pc)
{
    const struct pc_status status = pc_status(flows, pc, nullptr);
    struct node_device device;
    for (uint32_t cursor = 0; status.online && node_device_next(flows->pool, &cursor, &device);) {
        const char *machine =
            device.person == person->id ? people_tunnel_misses(flows, &device, pc) : nullptr;
        if (machine != nullptr)
            return json_sprintf("%s connects through %s, which cannot forward to it", device.name,
                                machine);
    }
    return status.problem[0] != '\0' ? json_string(status.problem) : nullptr;
}

static void insert_by_name(json_t *list, json_t *item)
{
    size_t at = 0;
    while (at < json_array_size(list) && strcmp(ppn_json_text(json_array_get(list, at), "name"),
                                                ppn_json_text(item, "name")) <= 0)
        at++;
    (void)json_array_insert_new(list, at, item);
}

static json_t *pcs_json(const struct node_flows *flows, const struct person *person)
{
    json_auto_t *ids = people_reachable_pcs(flows->shared, person);
    json_t *list = json_array();
    struct pc_list pcs;
    pcs_load(flows->shared, &pcs);
    for (const struct pc *pc = pcs.at; pc < pcs.at + pcs.count; pc++) {
        if (ppn_json_has(ids, pc->id))
            insert_by_name(list, json_pack("{ss ss sb so so*}", "id", pc->id, "name", pc->name,
                                           "direct", ppn_json_has(person->pcs, pc->id), "teams",
                                           people_view_pc_teams(flows, person, pc), "problem",
                                           pc_problem_json(flows, person, pc)));
    }
    return list;
}

static json_t *devices_json(const struct node_flows *flows, const struct person *person)
{
    struct admission_device_state state;
    json_t *devices = json_array();
    for (uint32_t i = 0; admission_device_at(flows->pool->log, i, &state); i++) {
        if (state.person == person->id && !state.revoked)
            (void)json_array_append_new(devices, json_string(state.device.name));
    }
    return devices;
}

static json_t *members_json(const struct node_flows *flows, const struct person *team)
{
    json_t *members = json_array();
    struct person person;
    for (uint32_t cursor = 0; people_next(flows->shared, &cursor, &person);) {
        if (people_is_member(&person, team->id))
            insert_by_name(members, named_json(&person));
    }
    return members;
}

json_t *people_view(const struct node_flows *flows, const struct person *person)
{
    json_t *view = named_json(person);
    (void)ppn_json_put(view, "vms", vms_json(flows, person));
    (void)ppn_json_put(view, "pcs", pcs_json(flows, person));
    if (person->is_team) {
        (void)ppn_json_put(view, "members", members_json(flows, person));
    } else {
        (void)ppn_json_put(view, "devices", devices_json(flows, person));
        (void)ppn_json_put(view, "teams", people_view_teams(flows, person, nullptr));
        (void)ppn_json_put(view, "access", access_json(flows, person));
    }
    return view;
}

json_t *people_view_all(const struct node_flows *flows)
{
    json_t *people = json_array(), *teams = json_array();
    struct person one;
    for (uint32_t cursor = 0; people_next(flows->shared, &cursor, &one);)
        insert_by_name(people, people_view(flows, &one));
    for (uint32_t cursor = 0; people_next_team(flows->shared, &cursor, &one);)
        insert_by_name(teams, people_view(flows, &one));
    return json_pack("{so so}", "people", people, "teams", teams);
}

static void add_removed_pcs(const struct node_shared *shared, const struct person *old,
                            const struct person *person, json_t *removed)
{
    json_auto_t *before = people_reachable_pcs(shared, old);
    json_auto_t *after = people_reachable_pcs(shared, person);
    struct pc_list pcs;
    pcs_load(shared, &pcs);
    for (const struct pc *pc = pcs.at; pc < pcs.at + pcs.count; pc++) {
        if (ppn_json_has(before, pc->id) && !ppn_json_has(after, pc->id))
            (void)json_array_append_new(removed, json_pack("{ss ss ss}", "id", pc->id, "name",
                                                           pc->name, "access", "reach"));
    }
}

json_t *people_view_removed(const struct node_flows *flows, const struct person *old,
                            const struct person *person)
{
    const struct node_shared *shared = flows->shared;
    json_auto_t *ids = people_reachable(shared, old);
    json_t *removed = json_array();
    struct node_vm vm;
    for (size_t i = 0; i < json_array_size(ids); i++) {
        if (!people_find_listed(flows, ids, i, &vm))
            continue;

        const struct ppn_request_id *id = &vm.info.id;
        bool reaches = people_may_reach(shared, person, id);
        if (!reaches ||
            (people_may_operate(shared, old, id) && !people_may_operate(shared, person, id)))
            (void)json_array_append_new(removed, json_pack("{so ss ss}", "id", ppn_json_uuid(id),
                                                           "name", vm.info.config.name, "access",
                                                           reaches ? "operate" : "reach"));
    }
    add_removed_pcs(shared, old, person, removed);
    return removed;
}
