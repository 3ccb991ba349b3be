// SPDX-License-Identifier: ISC
#include "vm/json/vm_manifest.h"

#include <string.h>

#include "lib/base/number.h"
#include "lib/image/image_format.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/model/disk_layout.h"
#include "vm/json/vm_json.h"

#define FORMAT "ppn-vm"

/* A full qcow2 is a little larger than its disk, because of its tables. */
enum { TABLES_SHARE = 64, TABLES_MIN_BYTES = 16 * 1024 * 1024 };

const char *vm_manifest_file_name(enum vm_manifest_file file)
{
    return file == VM_MANIFEST_DISK
               ? "disk.qcow2"
               : vm_firmware_state_kind((enum vm_firmware_state)(file - VM_MANIFEST_FIRMWARE))
                     ->name;
}

enum vm_manifest_file vm_manifest_file_named(const char *name)
{
    enum vm_manifest_file file = VM_MANIFEST_DISK;
    while (file < VM_MANIFEST_FILES && strcmp(name, vm_manifest_file_name(file)) != 0)
        file++;
    return file;
}

int vm_manifest_version(const struct ppn_vm_config *config)
{
    if (ppn_demand_restricts_network(&config->demand))
        return config->demand.encrypted ? VM_MANIFEST_ENCRYPTED_NETWORK_VERSION
                                        : VM_MANIFEST_PLAIN_NETWORK_VERSION;
    if (ppn_windows_devices_any(&config->demand.devices))
        return config->demand.encrypted ? VM_MANIFEST_ENCRYPTED_WINDOWS_VERSION
                                        : VM_MANIFEST_PLAIN_WINDOWS_VERSION;
    if (ppn_demand_has_data_disks(&config->demand))
        return config->demand.encrypted ? VM_MANIFEST_ENCRYPTED_DISKS_VERSION
                                        : VM_MANIFEST_PLAIN_DISKS_VERSION;
    return config->demand.encrypted ? VM_MANIFEST_ENCRYPTED_VERSION : VM_MANIFEST_PLAIN_VERSION;
}

const char *vm_manifest_contradiction(int64_t version, const struct ppn_vm_config *config)
{
    const struct ppn_vm_lock *lock = &config->lock;
    bool complete = !ppn_all_zero(lock->pool_key_id, sizeof(lock->pool_key_id)) &&
                    !ppn_all_zero(lock->key_id, sizeof(lock->key_id)) &&
                    !ppn_all_zero(lock->sealed_key, sizeof(lock->sealed_key));
    bool divided = version >= VM_MANIFEST_PLAIN_DISKS_VERSION;
    bool windows = version >= VM_MANIFEST_PLAIN_WINDOWS_VERSION;
    bool network = version >= VM_MANIFEST_PLAIN_NETWORK_VERSION;
    bool plain = version == VM_MANIFEST_PLAIN_VERSION ||
                 version == VM_MANIFEST_PLAIN_DISKS_VERSION ||
                 version == VM_MANIFEST_PLAIN_WINDOWS_VERSION ||
                 version == VM_MANIFEST_PLAIN_NETWORK_VERSION;

    /* A later release may use these versions for a restriction that this one does not know. */
    if (network && !ppn_demand_restricts_network(&config->demand))
        return "its version requires network settings that are missing, or that need a newer PPN";
    if ((!windows && divided != ppn_demand_has_data_disks(&config->demand)) ||
        ppn_disks_check(&config->demand, NULL) != PPN_OK)
        return "the layout of its disks is invalid";
    if (plain && config->demand.encrypted)
        return network   ? "the manifest of an encrypted VM must have version 8"
               : windows ? "the manifest of an encrypted VM must have version 6"
               : divided ? "the manifest of an encrypted VM must have version 4"
                         : "the manifest of an encrypted VM must have version 2";
    if (config->demand.encrypted)
        return complete ? NULL : "the VM's key is missing";
    if (!plain || !ppn_all_zero((const uint8_t *)lock, sizeof(*lock)))
        return "it describes an encrypted VM, and only ppn decrypt can turn that into a plain one";
    return NULL;
}

json_t *vm_manifest_to_json(const struct vm_manifest *manifest)
{
    json_t *files = json_object();
    for (enum vm_manifest_file file = 0; files != NULL && file < VM_MANIFEST_FILES; file++) {
        char hex[2 * sizeof(struct ppn_hash) + 1];
        if (manifest->sizes[file] == 0)
            continue;
        ppn_hex(manifest->hashes[file].bytes, sizeof(struct ppn_hash), hex);
        if (json_object_set_new(files, vm_manifest_file_name(file),
                                json_pack("{s:I, s:s}", "size_bytes",
                                          (json_int_t)manifest->sizes[file], "sha256", hex)) != 0) {
            json_decref(files);
            return NULL;
        }
    }

    char original[PPN_UUID_TEXT];
    bool known = !ppn_all_zero(manifest->original_id.bytes, sizeof(manifest->original_id));
    ppn_request_id_text(&manifest->original_id, original);
    return json_pack("{s:s, s:i, s:s*, s:o, s:b, s:o}", "format", FORMAT, "version",
                     vm_manifest_version(&manifest->config), "original_id", known ? original : NULL,
                     "config", vm_config_to_json(&manifest->config), "no_cloud_init",
                     manifest->no_cloud_init, "files", files);
}

static enum ppn_error damaged(const char *why, struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "its manifest is damaged: %.160s; copy the file or export the VM again", why);
}

static bool read_file(const json_t *entry, enum vm_manifest_file file, struct vm_manifest *manifest)
{
    json_int_t size = json_integer_value(json_object_get(entry, "size_bytes"));
    const char *hex = json_string_value(json_object_get(entry, "sha256"));
    manifest->sizes[file] = size > 0 ? (uint64_t)size : 0;
    return size > 0 && hex != NULL &&
           ppn_unhex(hex, manifest->hashes[file].bytes, sizeof(struct ppn_hash)) == PPN_OK;
}

/* The UEFI variables may be missing, since a guest can boot with new ones. The TPM state is
 * required. */
static bool read_firmware_entry(const json_t *entry, enum vm_firmware_state which,
                                struct vm_manifest *manifest)
{
    enum vm_manifest_file file = VM_MANIFEST_FIRMWARE + which;
    bool wanted = vm_firmware_state_wanted(which, &manifest->config.demand);
    size_t most = vm_firmware_state_kind(which)->bytes_max;
    if (entry == NULL)
        return !wanted || which == VM_FIRMWARE_STATE_UEFI;
    return wanted && read_file(entry, file, manifest) &&
           (which == VM_FIRMWARE_STATE_UEFI ? manifest->sizes[file] == most
                                            : manifest->sizes[file] <= most);
}

static enum ppn_error read_files(const json_t *files, struct vm_manifest *manifest,
                                 struct ppn_failure *failure)
{
    const struct ppn_demand *demand = &manifest->config.demand;
    size_t known = 1;
    if (!read_file(json_object_get(files, vm_manifest_file_name(VM_MANIFEST_DISK)),
                   VM_MANIFEST_DISK, manifest))
        return damaged("the size or checksum of the disk is missing", failure);
    for (enum vm_firmware_state which = 0; which < VM_FIRMWARE_STATES; which++) {
        const json_t *entry = json_object_get(files, vm_firmware_state_kind(which)->name);
        known += entry != NULL;
        if (!read_firmware_entry(entry, which, manifest))
            return damaged(which == VM_FIRMWARE_STATE_UEFI ? "the UEFI variables do not fit the VM"
                                                           : "the TPM state does not fit the VM",
                           failure);
    }
    if (json_object_size(files) != known)
        return damaged("it lists an unknown file", failure);
    uint64_t file_bytes = ppn_vm_image_bytes(&manifest->config);
    if (demand->disk_bytes == 0 || file_bytes > IMAGE_VIRTUAL_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "its disk is empty, or over the limit of 4 TiB");
    if (manifest->sizes[VM_MANIFEST_DISK] >
        file_bytes + file_bytes / TABLES_SHARE + TABLES_MIN_BYTES)
        return damaged("the disk's file is larger than the disk", failure);
    return PPN_OK;
}

enum ppn_error vm_manifest_from_json(const json_t *object, struct vm_manifest *manifest,
                                     struct ppn_failure *failure)
{
    const char *format = json_string_value(json_object_get(object, "format"));
    json_int_t version = json_integer_value(json_object_get(object, "version"));
    struct ppn_failure cause;
    memset(manifest, 0, sizeof(*manifest));
    if (format == NULL || strcmp(format, FORMAT) != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "its manifest was not written by ppn export");
    if (version > VM_MANIFEST_NEWEST_VERSION)
        return ppn_fail(failure, PPN_ERROR_VERSION,
                        "a newer PPN wrote it (format %lld; this one reads %d): upgrade PPN here",
                        (long long)version, VM_MANIFEST_NEWEST_VERSION);
    if (version < 1)
        return damaged("it has no version", failure);
    if (vm_config_from_json(json_object_get(object, "config"), &manifest->config, &cause) != PPN_OK)
        return damaged(cause.text, failure);
    const char *contradiction = vm_manifest_contradiction(version, &manifest->config);
    if (contradiction != NULL)
        return damaged(contradiction, failure);
    const char *original = json_string_value(json_object_get(object, "original_id"));
    if (original != NULL && ppn_request_id_parse(original, &manifest->original_id) != PPN_OK)
        return damaged("\"original_id\" is not a UUID", failure);
    manifest->no_cloud_init = json_is_true(json_object_get(object, "no_cloud_init"));
    return read_files(json_object_get(object, "files"), manifest, failure);
}

enum ppn_error vm_manifest_parse(struct ppn_slice text, struct vm_manifest *manifest,
                                 struct ppn_failure *failure)
{
    static const char mark[] = "\xef\xbb\xbf"; /* the byte order mark of some editors */
    if (text.size > VM_MANIFEST_TEXT_MAX)
        return damaged("it is too long", failure);
    if (text.size >= strlen(mark) && memcmp(text.data, mark, strlen(mark)) == 0)
        text = ppn_slice(text.data + strlen(mark), text.size - strlen(mark));
    json_auto_t *object =
        json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    return object != NULL ? vm_manifest_from_json(object, manifest, failure)
                          : damaged("it is not JSON", failure);
}

static uint64_t number_at(const struct image_reader *disk, uint64_t offset)
{
    uint8_t bytes[sizeof(uint64_t)];
    bool inside = disk->size_bytes >= sizeof(bytes) && offset <= disk->size_bytes - sizeof(bytes);
    return inside && disk->read(disk->context, offset, bytes, sizeof(bytes)) ? ppn_read_u64(bytes)
                                                                             : 0;
}

static struct qcow2_mapping first_cluster(const struct image_reader *disk)
{
    uint8_t bytes[QCOW2_V3_HEADER];
    size_t size = ppn_min(sizeof(bytes), disk->size_bytes);
    bool readable = size > 0 && disk->read(disk->context, 0, bytes, size);
    struct qcow2_header header = qcow2_decode_header(ppn_slice(bytes, readable ? size : 0));

    uint64_t l2 = qcow2_decode_pointer(number_at(disk, header.l1.offset)).offset;
    struct qcow2_raw_entry entry = {.value = l2 != 0 ? number_at(disk, l2) : 0};
    return qcow2_decode_mapping(&header, entry);
}

/* Looks for a LUKS header in the disk's first cluster. No disk that boots begins with one, and
 * ppn export does not compress clusters. */
enum ppn_error vm_manifest_check_disk(const struct ppn_vm_config *config,
                                      const struct image_reader *disk, struct ppn_failure *failure)
{
    static const uint64_t luks_1 = UINT64_C(0x4c554b53babe0001);
    struct qcow2_mapping first = first_cluster(disk);
    bool luks = !first.compressed && number_at(disk, first.offset) == luks_1;
    if (luks == config->demand.encrypted)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_INVALID, "%s",
                    luks ? "its disk is encrypted, but its manifest says that it is not; only ppn "
                           "decrypt can turn the unmodified file into a plain VM"
                         : "its manifest says that its disk is encrypted, but the disk is "
                           "unencrypted or compressed; use the file as ppn export wrote it");
}

void vm_config_of_copy(struct ppn_vm_config *config)
{
    config->revision = 0;
    config->publication_count = 0;
    memset(config->publications, 0, sizeof(config->publications));
    memset(config->usb, 0, sizeof(config->usb));
    config->demand.image_hash = (struct ppn_hash){0};
    config->demand.image_bytes = 0;
    config->demand.hardware_id = (struct ppn_request_id){0};
    memset(config->demand.mac, 0, sizeof(config->demand.mac));
    config->demand.rescue = false;
    if (!ppn_demand_by_hand(&config->demand))
        memset(config->demand.cds, 0, sizeof(config->demand.cds));
    memset(config->demand.node, 0, sizeof(config->demand.node));
    config->protection = (struct ppn_protection){.copy = PPN_REPLICA_OWN};
}

void vm_config_of_import(struct ppn_vm_config *config)
{
    struct ppn_demand *demand = &config->demand;
    vm_config_of_copy(config);
    memset(config->group, 0, sizeof(config->group));
    memset(demand->labels, 0, sizeof(demand->labels));
    demand->label_count = 0;
    demand->lan = false;
    demand->vlan = 0;
    ppn_firewall_drop_rules(&demand->firewall);
    if (ppn_config_sealed(config)) /* a CD could boot, and read the disk */
        memset(demand->cds, 0, sizeof(demand->cds));
    demand->allow_emulation = false;
    demand->kvm_required = true;
    if (demand->isolation_min == PPN_ISOLATION_TCG)
        demand->isolation_min = PPN_ISOLATION_KVM;
}
