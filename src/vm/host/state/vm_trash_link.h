// SPDX-License-Identifier: ISC
#pragma once

/* A VM in the trash (an "entry") can share its disk file with a replica, a VM or other entries. Its
 * data is then an internal snapshot, and its folder has the hard link shared-SNAPSHOT.qcow2 instead
 * of disk.qcow2. Only the link says that an entry is shared, so one rename changes that.
 *
 *   own disk --vm_replica_seed--> shared --vm_trash_unshare--> own disk --restore--> VM
 *                                   ^  '--deleted or expired--> the snapshot is released
 *   recovery point or snapshot -----'  (vm_replica_trash.c)
 *
 * Invariants:
 * - A snapshot is durable before a link names it, and is not deleted while one does.
 * - A shared entry cannot leave the trash, so no guest boots from another disk's active state.
 *
 *   what happens to the file's other user     then
 *   it is dropped, replaced or moved away     the link keeps the file
 *   the replica becomes a VM                  the VM lists the snapshot, but cannot remove it
 *   PPN 0.4.0 runs on this machine            it replaces the replica instead of writing to it
 *
 * These functions read folders, but no file contents. Any thread may call them. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/os/os_file.h"

enum { VM_TRASH_LINKS_MAX = 128 }; /* further links count as those of an unknown program */

/* While an entry has this file, it is getting its own disk back. It does not expire meanwhile, and its
 * disk gets no new link. */
#define VM_TRASH_UNSHARING "unshare.qcow2"

struct vm_trash_link {
    struct ppn_request_id entry, snapshot;
    bool lists_snapshots; /* the entry still has snapshots.json, and needs those snapshots too */
    bool unsharing;
};

struct vm_trash_links {
    uint32_t count;
    uint32_t other_names; /* the file's other hard links, including those in unreadable folders */
    struct vm_trash_link all[VM_TRASH_LINKS_MAX];
};

void vm_trash_link_path(const char *directory, const struct ppn_request_id *snapshot,
                        char path[static OS_PATH_MAX]);
/* Returns whether the entry in this folder is shared. `snapshot` may be NULL. */
bool vm_trash_link_find(const char *directory, struct ppn_request_id *snapshot);
/* The path of an entry's disk file, whether it is shared or not. */
void vm_trash_disk_path(const char *directory, char path[static OS_PATH_MAX]);
bool vm_trash_is_unsharing(const char *directory);

/* The time of an entry's data is the mtime of an empty file in its folder. The snapshot's ID cannot
 * supply it, because the snapshot may have been taken days later. */
enum ppn_error vm_trash_set_data_time(const char *directory, const struct ppn_request_id *snapshot,
                                      int64_t unix_ms, struct ppn_failure *failure) PPN_CHECK;
/* Returns false if the entry has no such file. */
bool vm_trash_data_time(const char *directory, const struct ppn_request_id *snapshot,
                        int64_t *unix_ms);

/* Finds the entries in `root` (STATE/vms) that share the file `disk`. */
void vm_trash_links_of(const char *root, const char *disk, struct vm_trash_links *links);
/* Returns NULL if no entry needs this snapshot. */
const struct vm_trash_link *vm_trash_link_to(const struct vm_trash_links *links,
                                             const struct ppn_request_id *snapshot);

/* The disk space of an entry. Entries that share a file each count an equal part of it. While a replica
 * or VM uses the file, they count only what exceeds `reserved_bytes`, the size of that disk. */
uint64_t vm_trash_used_bytes(const char *directory, uint64_t reserved_bytes);
