// SPDX-License-Identifier: ISC
#include "lib/model/vm_firmware_state.h"

#include <string.h>

#include "lib/base/assert.h"

/* swtpm's header contains its version, the oldest version that can read the file, the header's size
 * (two bytes), flags (two bytes), and the file's size (four bytes). */
enum { TPM_HEADER_BYTES = 10, TPM_SIZE_AT = 6 };

const struct vm_firmware_state_kind *vm_firmware_state_kind(enum vm_firmware_state which)
{
    static const struct vm_firmware_state_kind kinds[VM_FIRMWARE_STATES] = {
        [VM_FIRMWARE_STATE_UEFI] = {.name = VM_UEFI_VARS,
                                    .suffix = ".uefi",
                                    .piece = "uefi-vars",
                                    .what = "UEFI variables",
                                    .bytes_max = VM_UEFI_VARS_BYTES},
        [VM_FIRMWARE_STATE_TPM] = {.name = VM_TPM_STATE,
                                   .working = VM_TPM_WORKING,
                                   .suffix = ".tpm",
                                   .piece = "tpm-state",
                                   .what = "TPM state",
                                   .bytes_max = VM_TPM_STATE_MAX},
    };
    PPN_ASSERT(which < VM_FIRMWARE_STATES);
    return &kinds[which];
}

enum vm_firmware_state vm_firmware_state_named(const char *name)
{
    enum vm_firmware_state which = 0;
    while (which < VM_FIRMWARE_STATES && strcmp(name, vm_firmware_state_kind(which)->name) != 0)
        which++;
    return which;
}

bool vm_firmware_state_wanted(enum vm_firmware_state which, const struct ppn_demand *demand)
{
    return which == VM_FIRMWARE_STATE_TPM ? demand->tpm : demand->firmware == PPN_FIRMWARE_UEFI;
}

static size_t tpm_size(struct ppn_slice bytes)
{
    if (bytes.size < TPM_HEADER_BYTES || bytes.data[0] == 0)
        return 0;
    size_t size = ppn_read_u32(bytes.data + TPM_SIZE_AT);
    return size > TPM_HEADER_BYTES && size <= VM_TPM_STATE_MAX ? size : 0;
}

size_t vm_firmware_state_size(enum vm_firmware_state which, struct ppn_slice bytes)
{
    size_t size = which == VM_FIRMWARE_STATE_TPM ? tpm_size(bytes) : VM_UEFI_VARS_BYTES;
    return size <= bytes.size ? size : 0;
}

bool vm_firmware_state_complete(enum vm_firmware_state which, struct ppn_slice bytes)
{
    return bytes.size > 0 && vm_firmware_state_size(which, bytes) == bytes.size;
}
