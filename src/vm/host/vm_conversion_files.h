// SPDX-License-Identifier: ISC
#pragma once

/* The work of vm_conversion.h on a VM's folder. The new files are made in one subfolder, under the names
 * that they will have. The old ones go into another before they are overwritten. */

#include <limits.h>

#include "base/error.h"
#include "keys/vm_key.h"

#define VM_CONVERSION_NEW "encrypting"
#define VM_CONVERSION_OLD "plain"

/* Both are quick, and only for a VM that is plain. The first leaves the two subfolders empty, the
 * second removes them. */
enum ppn_error vm_conversion_open_folders(const char *directory,
                                          struct ppn_failure *failure) PPN_CHECK;
void vm_conversion_discard(const char *directory);

/* The others block. */

/* Adds the seed, the states of the TPM and the list of snapshots to the new disk, and makes all of them
 * durable. `scratch` is in memory. */
enum ppn_error vm_conversion_seal(const char *directory, const char *scratch,
                                  const struct vm_key *key, bool tpm,
                                  struct ppn_failure *failure) PPN_CHECK;
/* The renames. It can be repeated after a crash at any point. */
enum ppn_error vm_conversion_replace(const char *directory, struct ppn_failure *failure) PPN_CHECK;

/* Starts as zeros. */
struct vm_wipe {
    char name[NAME_MAX + 1]; /* the file that is being overwritten; "": none */
    uint64_t offset;
    uint64_t wiped_bytes;
    bool skipped; /* some file could only be deleted */
    bool done;
};
/* Overwrites and deletes a part of the old files. Call it until `done`. */
void vm_conversion_wipe(const char *directory, struct vm_wipe *wipe);
