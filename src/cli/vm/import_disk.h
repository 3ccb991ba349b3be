// SPDX-License-Identifier: ISC
#pragma once

/* The part of `ppn import` for a disk that is not a PPN export. A confined qemu-img reads one
 * window of the disk at a time into memory, so no disk space is needed for a converted file. */

#include "cli/image/disk_convert.h"
#include "cli/image/import_plan.h"
#include "cli/vm/clone_link.h"
#include "lib/image/image_boot.h"
#include "lib/model/disk_layout.h"

struct import_disks {
    /* the work of the entire import, which receives the last message of any disk */
    struct disk_work *work;
    struct disk_source sources[PPN_DISKS_MAX]; /* empty disks have none */
    struct image_boot boots[PPN_DISKS_MAX];    /* in the order of the plan's source */
    uint32_t count;
    struct ppn_disk_layout layout;
};

/* Opens the disk of `work` and its data disks. Close them after a failure too. */
bool import_disks_open(struct import_disks *disks, struct disk_work *work, enum disk_kind kind);
void import_disks_close(struct import_disks *disks);

/* Describes the disks for the plan. The last `added` ones are those of --data-disk-from. This
 * function and those below print the reason when they return false. */
bool import_disks_describe(struct import_disks *disks, size_t added, struct import_source *source);

/* Moves the plan's system disk to the front, and checks that it is complete and bootable. */
bool import_disks_arrange(struct import_disks *disks, const struct import_plan *plan);

/* Lays out the disks, followed by the plan's empty ones, and writes the layout into `disk_options`,
 * the field "disk" of the request. */
bool import_disks_lay_out(struct import_disks *disks, const struct import_plan *plan,
                          json_t *disk_options);

/* Sends the data that the task's node does not have yet, until it has everything or its task has
 * ended. If it returns false, `failure` has the reason. If the reason was already printed,
 * `failure` has no code. */
bool import_disk_send(struct import_disks *disks, struct clone_link *link,
                      struct api_client_failure *failure);
