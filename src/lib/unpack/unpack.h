// SPDX-License-Identifier: ISC
#pragma once

/* The readers of ppn-unpack. They open no file, and pass their results to a callback. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/unpack/protocol.h"

/* The payload is borrowed, and has at most UNPACK_DATA_MAX bytes. */
typedef void unpack_sink(enum unpack_type type, uint64_t offset, struct ppn_slice payload);

/* A part of a regular file. */
struct unpack_input {
    int fd;
    int64_t start, size;
};

/* `packing` is gzip, xz, zstd, bzip2, tar or zip. A compressed tar is unpacked in one pass. A
 * failure's text is a sentence about "it", the file. */
enum ppn_error unpack_extract(struct unpack_input input, const char *packing, unpack_sink *sink,
                              struct ppn_failure *failure) PPN_CHECK;

/* Lists the files of the plain tar `fd`. It refuses links and devices, and skips folders. */
enum ppn_error unpack_members(int fd, unpack_sink *sink, struct ppn_failure *failure) PPN_CHECK;

/* Finds the disks, the firmware and the hardware in an OVF descriptor (DMTF DSP0243). */
enum ppn_error unpack_ovf(struct ppn_slice xml, unpack_sink *sink,
                          struct ppn_failure *failure) PPN_CHECK;
