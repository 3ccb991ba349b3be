// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/demotions.h"
#include "pool/admission/state.h"
#include "lib/model/endpoint.h"

/* Devices: phones and laptops that are not members. docs/internals/admission.md has the rules. */

static int compare_items(const void *one, const void *two)
{
    const struct admission_item *const *a = one, *const *b = two;
    return admission_order(*a, *b);
}

static void take_device(struct admission *log, uint32_t index)
{
    struct admission_item *item = &log->items[index];
    if (item->why != ADMISSION_VOID_NOT)
        return;
    uint32_t owner = admission_device_owner(log, index);
    if (log->identities[item->subject].revoked) {
        item->why = ADMISSION_VOID_REVOKED;
    } else if (admission_wg_owner(log, log->facts[item->facts - 1].wg_key) != UINT32_MAX) {
        item->why = ADMISSION_VOID_WG_KEY;
    } else if (owner != 0) {
        item->why = ADMISSION_VOID_ADDRESS;
        item->by = owner;
    } else {
        admission_device_claim(log, index);
    }
}

void admission_devices_all(struct admission *log)
{
    if (log->device_count == 0)
        return;
    const struct admission_item **items = admission_take(log->device_count, sizeof(*items));
    for (uint32_t i = 0; i < log->device_count; i++)
        items[i] = &log->items[log->devices[i]];
    qsort(items, log->device_count, sizeof(*items), compare_items);
    for (uint32_t i = 0; i < log->device_count; i++)
        take_device(log, (uint32_t)(items[i] - log->items));
    free(items);
}

const char *admission_may_name(enum admission_may may)
{
    return may == ADMISSION_MAY_OWNER     ? "owner"
           : may == ADMISSION_MAY_OPERATE ? "operate"
           : may == ADMISSION_MAY_LOOK    ? "look"
                                          : "nothing";
}

enum admission_may admission_may_of(uint32_t rights)
{
    if ((rights & ADMISSION_MAY_OWNER) == ADMISSION_MAY_OWNER)
        return ADMISSION_MAY_OWNER;
    if ((rights & ADMISSION_MAY_OPERATE) == ADMISSION_MAY_OPERATE)
        return ADMISSION_MAY_OPERATE;
    return (rights & ADMISSION_MAY_LOOK) != 0 ? ADMISSION_MAY_LOOK : ADMISSION_MAY_NOTHING;
}

static bool sets_right(const struct admission_item *item)
{
    return item->kind == ADMISSION_RIGHTS && item->why == ADMISSION_VOID_NOT;
}

static bool is_replaced(const struct admission *log, uint32_t index)
{
    for (uint32_t at = log->items[index].next_of_subject; at != 0;
         at = log->items[at - 1].next_of_subject) {
        if (sets_right(&log->items[at - 1]) && admission_before(log, index, at - 1))
            return true;
    }
    return false;
}

/* Of concurrent latest entries, it has what all of them give. */
static enum admission_may may_of(const struct admission *log, const struct admission_item *device)
{
    uint32_t given = PPN_RIGHTS_ALL;
    bool said = false;
    if (device->why != ADMISSION_VOID_NOT)
        return ADMISSION_MAY_NOTHING;
    for (uint32_t at = log->identities[device->subject].first_about; at != 0;
         at = log->items[at - 1].next_of_subject) {
        const struct admission_item *item = &log->items[at - 1];
        if (!sets_right(item) || is_replaced(log, at - 1))
            continue;
        given &= log->facts[item->facts - 1].rights;
        said = true;
    }
    return admission_may_of(said ? given : 0);
}

uint32_t admission_device_demotions(const struct admission *log, const struct ppn_hash *id)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < log->device_count; i++) {
        const struct admission_item *device = &log->items[log->devices[i]];
        if (!ppn_hash_equal(&device->id, id))
            continue;
        for (uint32_t at = log->identities[device->subject].first_about; at != 0;
             at = log->items[at - 1].next_of_subject) {
            const struct admission_item *item = &log->items[at - 1];
            count += sets_right(item) &&
                     admission_may_of(log->facts[item->facts - 1].rights) < ADMISSION_MAY_OPERATE;
        }
    }
    return count;
}

/* ---- devices of people, and of the VPN ---- */

/* The `node` of their entries: the first half of the member's id, zeros, and the person's id. */
enum { MEMBER_SIZE = 16, PERSON_AT = 24 };

static uint64_t person_in(const struct ppn_node_id *node)
{
    static const uint8_t zeros[PERSON_AT - MEMBER_SIZE];
    uint64_t person = 0;
    if (memcmp(node->bytes + MEMBER_SIZE, zeros, sizeof(zeros)) != 0)
        return 0;
    for (size_t i = PERSON_AT; i < sizeof(node->bytes); i++)
        person = person << 8 | node->bytes[i];
    return person;
}

struct ppn_node_id admission_vpn_node(void)
{
    struct ppn_node_id node = {{0}};
    memset(node.bytes, 0xff, MEMBER_SIZE);
    return node;
}

bool admission_device_is_vpn(const struct admission_device *device)
{
    const struct ppn_node_id vpn = admission_vpn_node();
    return ppn_node_id_equal(&device->node, &vpn);
}

uint64_t admission_device_person(const struct admission *log, struct admission_device *device)
{
    const struct ppn_node_id vpn = admission_vpn_node();
    const struct admission_member *member;
    uint64_t person = person_in(&device->node);
    if (person != 0 && memcmp(vpn.bytes, device->node.bytes, MEMBER_SIZE) == 0)
        device->node = vpn;
    for (uint32_t i = 0; person != 0 && (member = admission_member_at(log, i)) != NULL; i++) {
        if (memcmp(member->id.bytes, device->node.bytes, MEMBER_SIZE) == 0)
            device->node = member->id;
    }
    return person;
}

/* The fold compares the whole `node`, so it misses that a person's device has the address of
 * another device. One without a person keeps the address, because older releases trust it there. */
static bool is_displaced(const struct admission *log, const struct admission_item *device)
{
    const struct admission_place *place = &log->facts[device->facts - 1].place;
    for (uint32_t i = 0; i < log->device_count; i++) {
        const struct admission_item *other = &log->items[log->devices[i]];
        const struct admission_place *taken = &log->facts[other->facts - 1].place;
        if (other->why == ADMISSION_VOID_NOT && taken->number == place->number &&
            memcmp(taken->node.bytes, place->node.bytes, MEMBER_SIZE) == 0 &&
            (person_in(&taken->node) == 0 || admission_order(other, device) < 0))
            return true;
    }
    return false;
}

/* It takes the lowest number, since older releases take the highest and do not see this one. It
 * avoids that of a removed device, which a member that is behind may still trust. */
void admission_device_for(const struct admission *log, struct admission_device *device,
                          uint64_t person)
{
    enum { UNUSED, USED_BEFORE, TAKEN } use[ADMISSION_DEVICE_LAST + 1] = {UNUSED};
    struct admission_device_state state;
    for (uint32_t i = 0; admission_device_at(log, i, &state); i++) {
        if (ppn_node_id_equal(&state.device.node, &device->node) &&
            use[state.device.number] != TAKEN)
            use[state.device.number] = state.live ? TAKEN : USED_BEFORE;
    }
    device->number = ADMISSION_DEVICE_FIRST;
    for (uint32_t number = ADMISSION_DEVICE_FIRST; number <= ADMISSION_DEVICE_LAST; number++) {
        if (use[number] < use[device->number])
            device->number = number;
    }
    memset(device->node.bytes + MEMBER_SIZE, 0, PERSON_AT - MEMBER_SIZE);
    for (size_t i = sizeof(device->node.bytes); i-- > PERSON_AT; person >>= 8)
        device->node.bytes[i] = (uint8_t)person;
}

/* ---- all devices ---- */

bool admission_device_at(const struct admission *log, uint32_t index,
                         struct admission_device_state *state)
{
    struct admission_entry entry;
    if (index >= log->device_count)
        return false;
    const struct admission_item *item = &log->items[log->devices[index]];
    admission_decode(log, log->devices[index], &entry);
    *state = (struct admission_device_state){.id = item->id,
                                             .device = entry.as.device,
                                             .live = item->why == ADMISSION_VOID_NOT,
                                             .revoked = log->identities[item->subject].revoked,
                                             .may = may_of(log, item)};
    state->person = admission_device_person(log, &state->device);
    if (state->person != 0) {
        state->live = state->live && !is_displaced(log, item);
        state->may = ADMISSION_MAY_NOTHING;
    }
    return true;
}

void admission_device_addresses(const struct admission *log, const struct admission_device *device,
                                uint8_t ipv4[static 16], uint8_t ipv6[static 16])
{
    static const struct admission_member nobody;
    const struct admission_member *member = admission_member_by_id(log, &device->node);
    if (member == NULL)
        member = &nobody;
    memcpy(ipv4, member->guests4, 16);
    memcpy(ipv6, member->guests6, 16);
    if (admission_device_is_vpn(device) && (member = admission_member_at(log, 0)) != NULL) {
        ppn_address_from_ipv4(admission_guest_range(log).address, ipv4);
        admission_guest_network(member->address, ipv6);
    }
    if (!ppn_address_is_zero(ipv4))
        ipv4[15] = (uint8_t)device->number;
    if (!ppn_address_is_zero(ipv6))
        ipv6[15] = (uint8_t)device->number;
}

uint32_t admission_device_free_number(const struct admission *log, const struct ppn_node_id *node)
{
    bool taken[ADMISSION_DEVICE_LAST + 1] = {false};
    struct admission_device_state state;
    for (uint32_t i = 0; admission_device_at(log, i, &state); i++) {
        if (state.live && ppn_node_id_equal(&state.device.node, node))
            taken[state.device.number] = true;
    }
    for (uint32_t number = ADMISSION_DEVICE_LAST; number >= ADMISSION_DEVICE_FIRST; number--) {
        if (!taken[number])
            return number;
    }
    return 0;
}
