// SPDX-License-Identifier: ISC
#pragma once

/* Finds the format of an image from its first bytes, and checks that it is safe for a VM. The
 * header is untrusted: a qcow2 that names a backing or data file would make QEMU read a file of the
 * host. Pure; reads at most IMAGE_HEADER_MAX bytes. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/firmware.h"
#include "lib/base/slice.h"

enum image_format { IMAGE_RAW, IMAGE_QCOW2 };

enum {
    IMAGE_HEADER_MAX = 64 * 1024, /* give this much, or the whole file when it is shorter */
    IMAGE_SECTOR = 512
};

#define IMAGE_FILE_MAX    ((uint64_t)1 << 40) /* 1 TiB in the file */
#define IMAGE_VIRTUAL_MAX ((uint64_t)1 << 42) /* 4 TiB seen by the guest */

/* Whether a raw file is an ISO. The numbers are sent. */
enum image_cd { IMAGE_CD_NONE, IMAGE_CD_DATA, IMAGE_CD_BOOTS };

struct image_facts {
    enum image_format format;
    uint64_t file_bytes;
    uint64_t virtual_bytes;
    enum ppn_firmware firmware; /* image_inspect leaves it at BIOS; the store sets it */
    enum image_cd cd;
};

/* Reads the header (docs/interop/qcow2.txt of QEMU, versions 2 and 3). INVALID with the reason in
 * *failure: backing file, external data file, encryption, snapshots, dirty or corrupt flag, unknown
 * incompatible feature, sizes that contradict each other, what image_inspect_kind refuses, a raw
 * image that is no whole number of sectors. */
enum ppn_error image_inspect(struct ppn_slice header, uint64_t file_bytes,
                             struct image_facts *facts, struct ppn_failure *failure) PPN_CHECK;

/* INVALID for another kind of file: another disk format, an archive, text. It needs only the first
 * sector, or the whole file when that is shorter. */
enum ppn_error image_inspect_kind(struct ppn_slice header, struct ppn_failure *failure) PPN_CHECK;
/* image_inspect without image_inspect_kind, for an image that a node has stored. An older release
 * took some of those kinds as raw disks, and a VM may depend on them. */
enum ppn_error image_inspect_stored(struct ppn_slice header, uint64_t file_bytes,
                                    struct image_facts *facts,
                                    struct ppn_failure *failure) PPN_CHECK;
/* Fails with INVALID and the words for a file that ends too early. */
enum ppn_error image_cut_off(uint64_t file_bytes, struct ppn_failure *failure);

/* "raw" or "qcow2", as QEMU spells it. */
const char *image_format_name(enum image_format format);
