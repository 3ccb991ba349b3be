// SPDX-License-Identifier: ISC
#include "vm/stream/vm_nbd_server.h"

#include <sys/socket.h>
#include <unistd.h>

#include "fuzz.h"
#include "lib/base/assert.h"

enum { DISK_BYTES = 512, INPUT_MAX = 1024 }; /* all answers fit into the socket */

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    (void)context;
    PPN_ASSERT(offset <= DISK_BYTES && size <= DISK_BYTES - offset);
    for (size_t i = 0; i < size; i++)
        bytes[i] = 0;
    return true;
}

/* No request makes the server read beyond the disk. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int pair[2];
    PPN_ASSERT(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
    PPN_ASSERT(write(pair[0], data, size < INPUT_MAX ? size : INPUT_MAX) >= 0);
    (void)shutdown(pair[0], SHUT_WR);
    vm_nbd_serve(pair[1], DISK_BYTES, read_disk, NULL);
    close(pair[0]);
    close(pair[1]);
    return 0;
}
