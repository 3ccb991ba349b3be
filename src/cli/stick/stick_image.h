// SPDX-License-Identifier: ISC
#pragma once

/* The PPN OS image, with its settings replaced. The image file is never changed. Its head, which
 * consists of the partition table and the partition PPN-SETUP, is copied into memory, so that no
 * secret is written to a local disk. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum { STICK_MIB = 1 << 20, STICK_SECTOR = 512, STICK_HEAD_BYTES = 17 * STICK_MIB };

struct stick_image {
    const char *path;
    int fd, head_fd;
    int64_t size;
};

/* If `path` is NULL, the default locations are tried in order. Call stick_image_close even after a
 * failure. */
enum ppn_error stick_image_open(struct stick_image *image, const char *path,
                                struct ppn_failure *failure) PPN_CHECK;

/* Replaces ppn.txt in the head. */
enum ppn_error stick_image_put(const struct stick_image *image, struct ppn_slice settings,
                               struct ppn_failure *failure) PPN_CHECK;

void stick_image_close(const struct stick_image *image);
