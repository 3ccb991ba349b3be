// SPDX-License-Identifier: ISC
#pragma once

/* A pack is an archive of a VM's folder, without the disk. It starts with "ppn-pack-1\n". Each
 * entry then has a zero-padded name of 64 bytes, a size of 8 bytes, and the content. The first
 * entry is the VM's record. An entry with no name and no content ends the list. The functions that
 * have a `directory` parameter block.
 *
 * The pack for a move has one more entry after the end of the list, with the VM's timeline
 * (vm_timeline.h). It is stored there because 0.5.0 refuses unknown names in the list, but does not
 * read past its end. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"

#define VM_PACK_FILE "folder.pack"
enum { VM_PACK_NAME = 64, VM_PACK_ENTRY = VM_PACK_NAME + 8, VM_PACK_ENTRIES_MAX = 512 };

struct ppn_demand;

struct vm_pack_entry {
    char name[VM_PACK_NAME]; /* empty at the end of the list */
    uint64_t size;
};

/* Returns INVALID unless a VM can have a file with this name and size. Pure. */
enum ppn_error vm_pack_entry_parse(const uint8_t bytes[static VM_PACK_ENTRY],
                                   struct vm_pack_entry *entry) PPN_CHECK;

/* Finds an entry's content in a pack that is in memory. Returns false if there is no entry with
 * this name, or if any part of the pack is damaged or truncated. Pure. */
bool vm_pack_find(struct ppn_slice pack, const char *name, struct ppn_slice *content);

/* Fails if a file that every pack of this VM needs is missing from the folder. */
enum ppn_error vm_pack_check(const char *directory, const struct ppn_demand *demand,
                             struct ppn_failure *failure) PPN_CHECK;
/* Writes VM_PACK_FILE. `record` is the text of the VM's record. It fails if a file of the VM's
 * firmware state is missing, so that an incomplete pack never replaces a good one. */
enum ppn_error vm_pack_write(const char *directory, const char *record,
                             struct ppn_failure *failure) PPN_CHECK;
/* Adds the timeline of a VM with this epoch to VM_PACK_FILE, unless the timeline is unreadable. */
enum ppn_error vm_pack_add_timeline(const char *directory, uint64_t epoch,
                                    struct ppn_failure *failure) PPN_CHECK;
/* Writes a pack under `name` with only what a VM needs to run: record, seed and firmware state. */
enum ppn_error vm_pack_write_needed(const char *directory, const char *name, const char *record,
                                    struct ppn_failure *failure) PPN_CHECK;
/* Durably extracts all files except the record into the pack's directory. The caller frees *record.
 * Returns INVALID if the pack is damaged. */
enum ppn_error vm_pack_unpack(const char *directory, char **record,
                              struct ppn_failure *failure) PPN_CHECK;
