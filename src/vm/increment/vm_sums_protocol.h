// SPDX-License-Identifier: ISC
#pragma once

/* How the daemon talks to ppn-sums. The request is its standard input, and the answer its standard
 * output, both in the machine's byte order. The files are descriptors. */

#include "lib/os/os_space.h"
#include "vm/increment/vm_checksums.h"
#include "vm/scrub/table/scrub_table.h"

enum {
    VM_CHECKSUMS_FD_TABLE = 3,
    VM_CHECKSUMS_FD_LIST,
    VM_CHECKSUMS_FD_DATA,
    VM_CHECKSUMS_FD_INCREMENT,
    VM_CHECKSUMS_FD_FIRST_LAYER
};
/* No run uses both descriptors of a pair. */
enum {
    VM_CHECKSUMS_FD_SOURCE = VM_CHECKSUMS_FD_DATA,
    VM_CHECKSUMS_FD_KNOWN = VM_CHECKSUMS_FD_INCREMENT
};

enum { VM_CHECKSUMS_PROTOCOL = 6 };

struct vm_checksums_request {
    uint32_t protocol, block_bits, layer_count;
    enum image_format formats[VM_IMG_LAYERS_MAX];
    bool has_table, has_list, has_data, top_only, incomplete, background;
    uint64_t first_block, increment_bytes;
    struct os_space_use increment_use;
    char snapshot[VM_CHECKSUMS_TAG], origin[VM_CHECKSUMS_TAG];
    struct ppn_duration slice;
    bool extract, committed, has_known;
    struct ppn_hash base_hash;
    bool direct;
    struct scrub_access source;
};

/* The answer has only integers, so that any bytes from a compromised child are a valid value. */
struct vm_checksums_answer {
    uint64_t error; /* the message is on standard error */
    uint64_t disk_bytes, next_block, listed, first_block, unreadable, top_bytes, base_differs;
};
