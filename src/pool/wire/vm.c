// SPDX-License-Identifier: ISC
#include "pool/wire/vm.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/hash.h"
#include "lib/model/vm_fields.h"
#include "pool/wire/codec.h"
#include "pool/wire/fields.h"
#include "pool/wire/ownership.h"
#include "pool/wire/publication.h"

enum {
    VM_MAJOR = 1,
    TAGGED_MAX = 6144,
    ASSIGNMENT_SIZE = WIRE_SIZE_BIN32 + WIRE_SIZE_U32 + WIRE_SIZE_SIGNATURE,
    DEMAND_SIZE_MAX = 2 + WIRE_SIZE_NAME + WIRE_SIZE_BIN32 + 3 * WIRE_SIZE_UINT + WIRE_SIZE_U32 +
                      5 * WIRE_SIZE_BOOL + 2 + WIRE_SIZE_LABELS + WIRE_SIZE_NAME,
    SPEC_SIZE_MAX = 4 + WIRE_SIZE_BIN16 + 2 * WIRE_SIZE_NAME + WIRE_DEMAND_MAX + 2 + PPN_USER_MAX +
                    2 + PPN_PASSWORD_HASH_MAX + 1 + PPN_SSH_KEYS_MAX * (3 + PPN_SSH_KEY_TEXT_MAX) +
                    5 + PPN_USER_DATA_MAX + 3 * WIRE_SIZE_BOOL + ASSIGNMENT_SIZE,
    LAN_MAC_SIZE = 2 + 6,
    /* In a list the tagged fields are one bin, because 0.2.0 counts the items. */
    VM_ITEMS = 1 + 26 + WIRE_VM_OWNERSHIP_ITEMS + 1,
    PUBLICATION_ITEMS = 14,
    LIST_ITEMS_MAX = PPN_VMS_MAX * 32 + PPN_PUBLICATIONS_MAX * 16,
    LIST_HEAD_SIZE = 24,
    VM_SIZE_MAX = 3 + LAN_MAC_SIZE + 3 * WIRE_SIZE_BIN16 + 3 * WIRE_SIZE_NAME + 4 +
                  3 * WIRE_SIZE_UINT + 2 * WIRE_SIZE_U32 + 4 + PPN_REASON_MAX + WIRE_SIZE_BOOL +
                  ASSIGNMENT_SIZE + 2 + 2 * (2 + PPN_MODEL_MAX) + WIRE_SIZE_BOOL +
                  WIRE_VM_OWNERSHIP_MAX + 1
};

_Static_assert(DEMAND_SIZE_MAX + 0 <= WIRE_DEMAND_MAX, "a demand always fits");
_Static_assert(SPEC_SIZE_MAX + 0 <= WIRE_SPEC_MAX, "a spec always fits");
_Static_assert(VM_SIZE_MAX + 0 <= WIRE_VM_INFO_MAX, "a VM always fits");
_Static_assert(5 + PPN_VMS_MAX * VM_ITEMS + PPN_PUBLICATIONS_MAX * PUBLICATION_ITEMS <=
                   LIST_ITEMS_MAX,
               "0.2.0 reads a full list");
_Static_assert(LIST_HEAD_SIZE + PPN_VMS_MAX * WIRE_VM_INFO_MAX +
                       PPN_PUBLICATIONS_MAX * WIRE_PUBLICATION_MAX <=
                   WIRE_VM_LIST_MAX,
               "a full list fits");

static const struct wire_scan_limits spec_limits = {
    .bytes_max = WIRE_SPEC_MAX, .items_max = 512, .depth_max = WIRE_DEPTH_MAX, .minimal = true};
static const struct wire_scan_limits list_limits = {.bytes_max = WIRE_VM_LIST_MAX,
                                                    .items_max = LIST_ITEMS_MAX,
                                                    .depth_max = WIRE_DEPTH_MAX,
                                                    .minimal = true};

static const struct wire_scan_limits tagged_limits = {
    .bytes_max = WIRE_VM_LIST_MAX, .items_max = 4096, .depth_max = WIRE_DEPTH_MAX, .minimal = true};

static void demand_fields(struct wire_codec *c, struct ppn_demand *demand)
{
    wire_message(c, VM_MAJOR, 16);
    wire_image_name(c, demand->image, false);
    wire_bytes(c, demand->image_hash.bytes, PPN_HASH_SIZE);
    wire_u64(c, &demand->image_bytes);
    wire_u64(c, &demand->memory_bytes);
    wire_u64(c, &demand->disk_bytes);
    wire_u32(c, &demand->vcpus);
    wire_bool(c, &demand->kvm_required);
    wire_bool(c, &demand->allow_emulation);
    wire_range(c, &demand->isolation_min, 0, PPN_ISOLATION_TDX);
    wire_labels(c, demand->labels, &demand->label_count);
    wire_name(c, demand->node, true);
    wire_bool(c, &demand->private_only);
    if (wire_more(c))
        wire_bool(c, &demand->lan);
    if (wire_more(c))
        wire_bool(c, &demand->disk_default);
    if (wire_more(c) && wire_present(c, demand->has_firmware)) {
        wire_range(c, &demand->firmware, 0, PPN_FIRMWARE_UEFI);
        if (wire_reads(c))
            demand->has_firmware = true;
    }
    wire_end(c);
}

static void user_data(struct wire_codec *c, struct ppn_vm_spec *spec)
{
    struct ppn_slice data = ppn_slice(spec->user_data, spec->user_data_size);
    if (!wire_present(c, spec->user_data != NULL))
        return;
    wire_bin(c, &data, 0, PPN_USER_DATA_MAX);
    if (wire_reads(c)) {
        spec->user_data = (uint8_t *)data.data;
        spec->user_data_size = (uint32_t)data.size;
    }
}

/* These are three fields of the enclosing array. */
static void assignment_fields(struct wire_codec *c, struct ppn_vm_assignment *assignment)
{
    wire_bytes(c, assignment->owner.bytes, PPN_ID_SIZE);
    wire_range(c, &assignment->attempt, 0, PPN_ATTEMPT_MAX);
    wire_bytes(c, assignment->signature, sizeof(assignment->signature));
}

static void spec_fields(struct wire_codec *c, struct ppn_vm_spec *spec)
{
    wire_message(c, VM_MAJOR, 16);
    wire_bytes(c, spec->id.bytes, PPN_REQUEST_ID_SIZE);
    wire_name(c, spec->config.name, false);
    wire_name(c, spec->config.group, true);
    demand_fields(c, &spec->config.demand);
    wire_text(c, spec->config.user, PPN_USER_MAX);
    wire_text(c, spec->password_hash, PPN_PASSWORD_HASH_MAX);
    wire_list(c, &spec->ssh_key_count, PPN_SSH_KEYS_MAX);
    for (uint32_t i = 0; i < spec->ssh_key_count; i++)
        wire_text(c, spec->ssh_keys[i], PPN_SSH_KEY_TEXT_MAX);
    wire_end(c);
    user_data(c, spec);
    wire_bool(c, &spec->config.no_network);
    wire_range(c, &spec->config.restart, 0, PPN_RESTART_NEVER);
    assignment_fields(c, &spec->ownership.assignment);
    if (wire_more(c))
        wire_tagged(c, &ppn_vm_config_fields, &spec->config, PPN_FIELD_IN_SPEC);
    if (wire_more(c))
        wire_bool(c, &spec->allow_rented);
    wire_end(c);
}

enum ppn_error wire_spec_encode(const struct ppn_vm_spec *spec, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    spec_fields(&c, (struct ppn_vm_spec *)spec);
    return wire_finish(&c);
}

enum ppn_error wire_spec_decode(struct ppn_slice bytes, struct ppn_vm_spec *spec)
{
    struct wire_codec c = wire_reading(bytes, &spec_limits);
    memset(spec, 0, sizeof(*spec));
    spec_fields(&c, spec);
    return wire_finish(&c);
}

static void tagged_fields(struct wire_codec *c, struct ppn_vm_info *vm)
{
    wire_array(c, 2);
    wire_tagged(c, &ppn_vm_config_fields, &vm->config, 0);
    wire_tagged(c, &ppn_vm_status_fields, &vm->status, 0);
    wire_end(c);
}

/* `*spare` is the room that the list has left for them. */
static void write_tagged(struct wire_codec *c, struct ppn_vm_info *vm, size_t *spare)
{
    uint8_t bytes[TAGGED_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_codec inner = wire_writing(&writer);
    tagged_fields(&inner, vm);
    struct ppn_slice tagged = ppn_written(&writer);
    size_t size = tagged.size + WIRE_SIZE_U16;
    if (!wire_present(c, !vm->partial && wire_finish(&inner) == PPN_OK && size <= *spare))
        return;
    wire_bin(c, &tagged, 0, TAGGED_MAX);
    *spare -= size;
}

static void read_tagged(struct wire_codec *c, struct ppn_vm_info *vm)
{
    struct ppn_slice tagged = {0};
    vm->partial = !wire_more(c) || !wire_present(c, false);
    if (vm->partial) {
        ppn_vm_config_infer(&vm->config, &vm->status);
        return;
    }
    wire_bin(c, &tagged, 1, WIRE_VM_LIST_MAX);
    if (c->error != PPN_OK)
        return;
    struct wire_codec inner = wire_reading(tagged, &tagged_limits);
    tagged_fields(&inner, vm);
    if (wire_finish(&inner) != PPN_OK)
        wire_fail(c, PPN_ERROR_INVALID);
    ppn_vm_config_resolved(&vm->config);
}

/* Enum values of a newer version are not errors: an unknown state is UNKNOWN, and an unknown
 * isolation counts as none. Only a damaged VM may have no image. */
static void vm_fields(struct wire_codec *c, struct ppn_vm_info *vm, size_t *spare)
{
    if (wire_reads(c))
        memset(vm, 0, sizeof(*vm));
    wire_array(c, 28);
    wire_bytes(c, vm->id.bytes, PPN_REQUEST_ID_SIZE);
    wire_name(c, vm->config.name, false);
    wire_name(c, vm->config.group, true);
    wire_enum(c, &vm->status.state, PPN_VM_UNKNOWN - 1, PPN_VM_UNKNOWN);
    wire_bool(c, &vm->status.ready);
    wire_image_name(c, vm->config.demand.image,
                    wire_reads(c) || vm->status.state == PPN_VM_DAMAGED);
    wire_u64(c, &vm->config.demand.memory_bytes);
    wire_u64(c, &vm->config.demand.disk_bytes);
    wire_u32(c, &vm->config.demand.vcpus);
    wire_enum(c, &vm->status.isolation, PPN_ISOLATION_TDX, PPN_ISOLATION_TCG);
    wire_i64(c, &vm->status.created_unix_ms);
    wire_enum(c, &vm->config.restart, PPN_RESTART_NEVER, PPN_RESTART_ALWAYS);
    wire_u32(c, &vm->status.trash_hours);
    wire_text(c, vm->status.reason, PPN_REASON_MAX);
    wire_bool(c, &vm->config.demand.private_only);
    wire_bytes(c, vm->status.address.ipv4, sizeof(vm->status.address.ipv4));
    wire_bytes(c, vm->status.address.ipv6, sizeof(vm->status.address.ipv6));
    assignment_fields(c, &vm->ownership.assignment);
    if (wire_more(c))
        wire_bytes(c, vm->status.address.lan_mac, sizeof(vm->status.address.lan_mac));
    if (wire_more(c)) {
        wire_enum(c, &vm->status.problem, PPN_PROBLEMS - 1, PPN_PROBLEM_NONE);
        wire_text(c, vm->status.hardware.machine_type, PPN_MODEL_MAX);
        wire_text(c, vm->status.hardware.cpu_model, PPN_MODEL_MAX);
    }
    if (wire_more(c)) {
        wire_enum(c, &vm->config.demand.firmware, PPN_FIRMWARE_UEFI, PPN_FIRMWARE_BIOS);
        wire_bool(c, &vm->status.no_cloud_init);
    }
    if (wire_more(c))
        wire_vm_ownership(c, &vm->ownership);
    if (wire_reads(c))
        read_tagged(c, vm);
    else
        write_tagged(c, vm, spare);
    wire_end(c);
}

/* The bytes that a list has left when no VM has its tagged fields. */
static size_t spare_bytes(const struct ppn_vm_info *vms, uint32_t count, uint32_t publications)
{
    size_t spare = WIRE_VM_LIST_MAX - LIST_HEAD_SIZE - publications * WIRE_PUBLICATION_MAX;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t bytes[WIRE_VM_INFO_MAX];
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        struct wire_codec c = wire_writing(&writer);
        vm_fields(&c, (struct ppn_vm_info *)&vms[i], &(size_t){0});
        spare -= ppn_written(&writer).size;
    }
    return spare;
}

static void list_fields(struct wire_codec *c, uint64_t *digest, struct ppn_vm_info *vms,
                        uint32_t *count, uint32_t capacity, struct ppn_publications *publications)
{
    size_t spare = wire_reads(c) ? 0 : spare_bytes(vms, *count, publications->count);
    wire_message(c, VM_MAJOR, 4);
    wire_u64(c, digest);
    wire_list(c, count, capacity);
    for (uint32_t i = 0; i < *count; i++)
        vm_fields(c, &vms[i], &spare);
    wire_end(c);
    wire_list(c, &publications->count, PPN_PUBLICATIONS_MAX);
    for (uint32_t i = 0; i < publications->count; i++)
        wire_publication(c, &publications->list[i]);
    wire_end(c);
    wire_end(c);
}

enum ppn_error wire_vm_list_encode(uint64_t digest, const struct ppn_vm_info *vms, uint32_t count,
                                   const struct ppn_publications *publications,
                                   struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    list_fields(&c, &digest, (struct ppn_vm_info *)vms, &count, PPN_VMS_MAX,
                (struct ppn_publications *)publications);
    return wire_finish(&c);
}

enum ppn_error wire_vm_list_decode(struct ppn_slice bytes, uint64_t *digest,
                                   struct ppn_vm_info *vms, uint32_t capacity, uint32_t *count,
                                   struct ppn_publications *publications)
{
    struct wire_codec c = wire_reading(bytes, &list_limits);
    memset(publications, 0, sizeof(*publications));
    list_fields(&c, digest, vms, count, capacity, publications);
    return wire_finish(&c);
}

uint64_t wire_vm_list_digest(const struct ppn_vm_info *vms, uint32_t count,
                             const struct ppn_publications *publications)
{
    uint64_t digest = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t bytes[WIRE_VM_INFO_MAX + TAGGED_MAX];
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        struct wire_codec c = wire_writing(&writer);
        vm_fields(&c, (struct ppn_vm_info *)&vms[i], &(size_t){TAGGED_MAX});
        /* A VM that cannot be encoded is never sent, so it does not change the digest. */
        if (wire_finish(&c) == PPN_OK)
            digest = ppn_hash64((struct ppn_hash_key){digest, i + 1}, ppn_written(&writer));
    }
    for (uint32_t i = 0; i < publications->count; i++) {
        uint8_t bytes[WIRE_PUBLICATION_MAX];
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        struct wire_codec c = wire_writing(&writer);
        wire_publication(&c, (struct ppn_publication *)&publications->list[i]);
        PPN_ASSERT(wire_finish(&c) == PPN_OK);
        digest = ppn_hash64((struct ppn_hash_key){digest, i + 1}, ppn_written(&writer));
    }
    return count > 0 && digest == 0 ? 1 : digest;
}
