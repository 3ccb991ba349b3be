// SPDX-License-Identifier: ISC
#pragma once

/* The file operations of vm_conversion.h. The new files are created in one subfolder of the VM's
 * folder, under their final names. The old files are moved into another subfolder before they are
 * overwritten. */

#include <limits.h>

#include "lib/base/error.h"
#include "pool/keys/vm_key.h"

#define VM_CONVERSION_NEW "encrypting"
#define VM_CONVERSION_OLD "plain"

/* These two are quick, and may be called only before the decision. The first leaves both subfolders
 * empty, and the second removes them. */
enum ppn_error vm_conversion_open_folders(const char *directory,
                                          struct ppn_failure *failure) PPN_CHECK;
void vm_conversion_discard(const char *directory);

/* The remaining functions block. */

/* Puts the encrypted seed and TPM states, and the list of snapshots, beside the new disk, and makes
 * all of them durable. `scratch` is a folder in memory. `old_key` is NULL for a plain VM. */
enum ppn_error vm_conversion_encrypt_files(const char *directory, const char *scratch,
                                           const struct vm_key *old_key, const struct vm_key *key,
                                           bool tpm, struct ppn_failure *failure) PPN_CHECK;
/* Renames the old files away and the new ones into place. It can be repeated after any crash. */
enum ppn_error vm_conversion_replace(const char *directory, struct ppn_failure *failure) PPN_CHECK;

/* Initialize it with zeros. */
struct vm_wipe {
    char name[NAME_MAX + 1]; /* the file that is being overwritten, or "" */
    uint64_t offset;
    uint64_t wiped_bytes;
    bool skipped; /* a file was deleted without being overwritten */
    bool done;
};
/* Overwrites and deletes a part of the old files. Call it until `done`. */
void vm_conversion_wipe(const char *directory, struct vm_wipe *wipe);
