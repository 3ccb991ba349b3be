// SPDX-License-Identifier: ISC
#include "lib/os/os_proxied.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/slice.h"

enum {
    HEADER = 16,
    COMMAND_PROXY = 0x21, /* version 2 */
    TCP_IPV4 = 0x11,
    TCP_IPV6 = 0x21,
    ADDRESSES_IPV4 = 12, /* both addresses, both ports */
    ADDRESSES_IPV6 = 36
};

static const uint8_t signature[12] = {'\r', '\n', '\r', '\n', 0,   '\r',
                                      '\n', 'Q',  'U',  'I',  'T', '\n'};

struct proxied {
    int fd;
    struct os_io io;
    os_accept_fn *done;
    void *context;
};

/* A proxy sends the whole header at once, before any other data. */
static bool read_client(int fd, struct ppn_endpoint *client)
{
    uint8_t header[HEADER], addresses[ADDRESSES_IPV6];
    if (recv(fd, header, sizeof(header), 0) != HEADER ||
        memcmp(header, signature, sizeof(signature)) != 0 || header[12] != COMMAND_PROXY)
        return false;
    bool ipv4 = header[13] == TCP_IPV4;
    size_t size = ipv4 ? ADDRESSES_IPV4 : ADDRESSES_IPV6;
    if ((!ipv4 && header[13] != TCP_IPV6) || header[14] != 0 || header[15] != size ||
        recv(fd, addresses, size, 0) != (ssize_t)size)
        return false;
    *client = (struct ppn_endpoint){.address = {[10] = 0xff, 0xff}};
    memcpy(client->address + (ipv4 ? 12 : 0), addresses, ipv4 ? 4 : 16);
    const uint8_t *port = addresses + (ipv4 ? 8 : 32);
    client->port = (uint16_t)(port[0] << 8 | port[1]);
    return true;
}

static void on_ready(void *context, unsigned ready)
{
    struct proxied proxied = *(struct proxied *)context;
    struct ppn_endpoint client = {0};
    (void)ready;
    os_io_stop(&((struct proxied *)context)->io);
    free(context);
    if (!read_client(proxied.fd, &client)) {
        (void)close(proxied.fd);
        proxied.fd = -1;
    }
    proxied.done(proxied.context, proxied.fd, &client);
}

void os_proxied_accept(struct os_loop *loop, int fd, os_accept_fn *done, void *context)
{
    static const struct ppn_endpoint unknown;
    struct proxied *proxied = calloc(1, sizeof(*proxied));
    if (proxied == NULL) {
        (void)close(fd);
        done(context, -1, &unknown);
        return;
    }
    *proxied = (struct proxied){.fd = fd, .done = done, .context = context};
    os_io_init(&proxied->io, loop, fd, on_ready, proxied);
    os_io_want(&proxied->io, OS_READABLE);
}
