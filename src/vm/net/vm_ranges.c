// SPDX-License-Identifier: ISC
#include "vm/net/vm_ranges.h"

#include "lib/base/slice.h"
#include "lib/model/endpoint.h"

#define RANGE(a, b, c, d, prefix)                                                                  \
    {.address = (uint32_t)(a) << 24 | (b) << 16 | (c) << 8 | (d), .bits = (prefix)}

enum { ADDRESS_BITS = 32 };

/* From IANA's special-purpose registry. Azure gives a rented machine its secrets at 168.63.129.16. */
const struct ppn_outbound_rule vm_private_ranges[VM_PRIVATE_RANGES] = {
    RANGE(0, 0, 0, 0, 8),     RANGE(10, 0, 0, 0, 8),       RANGE(100, 64, 0, 0, 10),
    RANGE(127, 0, 0, 0, 8),   RANGE(168, 63, 129, 16, 32), RANGE(169, 254, 0, 0, 16),
    RANGE(172, 16, 0, 0, 12), RANGE(192, 0, 0, 0, 24),     RANGE(192, 168, 0, 0, 16),
    RANGE(198, 18, 0, 0, 15), RANGE(224, 0, 0, 0, 3)};

static struct ppn_outbound_rule single(uint32_t address)
{
    return (struct ppn_outbound_rule){.address = address, .bits = ADDRESS_BITS};
}

/* The first address after the range. */
static uint64_t end_of(struct ppn_outbound_rule range)
{
    return range.address + ((uint64_t)1 << (ADDRESS_BITS - range.bits));
}

bool vm_ranges_overlap(struct ppn_outbound_rule a, struct ppn_outbound_rule b)
{
    return a.address < end_of(b) && b.address < end_of(a);
}

bool vm_closed_range(const struct vm_closed *closed, enum vm_closed_kind kind, uint32_t index,
                     struct ppn_outbound_rule *range)
{
    if (kind == VM_CLOSED_RESERVED && index < PPN_OUTBOUND_RESERVED)
        *range = ppn_outbound_reserved[index];
    else if (kind == VM_CLOSED_POOL && index < closed->addresses->count)
        *range = single(closed->addresses->list[index]);
    else if (kind == VM_CLOSED_GUESTS && index == 0 && closed->range4 != NULL &&
             ppn_address_is_ipv4(closed->range4))
        *range = (struct ppn_outbound_rule){.address = ppn_read_u32(closed->range4 + 12),
                                            .bits = closed->range4_bits};
    else
        return false;
    return true;
}

/* Returns the address after the range if the range contains `address`, and else `address`. */
static uint64_t skip(uint64_t address, struct ppn_outbound_rule range)
{
    return range.address <= address && address < end_of(range) ? end_of(range) : address;
}

/* Whether the rule has an address that is neither closed nor in one of the `others`. */
static bool opens_more(const struct vm_closed *closed, const struct ppn_outbound_rule *others,
                       uint32_t other_count, struct ppn_outbound_rule rule)
{
    struct ppn_outbound_rule range;

    for (uint64_t address = rule.address; address < end_of(rule);) {
        uint64_t before = address;
        for (enum vm_closed_kind kind = 0; kind < VM_CLOSED_KINDS; kind++)
            for (uint32_t i = 0; vm_closed_range(closed, kind, i, &range); i++)
                address = skip(address, range);
        for (uint32_t i = 0; i < other_count; i++)
            address = skip(address, others[i]);
        if (address == before)
            return true;
    }
    return false;
}

bool vm_closed_covers(const struct vm_closed *closed, struct ppn_outbound_rule rule)
{
    return !opens_more(closed, NULL, 0, rule);
}

/* Returns NULL if the range has only public addresses. */
static const struct ppn_outbound_rule *first_private(struct ppn_outbound_rule range)
{
    for (uint32_t i = 0; i < VM_PRIVATE_RANGES; i++)
        if (vm_ranges_overlap(vm_private_ranges[i], range))
            return &vm_private_ranges[i];
    return NULL;
}

static void widen(enum vm_openness *extent, bool some, bool all)
{
    if (all)
        *extent = VM_OPEN_ALL;
    else if (some && *extent == VM_OPEN_NONE)
        *extent = VM_OPEN_SOME;
}

/* The size of the LAN is not known, and routers join several networks. So the LAN is the private
 * range around it. A LAN with public addresses is open whenever the internet is, and any rule for
 * a public address may be for it. */
struct vm_access vm_filter_access(const struct vm_filter *filter, const struct vm_closed *closed,
                                  uint32_t lan_address)
{
    const struct ppn_outbound_rule *lan = first_private(single(lan_address));
    struct vm_access access = {.internet = filter->no_internet ? VM_OPEN_NONE : VM_OPEN_ALL};

    for (uint32_t i = 0; i < filter->rules.count; i++) {
        struct ppn_outbound_rule rule = filter->rules.list[i];
        if (vm_closed_covers(closed, rule))
            continue;

        widen(&access.internet, opens_more(closed, vm_private_ranges, VM_PRIVATE_RANGES, rule),
              rule.bits == 0 && rule.port == 0);
        widen(&access.lan, first_private(rule) != NULL,
              lan != NULL && ppn_outbound_covers(rule, *lan));
    }

    if (lan == NULL)
        widen(&access.lan, access.internet == VM_OPEN_SOME, access.internet == VM_OPEN_ALL);
    return access;
}
