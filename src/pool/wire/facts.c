// SPDX-License-Identifier: ISC
#include "pool/wire/facts.h"

#include <string.h>

#include "lib/model/arch.h"
#include "lib/base/assert.h"
#include "pool/wire/codec.h"

enum {
    FACTS_MAJOR = 1,
    FLAG_LID_CLOSED = 1,
    FLAG_THROTTLED = 2,
    FLAG_DISK_FAILED = 4,
    FLAG_OVMF = 8,
    FLAG_ADMIN_KEY = 16,
    FLAG_SWTPM = 32,
    FLAG_ORPHANS = 64,
    FLAG_CLEAR_SWAP = 128,
    FLAG_BATTERY_LOW = 256,
    ROUTER_SHIFT = 9, /* three bits of the flags are an enum ppn_router_state */
    ROUTER_MASK = 7,
    FLAG_VMS_OFF = 4096,
    FLAG_ALL_INDIRECT = 8192,
    /* The first bits of the second and the third word of features. Released nodes refuse more than
     * 32 bits in the first two. */
    SECOND_WORD_BIT = 31,
    THIRD_WORD_BIT = 63,
    /* Older nodes ignore the architecture. With this much memory they find room for a replica, and
     * for no VM. So a machine that runs no VMs sends the rest in a field that they skip. */
    MEMORY_WITHOUT_VMS = 448 << 20,
    CANDIDATE_SIZE = 1 + WIRE_SIZE_ENDPOINT + 1,
    /* The fields after the image tags. */
    TAIL_SIZE = 3 * WIRE_SIZE_U16 + 1 + PPN_CLOUD_MAX + WIRE_SIZE_U32 + 2 * WIRE_SIZE_U8 +
                2 + PPN_IMAGE_TAG_SIZE + WIRE_SIZE_U32 + 1 + WIRE_SIZE_U32 +
                2 + PPN_MAC_SIZE + WIRE_SIZE_U8 + 1 + WIRE_SIZE_UINT +
                WIRE_SIZE_U16 + WIRE_SIZE_U32 + 2 /* the header of the DNS name */ +
                WIRE_SIZE_UINT,
    /* A label's own array header and its two string headers at their longest. */
    LABEL_OVERHEAD = 5,
    /* Everything but labels and image tags, at its largest. The array header takes 3 bytes. At most
     * one of the two figures for memory needs 64 bits. */
    PROFILE_FIXED_MAX = 3 + 1 + (1 + PPN_ARCH_MAX) + (1 + PPN_VERSION_MAX) + WIRE_SIZE_U32 +
                        WIRE_SIZE_U32 + WIRE_SIZE_UINT + 3 + WIRE_SIZE_BOOL + 1 +
                        PPN_ENDPOINTS_MAX * CANDIDATE_SIZE + 3 + 3 + TAIL_SIZE,
    LOAD_SIZE_MAX = 1 + 1 + 3 * WIRE_SIZE_UINT + 3 * WIRE_SIZE_U32 + 1 + WIRE_SIZE_U8 +
                    WIRE_SIZE_U32 + WIRE_SIZE_UINT + WIRE_SIZE_U16 + 2 * WIRE_SIZE_U32
};

_Static_assert(PROFILE_FIXED_MAX + WIRE_LABELS_BYTES_MAX <= WIRE_PROFILE_MAX,
               "candidates and labels always fit");
_Static_assert(THIRD_WORD_BIT + 64 == PPN_FEATURES_MAX, "each feature is sent");
_Static_assert(LOAD_SIZE_MAX + 0 <= WIRE_LOAD_MAX, "a load always fits");

static const struct wire_scan_limits profile_limits = {
    .bytes_max = WIRE_PROFILE_MAX, .items_max = 256, .depth_max = 4, .minimal = true};
static const struct wire_scan_limits load_limits = {
    .bytes_max = WIRE_LOAD_MAX, .items_max = 64, .depth_max = 4, .minimal = true};

bool wire_labels_fit(const struct ppn_label *labels, uint32_t count)
{
    size_t size = 0;
    if (count > PPN_LABELS_MAX)
        return false;
    for (uint32_t i = 0; i < count; i++)
        size += LABEL_OVERHEAD + strnlen(labels[i].key, PPN_NAME_MAX) +
                strnlen(labels[i].value, PPN_LABEL_VALUE_MAX);
    return size <= WIRE_LABELS_BYTES_MAX;
}

/* A writer adds as many tags as still fit into the profile, which begins at `start`. */
static void image_tags(struct wire_codec *c, struct ppn_profile *profile, size_t start)
{
    size_t count = profile->image_count;
    if (c->writer) {
        size_t used = c->writer->size - start + 3 + TAIL_SIZE + strlen(profile->dns_name);
        size_t room = used < WIRE_PROFILE_MAX ? WIRE_PROFILE_MAX - used : 0;
        if (count > room / PPN_IMAGE_TAG_SIZE)
            count = room / PPN_IMAGE_TAG_SIZE;
    }
    struct ppn_slice tags = ppn_slice(profile->images, count * PPN_IMAGE_TAG_SIZE);
    wire_packed(c, &tags, PPN_IMAGE_TAG_SIZE, PPN_IMAGE_TAGS_MAX);
    if (wire_reads(c) && tags.size > 0) {
        profile->image_count = (uint32_t)(tags.size / PPN_IMAGE_TAG_SIZE);
        memcpy(profile->images, tags.data, tags.size);
    }
}

/* A writer leaves the name out if the labels have taken its space. */
static void dns_name(struct wire_codec *c, struct ppn_profile *profile, size_t start)
{
    char none[PPN_DNS_NAME_MAX + 1] = "";
    size_t rest = 2 + strlen(profile->dns_name) + WIRE_SIZE_UINT; /* with the field after it */
    bool fits = !c->writer || c->writer->size - start + rest <= WIRE_PROFILE_MAX;
    wire_text(c, fits ? profile->dns_name : none, PPN_DNS_NAME_MAX);
}

static void candidates(struct wire_codec *c, struct ppn_profile *profile)
{
    wire_list(c, &profile->candidate_count, PPN_ENDPOINTS_MAX);
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        wire_tuple(c, 2);
        wire_endpoint(c, &profile->candidates[i].endpoint);
        wire_range(c, &profile->candidates[i].kind, 0, PPN_ENDPOINT_OBSERVED);
        wire_end(c);
    }
    wire_end(c);
}

/* A generation that this version does not know can do all that those before it can. */
static void cpu_type(struct wire_codec *c, struct ppn_profile *profile)
{
    uint8_t type = (uint8_t)profile->cpu_type;
    wire_u8(c, &type, UINT8_MAX);
    if (!c->writer)
        profile->cpu_type = type < PPN_CPU_TYPES ? type : PPN_CPU_TYPES - 1;
}

static void profile_fields(struct wire_codec *c, struct ppn_profile *profile)
{
    size_t start = c->writer ? c->writer->size : 0;
    uint32_t features = (uint32_t)(profile->features & INT32_MAX);
    uint32_t later_features = (uint32_t)(profile->features >> SECOND_WORD_BIT);
    uint64_t last_features = (uint64_t)(profile->features >> THIRD_WORD_BIT);
    uint64_t memory = profile->memory_total_bytes;
    if (!ppn_arch_runs_vms(profile->arch) && memory > MEMORY_WITHOUT_VMS)
        memory = MEMORY_WITHOUT_VMS;
    uint64_t more_memory = profile->memory_total_bytes - memory;
    wire_message(c, FACTS_MAJOR, 32);
    wire_text(c, profile->arch, PPN_ARCH_MAX);
    wire_text(c, profile->version, PPN_VERSION_MAX);
    wire_u32(c, &profile->cpus);
    wire_u64(c, &memory);
    wire_u64(c, &profile->disk_total_bytes);
    wire_range(c, &profile->kvm, 0, PPN_KVM_BOOTS);
    wire_range(c, &profile->isolation_max, 0, PPN_ISOLATION_TDX);
    wire_range(c, &profile->link, 0, PPN_LINK_WIFI);
    wire_bool(c, &profile->cordoned);
    candidates(c, profile);
    wire_labels(c, profile->labels, &profile->label_count);
    image_tags(c, profile, start);
    if (wire_more(c))
        wire_u16(c, &profile->relay_port);
    if (wire_more(c))
        wire_u16(c, &profile->relay_tcp_port);
    if (wire_more(c))
        wire_u16(c, &profile->log_version);
    if (wire_more(c))
        wire_text(c, profile->cloud, PPN_CLOUD_MAX);
    if (wire_more(c))
        wire_u32(c, &features);
    if (wire_more(c))
        wire_u8(c, &profile->vcpus_per_cpu, UINT8_MAX);
    if (wire_more(c))
        cpu_type(c, profile);
    if (wire_more(c))
        wire_bytes(c, profile->os_release.bytes, PPN_IMAGE_TAG_SIZE);
    if (wire_more(c))
        wire_u32(c, &profile->os_packages_day);
    if (wire_more(c))
        wire_enum(c, &profile->sealable, PPN_SEALABLE_OTHER, PPN_SEALABLE_OTHER);
    if (wire_more(c))
        wire_u32(c, &later_features);
    if (wire_more(c))
        wire_bytes(c, profile->wake.mac, PPN_MAC_SIZE);
    if (wire_more(c))
        wire_u8(c, &profile->wake.abilities, UINT8_MAX);
    if (wire_more(c))
        wire_enum(c, &profile->wake.shutdown, PPN_SHUTDOWN_OTHER, PPN_SHUTDOWN_OTHER);
    if (wire_more(c))
        wire_u64(c, &more_memory);
    if (wire_more(c))
        wire_u16(c, &profile->relay_port_last);
    if (wire_more(c))
        wire_u32(c, &profile->port_report);
    if (wire_more(c))
        dns_name(c, profile, start);
    if (wire_more(c))
        wire_u64(c, &last_features);
    if (!c->writer) {
        profile->memory_total_bytes = memory + more_memory;
        profile->features = (features & INT32_MAX) |
                            (ppn_feature_set)later_features << SECOND_WORD_BIT |
                            (ppn_feature_set)last_features << THIRD_WORD_BIT;
    }
    wire_end(c);
}

enum ppn_error wire_profile_encode(const struct ppn_profile *profile, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    PPN_ASSERT(profile->image_count <= PPN_IMAGE_TAGS_MAX);
    if (!wire_labels_fit(profile->labels, profile->label_count))
        return PPN_ERROR_TOO_BIG;
    profile_fields(&c, (struct ppn_profile *)profile);
    return wire_finish(&c);
}

enum ppn_error wire_profile_decode(struct ppn_slice bytes, struct ppn_profile *profile)
{
    struct wire_codec c = wire_reading(bytes, &profile_limits);
    *profile = (struct ppn_profile){0};
    profile_fields(&c, profile);
    return wire_finish(&c);
}

/* Flags of a newer minor version are ignored. */
static void load_flags(struct wire_codec *c, struct ppn_load *load)
{
    uint32_t flags = (load->lid_closed ? FLAG_LID_CLOSED : 0u) | (load->ovmf ? FLAG_OVMF : 0u) |
                     (load->admin_key ? FLAG_ADMIN_KEY : 0u) | (load->swtpm ? FLAG_SWTPM : 0u) |
                     (load->throttled ? FLAG_THROTTLED : 0u) | (load->orphans ? FLAG_ORPHANS : 0u) |
                     (load->disk_failed ? FLAG_DISK_FAILED : 0u) |
                     (load->clear_swap ? FLAG_CLEAR_SWAP : 0u) |
                     (load->battery_low ? FLAG_BATTERY_LOW : 0u) |
                     (load->vms_off ? FLAG_VMS_OFF : 0u) |
                     (load->indirect.all ? FLAG_ALL_INDIRECT : 0u) |
                     (uint32_t)load->router << ROUTER_SHIFT;
    wire_u32(c, &flags);
    if (wire_reads(c)) {
        uint32_t router = flags >> ROUTER_SHIFT & ROUTER_MASK;
        load->router = router <= PPN_ROUTER_UNKNOWN ? router : PPN_ROUTER_UNREPORTED;
        load->ovmf = (flags & FLAG_OVMF) != 0;
        load->swtpm = (flags & FLAG_SWTPM) != 0;
        load->admin_key = (flags & FLAG_ADMIN_KEY) != 0;
        load->orphans = (flags & FLAG_ORPHANS) != 0;
        load->clear_swap = (flags & FLAG_CLEAR_SWAP) != 0;
        load->battery_low = (flags & FLAG_BATTERY_LOW) != 0;
        load->lid_closed = (flags & FLAG_LID_CLOSED) != 0;
        load->throttled = (flags & FLAG_THROTTLED) != 0;
        load->disk_failed = (flags & FLAG_DISK_FAILED) != 0;
        load->vms_off = (flags & FLAG_VMS_OFF) != 0;
        load->indirect.all = (flags & FLAG_ALL_INDIRECT) != 0;
    }
}

/* A newer node may append further uses. */
static void load_space(struct wire_codec *c, struct ppn_space *space)
{
    uint8_t bytes[PPN_SPACE_USES * sizeof(uint16_t)];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    for (enum ppn_space_use use = 0; use < PPN_SPACE_USES && ppn_space_known(space); use++) {
        uint16_t size = ppn_space_pack(space->bytes[use]);
        ppn_write_u8(&writer, (uint8_t)(size >> 8));
        ppn_write_u8(&writer, (uint8_t)size);
    }

    struct ppn_slice packed = ppn_written(&writer);
    wire_packed(c, &packed, sizeof(uint16_t), WIRE_LOAD_MAX / sizeof(uint16_t));

    for (size_t use = 0; wire_reads(c) && use < PPN_SPACE_USES && use < packed.size / 2; use++)
        space->bytes[use] = ppn_space_unpack((uint16_t)(packed.data[2 * use] << 8 | packed.data[(2 * use) + 1]));
}

static void load_indirect(struct wire_codec *c, struct ppn_indirect *set)
{
    uint8_t bytes[sizeof(set->tags)];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    for (uint32_t i = 0; i < set->count; i++) {
        ppn_write_u8(&writer, (uint8_t)(set->tags[i] >> 8));
        ppn_write_u8(&writer, (uint8_t)set->tags[i]);
    }

    struct ppn_slice packed = ppn_written(&writer);
    wire_packed(c, &packed, sizeof(uint16_t), WIRE_LOAD_MAX / sizeof(uint16_t));
    if (!wire_reads(c))
        return;

    set->all |= packed.size > sizeof(set->tags);
    for (size_t at = 0; !set->all && at + 1 < packed.size; at += 2)
        set->tags[set->count++] = (uint16_t)(packed.data[at] << 8 | packed.data[at + 1]);
}

static void load_fields(struct wire_codec *c, struct ppn_load *load)
{
    bool has_tags = load->indirect.count > 0;
    wire_message(c, FACTS_MAJOR, has_tags ? 16 : 15);
    wire_u64(c, &load->memory_available_bytes);
    wire_u64(c, &load->memory_reserved_bytes);
    wire_u64(c, &load->disk_free_bytes);
    wire_u32(c, &load->vcpus_reserved);
    wire_u32(c, &load->load_per_mille);
    wire_u32(c, &load->vm_count);
    wire_range(c, &load->power, 0, PPN_POWER_BATTERY);
    wire_u8(c, &load->battery_percent, UINT8_MAX);
    load_flags(c, load);
    wire_u64(c, &load->vm_digest);
    if (wire_more(c))
        wire_u16(c, &load->battery_minutes);
    if (wire_more(c))
        wire_u32(c, &load->lan_network);
    if (wire_more(c))
        wire_u32(c, &load->damaged_image);
    if (wire_more(c))
        load_space(c, &load->space);
    if (c->writer ? has_tags : wire_more(c))
        load_indirect(c, &load->indirect);
    wire_end(c);
}

static enum ppn_error write_load(struct ppn_load *load, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    load_fields(&c, load);
    return wire_finish(&c);
}

/* Everything but the tags of the indirect members always fits. */
enum ppn_error wire_load_encode(const struct ppn_load *load, struct ppn_writer *writer)
{
    uint8_t bytes[WIRE_LOAD_MAX];
    struct ppn_writer trial = ppn_writer(bytes, sizeof(bytes));
    struct ppn_load sent = *load;
    if (write_load(&sent, &trial) != PPN_OK)
        sent.indirect = (struct ppn_indirect){.all = true};
    return write_load(&sent, writer);
}

enum ppn_error wire_load_decode(struct ppn_slice bytes, struct ppn_load *load)
{
    struct wire_codec c = wire_reading(bytes, &load_limits);
    *load = (struct ppn_load){0};
    load_fields(&c, load);
    return wire_finish(&c);
}
