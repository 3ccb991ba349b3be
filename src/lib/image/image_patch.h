// SPDX-License-Identifier: ISC
#pragma once

/* Reads a stored image from the medium, and repairs it in place. Running VMs keep the file open, so
 * they would not see a repair that replaced it. A repair writes only verified bytes, and so can be
 * interrupted at any point. These calls block: use them in a worker thread. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"
#include "lib/image/image_store.h"

struct os_worker;

enum { IMAGE_BLOCK = 128 * 1024 };

struct image_medium {
    int fd; /* bypasses the page cache where the file system allows that */
    uint64_t file_bytes;
    uint8_t *block; /* the block that was read last */
};

struct image_paths {
    char image[IMAGE_PATH_MAX + 1];
    char folder[IMAGE_PATH_MAX + 16]; /* STATE/images.scrub/SHA256 */
};

/* `directory` is STATE/images. */
struct image_paths image_paths_of(const char *directory, const struct ppn_hash *hash,
                                  enum image_format format);

/* On failure errno has the cause, and nothing needs to be closed. */
bool image_medium_open(struct image_medium *medium, const char *path);
bool image_medium_read(struct image_medium *medium, uint64_t offset, size_t size);
void image_medium_close(struct image_medium *medium);
size_t image_block_size(uint64_t file_bytes, uint64_t offset);

/* Saves the block's current bytes, if they can be read, as "replaced-OFFSET" in the folder. Then
 * writes `good` and reads it back. Returns CORRUPT if the disk does not retain it. */
enum ppn_error image_patch_block(const struct image_paths *paths, struct image_medium *medium,
                                 uint64_t offset, struct ppn_slice good,
                                 struct ppn_failure *failure) PPN_CHECK;

enum image_patched {
    IMAGE_WAS_INTACT,
    IMAGE_PATCHED,
    IMAGE_MUST_BE_REPLACED, /* also used if there is no stored file */
    IMAGE_PATCH_ABANDONED   /* the good file cannot be read, or the daemon is stopping */
};

/* Patches every block that differs from a verified file. It stops early if `worker` is shutting
 * down. */
enum image_patched image_patch_from(const struct image_paths *paths, int good_fd,
                                    uint64_t file_bytes, struct os_worker *worker);
