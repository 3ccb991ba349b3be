// SPDX-License-Identifier: ISC
#pragma once

/* The image of PPN OS, with other settings in it. The file is never changed: its head, which is the
 * partition table and the partition PPN-SETUP, is copied into memory, so no secret touches a disk. */

#include "base/error.h"
#include "base/slice.h"

enum { STICK_MIB = 1 << 20, STICK_SECTOR = 512, STICK_HEAD_BYTES = 17 * STICK_MIB };

struct stick_image {
    const char *path;
    int fd, head_fd;
    int64_t size;
};

/* path NULL: the first of the usual places. Call stick_image_close also after a failure. */
enum ppn_error stick_image_open(struct stick_image *image, const char *path,
                                struct ppn_failure *failure) PPN_CHECK;

/* Replaces ppn.txt in the head. */
enum ppn_error stick_image_put(const struct stick_image *image, struct ppn_slice settings,
                               struct ppn_failure *failure) PPN_CHECK;

void stick_image_close(const struct stick_image *image);
