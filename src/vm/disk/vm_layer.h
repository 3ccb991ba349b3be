// SPDX-License-Identifier: ISC
#pragma once

/* Manages the layers of a VM's disk, which are numbered from the bottom. Layer 0 is disk.qcow2,
 * which contains the snapshots. While a VM moves, temporary overlays are stacked on it. The guest
 * writes only to the top layer, and those below it are frozen. The backing file that a header names
 * is never used. */

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/image/image_qcow2_decode.h"
#include "vm/qemu/vm_argv.h"

enum { VM_LAYER_HEADER = QCOW2_V3_HEADER };
enum { VM_LAYER_PACK = VM_OVERLAYS_MAX + 1 }; /* stands for the pack (vm_pack.h) */

/* The files of increments in the same folder have this prefix (vm/increment/vm_increment.h). */
#define VM_INCREMENT_PREFIX "increment-"

/* Checks the start of a file that another machine or a QEMU wrote, and returns the size of its
 * disk. The result is INVALID if the file is not qcow2 version 3, is marked corrupt, or would make
 * QEMU open another file or ask for a key. Pure. */
enum ppn_error vm_layer_check(struct ppn_slice header, uint64_t *disk_bytes,
                              struct ppn_failure *failure) PPN_CHECK;

/* Returns the disk space that a layer uses, or 0 if it is missing. */
uint64_t vm_layer_used_bytes(const char *directory, uint32_t number);
/* Returns when a layer was last written, or 0 if it is missing. */
int64_t vm_layer_written_unix_ms(const char *directory, uint32_t number);

/* The next three functions block. This one durably creates an empty layer that `user` owns. If
 * `user` is 0, the daemon's user owns it. */
enum ppn_error vm_layer_create(const char *directory, uint32_t number, uid_t user,
                               struct ppn_failure *failure) PPN_CHECK;
/* Does the same for a layer that the guest writes to, and that may be merged into the disk. */
enum ppn_error vm_layer_create_overlay(const char *directory, uint32_t number, uid_t user,
                                       struct ppn_failure *failure) PPN_CHECK;
/* Syncs the layer and its directory, and checks its header with vm_layer_check. */
enum ppn_error vm_layer_sync(const char *directory, uint32_t number, uint64_t *disk_bytes,
                             struct ppn_failure *failure) PPN_CHECK;
