// SPDX-License-Identifier: ISC
#pragma once

#include "cli/image/disk_work.h"

enum { DISK_RAW_SMALL_BYTES = 1024 * 1024 * 1024 }; /* a smaller raw disk is never converted */

/* Converts work->file to qcow2, in a temporary file that the caller closes. */
bool disk_convert(struct disk_work *work, enum disk_kind kind, struct disk_file *qcow2);

/* Whether work->file, a raw disk, is large and mostly zeros. That depends on its bytes alone, not
 * on its holes, so each copy of a disk becomes the same image. */
bool disk_is_mostly_empty(struct disk_work *work);
