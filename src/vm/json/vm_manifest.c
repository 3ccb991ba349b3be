// SPDX-License-Identifier: ISC
#include "vm/json/vm_manifest.h"

#include <string.h>

#include "image/image_format.h"
#include "vm/json/vm_json.h"

#define FORMAT "ppn-vm"

/* A full qcow2 is a little larger than its disk, because of its tables. */
enum { TABLES_SHARE = 64, TABLES_MIN_BYTES = 16 * 1024 * 1024 };

const char *vm_manifest_file_name(enum vm_manifest_file file)
{
    return file == VM_MANIFEST_DISK
               ? "disk.qcow2"
               : vm_small_kind((enum vm_small)(file - VM_MANIFEST_SMALL))->name;
}

enum vm_manifest_file vm_manifest_file_named(const char *name)
{
    enum vm_manifest_file file = VM_MANIFEST_DISK;
    while (file < VM_MANIFEST_FILES && strcmp(name, vm_manifest_file_name(file)) != 0)
        file++;
    return file;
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
    return json_pack("{s:s, s:i, s:o, s:b, s:o}", "format", FORMAT, "version", VM_MANIFEST_VERSION,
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

/* A guest gets by with new UEFI variables, but not with a new TPM. */
static bool read_small(const json_t *entry, enum vm_small small, struct vm_manifest *manifest)
{
    enum vm_manifest_file file = VM_MANIFEST_SMALL + small;
    bool wanted = vm_small_wanted(small, &manifest->config.demand);
    size_t most = vm_small_kind(small)->bytes_max;
    if (entry == NULL)
        return !wanted || small == VM_SMALL_UEFI;
    return wanted && read_file(entry, file, manifest) &&
           (small == VM_SMALL_UEFI ? manifest->sizes[file] == most : manifest->sizes[file] <= most);
}

static enum ppn_error read_files(const json_t *files, struct vm_manifest *manifest,
                                 struct ppn_failure *failure)
{
    const struct ppn_demand *demand = &manifest->config.demand;
    size_t known = 1;
    if (!read_file(json_object_get(files, vm_manifest_file_name(VM_MANIFEST_DISK)),
                   VM_MANIFEST_DISK, manifest))
        return damaged("it lacks the size or checksum of the disk", failure);
    for (enum vm_small small = 0; small < VM_SMALLS; small++) {
        const json_t *entry = json_object_get(files, vm_small_kind(small)->name);
        known += entry != NULL;
        if (!read_small(entry, small, manifest))
            return damaged(small == VM_SMALL_UEFI ? "the UEFI variables do not fit the VM"
                                                  : "the TPM state does not fit the VM",
                           failure);
    }
    if (json_object_size(files) != known)
        return damaged("it lists an unknown file", failure);
    if (demand->disk_bytes == 0 || demand->disk_bytes > IMAGE_VIRTUAL_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "its disk is empty, or over the limit of 4 TiB");
    if (manifest->sizes[VM_MANIFEST_DISK] >
        demand->disk_bytes + demand->disk_bytes / TABLES_SHARE + TABLES_MIN_BYTES)
        return damaged("the file of the disk is larger than the disk", failure);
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
        return ppn_fail(failure, PPN_ERROR_INVALID, "its manifest is not one of ppn export");
    if (version > VM_MANIFEST_VERSION)
        return ppn_fail(failure, PPN_ERROR_VERSION,
                        "a newer PPN wrote it (format %lld; this one reads %d): upgrade PPN here",
                        (long long)version, VM_MANIFEST_VERSION);
    if (version < 1)
        return damaged("it has no version", failure);
    if (vm_config_from_json(json_object_get(object, "config"), &manifest->config, &cause) != PPN_OK)
        return damaged(cause.text, failure);
    manifest->no_cloud_init = json_is_true(json_object_get(object, "no_cloud_init"));
    return read_files(json_object_get(object, "files"), manifest, failure);
}

enum ppn_error vm_manifest_parse(struct ppn_slice text, struct vm_manifest *manifest,
                                 struct ppn_failure *failure)
{
    static const char mark[] = "\xef\xbb\xbf"; /* some editors put it first */
    if (text.size > VM_MANIFEST_TEXT_MAX)
        return damaged("it is too long", failure);
    if (text.size >= strlen(mark) && memcmp(text.data, mark, strlen(mark)) == 0)
        text = ppn_slice(text.data + strlen(mark), text.size - strlen(mark));
    json_t *object = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    enum ppn_error error = object != NULL ? vm_manifest_from_json(object, manifest, failure)
                                          : damaged("it is no JSON", failure);
    json_decref(object);
    return error;
}

void vm_config_of_copy(struct ppn_vm_config *config)
{
    config->revision = 0;
    config->publication_count = 0;
    memset(config->publications, 0, sizeof(config->publications));
    config->demand.image_hash = (struct ppn_hash){0};
    config->demand.image_bytes = 0;
    memset(config->demand.node, 0, sizeof(config->demand.node));
    config->protection = (struct ppn_protection){.copy = PPN_COPY_OWN};
}

void vm_config_of_import(struct ppn_vm_config *config)
{
    struct ppn_demand *demand = &config->demand;
    vm_config_of_copy(config);
    memset(config->group, 0, sizeof(config->group));
    memset(demand->labels, 0, sizeof(demand->labels));
    demand->label_count = 0;
    demand->lan = false;
    demand->allow_emulation = false;
    demand->kvm_required = true;
    if (demand->isolation_min == PPN_ISOLATION_TCG)
        demand->isolation_min = PPN_ISOLATION_KVM;
}
