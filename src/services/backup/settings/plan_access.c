// SPDX-License-Identifier: ISC
/* Plans the settings that decide who can reach the pool: office PCs, teams, people, HTTPS, the VPN and
 * devices. */

#include <stdio.h>

#include "node/pool/guest_range.h"
#include "pool/admission/admission.h"
#include "services/backup/settings/plan_item.h"
#include "services/devices/pcs/pcs.h"
#include "services/devices/people/people.h"
#include "services/https/authority.h"

/* ---- office PCs ---- */

/* A PC keeps its ID, because people and teams refer to it. It also keeps its MAC address, so its
 * address opens nothing in another building. */
static void add_pc(const struct plan *plan, const json_t *entry)
{
    const json_t *known = json_object_get(plan->current, "pcs");
    char address[PC_ADDRESS_TEXT], ports[PC_PORTS_TEXT];
    struct pc pc;
    if (!pc_read(ppn_json_text(entry, "id"), entry, &pc))
        return;

    json_t *item = plan_add(plan, "pc", "Office PC", pc.name);
    if (ppn_json_item(known, "id", pc.id) != NULL ||
        plan_was_removed(plan, item, PCS_PREFIX, pc.id))
        return;

    if (ppn_json_item(known, "name", pc.name) != NULL)
        plan_unavailable(item, PPN_NEXT(SHOW_VPN), "The name is already in use. See {next}.");
    else if (json_array_size(known) >= PCS_MAX)
        plan_unavailable(item, PLAN_NO_ADVICE, "A pool can have at most %d office PCs.", PCS_MAX);
    else
        plan_ready(plan, item,
                   json_pack("[{ss ss+ so}]", "do", "set", "name", PCS_PREFIX, pc.id, "value",
                             pc_value(&pc)));
    plan_note(item, PLAN_NO_ADVICE,
              "Address: %s. Ports: %s. If the PC was replaced, enter its address again.",
              pc_address_text(pc.address, address), pc_ports_text(&pc, ports));
}

static const json_t *find_pc(const struct plan *plan, const json_t *id)
{
    const char *text = json_is_string(id) ? json_string_value(id) : "";
    const json_t *pc = plan_find(plan->current, "pcs", "id", text);
    return pc != NULL ? pc : plan_find(plan->old, "pcs", "id", text);
}

/* Keeps the IDs of PCs that are not restored too, like those of teams. */
static json_t *old_pcs(const struct plan *plan, const json_t *ids)
{
    json_t *kept = json_array();
    for (size_t i = 0; i < json_array_size(ids); i++) {
        if (find_pc(plan, json_array_get(ids, i)) != NULL)
            (void)json_array_append(kept, json_array_get(ids, i));
    }
    return kept;
}

/* The owner reviews the plan, so it names each PC that a person or a team would get. */
static void note_pcs(const struct plan *plan, json_t *item, const json_t *ids)
{
    for (size_t i = 0; i < json_array_size(ids); i++) {
        const char *name = ppn_json_text(find_pc(plan, json_array_get(ids, i)), "name");
        if (pc_name_valid(name))
            plan_note(item, PLAN_NO_ADVICE, "Has the office PC %s.", name);
    }
}

/* ---- people and teams ---- */

static bool is_name_taken(const json_t *people, const wchar_t *key)
{
    wchar_t other[PEOPLE_NAME_MAX + 1];
    for (size_t i = 0; i < json_array_size(people); i++)
        if (people_name_key(ppn_json_text(json_array_get(people, i), "name"), other) &&
            wcscmp(key, other) == 0)
            return true;
    return false;
}

/* Keeps the IDs of the old pool's VMs, which grant nothing here until plan_vms.c replaces them. */
static json_t *old_vms(const struct plan *plan, const json_t *ids)
{
    json_t *kept = json_array();
    struct ppn_request_id vm;
    char id[PPN_UUID_TEXT];

    for (size_t i = 0; people_list_at(ids, i, &vm); i++) {
        ppn_request_id_text(&vm, id);
        if (plan_find(plan->old, "vms", "id", id) != NULL &&
            plan_find(plan->current, "vms", "id", id) == NULL)
            (void)json_array_append_new(kept, json_string(id));
    }
    return kept;
}

/* Keeps the IDs of teams that are not restored too, so that restoring one later brings back its
 * members. */
static json_t *old_teams(const json_t *ids)
{
    json_t *kept = json_array();
    for (size_t i = 0; i < json_array_size(ids); i++) {
        json_t *id = json_array_get(ids, i);
        if (json_is_string(id) && people_id_parse(json_string_value(id)) != 0)
            (void)json_array_append(kept, id);
    }
    return kept;
}

/* Returns the item if it is ready. A person or a team keeps its ID, because apps, devices and
 * members refer to it. */
static json_t *add_person_or_team(const struct plan *plan, const json_t *entry, bool is_team)
{
    const json_t *people = json_object_get(plan->current, "people");
    const json_t *teams = json_object_get(plan->current, "teams"),
                 *known = is_team ? teams : people;
    const char *id = ppn_json_text(entry, "id"),
               *prefix = is_team ? PEOPLE_TEAM_PREFIX : PEOPLE_PREFIX;
    const size_t limit = is_team ? PEOPLE_TEAMS_MAX : PEOPLE_MAX;
    wchar_t key[PEOPLE_NAME_MAX + 1];
    struct person person;
    json_auto_t *name =
        people_read(people_id_parse(id), entry, &person) ? people_name_json(person.name) : NULL;
    if (name == NULL)
        return NULL;

    json_t *item = plan_add(plan, is_team ? "team" : "person", is_team ? "Team" : "Person",
                            json_string_value(name));
    if (ppn_json_item(known, "id", id) != NULL || plan_was_removed(plan, item, prefix, id))
        return NULL;

    if (!people_name_key(person.name, key) || is_name_taken(people, key) ||
        is_name_taken(teams, key))
        plan_unavailable(item, PPN_NEXT(LIST_PEOPLE),
                         "The name is already in use, or is not valid. See {next}.");
    else if (json_array_size(known) >= limit)
        plan_unavailable(item, PLAN_NO_ADVICE, "A pool can have at most %zu %s.", limit,
                         is_team ? "teams" : "people");
    else
        plan_ready(plan, item,
                   json_pack("[{ss ss+ sb s{ss so so so so*}}]", "do", "set", "name", prefix, id,
                             "public", true, "value", "name", person.name, "vms",
                             old_vms(plan, person.vms), "operate", old_vms(plan, person.operate),
                             "pcs", old_pcs(plan, person.pcs), "teams",
                             is_team ? NULL : old_teams(person.teams)));
    note_pcs(plan, item, person.pcs);
    return plan_is(item, "ready") ? item : NULL;
}

static void add_team(const struct plan *plan, const json_t *entry)
{
    (void)add_person_or_team(plan, entry, true);
}

/* The owner reviews the plan, so it names each team that would give the person access. */
static void add_person(const struct plan *plan, const json_t *entry)
{
    const json_t *teams = json_object_get(entry, "teams");
    json_t *item = add_person_or_team(plan, entry, false);
    for (size_t i = 0; item != NULL && i < json_array_size(teams); i++) {
        const char *id = json_string_value(json_array_get(teams, i));
        const json_t *team = id != NULL ? plan_find(plan->current, "teams", "id", id) : NULL;
        if (team == NULL && id != NULL)
            team = plan_find(plan->old, "teams", "id", id);
        if (team != NULL)
            plan_note(item, PLAN_NO_ADVICE, "In the team %s.", ppn_json_text(team, "name"));
    }
}

/* ---- keys ---- */

static bool has_old_key(const struct plan *plan, const char *which)
{
    return json_equal(json_object_get(plan->secrets, which),
                      json_object_get(json_object_get(plan->current, "secrets"), which));
}

static void add_https_root(const struct plan *plan)
{
    json_t *item = plan_add(plan, "https", "HTTPS root certificate", "");
    const json_t *authority = json_object_get(plan->secrets, "https");
    bool is_on = plan_flag(plan->current, "https");

    if (plan->new_keys && (!is_on || has_old_key(plan, "https"))) {
        plan_ready(plan, item,
                   json_pack("[o]", plan_call("POST", json_object(), "/v1/https/new-root")));
        plan_note(item, PLAN_NO_ADVICE,
                  "This is a new root. Install it on each device, and remove the old one.");
    } else if (plan->new_keys) {
        plan_unavailable(item, PLAN_NO_ADVICE,
                         "A thief has its key. On each device, remove the old root, and install "
                         "this pool's own.");
    }
    if (plan->new_keys || plan_needs_phrase(plan, item) || has_old_key(plan, "https"))
        return;

    plan_ready(plan, item,
               json_pack("[{ss ss sO}]", "do", "set", "name", HTTPS_AUTHORITY_SETTING, "value",
                         json_is_string(json_object_get(authority, "key")) ? authority : NULL));
    if (is_on)
        plan_note(
            item, PLAN_NO_ADVICE,
            "It replaces this pool's root. Install it on any device that trusts only that root.");
}

static void add_https_only(const struct plan *plan)
{
    json_t *item = plan_add(plan, "https-only", "HTTPS-only access to the web UI", "");
    if (plan_flag(plan->current, "https_only"))
        return;

    if (plan_provides(plan, "https", "") || plan_flag(plan->current, "https"))
        plan_ready(
            plan, item,
            json_pack("[o]", plan_call("POST", json_pack("{sb}", "http", false), "/v1/https")));
    else
        plan_unavailable(item, PLAN_NO_ADVICE, "It needs the HTTPS root certificate.");
}

/* Whether a device in this pool's VPN has this address number, or any number if 0 is passed. */
static bool vpn_has_device(const struct plan *plan, uint64_t number)
{
    const json_t *devices = json_object_get(plan->current, "devices");
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *device = json_array_get(devices, i);
        if (plan_flag(device, "live") && plan_flag(device, "vpn") &&
            (number == 0 || ppn_json_count(device, "number") == number))
            return true;
    }
    return false;
}

static void add_vpn(const struct plan *plan, const json_t *vpn)
{
    json_t *item = plan_add(plan, "vpn", "VPN", "");
    bool is_on = json_object_get(plan->current, "vpn") != NULL;
    bool relayed = ppn_json_text(json_object_get(vpn, "relay"), "endpoint")[0] != '\0';
    const char *host = relayed ? "a relay" : ppn_json_text(vpn, "host");
    if (plan->new_keys ? is_on && !has_old_key(plan, "vpn")
                       : plan_needs_phrase(plan, item) || has_old_key(plan, "vpn"))
        return;

    if (vpn_has_device(plan, 0)) {
        plan_unavailable(
            item, PPN_NEXT(LIST_DEVICES),
            "Changing the VPN's key would disconnect the devices that already use it. See {next}.");
        return;
    }

    plan_ready(plan, item,
               json_pack("[o {ss sO ss*}]", plan_call("POST", json_object(), "/v1/vpn/on"), "do",
                         "vpn", "config", vpn, "key",
                         plan->new_keys ? NULL : ppn_json_text(plan->secrets, "vpn")));
    plan_note(item, PPN_NEXT(SHOW_VPN),
              "It uses %s key. Devices connected to %s. If your router or network has changed, see "
              "{next}.",
              plan->new_keys ? "a new" : "the old",
              host[0] != '\0' ? host : ppn_json_text(vpn, "address"));
}

/* ---- devices ---- */

static const char *owner_of(const struct plan *plan, const json_t *device)
{
    return ppn_json_text(plan_find(plan->old, "people", "id", ppn_json_text(device, "person")),
                         "name");
}

static const char *device_obstacle(const struct plan *plan, const json_t *device)
{
    const json_t *devices = json_object_get(plan->current, "devices");

    if (plan->new_keys)
        return "You chose new keys";
    if (!plan_flag(device, "vpn"))
        return "It connected to one of the old machines instead of the VPN";
    if (!plan_provides(plan, "vpn", ""))
        return "It needs the old VPN key";
    if (!plan_flag(plan->current, "admin_key"))
        return "Only the machine with the admin key can restore it";
    if (vpn_has_device(plan, ppn_json_count(device, "number")) ||
        ppn_json_item(devices, "name", ppn_json_text(device, "name")) != NULL)
        return "Another device has its name or address";
    return NULL;
}

/* A device's addresses are in its own WireGuard configuration, which the pool cannot change. */
static void note_new_addresses(const struct plan *plan, json_t *item, unsigned number)
{
    const char *text = ppn_json_text(plan->current, "guest_range");
    struct admission_range range;
    char block[sizeof("255.255.255")];
    if (strcmp(text, ppn_json_text(plan->old, "guest_range")) == 0 ||
        node_guest_range_parse(text, &range, NULL) != PPN_OK)
        return;

    (void)snprintf(block, sizeof(block), "%u.%u.%u", range.address >> 24, range.address >> 16 & 255,
                   range.address >> 8 & 255);
    plan_note(
        item, PLAN_NO_ADVICE,
        "In its WireGuard app, change the address to %s.%u/32, the DNS server to %s.1, and the "
        "allowed IPs to %s.",
        block, number, block, text);
}

/* An owner's device is restored with read-only access. With `owner`, whoever holds the device could
 * create a new passkey, and with `operate` they could change VMs without one. */
static void restore_device(const struct plan *plan, json_t *item, const json_t *device)
{
    enum admission_may before = admission_may_of((uint32_t)ppn_json_count(device, "may"));
    enum admission_may may = before == ADMISSION_MAY_OWNER ? ADMISSION_MAY_LOOK : before;
    bool personal = json_object_get(device, "person") != NULL;

    json_t *steps = json_pack("[{ss sO} {ss sO si}]", "do", "add-device", "device", device, "do",
                              "grant-device", "device", device, "may", (int)may);
    if (plan_flag(plan->current, "encryption") && (personal || may == ADMISSION_MAY_OPERATE))
        (void)json_array_append_new(steps,
                                    json_pack("{ss sO}", "do", "unlock-device", "device", device));
    plan_ready(plan, item, steps);

    if (personal)
        plan_note(item, PLAN_NO_ADVICE, "It belongs to %s.", owner_of(plan, device));
    else
        plan_note(item, PLAN_NO_ADVICE, "It can reach all VMs. Web UI access: %s.",
                  admission_may_name(may));
    note_new_addresses(plan, item, (unsigned)ppn_json_count(device, "number"));

    /* The device is new to this pool, so its browser does not keep plain HTTP. */
    if ((personal || may != ADMISSION_MAY_NOTHING) && !plan_flag(plan->old, "https_only"))
        plan_note(item, PLAN_NO_ADVICE,
                  "Its browser must use HTTPS. If it does not have the root certificate, install "
                  "it from http://pool.ppn.");
}

static void add_device(const struct plan *plan, const json_t *device)
{
    const char *name = ppn_json_text(device, "name"), *obstacle = device_obstacle(plan, device);
    const json_t *known = plan_find(plan->current, "devices", "key", ppn_json_text(device, "key"));
    json_t *item = plan_add(plan, "device", "Device", name);

    if (known != NULL) {
        if (!plan_flag(known, "live"))
            plan_skipped(item, PLAN_NO_ADVICE, "Removed from this pool after the backup.");
    } else if (json_object_get(device, "person") != NULL &&
               !plan_provides(plan, "person", owner_of(plan, device))) {
        plan_skipped(item, PLAN_NO_ADVICE, "The person that it belongs to is not restored.");
    } else if (!plan->new_keys && plan_flag(device, "vpn") && plan_needs_phrase(plan, item)) {
        return;
    } else if (obstacle != NULL) {
        plan_unavailable(item, PPN_NEXT(ADD_DEVICE), "%s. Add it again with {next}.", obstacle);
    } else {
        restore_device(plan, item, device);
    }

    if (ppn_json_count(device, "may") == ADMISSION_MAY_OWNER &&
        plan_provides(plan, "device", name) && ppn_json_count(known, "may") != ADMISSION_MAY_OWNER)
        plan_unavailable(plan_add(plan, "passkey", "Owner access and passkey of", name),
                         PPN_NEXT(DEVICE_RIGHT, name, "owner"),
                         "These are never restored. If you still have the device, use {next}.");
}

void plan_access(const struct plan *plan)
{
    plan_each(plan, "pcs", add_pc);
    plan_each(plan, "teams", add_team);
    plan_each(plan, "people", add_person);

    if (plan_flag(plan->old, "https"))
        add_https_root(plan);
    if (plan_flag(plan->old, "https_only"))
        add_https_only(plan);

    if (json_object_get(plan->old, "vpn") != NULL)
        add_vpn(plan, json_object_get(plan->old, "vpn"));
    plan_each(plan, "devices", add_device);
}
