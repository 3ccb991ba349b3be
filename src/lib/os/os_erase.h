// SPDX-License-Identifier: ISC
#pragma once

/* Removes secrets from small files by overwriting them in place, because a deleted file stays in
 * the disk's free blocks. An SSD or a copy-on-write file system may still keep the old blocks.
 *
 * Both functions block, follow no final symbolic link, and accept a missing file. A file that has
 * another hard link is never overwritten, because that link may be in use. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

/* Overwrites the file with zeros, and deletes it. */
enum ppn_error os_erase_file(const char *path, struct ppn_failure *failure);
/* Overwrites each occurrence of `text`, which is not empty, with zeros. */
enum ppn_error os_erase_text(const char *path, struct ppn_slice text, struct ppn_failure *failure);
