// SPDX-License-Identifier: ISC
#pragma once

/* The folder of a VM and the layers of its disk. The folder may be that of a VM here, of one that
 * is arriving or leaving, or of a replica. */

#include "vm/disk/vm_layer.h"
#include "vm/host/state/vm_scope.h"

/* Builds the path ROOT/ID, such as STATE/incoming/ID. */
void vm_move_directory(const char *root, const struct ppn_request_id *id,
                       char path[static VM_PATH_MAX + 1]);
void vm_move_path(const char *directory, uint32_t layer, char path[static VM_PATH_MAX + 1]);
/* Renames the folder before deleting it, so that a half-deleted folder is never mistaken for a
 * VM. */
enum ppn_error vm_move_delete(const char *directory, struct ppn_failure *failure) PPN_CHECK;

/* ---- operations of a script ---- */

/* Runs vm_layer_sync in a worker thread. */
void vm_sync_layer(struct vm_script *script, uint32_t layer);
/* Commits layer `top` into layer `into` of the script's folder, with qemu-img. Any layers between
 * them are left out. */
void vm_commit_layer(struct vm_script *script, const struct vm_record *record, uint32_t top,
                     uint32_t into);
/* A worker job that makes a rename durable: it syncs the parent of `directory`, and `other`. */
enum ppn_error vm_sync_directories(struct vm_work *work);
