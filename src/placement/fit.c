// SPDX-License-Identifier: ISC
#include "lib/model/arch.h"
#include "lib/model/disk_layout.h"
#include "lib/base/number.h"
#include "lib/model/qcow2_cache.h"
#include "lib/model/thin.h"
#include "lib/model/too_old.h"
#include "placement/placement.h"

#include <string.h>

#include "lib/base/assert.h"

static uint64_t add(uint64_t a, uint64_t b)
{
    uint64_t sum;
    return __builtin_add_overflow(a, b, &sum) ? UINT64_MAX : sum;
}

static uint64_t subtract(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static uint64_t memory_need(const struct ppn_demand *demand, uint64_t disk_bytes, bool emulated)
{
    uint64_t need = add(demand->memory_bytes, ppn_qcow2_cache_extra_bytes(disk_bytes));
    need = add(need, demand->memory_bytes / PLACEMENT_OVERHEAD_MEMORY_DIVISOR);
    need = add(need, PLACEMENT_OVERHEAD_BASE_BYTES);
    need = add(need, demand->vcpus * PLACEMENT_OVERHEAD_VCPU_BYTES);

    uint64_t cache = ppn_min(demand->memory_bytes / 4, PLACEMENT_OVERHEAD_TCG_MAX_BYTES);
    return emulated ? add(need, ppn_max(cache, PLACEMENT_OVERHEAD_TCG_BYTES)) : need;
}

uint64_t placement_memory_need_bytes(const struct ppn_demand *demand, bool emulated)
{
    return memory_need(demand, ppn_disks_total_bytes(demand), emulated);
}

bool placement_emulated(const struct ppn_profile *profile, const struct ppn_demand *demand)
{
    return demand->allow_emulation && profile->kvm < PPN_KVM_FAST;
}

/* The gossiped list is cut at PPN_IMAGE_TAGS_MAX, so absence only means "not known to be there". */
static bool image_present(const struct ppn_profile *profile, const struct ppn_hash *hash)
{
    if (ppn_hash_is_zero(hash))
        return false;
    for (uint32_t i = 0; i < profile->image_count; i++)
        if (memcmp(profile->images[i].bytes, hash->bytes, PPN_IMAGE_TAG_SIZE) == 0)
            return true;
    return false;
}

static bool label_matches(const struct ppn_profile *profile, const struct ppn_label *wanted)
{
    for (uint32_t i = 0; i < profile->label_count; i++)
        if (strcmp(profile->labels[i].key, wanted->key) == 0)
            return strcmp(profile->labels[i].value, wanted->value) == 0;
    return false;
}

bool placement_has_labels(const struct ppn_profile *profile, const struct ppn_demand *demand,
                          uint32_t *missing)
{
    for (uint32_t i = 0; i < demand->label_count; i++) {
        if (!label_matches(profile, &demand->labels[i])) {
            *missing = i;
            return false;
        }
    }
    return true;
}

static void measure_disk(const struct ppn_profile *profile, const struct placement_request *request,
                         struct placement_verdict *verdict)
{
    const struct ppn_demand *demand = request->demand;
    uint64_t files = verdict->image_present ? 0 : demand->image_bytes;
    for (uint32_t i = 0; i < PPN_CDS; i++)
        if (!image_present(profile, &demand->cds[i].hash))
            files = add(files, demand->cds[i].bytes);

    uint64_t full = add(ppn_disks_total_bytes(demand), demand->disk_bytes ? 0 : demand->image_bytes);
    uint64_t thin = ppn_thin_need(profile->disk_total_bytes, full, request->data_bytes);

    verdict->disk_full_bytes = add(full, files);
    verdict->disk_thin_bytes = add(thin, files);
    verdict->disk_need_bytes = demand->thin ? verdict->disk_thin_bytes : verdict->disk_full_bytes;
}

static struct ppn_disk_figures disk_figures(const struct placement_node *node)
{
    uint64_t reserved = node->load->space.bytes[PPN_SPACE_RESERVED];

    return (struct ppn_disk_figures){.total_bytes = node->profile->disk_total_bytes,
                                     .free_bytes = add(node->load->disk_free_bytes, reserved),
                                     .reserved_bytes = reserved};
}

static void measure_space(const struct placement_node *node, enum ppn_work work,
                          struct placement_verdict *verdict)
{
    struct ppn_disk_figures now = disk_figures(node);
    struct ppn_disk_figures empty = {.total_bytes = now.total_bytes, .free_bytes = now.total_bytes};

    verdict->disk_total_bytes = ppn_disk_allowance(work, empty);
    verdict->disk_free_bytes = ppn_disk_allowance(work, now);
    verdict->disk_lack_bytes = ppn_disk_shortage(work, now, verdict->disk_need_bytes);
}

static void measure(const struct placement_node *node, const struct placement_request *request,
                    struct placement_verdict *verdict)
{
    const struct ppn_demand *demand = request->demand;
    uint64_t disk_bytes =
        request->whole_disk_bytes ? request->whole_disk_bytes : ppn_disks_total_bytes(demand);
    const struct ppn_profile *profile = node->profile;
    const struct ppn_load *load = node->load;
    uint64_t vcpus = (uint64_t)profile->cpus * ppn_vcpus_per_cpu(profile);
    uint64_t vcpus_free = subtract(vcpus, load->vcpus_reserved);

    verdict->emulated = placement_emulated(profile, demand);
    verdict->image_present = 
        image_present(profile, demand->from_iso ? &demand->cds[0].hash : &demand->image_hash);
    verdict->memory_need_bytes =
        subtract(memory_need(demand, disk_bytes, verdict->emulated), request->memory_saving_bytes);
    verdict->memory_total_bytes =
        subtract(profile->memory_total_bytes, PLACEMENT_HOST_RESERVE_BYTES);
    verdict->memory_free_bytes = subtract(verdict->memory_total_bytes, load->memory_reserved_bytes);
    measure_disk(profile, request, verdict);
    measure_space(node, request->work, verdict);
    verdict->vcpus_free = vcpus_free > UINT32_MAX ? UINT32_MAX : (uint32_t)vcpus_free;
}

static bool asker_is_confined(const struct placement_request *request)
{
    return (request->asker_rights & (PPN_RIGHT_RENTED | PPN_RIGHT_OPERATE)) == PPN_RIGHT_RENTED;
}

/* An own machine counts in any state, because an outage must not send data to a provider. */
void placement_require_consent(struct placement_request *request,
                               const struct placement_node *nodes, size_t count)
{
    bool has_own = false;
    for (size_t i = 0; i < count; i++)
        has_own |= (nodes[i].rights & PPN_RIGHT_RENTED) == 0;

    request->own_only = has_own && request->demand->node[0] == '\0' && !asker_is_confined(request);
}

bool placement_lacks_consent(const struct placement_node *node,
                             const struct placement_request *request)
{
    return request->own_only && (node->rights & PPN_RIGHT_RENTED) != 0;
}

/* A rented machine gets no private or encrypted VMs, because its provider can read them. It also may
 * not start VMs on the owner's machines without the right `operate`, because an attacker could
 * control it. */
static enum placement_reason judge_rented(const struct placement_node *node,
                                          const struct placement_request *request)
{
    bool rented = (node->rights & PPN_RIGHT_RENTED) != 0;
    const struct ppn_demand *demand = request->demand;
    if (rented && (demand->private_only || demand->lan || demand->encrypted ||
                   ppn_firewall_any(&demand->firewall)))
        return PLACEMENT_RENTED;
    return asker_is_confined(request) && !rented ? PLACEMENT_OWN : PLACEMENT_FITS;
}

/* Checks that the request allows this node, and that the VM would fit if the node were empty. */
static enum placement_reason judge_kind(const struct placement_node *node,
                                        const struct placement_request *request,
                                        struct placement_verdict *verdict)
{
    const struct ppn_profile *profile = node->profile;
    const struct ppn_demand *demand = request->demand;
    if (demand->node[0] != '\0' && strcmp(demand->node, node->name) != 0)
        return PLACEMENT_NOT_NAMED;
    if (profile == NULL || node->load == NULL)
        return PLACEMENT_FITS;
    if (!ppn_arch_runs_vms(profile->arch)) {
        if (!request->only_stores)
            return PLACEMENT_ARCH;
        verdict->memory_need_bytes = PLACEMENT_MIB; /* no QEMU will ever run there */
    }
    if (!placement_has_labels(profile, demand, &verdict->label))
        return PLACEMENT_LABEL;
    if (demand->vcpus > profile->cpus)
        return PLACEMENT_CPUS;
    if (verdict->memory_need_bytes > verdict->memory_total_bytes)
        return PLACEMENT_MEMORY_TOTAL;
    bool disk_known = profile->disk_total_bytes != 0;
    return disk_known && verdict->disk_need_bytes > verdict->disk_total_bytes ? PLACEMENT_DISK_TOTAL
                                                                              : PLACEMENT_FITS;
}

static enum placement_reason judge_state(const struct placement_node *node,
                                         const struct placement_request *request)
{
    switch (node->state) {
    case PLACEMENT_STATE_ALIVE:
        break;
    case PLACEMENT_STATE_SUSPECT:
        return PLACEMENT_SUSPECT;
    case PLACEMENT_STATE_UNREACHABLE:
        return PLACEMENT_UNREACHABLE;
    case PLACEMENT_STATE_DEAD:
        return PLACEMENT_DEAD;
    case PLACEMENT_STATE_LEFT:
        return PLACEMENT_LEFT;
    }
    if (node->profile == NULL || node->load == NULL)
        return PLACEMENT_UNKNOWN;
    if (ppn_is_too_old(node->profile))
        return PLACEMENT_TOO_OLD;
    enum placement_reason reason =
        (node->rights & PPN_RIGHT_HOST) != 0 ? judge_rented(node, request) : PLACEMENT_NO_HOST;
    if (reason != PLACEMENT_FITS)
        return reason;
    return node->load->disk_failed ? PLACEMENT_DISK_FAILED : PLACEMENT_FITS;
}

static enum placement_reason judge_programs(const struct ppn_load *load,
                                            const struct ppn_demand *demand)
{
    if (demand->firmware == PPN_FIRMWARE_UEFI && !load->ovmf)
        return PLACEMENT_OVMF;
    if (demand->tpm && !load->swtpm)
        return PLACEMENT_SWTPM;
    return demand->encrypted && load->clear_swap ? PLACEMENT_SWAP : PLACEMENT_FITS;
}

/* Checks the node's profile. The request must allow emulation explicitly, whatever isolation level
 * it asks for, because QEMU gives no isolation under TCG. */
static enum placement_reason judge_profile(const struct placement_node *node,
                                           const struct placement_request *request,
                                           const struct placement_verdict *verdict)
{
    const struct ppn_profile *profile = node->profile;
    const struct ppn_demand *demand = request->demand;
    if (demand->sealed && !node->sealed)
        return PLACEMENT_UNSEALED;
    if ((demand->kvm_required || !demand->allow_emulation) && profile->kvm < PPN_KVM_FAST)
        return PLACEMENT_KVM;
    if ((verdict->emulated ? PPN_ISOLATION_TCG : profile->isolation_max) < demand->isolation_min)
        return PLACEMENT_ISOLATION;
    if (demand->lan && (!placement_connects_lan(profile) || placement_has_unknown_router(node)))
        return PLACEMENT_CABLE;
    if (placement_vlan_lacking(profile, request) != 0)
        return PLACEMENT_VLAN;
    if (judge_programs(node->load, demand) != PLACEMENT_FITS)
        return judge_programs(node->load, demand);
    if (demand->encrypted && node->away)
        return PLACEMENT_AWAY;
    return profile->cordoned ? PLACEMENT_CORDONED : PLACEMENT_FITS;
}

/* A machine on battery may be carried away or run out of power. A machine with a closed lid and
 * without mains power will soon sleep. A request that names the node skips both rules. The charge
 * level is ignored: 0 % on mains power only means a broken battery. */
static enum placement_reason judge_power(const struct ppn_load *load,
                                         const struct ppn_demand *demand)
{
    if (demand->node[0] != '\0')
        return PLACEMENT_FITS;
    if (load->power == PPN_POWER_BATTERY)
        return PLACEMENT_BATTERY;
    return load->lid_closed && load->power != PPN_POWER_MAINS ? PLACEMENT_LID : PLACEMENT_FITS;
}

/* MemAvailable is only an additional check, because other programs may use memory that is not
 * reserved. It cannot replace the reservations: it counts memory as free that VMs have not touched
 * yet. */
static enum placement_reason judge_room(const struct placement_node *node,
                                        const struct ppn_demand *demand,
                                        const struct placement_verdict *verdict)
{
    if (demand->vcpus > verdict->vcpus_free)
        return PLACEMENT_VCPUS;
    if (verdict->memory_need_bytes > verdict->memory_free_bytes)
        return PLACEMENT_MEMORY;
    if (verdict->memory_need_bytes > node->load->memory_available_bytes)
        return PLACEMENT_MEMORY_AVAILABLE;
    return verdict->disk_need_bytes > verdict->disk_free_bytes ? PLACEMENT_DISK : PLACEMENT_FITS;
}

/* Power does not affect the class. A node on battery takes only requests that name it, and many
 * laptops run as servers on mains power with the lid closed. */
static uint32_t class_of(const struct placement_node *node, const struct placement_request *request,
                         const struct placement_verdict *verdict)
{
    const struct ppn_load *load = node->load;
    uint64_t left = verdict->memory_free_bytes - verdict->memory_need_bytes;
    bool roomy = left >= verdict->memory_total_bytes / PLACEMENT_ROOMY_SHARE;
    bool rested = !load->throttled && load->load_per_mille < PLACEMENT_BUSY_PER_MILLE;
    /* A target gives a default disk at most half of its room. */
    bool whole_disk =
        !request->demand->disk_default ||
        verdict->disk_free_bytes >= add(verdict->disk_need_bytes, 2 * PPN_DISK_DEFAULT_BYTES);
    bool upgraded = (request->features_preferred & ~node->profile->features) == 0;
    bool lan_cable = request->demand->lan && node->profile->link == PPN_LINK_CABLE;
    bool spacious =
        verdict->disk_need_bytes <= ppn_disk_allowance(PPN_WORK_RESERVATION, disk_figures(node));
    return (spacious ? PLACEMENT_SPACIOUS : 0u) | (lan_cable ? PLACEMENT_LAN_CABLE : 0u) |
           ((node->rights & PPN_RIGHT_RENTED) == 0 ? PLACEMENT_OWNED : 0u) |
           (upgraded ? PLACEMENT_UPGRADED : 0u) | (!verdict->emulated ? PLACEMENT_REAL : 0u) |
           (whole_disk ? PLACEMENT_WHOLE_DISK : 0u) | (roomy ? PLACEMENT_ROOMY : 0u) |
           (node->profile->link != PPN_LINK_WIFI ? PLACEMENT_CABLED : 0u) |
           (!node->path_degraded ? PLACEMENT_DIRECT : 0u) | (rested ? PLACEMENT_RESTED : 0u);
}

enum placement_reason placement_fit(const struct placement_node *node,
                                    const struct placement_request *request,
                                    struct placement_verdict *verdict)
{
    const struct ppn_demand *demand = request->demand;
    PPN_ASSERT(node->name != NULL);
    PPN_ASSERT(demand->label_count <= PPN_LABELS_MAX);

    *verdict = (struct placement_verdict){.reason = PLACEMENT_UNKNOWN};
    if (node->profile != NULL && node->load != NULL)
        measure(node, request, verdict);
    verdict->reason = judge_kind(node, request, verdict);
    if (verdict->reason == PLACEMENT_FITS)
        verdict->reason = judge_state(node, request);
    if (verdict->reason == PLACEMENT_FITS)
        verdict->reason = judge_profile(node, request, verdict);
    if (verdict->reason == PLACEMENT_FITS)
        verdict->reason = judge_power(node->load, demand);
    if (verdict->reason == PLACEMENT_FITS)
        verdict->reason = judge_room(node, demand, verdict);
    if (verdict->reason == PLACEMENT_FITS && placement_lacks_consent(node, request))
        verdict->reason = PLACEMENT_NO_CONSENT;
    if (verdict->reason == PLACEMENT_FITS)
        verdict->class = class_of(node, request, verdict);
    return verdict->reason;
}

enum placement_reason placement_start(const struct placement_node *node,
                                      const struct placement_request *request,
                                      struct placement_verdict *verdict)
{
    const struct ppn_demand *demand = request->demand;
    *verdict = (struct placement_verdict){.reason = judge_rented(node, request)};
    measure(node, request, verdict);
    if (verdict->reason != PLACEMENT_FITS)
        return verdict->reason;
    if (!ppn_arch_runs_vms(node->profile->arch))
        verdict->reason = PLACEMENT_ARCH;
    else if (demand->sealed && !node->sealed)
        verdict->reason = PLACEMENT_UNSEALED;
    else if (demand->kvm_required && node->profile->kvm < PPN_KVM_FAST)
        verdict->reason = PLACEMENT_KVM;
    else if (judge_programs(node->load, demand) != PLACEMENT_FITS)
        verdict->reason = judge_programs(node->load, demand);
    else if (verdict->memory_need_bytes > verdict->memory_free_bytes)
        verdict->reason = PLACEMENT_MEMORY;
    else if (verdict->memory_need_bytes > node->load->memory_available_bytes)
        verdict->reason = PLACEMENT_MEMORY_AVAILABLE;
    return verdict->reason;
}

enum placement_reason placement_room(const struct placement_node *node,
                                     const struct placement_request *request,
                                     struct placement_verdict *verdict)
{
    *verdict = (struct placement_verdict){.reason = PLACEMENT_UNKNOWN};
    measure(node, request, verdict);
    verdict->reason = judge_kind(node, request, verdict);
    if (verdict->reason == PLACEMENT_FITS)
        verdict->reason = judge_room(node, request->demand, verdict);
    return verdict->reason;
}
