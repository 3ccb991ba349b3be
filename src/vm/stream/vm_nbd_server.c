// SPDX-License-Identifier: ISC
#include "vm/stream/vm_nbd_server.h"

#include <stdlib.h>
#include <sys/socket.h>

#include "os/os_file.h"

#define OLDSTYLE_MAGIC UINT64_C(0x00420281861253)

enum { REQUEST_MAGIC = 0x25609513, REPLY_MAGIC = 0x67446698 };
enum { HAS_FLAGS = 1, READ_ONLY = 2, COMMAND_READ = 0 };
enum { GREETING_BYTES = 152, REQUEST_BYTES = 28, REPLY_BYTES = 16 };
enum { AT_COMMAND = 4, AT_COOKIE = 8, AT_OFFSET = 16, AT_SIZE = 24 };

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
    uint8_t request[REQUEST_BYTES], *reply = malloc(REPLY_BYTES + VM_NBD_READ_MAX);
    bool open = reply != NULL && greet(socket, disk_bytes);
    while (open && recv(socket, request, sizeof(request), MSG_WAITALL) == sizeof(request)) {
        uint64_t offset = ppn_read_u64(request + AT_OFFSET);
        size_t size = ppn_read_u32(request + AT_SIZE);
        struct ppn_writer out = ppn_writer(reply, REPLY_BYTES);
        ppn_write_u32(&out, REPLY_MAGIC);
        ppn_write_u32(&out, 0);
        ppn_write_u64(&out, ppn_read_u64(request + AT_COOKIE));
        open = ppn_read_u32(request) == REQUEST_MAGIC &&
               ppn_read_u32(request + AT_COMMAND) == COMMAND_READ && size <= VM_NBD_READ_MAX &&
               offset <= disk_bytes && size <= disk_bytes - offset &&
               read_disk(context, offset, reply + REPLY_BYTES, size) &&
               os_send_all(socket, reply, REPLY_BYTES + size);
    }
    free(reply);
}
