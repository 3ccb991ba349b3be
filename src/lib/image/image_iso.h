// SPDX-License-Identifier: ISC
#pragma once

/* Reads an ISO's volume descriptors (ECMA-119) and its boot catalog (El Torito). The code is pure,
 * and the file is untrusted. */

#include "lib/image/image_format.h"
#include "lib/image/image_reader.h"

/* `header` is the start of the file, as for image_inspect. A disc that has only UDF counts as
 * data. */
enum image_cd image_iso_kind(struct ppn_slice header);

/* Returns INVALID if the file is shorter than the volume that it describes. */
enum ppn_error image_iso_check_size(struct ppn_slice header, uint64_t file_bytes,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Chooses UEFI if the ISO has a UEFI loader, and otherwise BIOS. UEFI is preferred because it falls
 * back to the CD when it finds a half-installed disk. When in doubt, a loader is assumed to be for
 * x86-64. Returns INVALID if the ISO is truncated, has a damaged catalog or boots only on another
 * kind of CPU, and IO if the reader failed. *firmware is always set. */
enum ppn_error image_iso_firmware(const struct image_reader *iso, enum ppn_firmware *firmware,
                                  struct ppn_failure *failure) PPN_CHECK;
