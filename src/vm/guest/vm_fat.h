// SPDX-License-Identifier: ISC
#pragma once

/* A small FAT12 file system with a few files in its root: the seed's medium. This short code avoids
 * running mkfs.vfat and mcopy. Pure. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum {
    VM_FAT_BYTES = 256 * 1024, /* of every image */
    VM_FAT_FILES_MAX = 8,
    VM_FAT_LOADER_MAX = 16 * 1024,
    VM_FAT_NAME_MAX = 26 /* two long-name entries */
};

struct vm_fat_file {
    const char *name; /* lower-case ASCII */
    struct ppn_slice bytes;
};

/* Fills image, VM_FAT_BYTES long. label: up to 11 upper-case characters. TOO_BIG when the files do
 * not fit. Same files, same bytes: all times are 1 January 2000. */
enum ppn_error vm_fat_build(uint8_t *image, const char *label, const struct vm_fat_file *files,
                            uint32_t count) PPN_CHECK;

/* Adds or replaces EFI/BOOT/BOOTX64.EFI in an image of vm_fat_build, of any release. The other files
 * stay where they are, and an empty loader changes nothing. INVALID: it is no such image. TOO_BIG: the
 * files leave no space. */
enum ppn_error vm_fat_set_loader(uint8_t *image, struct ppn_slice loader) PPN_CHECK;

/* The files point into the struct and into the image, so neither may move. */
struct vm_fat_listing {
    uint32_t count;
    struct vm_fat_file files[VM_FAT_FILES_MAX];
    char names[VM_FAT_FILES_MAX][VM_FAT_NAME_MAX + 1];
};

/* Lists the files that vm_fat_build was given, and so not the loader. INVALID: it is something else. */
enum ppn_error vm_fat_list(struct ppn_slice image, struct vm_fat_listing *listing) PPN_CHECK;
