// SPDX-License-Identifier: ISC
#pragma once

/* The firmware state of a VM: its UEFI variables and TPM state, which a guest stores outside its
 * disk. These files go wherever the disk goes, and snapshots, packs, exports and backups take their
 * names and rules from this table. Pure; vm/qemu/vm_firmware_file.h reads the files. */

#include "lib/base/slice.h"
#include "lib/model/vm.h"

#define VM_UEFI_VARS   "uefi-vars.fd"
#define VM_TPM_STATE   "tpm.state"
#define VM_TPM_FOLDER  "tpm"
#define VM_TPM_WORKING VM_TPM_FOLDER "/tpm2-00.permall"

enum {
    VM_UEFI_VARS_BYTES = 528 * 1024,
    VM_TPM_STATE_MAX = 256 * 1024 /* libtpms has 173 KiB of permanent memory */
};

/* Exports and backups store the files in this order, so add new ones at the end. */
enum vm_firmware_state { VM_FIRMWARE_STATE_UEFI, VM_FIRMWARE_STATE_TPM, VM_FIRMWARE_STATES };

struct vm_firmware_state_kind {
    const char *name;    /* its name in the VM's folder, a pack and an export */
    const char *working; /* its path while in use, or NULL; a file at `name` is always newer */
    const char *suffix;  /* the file's suffix in a snapshot */
    const char *piece;   /* its name in a backup */
    const char *what;    /* a description for people */
    size_t bytes_max;
};

const struct vm_firmware_state_kind *vm_firmware_state_kind(enum vm_firmware_state which);
/* Finds a kind by its file name. Returns VM_FIRMWARE_STATES if there is none. */
enum vm_firmware_state vm_firmware_state_named(const char *name);
/* Whether a VM with this demand has this file. */
bool vm_firmware_state_wanted(enum vm_firmware_state which, const struct ppn_demand *demand);

/* Returns the size of the file that these bytes begin with, or 0 if they do not contain a complete
 * file. */
size_t vm_firmware_state_size(enum vm_firmware_state which, struct ppn_slice bytes);
bool vm_firmware_state_complete(enum vm_firmware_state which, struct ppn_slice bytes);
