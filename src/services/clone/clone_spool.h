// SPDX-License-Identifier: ISC
#pragma once

/* A spool serves the files of an export, or receives those of an import, over a dedicated
 * connection: a tunnel from the requesting member, or a socket pair for a local client. A new
 * connection replaces the old one, and may resume at any byte that has already arrived, so an
 * interruption or a restart loses little.
 *
 *   client   NODE_SPOOL_REQUEST_BYTES: 1 (the version), 0 to read or 1 to write, the file, the offset
 *   read     the spool sends the number of bytes that follow (8 bytes), and then the bytes
 *   write    the client sends bytes and shuts its side down; the spool sends the file's new size
 *
 * Numbers are big-endian. The spool refuses by closing the connection. With a `disk`, a write
 * begins at any sector that has not arrived yet, and the bytes that it skips are zeros. */

#include "lib/os/os_space.h"
#include "node/pool/pool.h"
#include "vm/json/vm_manifest.h"

struct node_clone_disk;
struct node_spool;
struct node_transfers;
struct vm_flatten;

enum { NODE_SPOOL_IDLE_S = 15 * 60, NODE_SPOOL_REQUEST_BYTES = 11, NODE_SPOOL_ANSWER_BYTES = 8 };

struct node_spool_config {
    const struct node_pool *pool;
    struct node_transfers *transfers;
    struct ppn_request_id task;
    struct ppn_node_id asker;
    const char *directory; /* the string is copied */
    uint64_t sizes[VM_MANIFEST_FILES];
    bool receives;
    struct os_space_use use; /* the purpose of the disk space that received files use */
    /* if set, the raw bytes are written to this disk instead of a file */
    struct node_clone_disk *disk;
    struct vm_flatten *flat; /* if set, the disk is read from here instead of a file */
    void *context;
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes); /* imports only */
    /* Must close the spool. Without a failure all files have arrived, though not yet durably.
     * TIMEOUT means that no byte moved for NODE_SPOOL_IDLE_S; any other failure is a file error. */
    void (*done)(void *context, const struct ppn_failure *failure);
};

/* Returns NULL if memory runs out. */
struct node_spool *node_spool_open(const struct node_spool_config *config);
/* The files stay. NULL is allowed. */
void node_spool_close(struct node_spool *spool);

const struct ppn_node_id *node_spool_asker(const struct node_spool *spool);
bool node_spool_receives(const struct node_spool *spool);
const char *node_spool_file_name(const struct node_spool *spool, enum vm_manifest_file file);
/* Returns how many bytes of the file are here. */
uint64_t node_spool_size(const struct node_spool *spool, enum vm_manifest_file file);
/* Returns a non-blocking socket for a local client, which the caller owns, or -1 with errno. */
int node_spool_connect(struct node_spool *spool);

/* The key with which another member opens its tunnel to the spool. */
struct ppn_hash node_spool_key(const struct ppn_request_id *task);
void node_spool_request(bool writes, enum vm_manifest_file file, uint64_t offset,
                        uint8_t bytes[static NODE_SPOOL_REQUEST_BYTES]);
