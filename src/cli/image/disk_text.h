// SPDX-License-Identifier: ISC
#pragma once

/* Parses the texts that accompany disks: VMDK descriptors, OVA manifests and file names. Pure. A
 * failure's text refers to the file as "it". */

#include "lib/base/error.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"

enum {
    DISK_TEXT_MAX = 1024 * 1024,
    DISK_TEXT_START_MAX = 4096,
    DISK_LINE_MAX = 1200,
    DISK_FILE_NAME_MAX = 255,
    DISK_EXTENTS_MAX = 2049, /* 4 TiB in parts of 2 GiB */
    DISK_DIGEST_HEX_MAX = 128
};

#define DISK_NEEDS_PARENT                                                                          \
    "it is a snapshot that needs its parent disk; clone or export the whole machine, and add that"

struct disk_extent {
    char name[DISK_FILE_NAME_MAX + 1]; /* without a folder */
    uint64_t sectors;                  /* offset + sectors is at most 4 TiB */
    uint64_t offset;                   /* the position of a flat extent in its file, in sectors */
    bool sparse;
};

struct disk_extents {
    size_t count;
    struct disk_extent at[DISK_EXTENTS_MAX];
};

/* The start of a file as UTF-8, up to its first NUL. It is written into `start`. */
struct ppn_slice disk_text_start(struct ppn_slice head, char start[static DISK_TEXT_START_MAX + 1]);

/* Returns the Windows code page that the descriptor names as its encoding, or 0 if it names none.
 * VMware writes a descriptor in the code page of the Windows that it runs on. */
unsigned disk_vmdk_code_page(struct ppn_slice text);

/* Refuses the descriptor of a snapshot or of an encrypted disk. */
enum ppn_error disk_vmdk_check_standalone(struct ppn_slice text,
                                          struct ppn_failure *failure) PPN_CHECK;

/* Reads a descriptor file. It refuses extents other than disk files beside it. */
enum ppn_error disk_vmdk_extents(struct ppn_slice text, struct disk_extents *extents,
                                 struct ppn_failure *failure) PPN_CHECK;

struct disk_digest {
    char name[DISK_LINE_MAX + 1];
    char hex[DISK_DIGEST_HEX_MAX + 1]; /* its length distinguishes SHA-1, SHA-256 and SHA-512 */
};

/* Reads the next line "SHA256(NAME)= HEX" of a manifest. Returns NOT_FOUND at the end. */
enum ppn_error disk_manifest_next(struct ppn_slice *text, struct disk_digest *digest,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Whether `name` ends with `ending`, ignoring case. */
bool disk_name_ends(const char *name, const char *ending);

/* Whether the name has the extension of a disk or an archive, possibly followed by one such as
 * ".gz". */
bool disk_name_is_like_disk(const char *name);

/* Derives an image name: "/x/My Shop.vmdk.xz" gives "my-shop". Returns false if nothing usable
 * remains. */
bool disk_default_name(const char *path, char name[static PPN_NAME_MAX + 1]);
