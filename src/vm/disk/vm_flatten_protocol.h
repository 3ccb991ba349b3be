// SPDX-License-Identifier: ISC
#pragma once

/* The protocol between the daemon and ppn-flatten (vm/job/vm_helper.h). Numbers are in host byte
 * order. */

#include "lib/base/id.h"
#include "vm/disk/vm_snapshots.h"

enum { VM_FLATTEN_PROTOCOL = 1 };
enum { VM_FLATTEN_FD_MAP = 3, VM_FLATTEN_FD_SOCKET, VM_FLATTEN_FD_DISK, VM_FLATTEN_FD_BASE };

enum vm_flatten_verb {
    VM_FLATTEN_MEASURE, /* write the map, and compute the file's size and hash */
    VM_FLATTEN_SEND,
    VM_FLATTEN_SERVE /* serve the snapshot over NBD, which needs no map */
};

struct vm_flatten_request {
    uint32_t protocol;
    uint32_t verb;
    uint32_t layer_count, formats[2];
    uint64_t offset; /* the offset of the first byte to send */
    char tag[VM_SNAPSHOT_TAG];
};

struct vm_flatten_answer {
    uint32_t error; /* CLOSED means that only the connection has failed */
    uint64_t size_bytes;
    struct ppn_hash hash;
};

/* The header of the map file. It is followed by one bit for each cluster of the disk, which is set
 * if the cluster has data. */
struct vm_flatten_map {
    uint64_t protocol, disk_bytes;
    uint64_t done_bytes, total_bytes; /* the progress of measuring */
};
