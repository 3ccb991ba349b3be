// SPDX-License-Identifier: ISC
#pragma once

/* A stream carries an increment over a socket (docs/internals/replicas.md). The reader sends the
 * disk offset at which the stream should start. The writer sends a header, extents in ascending
 * order, and an end marker, which the reader acknowledges. So a reader that was cut off can
 * continue over a new socket.
 *
 * Each frame is compressed with zstd and has a checksum, and the reader returns nothing that it has
 * not checked. A stream is untrusted. These calls block, so only helper programs use them. They
 * fail with CLOSED if the socket broke or was silent for VM_STREAM_SILENCE_S, and with INVALID if
 * the stream is malformed. */

#include <stdint.h>

#include "lib/base/error.h"

enum {
    VM_STREAM_VERSION = 1,
    /* aligns an extent's start and end, except at the end of the disk */
    VM_STREAM_ALIGNMENT = 4096,
    VM_STREAM_DATA_MAX = 1024 * 1024, /* the limit for one extent */
    VM_STREAM_SILENCE_S = 1800        /* a reader may be busy with a slow upload */
};

/* The volume of an encrypted disk is somewhat larger than the largest disk. */
#define VM_STREAM_DISK_MAX (UINT64_C(1) << 43)

struct vm_stream_header {
    uint64_t disk_bytes;
    uint64_t data_bytes;  /* an approximate upper bound on the data in this stream */
    uint64_t total_bytes; /* the same, together with the slices that must follow it */
};

/* These values go over the wire. */
enum vm_extent_kind { VM_EXTENT_DATA = 1, VM_EXTENT_ZERO = 2, VM_EXTENT_END = 3 };

/* With END, `offset` says how far the disk has been sent: `disk_bytes`, or less in a slice. */
struct vm_extent {
    enum vm_extent_kind kind;
    uint64_t offset, bytes;
    const uint8_t *data; /* from vm_stream_read, it is valid until the next call */
};

struct vm_stream;

/* The caller still owns the socket, which may be non-blocking. Returns NULL if memory runs out. */
struct vm_stream *vm_stream_new(int fd);
void vm_stream_free(struct vm_stream *stream);

/* ---- the reader ---- */

/* `from` is 0, or the end of the last extent of this increment that arrived over an earlier
 * socket. */
enum ppn_error vm_stream_request(struct vm_stream *stream, uint64_t from,
                                 struct vm_stream_header *header,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Reading the END also acknowledges it, after which the writer's side may close the increment. */
enum ppn_error vm_stream_read(struct vm_stream *stream, struct vm_extent *extent,
                              struct ppn_failure *failure) PPN_CHECK;
/* The bytes that compression has saved in the frames that were read so far. */
uint64_t vm_stream_saved_bytes(const struct vm_stream *stream);

/* ---- the writer; it calls these in their order ---- */

enum ppn_error vm_stream_accept(struct vm_stream *stream, uint64_t *from,
                                struct ppn_failure *failure) PPN_CHECK;
enum ppn_error vm_stream_begin(struct vm_stream *stream, const struct vm_stream_header *header,
                               struct ppn_failure *failure) PPN_CHECK;
/* Writing the END waits for the acknowledgement. */
enum ppn_error vm_stream_write(struct vm_stream *stream, const struct vm_extent *extent,
                               struct ppn_failure *failure) PPN_CHECK;
