// SPDX-License-Identifier: ISC
#pragma once

/* Checks that a qcow2 file contains everything that its tables point to. QEMU reads zeros beyond
 * the end of a file, so it would run a truncated image and give the guest wrong data. The code is
 * pure. The file is untrusted, so the total amount read is limited to its size. */

#include "lib/base/error.h"
#include "lib/image/image_reader.h"

/* The tables give the length of a compressed cluster only in sectors. If the file ends inside the
 * last sector, only decompressing can tell whether the cluster is complete. This struct is the
 * range of the disk that such a cluster stores; size_bytes is 0 if there is none. */
struct image_qcow2_cluster {
    uint64_t offset, size_bytes;
};

/* image_inspect must have accepted the file as qcow2. Returns INVALID if the file is incomplete or
 * its tables are damaged, and IO if the reader failed. */
enum ppn_error image_qcow2_check(const struct image_reader *file,
                                 struct image_qcow2_cluster *last_cluster,
                                 struct ppn_failure *failure) PPN_CHECK;
