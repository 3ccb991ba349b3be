// SPDX-License-Identifier: ISC
/* GET /v1/vms/VM/reach says what a VM can reach, and who can reach it. The node that is asked runs
 * the functions that fill the firewall, from the viewpoint of the VM's machine. So it also answers
 * while that machine is off (docs/internals/firewall.md). */

#include "lib/base/json.h"
#include "lib/model/endpoint.h"
#include "lib/model/rights.h"
#include "lib/model/vlan.h"
#include "lib/model/vm_group.h"
#include "node/api/action.h"
#include "node/pool/labels.h"
#include "node/reach/groups.h"
#include "node/reach/outbound.h"
#include "node/reach/transit.h"
#include "services/devices/people/access.h"

struct reach {
    const struct node_flows *flows;
    const struct node_vm *vm;
    bool rented;
    json_t *vms, *separated;
    bool failed; /* out of memory */
};

static void append(struct reach *reach, json_t *array, json_t *value)
{
    reach->failed |= json_array_append_new(array, value) != 0;
}

static void put(struct reach *reach, json_t *object, const char *key, json_t *value)
{
    reach->failed |= !ppn_json_put(object, key, value);
}

/* ---- inside the pool ---- */

static bool add_vm(void *context, const struct node_vm *other)
{
    struct reach *reach = context;
    enum node_link_between link = node_groups_link(reach->flows->pool, reach->vm, other);

    if (link == NODE_VMS_UNRELATED)
        return true;

    json_t *entry = json_pack("{s:o, s:s}", "id", ppn_json_uuid(&other->info.id), "name",
                              other->info.config.name);
    if (link != NODE_VMS_LINKED)
        put(reach, entry, "cause", json_string(link == NODE_VMS_RENTED ? "rented" : "permission"));
    append(reach, link == NODE_VMS_LINKED ? reach->vms : reach->separated, entry);
    return true;
}

static json_t *people_json(struct reach *reach)
{
    const struct node_flows *flows = reach->flows;
    json_t *names = json_array();
    struct person person;

    if (flows->shared == NULL || people_obstacle(flows, reach->vm) != NULL)
        return names;

    for (uint32_t cursor = 0; people_next(flows->shared, &cursor, &person);)
        if (people_may_reach(flows->shared, &person, &reach->vm->info.id))
            append(reach, names, people_name_json(person.name));
    return names;
}

static void describe_pool(struct reach *reach, json_t *answer)
{
    const struct node_flows *flows = reach->flows;
    const struct node_pool *pool = flows->pool;
    bool complete = node_member_operates(pool, &pool->identity.id);

    reach->vms = json_array();
    reach->separated = json_array();
    node_transit_vms(pool, flows->directory, add_vm, reach);

    put(reach, answer, "isolated",
        json_boolean(ppn_group_isolates(reach->vm->info.config.group) &&
                     json_array_size(reach->vms) == 0));
    put(reach, answer, "vms", reach->vms);
    put(reach, answer, "separated", reach->separated);
    put(reach, answer, "complete", json_boolean(complete));
    put(reach, answer, "crowded",
        json_boolean(node_groups_overflow(pool, flows->directory, reach->vm)));
    put(reach, answer, "rented", json_boolean(reach->rented));
    put(reach, answer, "devices", json_boolean(!reach->rented));
    put(reach, answer, "people", people_json(reach));
}

/* ---- outside the pool ---- */

static json_t *range_json(struct ppn_outbound_rule range)
{
    char text[PPN_OUTBOUND_RULE_TEXT];

    range.port = 0;
    ppn_outbound_text(range, text);
    return json_string(text);
}

/* The reserved ranges are left out, because they are the same everywhere, and no device has them. */
static json_t *skipped_json(struct reach *reach, const struct vm_closed *closed,
                            struct ppn_outbound_rule rule)
{
    json_t *skipped = json_array();
    struct ppn_outbound_rule range;

    for (enum vm_closed_kind kind = VM_CLOSED_POOL; kind < VM_CLOSED_KINDS; kind++)
        for (uint32_t i = 0; vm_closed_range(closed, kind, i, &range); i++)
            if (vm_ranges_overlap(range, rule))
                append(reach, skipped, range_json(range));
    return skipped;
}

static json_t *rule_json(struct reach *reach, const struct vm_closed *closed,
                         struct ppn_outbound_rule rule, bool active)
{
    static const char *const uses[] = {[NODE_ADDRESS_OF_GUESTS] = "vm-range",
                                       [NODE_ADDRESS_OF_MACHINE] = "machine",
                                       [NODE_ADDRESS_OF_LAN_INTERFACE] = "lan-interface",
                                       [NODE_ADDRESS_OF_PORT] = "published-port"};
    const struct node_flows *flows = reach->flows;
    bool is_closed = vm_closed_covers(closed, rule);
    json_t *entry =
        json_pack("{s:o, s:b}", "range", range_json(rule), "applies", active && !is_closed);

    if (rule.port != 0)
        put(reach, entry, "port", json_integer(rule.port));

    if (is_closed) {
        struct node_address_owner owner = node_outbound_owner(flows->pool, flows->directory, rule);
        put(reach, entry, "cause", json_string(uses[owner.use]));
        if (owner.name[0] != '\0')
            put(reach, entry, "owner", json_string(owner.name));
    } else if (!active) {
        put(reach, entry, "cause",
            json_string(ppn_outbound_state_words[reach->vm->info.status.report.outbound]));
    } else {
        put(reach, entry, "skips", skipped_json(reach, closed, rule));
    }
    return entry;
}

/* Returns 0 if the machine has not reported it. */
static uint32_t lan_network(const struct node_pool *pool, const struct ppn_node_id *machine)
{
    struct gossip_member member;
    struct ppn_load load;

    if (ppn_node_id_equal(machine, &pool->identity.id))
        return pool->load.lan_network;
    return node_gossip_member(pool, machine, &member) == PPN_OK && node_member_load(&member, &load)
               ? load.lan_network
               : 0;
}

/* A guest that fails PPN's checks of its LAN interface may still use it, such as over IPv6. */
static bool is_lan_connected(const struct node_pool *pool, const struct node_vm *vm, uint16_t vlan)
{
    struct ppn_profile profile;

    if (vm->info.status.report.lan.state == PPN_LAN_DISCONNECTED)
        return false;
    if (vlan == 0 || !node_profile_by_id(pool, &vm->node, &profile))
        return true;

    node_labels_of(pool, &vm->node, &profile);
    return ppn_profile_carries_vlan(&profile, vlan);
}

/* Returns whether the VM has a connected LAN interface. */
static bool describe_lan_interface(struct reach *reach, json_t *answer)
{
    const struct ppn_vm_info *info = &reach->vm->info;
    uint16_t vlan = info->status.address.lan_vlan;

    if (!vm_address_on_lan(&info->status.address))
        return false;

    bool connected = is_lan_connected(reach->flows->pool, reach->vm, vlan);
    put(reach, answer, "lan_interface",
        json_pack("{s:b, s:i, s:b}", "connected", connected, "vlan", vlan, "tags",
                  vlan == 0 && ppn_demand_passes_tags(&info->config.demand)));
    return connected;
}

/* The rules of a VM that is not running count as active, so that no access is denied that the VM
 * will have. */
static void describe_outside(struct reach *reach, json_t *answer)
{
    static const char *const extents[] = {"none", "some", "all"};
    const struct node_flows *flows = reach->flows;
    const struct node_vm *vm = reach->vm;
    const struct ppn_firewall *settings = &vm->info.config.demand.firewall;
    struct ppn_outbound_rules rules = ppn_outbound_rules(settings->outbound);
    struct vm_closed closed = node_outbound_closed(flows->pool, flows->directory, &vm->node);
    enum ppn_outbound_state state = vm->info.status.report.outbound;
    bool active = state == PPN_OUTBOUND_NONE || state == PPN_OUTBOUND_ACTIVE;
    struct vm_filter filter = {.no_internet = settings->no_internet,
                               .rules = active ? rules : (struct ppn_outbound_rules){}};

    json_t *list = json_array();
    for (uint32_t i = 0; i < rules.count; i++)
        append(reach, list, rule_json(reach, &closed, rules.list[i], active));
    put(reach, answer, "rules", list);

    /* The network of a rented machine is not the owner's LAN. */
    struct vm_access access =
        vm_filter_access(&filter, &closed, reach->rented ? 0 : lan_network(flows->pool, &vm->node));
    if (describe_lan_interface(reach, answer))
        access.lan = VM_OPEN_ALL;
    put(reach, answer, "internet", json_string(extents[access.internet]));
    put(reach, answer, "lan", json_string(extents[access.lan]));
}

static void serve_reach(const struct node_call *call)
{
    struct node_member host;
    struct reach reach = {.flows = call->flows,
                          .vm = &call->vm,
                          .rented = !node_member_by_id(call->flows->pool, &call->vm.node, &host) ||
                                    (host.rights & PPN_RIGHT_RENTED) != 0};

    if (ppn_address_is_zero(call->vm.info.status.address.ipv6)) {
        api_reply_json(call->request, json_object());
        return;
    }

    json_auto_t *answer = json_object();
    describe_pool(&reach, answer);
    describe_outside(&reach, answer);
    api_reply_json(call->request, reach.failed ? NULL : json_pack("{s:O}", "reach", answer));
}

const struct node_action node_action_vm_reach = {
    .no_forward = true, .while_held = true, .run = serve_reach};
