// SPDX-License-Identifier: ISC
#include "vm/stream/vm_nbd_server.h"

#include <stdlib.h>
#include <sys/socket.h>

#include "lib/os/os_file.h"

#define OLDSTYLE_MAGIC UINT64_C(0x00420281861253)

enum { REQUEST_MAGIC = 0x25609513, REPLY_MAGIC = 0x67446698 };
enum { HAS_FLAGS = 1, READ_ONLY = 2 };
enum { GREETING_BYTES = 152 };
enum { AT_COMMAND = 4, AT_COOKIE = 8, AT_OFFSET = 16, AT_SIZE = 24 };

bool vm_nbd_request_read(const uint8_t *bytes, struct vm_nbd_request *request)
{
    *request = (struct vm_nbd_request){.command = (uint16_t)ppn_read_u32(bytes + AT_COMMAND),
                                       .cookie = ppn_read_u64(bytes + AT_COOKIE),
                                       .offset = ppn_read_u64(bytes + AT_OFFSET),
                                       .size = ppn_read_u32(bytes + AT_SIZE)};
    return ppn_read_u32(bytes) == REQUEST_MAGIC;
}

void vm_nbd_reply_write(struct ppn_writer *out, uint64_t cookie)
{
    ppn_write_u32(out, REPLY_MAGIC);
    ppn_write_u32(out, 0);
    ppn_write_u64(out, cookie);
}

static bool greet(int socket, uint64_t disk_bytes)
{
    uint8_t greeting[GREETING_BYTES] = {0};
    struct ppn_writer out = ppn_writer(greeting, sizeof(greeting));
    ppn_write(&out, ppn_slice("NBDMAGIC", sizeof(uint64_t)));
    ppn_write_u64(&out, OLDSTYLE_MAGIC);
    ppn_write_u64(&out, disk_bytes);
    ppn_write_u32(&out, HAS_FLAGS | READ_ONLY);
    return os_send_all(socket, greeting, sizeof(greeting));
}

void vm_nbd_serve(int socket, uint64_t disk_bytes, vm_nbd_read_fn *read_disk, void *context)
{
    uint8_t bytes[VM_NBD_REQUEST_BYTES], *reply = malloc(VM_NBD_REPLY_BYTES + VM_NBD_READ_MAX);
    struct vm_nbd_request request;
    bool open = reply != NULL && greet(socket, disk_bytes);
    while (open && recv(socket, bytes, sizeof(bytes), MSG_WAITALL) == sizeof(bytes) &&
           vm_nbd_request_read(bytes, &request)) {
        struct ppn_writer out = ppn_writer(reply, VM_NBD_REPLY_BYTES);
        vm_nbd_reply_write(&out, request.cookie);
        open = request.command == VM_NBD_READ && request.size <= VM_NBD_READ_MAX &&
               request.offset <= disk_bytes && request.size <= disk_bytes - request.offset &&
               read_disk(context, request.offset, reply + out.size, request.size) &&
               os_send_all(socket, reply, out.size + request.size);
    }
    free(reply);
}
