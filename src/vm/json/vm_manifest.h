// SPDX-License-Identifier: ISC
#pragma once

/* The manifest of an exported VM, which describes the VM and lists its files
 * (docs/internals/vms.md). It may come from anybody. No I/O. */

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/image/image_reader.h"
#include "lib/model/vm.h"
#include "lib/model/vm_firmware_state.h"

#define VM_MANIFEST_NAME "manifest.json"
/* The name of VM_MANIFEST_DISK in the import of a raw disk. */
#define VM_MANIFEST_RAW_DISK "disk.raw"

/* A backup's manifest has the same versions. */
enum {
    VM_MANIFEST_PLAIN_VERSION = 1,
    VM_MANIFEST_ENCRYPTED_VERSION = 2,
    VM_MANIFEST_PLAIN_DISKS_VERSION = 3, /* these two have data disks */
    VM_MANIFEST_ENCRYPTED_DISKS_VERSION = 4,
    /* these two have optional Windows devices, and any disks */
    VM_MANIFEST_PLAIN_WINDOWS_VERSION = 5,
    VM_MANIFEST_ENCRYPTED_WINDOWS_VERSION = 6,
    /* these two have network restrictions, and any disks and devices */
    VM_MANIFEST_PLAIN_NETWORK_VERSION = 7,
    VM_MANIFEST_ENCRYPTED_NETWORK_VERSION = 8,
    VM_MANIFEST_NEWEST_VERSION = VM_MANIFEST_ENCRYPTED_NETWORK_VERSION,
    VM_MANIFEST_TEXT_MAX = 32 * 1024
};
/* The firmware state follows the disk, in the order of its table in lib/model/vm_firmware_state.h. */
enum vm_manifest_file {
    VM_MANIFEST_DISK = 0,
    VM_MANIFEST_FIRMWARE = 1,
    VM_MANIFEST_TPM = VM_MANIFEST_FIRMWARE + VM_FIRMWARE_STATE_TPM,
    VM_MANIFEST_FILES = VM_MANIFEST_FIRMWARE + VM_FIRMWARE_STATES
};

struct vm_manifest {
    struct ppn_vm_config config;
    struct ppn_request_id original_id; /* the exported VM, or zero if the file does not say */
    bool no_cloud_init;
    uint64_t sizes[VM_MANIFEST_FILES]; /* 0 if there is no such file */
    struct ppn_hash hashes[VM_MANIFEST_FILES];
};

/* The file's name, such as "disk.qcow2". It is the same as in the folder of a VM. */
const char *vm_manifest_file_name(enum vm_manifest_file file);
/* Returns VM_MANIFEST_FILES for an unknown name. */
enum vm_manifest_file vm_manifest_file_named(const char *name);

/* Returns NULL if memory runs out. */
json_t *vm_manifest_to_json(const struct vm_manifest *manifest);
/* Fails with VERSION if a newer PPN wrote the manifest, and with INVALID if it is malformed. The
 * failure's text is a sentence that calls the export "it". */
enum ppn_error vm_manifest_from_json(const json_t *object, struct vm_manifest *manifest,
                                     struct ppn_failure *failure) PPN_CHECK;
enum ppn_error vm_manifest_parse(struct ppn_slice text, struct vm_manifest *manifest,
                                 struct ppn_failure *failure) PPN_CHECK;

/* The lowest version whose readers understand such a VM. */
int vm_manifest_version(const struct ppn_vm_config *config);
/* Explains why a manifest of this version cannot have this config. Returns NULL if it can. */
const char *vm_manifest_contradiction(int64_t version, const struct ppn_vm_config *config);
/* Fails with INVALID if only one of the disk and the config is encrypted. The disk must have passed
 * image_qcow2_check. */
enum ppn_error vm_manifest_check_disk(const struct ppn_vm_config *config,
                                      const struct image_reader *disk,
                                      struct ppn_failure *failure) PPN_CHECK;

/* Adapts a VM's config for its clone: no base image, no published ports, no required node. */
void vm_config_of_copy(struct ppn_vm_config *config);
/* Adapts a config for an import. A stranger's file must not choose the VM's group, the LAN or
 * emulation, and the labels of another pool mean nothing here. */
void vm_config_of_import(struct ppn_vm_config *config);
