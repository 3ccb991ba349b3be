// SPDX-License-Identifier: ISC
#pragma once

/* Copies a plain disk or a container (vm_luks.h) into a new container, including its snapshots. A
 * state is a snapshot or the current disk, and each state is compared with its original after it is
 * copied. The oldest state is written in full. For each later state only the differences are
 * written, so the snapshots share their data as before. The original stays unchanged, except that
 * its bitmaps are dropped if it has snapshots. */

#include "lib/model/disk_layout.h"
#include "vm/disk/vm_luks.h"
#include "vm/qemu/vm_image.h"

enum { VM_LUKS_SNAPSHOTS_MAX = 256 }; /* including those that were created with qemu-img */

/* The caller does not need to keep the configuration, because it is copied. */
struct vm_luks_copy_config {
    struct os_loop *loop;
    const struct vm_key *key;
    const struct vm_key *old_key; /* the original's key; NULL if it is unencrypted */
    const char *directory;        /* each step takes this folder's lock */
    const char *original, *path;  /* the qcow2 file, and the container as for vm_luks_make */
    const struct vm_image *base;  /* the base image; its path is "" if the disk has none */
    /* A larger snapshot is refused, because all later states would get its size. 0 means no
     * limit. */
    uint64_t snapshot_max_bytes;
    /* The states are equal between these disks, so no differences are looked for there. Without
     * disks, the whole image is searched. */
    struct ppn_disk_layout layout;
    /* Called, unless it is NULL, when the step "copying" or "comparing" begins for a state. The
     * last state is the current disk. */
    void (*on_step)(void *context, const char *step, uint32_t state, uint32_t states);
    vm_done_fn *done; /* CORRUPT means that the copy differs */
    void *context;
};

struct vm_luks_copy;

/* These follow the same rules as vm_luks_make and vm_luks_cancel. */
enum ppn_error vm_luks_copy(const struct vm_luks_copy_config *config, struct vm_luks_copy **copy,
                            struct ppn_failure *failure) PPN_CHECK;
void vm_luks_copy_cancel(struct vm_luks_copy *copy);
