// SPDX-License-Identifier: ISC
#include "services/devices/pcs/sightings.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"

static const char *const words[] = {[PC_UNSEEN] = "",           [PC_STRANGER] = "stranger",
                                    [PC_OFFLINE] = "offline",   [PC_REPLACED] = "replaced",
                                    [PC_POOL_ADDRESS] = "pool", [PC_FAILED] = "failed",
                                    [PC_ONLINE] = "online"};

enum pc_sighting pc_sighting_after(enum pc_sighting before, const struct pc *pc, const uint8_t *mac)
{
    if (mac == nullptr)
        return pc_is_found(before) ? PC_OFFLINE : PC_UNSEEN;
    if (memcmp(mac, pc->mac, sizeof(pc->mac)) == 0)
        return PC_ONLINE;
    return pc_is_found(before) ? PC_REPLACED : PC_STRANGER;
}

const char *pc_sighting_word(enum pc_sighting sighting)
{
    return words[sighting];
}

static enum pc_sighting sighting_of(const json_t *word)
{
    for (enum pc_sighting one = PC_ONLINE; json_is_string(word) && one > PC_UNSEEN; one--) {
        if (strcmp(json_string_value(word), words[one]) == 0)
            return one;
    }
    return PC_UNSEEN;
}

void pcs_seen_setting(const struct ppn_node_id *machine, char name[static PCS_SEEN_SETTING])
{
    memcpy(name, PCS_SEEN_PREFIX, sizeof(PCS_SEEN_PREFIX));
    ppn_hex(machine->bytes, sizeof(machine->bytes), name + strlen(PCS_SEEN_PREFIX));
}

/* A machine that was downgraded cannot withdraw its setting. Office PCs first ship in the same release
 * as known routers, so they share that feature's bit. */
static const json_t *seen_by(const struct node_flows *flows, const struct ppn_node_id *machine)
{
    char name[PCS_SEEN_SETTING];
    struct ppn_profile profile;
    pcs_seen_setting(machine, name);
    const json_t *seen = node_shared_get(flows->shared, name);
    bool counts = seen != nullptr && node_shared_trusted(flows->pool, machine) &&
                  node_profile_by_id(flows->pool, machine, &profile) &&
                  (profile.features & PPN_FEATURE_ROUTERS) != 0;
    return counts ? seen : nullptr;
}

enum pc_sighting pc_sighting_by(const struct node_flows *flows, const struct ppn_node_id *machine,
                                const struct pc *pc)
{
    return node_member_may_hear(flows->pool, machine)
               ? sighting_of(json_object_get(seen_by(flows, machine), pc->id))
               : PC_UNSEEN;
}

bool pcs_found_by(const struct node_flows *flows, const struct ppn_node_id *machine)
{
    const json_t *seen = seen_by(flows, machine);
    struct node_shared_entry entry;
    for (uint32_t cursor = 0;
         seen != nullptr && node_shared_next(flows->shared, PCS_PREFIX, &cursor, &entry);) {
        if (pc_is_found(sighting_of(json_object_get(seen, entry.name + strlen(PCS_PREFIX)))))
            return true;
    }
    return false;
}

static struct pc_status describe(const struct pc *pc, enum pc_sighting sighting,
                                 const char *machine)
{
    struct pc_status status = {.online = sighting == PC_ONLINE};
    char address[PC_ADDRESS_TEXT];
    (void)pc_address_text(pc->address, address);

    if (sighting == PC_STRANGER || sighting == PC_REPLACED)
        (void)snprintf(status.problem, sizeof(status.problem), "another device has its address, %s",
                       address);
    else if (sighting == PC_POOL_ADDRESS)
        (void)snprintf(status.problem, sizeof(status.problem), "the pool uses its address, %s",
                       address);
    else if (sighting == PC_FAILED)
        (void)snprintf(status.problem, sizeof(status.problem),
                       "%s cannot load the firewall rules for it", machine);
    return status;
}

struct pc_status pc_status(const struct node_flows *flows, const struct pc *pc, json_t *machines)
{
    enum pc_sighting best = PC_UNSEEN;
    const char *best_machine = "";
    struct node_shared_entry entry;
    struct node_member member;
    struct ppn_node_id id;

    for (uint32_t cursor = 0; node_shared_next(flows->shared, PCS_SEEN_PREFIX, &cursor, &entry);) {
        if (ppn_unhex(entry.name + strlen(PCS_SEEN_PREFIX), id.bytes, sizeof(id.bytes)) != PPN_OK ||
            !node_member_by_id(flows->pool, &id, &member))
            continue;

        enum pc_sighting sighting = pc_sighting_by(flows, &id, pc);
        if (machines != nullptr && pc_is_found(sighting))
            (void)json_array_append_new(machines, json_string(member.name));
        if (sighting > best) {
            best = sighting;
            best_machine = member.name;
        }
    }
    return describe(pc, best, best_machine);
}
