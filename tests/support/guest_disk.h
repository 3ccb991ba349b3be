// SPDX-License-Identifier: ISC
#pragma once

/* Stands in for libguestfs below the parsers of ppn-files; tests/system/backup/files runs the real one.
 * The disk has its root on /dev/sda1, and also /dev/sda2 and one logical volume. */

#include "lib/base/slice.h"
#include "services/files/reader/files_guest.h"

/* `label` is that of /dev/sda2, as blkid prints it. The result is valid until the next call. */
const struct files_guest *guest_disk_find(struct ppn_slice fstab, const char *label,
                                          const char *logical_volume);
/* `on_c` says whether the link lies on the drive C: of Windows. */
enum files_problem guest_disk_check_link(struct ppn_slice reparse_data, bool on_c, char *target);
