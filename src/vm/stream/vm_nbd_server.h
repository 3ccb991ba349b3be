// SPDX-License-Identifier: ISC
#pragma once

/* Serves a disk read-only to one NBD client, with the oldstyle handshake, which has no options. The
 * servers of QEMU and nbdkit would need a plugin for a disk that is not a file. It blocks, and uses
 * only system calls that a confined program may make. */

#include "lib/base/slice.h"

enum { VM_NBD_READ_MAX = 32 * 1024 * 1024 }; /* the most that the protocol lets a client ask for */

/* The range lies within the disk. */
typedef bool vm_nbd_read_fn(void *context, uint64_t offset, uint8_t *bytes, size_t size);

/* Returns when the client disconnects or breaks the protocol, or when a read fails. The failed read
 * gets no answer, so that the caller can report the cause before the client reports an I/O
 * error. */
void vm_nbd_serve(int socket, uint64_t disk_bytes, vm_nbd_read_fn *read_disk, void *context);

/* The rest is also for servers with their own loop. */

enum { VM_NBD_REQUEST_BYTES = 28, VM_NBD_REPLY_BYTES = 16 };
enum {
    VM_NBD_READ = 0,
    VM_NBD_WRITE = 1,
    VM_NBD_DISCONNECT = 2,
    VM_NBD_FLUSH = 3,
    VM_NBD_WRITE_ZEROES = 6
};

struct vm_nbd_request {
    uint64_t cookie, offset;
    uint32_t command, size;
};

/* Reads VM_NBD_REQUEST_BYTES, and ignores the flags. Returns false if the bytes are not a
 * request. */
bool vm_nbd_request_read(const uint8_t *bytes, struct vm_nbd_request *request);
/* Appends a reply that reports success. */
void vm_nbd_reply_write(struct ppn_writer *out, uint64_t cookie);
