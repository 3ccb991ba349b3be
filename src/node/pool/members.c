// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/model/endpoint.h"
#include "node/pool/pool.h"
#include "pool/wire/facts.h"

void node_guest_ranges(const struct node_pool *pool, uint8_t range4[static 16],
                       uint8_t *range4_bits, uint8_t network6[static 16])
{
    struct admission_range range = admission_guest_range(pool->log);
    ppn_address_from_ipv4(range.address, range4);
    *range4_bits = (uint8_t)range.bits;
    admission_guest_network(pool->mesh_address, network6);
}

static void fill(struct node_member *out, const struct admission_member *member)
{
    out->id = member->id;
    out->name = member->name;
    memcpy(out->address, member->address, sizeof(out->address));
    memcpy(out->guests4, member->guests4, sizeof(out->guests4));
    memcpy(out->guests6, member->guests6, sizeof(out->guests6));
    out->lease_until_unix_ms = member->lease_until_unix_ms;
    out->rights = member->rights;
}

bool node_member_by_id(const struct node_pool *pool, const struct ppn_node_id *id,
                       struct node_member *out)
{
    const struct admission_member *member = admission_member_by_id(pool->log, id);
    if (member != NULL)
        fill(out, member);
    return member != NULL;
}

bool node_member_by_name(const struct node_pool *pool, const char *name, struct node_member *out)
{
    const struct admission_member *member = admission_member_by_name(pool->log, name);
    if (member != NULL)
        fill(out, member);
    return member != NULL;
}

bool node_member_address(const struct node_pool *pool, const struct ppn_node_id *id,
                         uint8_t address[static 16])
{
    const struct admission_member *member = admission_member_by_id(pool->log, id);
    if (member != NULL)
        memcpy(address, member->address, sizeof(member->address));
    return member != NULL;
}

bool node_member_by_address(const struct node_pool *pool, const uint8_t address[static 16],
                            struct ppn_node_id *id)
{
    const struct admission_member *member = admission_member_by_address(pool->log, address);
    /* Only the exact address identifies the node; other addresses of its /96 do not. */
    if (member == NULL || memcmp(member->address, address, sizeof(member->address)) != 0)
        return false;
    *id = member->id;
    return true;
}

bool node_member_was(const struct node_pool *pool, const struct ppn_node_id *member,
                     const struct ppn_node_id *id)
{
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];
    uint32_t count = admission_identities(pool->log, member, ids);
    for (uint32_t i = 0; i < count; i++) {
        if (ppn_node_id_equal(&ids[i], id))
            return true;
    }
    return false;
}

bool node_member_now(const struct node_pool *pool, const struct ppn_node_id *id,
                     struct node_member *member)
{
    uint32_t cursor = 0;
    if (node_member_by_id(pool, id, member))
        return true;
    while (node_member_next(pool, &cursor, member)) {
        if (node_member_was(pool, &member->id, id))
            return true;
    }
    return false;
}

bool node_member_operates(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    return node_member_by_id(pool, id, &member) && (member.rights & PPN_RIGHT_OPERATE) != 0;
}

uint32_t node_rights(const struct node_pool *pool)
{
    struct node_member self;
    return node_member_by_id(pool, &pool->identity.id, &self) ? self.rights : 0;
}

const char *node_member_name(const struct node_pool *pool, const struct ppn_node_id *id,
                             char scratch[static PPN_FINGERPRINT_TEXT])
{
    const struct admission_member *member = admission_member_by_id(pool->log, id);
    if (member != NULL)
        return member->name;
    ppn_fingerprint(id, scratch);
    return scratch;
}

bool node_member_next(const struct node_pool *pool, uint32_t *cursor, struct node_member *out)
{
    const struct admission_member *member = admission_member_at(pool->log, *cursor);
    if (member == NULL)
        return false;
    (*cursor)++;
    fill(out, member);
    return true;
}

enum ppn_error node_gossip_member(const struct node_pool *pool, const struct ppn_node_id *id,
                                  struct gossip_member *member)
{
    return pool->gossip == NULL ? PPN_ERROR_NOT_FOUND : gossip_member(pool->gossip, id, member);
}

bool node_member_profile(const struct gossip_member *member, struct ppn_profile *profile)
{
    return member->profile.size > 0 && wire_profile_decode(member->profile, profile) == PPN_OK;
}

bool node_member_load(const struct gossip_member *member, struct ppn_load *load)
{
    return member->load.size > 0 && wire_load_decode(member->load, load) == PPN_OK;
}

struct ppn_load node_load_by_id(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member member;
    struct ppn_load load;
    if (ppn_node_id_equal(id, &pool->identity.id))
        return pool->load;

    bool known = node_gossip_member(pool, id, &member) == PPN_OK && node_member_load(&member, &load);
    return known ? load : (struct ppn_load){};
}

bool node_member_has_features(const struct node_pool *pool, const struct ppn_node_id *member,
                              ppn_feature_set features)
{
    struct ppn_profile profile;
    return ppn_node_id_equal(member, &pool->identity.id) ||
           (node_profile_by_id(pool, member, &profile) && (features & ~profile.features) == 0);
}

bool node_profile_by_id(const struct node_pool *pool, const struct ppn_node_id *id,
                        struct ppn_profile *profile)
{
    struct gossip_member member;
    if (!ppn_node_id_equal(id, &pool->identity.id))
        return node_gossip_member(pool, id, &member) == PPN_OK &&
               node_member_profile(&member, profile);
    *profile = pool->profile;
    return true;
}

bool node_member_alive(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member member;
    return node_gossip_member(pool, id, &member) == PPN_OK && member.state == GOSSIP_ALIVE;
}

bool node_settled(const struct node_pool *pool)
{
    enum { SETTLED_S = 60 };
    return ppn_due(ppn_after(pool->started, ppn_seconds(SETTLED_S)), os_now(pool->loop));
}

bool node_member_may_hear(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member member;
    return node_gossip_member(pool, id, &member) == PPN_OK &&
           (member.state == GOSSIP_UNKNOWN || member.state == GOSSIP_ALIVE ||
            member.state == GOSSIP_SUSPECT);
}

/* Whether the log ever admitted another machine, even one that was removed later. */
static bool had_company(const struct node_pool *pool)
{
    for (uint32_t i = 0; i < admission_entry_count(pool->log); i++) {
        struct admission_entry entry;
        enum admission_kind kind = admission_record_at(pool->log, i).kind;
        if (kind != ADMISSION_ADMIT && kind != ADMISSION_REDEEM)
            continue;
        admission_record_entry(pool->log, i, &entry);
        const struct ppn_node_id *node =
            kind == ADMISSION_ADMIT ? &entry.as.admit.node : &entry.as.redeem.node;
        if (!ppn_node_id_equal(node, &pool->identity.id))
            return true;
    }
    return false;
}

bool node_alone(const struct node_pool *pool)
{
    bool told = pool->options.seed_count > 0 || pool->options.token[0] != '\0';
    return told && pool->phase == NODE_MEMBER && admission_member_count(pool->log) == 1 &&
           !had_company(pool);
}

bool node_device_is_blocked(const struct node_pool *pool, const struct ppn_node_id *device)
{
    for (uint32_t i = 0; i < pool->blocked_device_count; i++) {
        if (ppn_node_id_equal(&pool->blocked_devices[i], device))
            return true;
    }
    return false;
}

bool node_device_next(const struct node_pool *pool, uint32_t *cursor, struct node_device *device)
{
    struct admission_device_state state;
    while (admission_device_at(pool->log, *cursor, &state)) {
        (*cursor)++;
        device->vpn = admission_device_is_vpn(&state.device);
        if (!state.live ||
            (!device->vpn && admission_member_by_id(pool->log, &state.device.node) == NULL))
            continue;
        memcpy(device->id.bytes, state.id.bytes, sizeof(device->id.bytes));
        device->node = device->vpn ? pool->vpn_server : state.device.node;
        device->may = state.may;
        device->person = state.person;
        memcpy(device->name, state.device.name, sizeof(device->name));
        memcpy(device->wg_key, state.device.wg_key, sizeof(device->wg_key));
        admission_device_addresses(pool->log, &state.device, device->guests4, device->guests6);
        /* A device has no addresses if another machine replaced its member. */
        if (!ppn_address_is_zero(device->guests6) && !node_device_is_blocked(pool, &device->id))
            return true;
    }
    return false;
}

bool node_device_by_id(const struct node_pool *pool, const char *id, struct node_device *device)
{
    char text[PPN_HEX_MAX];
    for (uint32_t cursor = 0; node_device_next(pool, &cursor, device);) {
        ppn_hex(device->id.bytes, sizeof(device->id.bytes), text);
        if (strcmp(text, id) == 0)
            return true;
    }
    return false;
}

bool node_device_sees_page(const struct node_pool *pool, const struct node_device *device)
{
    return (device->may != ADMISSION_MAY_NOTHING || device->person != 0) &&
           ppn_address_is_ipv4(device->guests4) &&
           ppn_node_id_equal(&device->node, &pool->identity.id);
}

void node_page_address(const struct node_pool *pool, uint8_t address[static 16])
{
    uint8_t bits, network6[16];
    memset(address, 0, 16);
    if (!admission_founded(pool->log)) /* a machine that waits to be admitted has no page */
        return;
    node_guest_ranges(pool, address, &bits, network6);
    address[15] = 1;
}

bool node_lacks_recovery_key(const struct admission *log)
{
    struct admission_entry entry;
    struct ppn_hash ruling = admission_roots_by(log);
    uint32_t index, roots = 0;
    if (!admission_record_find(log, &ruling, &index))
        return false;
    admission_record_entry(log, index, &entry);
    for (uint32_t i = 0; i < admission_admin_count(log); i++) {
        const struct admission_admin *admin = admission_admin_at(log, i);
        roots += admin->live && (admin->powers & ADMISSION_POWER_ROOT) != 0;
    }
    return roots < 2 && (entry.kind == ADMISSION_RECOVER ? entry.as.recover.recovery_count
                                                         : entry.as.genesis.recovery_count) == 0;
}
