// SPDX-License-Identifier: ISC
#pragma once

/* Reads what an ISO says about itself: its volume descriptors (ECMA-119) and its boot catalog (El
 * Torito). Pure; the file is untrusted. */

#include "image/image_format.h"
#include "image/image_reader.h"

/* `header` as for image_inspect. A disc that has only UDF counts as data. */
enum image_cd image_iso_kind(struct ppn_slice header);

/* INVALID if the file is shorter than its volume. */
enum ppn_error image_iso_check_size(struct ppn_slice header, uint64_t file_bytes,
                                    struct ppn_failure *failure) PPN_CHECK;

/* UEFI if the ISO has a loader for it, else BIOS. Unlike a BIOS, UEFI returns to the CD when it
 * finds a disk that is half installed. In doubt a loader counts as one for x86-64.
 * INVALID: it is cut off, its catalog is damaged, or it boots only on another kind of CPU. IO: the
 * reader failed. *firmware is set in any case. */
enum ppn_error image_iso_firmware(const struct image_reader *iso, enum ppn_firmware *firmware,
                                  struct ppn_failure *failure) PPN_CHECK;
