// SPDX-License-Identifier: ISC
#pragma once

/* Finds out whether the disk of a folder is unplugged. When in doubt, it counts as plugged in. This
 * reads only the mount table and the links in /dev and /sys, so it neither blocks on a share nor
 * wakes a disk. */

#include <jansson.h>

/* Returns new fields for the folder's record (protection.h), or NULL. `written` means that the
 * folder has just been used, so its disk is the one that is mounted now. `root` is "", or a folder
 * with a test's /dev, /proc and /sys. */
json_t *protection_disk_fields(const char *root, const json_t *record, const char *folder,
                               bool written);
