// SPDX-License-Identifier: ISC
#include "daemon/offer.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/disk.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_public.h"
#include "placement/placement.h"
#include "vm/net/vm_tap.h"
#include "pool/wire/facts.h"

enum { MEMORY_STEP_MIB = 64, MEMORY_SHARE = 32 };

static void add_candidate(struct ppn_profile *profile, const uint8_t address[static 16],
                          uint16_t port, enum ppn_endpoint_kind kind)
{
    if (profile->candidate_count == PPN_ENDPOINTS_MAX)
        return;
    struct ppn_candidate *candidate = &profile->candidates[profile->candidate_count];
    memcpy(candidate->endpoint.address, address, 16);
    candidate->endpoint.port = port;
    candidate->kind = kind;
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        if (ppn_endpoint_equal(&profile->candidates[i].endpoint, &candidate->endpoint))
            return;
    }
    profile->candidate_count++;
}

static bool is_endpoint(const struct os_net_address *own, const char *mesh)
{
    bool of_ppn = strcmp(own->interface, mesh) == 0 ||
                  strncmp(own->interface, VM_TAP_PREFIX, sizeof(VM_TAP_PREFIX) - 1) == 0;
    return own->up && !own->loopback && !own->link_local && !own->temporary && !of_ppn;
}

bool node_offer_has_public_address(const struct node_offer_endpoints *known)
{
    for (uint32_t i = 0; i < known->own->count; i++) {
        const struct os_net_address *own = &known->own->list[i];
        if (is_endpoint(own, known->mesh) && ppn_address_is_ipv4(own->address) &&
            os_address_is_public(own->address))
            return true;
    }
    return false;
}

void node_offer_endpoints(const struct node_offer_endpoints *known, struct ppn_profile *profile)
{
    profile->candidate_count = 0;
    for (uint32_t i = 0; i < known->advertised_count; i++)
        add_candidate(profile, known->advertised[i].address, known->advertised[i].port,
                      PPN_ENDPOINT_PUBLIC);
    for (uint32_t i = 0; i < known->own->count; i++) {
        const struct os_net_address *own = &known->own->list[i];
        if (is_endpoint(own, known->mesh))
            add_candidate(profile, own->address, known->port, PPN_ENDPOINT_LAN);
    }
    if (known->observed != NULL)
        add_candidate(profile, known->observed->address, known->observed->port,
                      PPN_ENDPOINT_OBSERVED);
}

void node_offer_labels(const struct ppn_label *labels, uint32_t count, struct ppn_profile *profile)
{
    for (uint32_t i = 0; i < count; i++) {
        bool known = false;
        for (uint32_t k = 0; k < profile->label_count; k++)
            known |= strcmp(profile->labels[k].key, labels[i].key) == 0;
        if (!known && profile->label_count < PPN_LABELS_MAX)
            profile->labels[profile->label_count++] = labels[i];
    }
    while (profile->label_count > 0 && !wire_labels_fit(profile->labels, profile->label_count))
        profile->label_count--;
}

void node_offer_reserve(uint64_t memory_bytes, uint32_t vcpus, uint64_t disk_bytes,
                        struct ppn_load *load)
{
    load->memory_reserved_bytes += memory_bytes;
    load->vcpus_reserved += vcpus;
    load->disk_free_bytes -=
        disk_bytes < load->disk_free_bytes ? disk_bytes : load->disk_free_bytes;
}

/* The published value stays until the measured value differs by one step. With rounding alone, a
 * value near a boundary would change all the time. */
static uint64_t steadied(uint64_t said, uint64_t measured, uint64_t step)
{
    PPN_ASSERT(step > 0);
    uint64_t apart = said > measured ? said - measured : measured - said;
    return apart < step ? said : measured / step * step;
}

/* Placement asks only whether the CPUs are busy. A busy machine counts as idle again at half of
 * that load, so a load near the limit is not published again and again. */
static uint32_t steadied_cpu(uint32_t said, uint32_t measured)
{
    bool changes = said < PLACEMENT_BUSY_PER_MILLE ? measured >= PLACEMENT_BUSY_PER_MILLE
                                                   : measured < PLACEMENT_BUSY_PER_MILLE / 2;
    return changes ? measured : said;
}

/* A size is published again when it has changed by a sixteenth, so a growing disk costs little. */
static void steady_space(const struct ppn_space *said, struct ppn_space *space)
{
    for (enum ppn_space_use use = 0; use < PPN_SPACE_USES; use++) {
        uint64_t old = said->bytes[use], now = space->bytes[use];
        if ((old > now ? old - now : now - old) < old / 16)
            space->bytes[use] = old;
    }
}

/* When little memory is free, the smallest step applies. Otherwise other members would still send
 * VMs here. */
struct ppn_load node_steady_load(const struct ppn_load *said, const struct ppn_load *measured,
                                 const struct ppn_profile *profile)
{
    struct ppn_load load = *measured;
    uint64_t step = profile->memory_total_bytes / MEMORY_SHARE;
    if (step < (uint64_t)MEMORY_STEP_MIB << 20 || measured->memory_available_bytes < step)
        step = (uint64_t)MEMORY_STEP_MIB << 20;
    load.memory_available_bytes =
        steadied(said->memory_available_bytes, measured->memory_available_bytes, step);
    load.disk_free_bytes = steadied(said->disk_free_bytes, measured->disk_free_bytes,
                                    ppn_disk_announced_step(profile->disk_total_bytes));
    load.load_per_mille = steadied_cpu(said->load_per_mille, measured->load_per_mille);
    steady_space(&said->space, &load.space);
    return load;
}
