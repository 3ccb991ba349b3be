// SPDX-License-Identifier: ISC
#pragma once

/* The part of `ppn import` for a disk that is no export. A confined qemu-img reads one window of it
 * at a time into memory, so no converted copy needs room. */

#include "cli/image/disk_convert.h"
#include "cli/vm/clone_link.h"

/* Checks that the disk is whole and boots, and adds what it shows to `wishes`, the field "disk" of
 * the request. False: it printed why not. */
bool import_disk_describe(struct disk_source *source, json_t *wishes);
/* Sends what the task's node lacks, until that has all or its task has ended. False: `failure` says
 * why not, or has no code because the reason was printed. */
bool import_disk_send(struct disk_source *source, struct clone_link *link,
                      struct api_client_failure *failure);
