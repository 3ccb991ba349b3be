// SPDX-License-Identifier: ISC
#pragma once

/* Makes and grows the disk of an encrypted VM, its "container": a qcow2 file that holds a LUKS
 * volume, which holds the guest's disk as a second qcow2 (docs/internals/encryption.md). Each step
 * is a confined qemu-img (vm_img.h). No file gets anything in clear. */

#include "vm/job/vm_script.h"

/* All of it is copied. */
struct vm_luks_config {
    struct os_loop *loop;
    const struct vm_key *key;
    uint64_t disk_bytes; /* what the guest sees; rounded up to sectors */
    uint64_t file_bytes; /* ppn_vm_file_bytes of that */
    const char *path;    /* the container */
    /* vm_luks_make copies these in. They are no larger than disk_bytes. None: the disk is empty. */
    struct vm_img_layer layers[VM_IMG_LAYERS_MAX];
    uint32_t layer_count;
    const char *directory; /* the folder whose lock each step takes; NULL: none */
    /* Without a failure it is on the disk. BUSY: another process has the lock; else as in vm_img.h. */
    vm_done_fn *done;
    void *context;
};

struct vm_luks;

/* For both: after an error `done` is not called; else once, from the loop, and *job is invalid from
 * then on. */

/* Creates `path` with mode 0600, in place of what is there. After a failure, a cancel or a crash it
 * is half made, so use a temporary name, and rename or remove it. It takes some seconds even for an
 * empty disk, because QEMU times its hash function. */
enum ppn_error vm_luks_make(const struct vm_luks_config *config, struct vm_luks **job,
                            struct ppn_failure *failure) PPN_CHECK;
/* Grows a container that no QEMU has open: the file, then the disk in it. It can be repeated after a
 * crash at any point. Bitmaps that are broken are dropped. It needs `directory`. */
enum ppn_error vm_luks_grow(const struct vm_luks_config *config, struct vm_luks **job,
                            struct ppn_failure *failure) PPN_CHECK;
/* Kills the running step; `done` is not called. NULL is allowed. */
void vm_luks_cancel(struct vm_luks *job);
