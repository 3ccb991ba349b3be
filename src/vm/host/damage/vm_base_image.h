// SPDX-License-Identifier: ISC
#pragma once

/* Keeps a damaged base image out of replicas, backups, clones, exports and encrypted disks. */

#include "lib/base/error.h"
#include "lib/base/time.h"

struct vm_host;
struct vm_record;

/* a value of `since` that causes no new verification */
#define VM_IMAGE_KNOWN_DAMAGE ((struct ppn_instant){0})

/* Call it before copying data of the VM's base image, and again while it returns BUSY. It succeeds
 * once the image has been verified after `since`, and repaired if necessary. CORRUPT means that the
 * repair failed. `record` may be NULL, and the VM need not have an image. */
enum ppn_error vm_base_image_require(const struct vm_host *host, const struct vm_record *record,
                                     struct ppn_instant since,
                                     struct ppn_failure *failure) PPN_CHECK;
