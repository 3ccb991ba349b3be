// SPDX-License-Identifier: ISC
#pragma once

/* The bitmaps of vm_track.h in a disk. Pure. Each is named ppn/EPOCH/SINK/POINT/CONTENTS, and has
 * the changes since that point. CONTENTS tells the pack and the size that the disk had then. `node`
 * is what query-named-block-nodes says about the disk, and may have any shape. */

#include <jansson.h>

#include "vm/increment/vm_track.h"

enum { VM_BITMAP_NAME = 224, VM_BITMAP_CONTENTS = 64 };

struct vm_bitmap_key {
    uint64_t epoch;
    const char *sink;                   /* NULL: none is asked about */
    const struct ppn_request_id *point; /* NULL: the sink has none */
    uint32_t block_bytes;
};

bool vm_bitmap_sink_valid(const char *sink);
void vm_bitmap_name(const struct vm_bitmap_key *key, const char *contents,
                    char name[static VM_BITMAP_NAME]);

/* The bitmap of the key's point, if it can be trusted; else NULL. */
const json_t *vm_bitmap_find(const json_t *node, const struct vm_bitmap_key *key);
/* The name of one that should go, or NULL: it is broken, of another epoch, of another point of the
 * key's sink, or the oldest of too many. */
const char *vm_bitmap_stale(const json_t *node, const struct vm_bitmap_key *key);
/* NULL: there is none. */
const json_t *vm_bitmap_named(const json_t *node, const char *name);
/* The bytes that it marks; UINT64_MAX if QEMU does not say. */
uint64_t vm_bitmap_bytes(const json_t *bitmap);

/* The item of a JSON array whose `key` is this text; NULL: there is none. */
const json_t *vm_json_item(const json_t *list, const char *key, const char *text);
