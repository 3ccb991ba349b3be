// SPDX-License-Identifier: ISC
#include "lib/os/os_proxied.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_address.h"
#include "os_test.h"

#define SIGNATURE "\r\n\r\n\0\r\nQUIT\n"

struct heard {
    bool done;
    int fd;
    char client[OS_ENDPOINT_TEXT];
};

static void on_client(void *context, int fd, const struct ppn_endpoint *client)
{
    struct heard *heard = context;
    heard->done = true;
    heard->fd = fd;
    os_endpoint_text(client, heard->client);
}

/* What a connection gives that begins with these bytes. "more" follows them. */
static struct heard begin(const char *bytes, size_t size)
{
    struct rig rig;
    struct heard heard = {.fd = -1};
    char rest[8] = "";
    int fds[2];
    rig_open(&rig);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    os_proxied_accept(rig.loop, fds[0], on_client, &heard);
    cr_assert_eq(write(fds[1], bytes, size), (ssize_t)size);
    cr_assert_eq(write(fds[1], "more", 4), 4);
    rig_until(&rig, &heard.done);
    if (heard.fd >= 0) {
        cr_expect_eq(read(heard.fd, rest, sizeof(rest)), 4);
        cr_expect_str_eq(rest, "more");
        close(heard.fd);
    }
    close(fds[1]);
    rig_close(&rig);
    return heard;
}

Test(proxied, the_client_is_named)
{
    static const char ipv4[] = SIGNATURE "\x21\x11\0\x0c\xcb\0\x71\x07\x0a\0\0\1\x30\x39\1\xbb";
    static const char ipv6[] = SIGNATURE "\x21\x21\0\x24\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x07"
                                         "\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\x30\x39\1\xbb";
    cr_expect_str_eq(begin(ipv4, sizeof(ipv4) - 1).client, "203.0.113.7:12345");
    cr_expect_str_eq(begin(ipv6, sizeof(ipv6) - 1).client, "[fd00::7]:12345");
}

Test(proxied, others_are_closed)
{
    static const char local[] = SIGNATURE "\x20\0\0\0",
                      hello[] = "\x16\3\1\2\0\1\0\1\xfc\3\3abcdefghij";
    cr_expect_eq(begin(local, sizeof(local) - 1).fd, -1);
    cr_expect_eq(begin(hello, sizeof(hello) - 1).fd, -1);
}
