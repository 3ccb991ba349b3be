// SPDX-License-Identifier: ISC
#pragma once

/* Reads a dirty bitmap from a qcow2 file. QEMU stores its bitmaps when it closes the file or makes it
 * read-only, so this needs no QEMU. Pure. The file is untrusted. */

#include "lib/image/image_reader.h"

/* Fills `bits` with one bit for each of `blocks` 64 KiB blocks, lowest bit first. It uses the first
 * bitmap whose name contains `part`. Returns false if there is none, if the bitmap may have missed
 * a write or has another granularity, or if the file is invalid. */
bool stored_bitmap_read(const struct image_reader *file, const char *part, uint8_t *bits,
                        uint32_t blocks);
