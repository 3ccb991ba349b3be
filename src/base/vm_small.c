// SPDX-License-Identifier: ISC
#include "base/vm_small.h"

#include <string.h>

#include "base/assert.h"

/* swtpm's header: its version, the oldest that can read the file, the size of the header in two
 * bytes, flags in two, and the size of the file in four. */
enum { TPM_HEADER_BYTES = 10, TPM_SIZE_AT = 6 };

const struct vm_small_kind *vm_small_kind(enum vm_small small)
{
    static const struct vm_small_kind kinds[VM_SMALLS] = {
        [VM_SMALL_UEFI] = {.name = VM_UEFI_VARS,
                           .suffix = ".uefi",
                           .piece = "uefi-vars",
                           .what = "UEFI variables",
                           .bytes_max = VM_UEFI_VARS_BYTES},
        [VM_SMALL_TPM] = {.name = VM_TPM_STATE,
                          .working = VM_TPM_WORKING,
                          .suffix = ".tpm",
                          .piece = "tpm-state",
                          .what = "TPM state",
                          .bytes_max = VM_TPM_STATE_MAX},
    };
    PPN_ASSERT(small < VM_SMALLS);
    return &kinds[small];
}

enum vm_small vm_small_named(const char *name)
{
    enum vm_small small = 0;
    while (small < VM_SMALLS && strcmp(name, vm_small_kind(small)->name) != 0)
        small++;
    return small;
}

bool vm_small_wanted(enum vm_small small, const struct ppn_demand *demand)
{
    return small == VM_SMALL_TPM ? demand->tpm : demand->firmware == PPN_FIRMWARE_UEFI;
}

static size_t tpm_size(struct ppn_slice bytes)
{
    if (bytes.size < TPM_HEADER_BYTES || bytes.data[0] == 0)
        return 0;
    size_t size = ppn_read_u32(bytes.data + TPM_SIZE_AT);
    return size > TPM_HEADER_BYTES && size <= VM_TPM_STATE_MAX ? size : 0;
}

size_t vm_small_size(enum vm_small small, struct ppn_slice bytes)
{
    size_t size = small == VM_SMALL_TPM ? tpm_size(bytes) : VM_UEFI_VARS_BYTES;
    return size <= bytes.size ? size : 0;
}

bool vm_small_whole(enum vm_small small, struct ppn_slice bytes)
{
    return bytes.size > 0 && vm_small_size(small, bytes) == bytes.size;
}
