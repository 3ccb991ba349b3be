// SPDX-License-Identifier: ISC
#include "wg/device_reader.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_stream.h"
#include "wg/device_internal.h"

enum { TIMEOUT_S = 10, DATAGRAM_MAX = 32 * 1024 }; /* the kernel's limit for a part of a list */

/* ---- the kernel ---- */

/* Sends a generic netlink request whose only attribute is a name. */
static bool ask_kernel(int fd, uint16_t family, uint16_t flags, uint8_t command, uint16_t attribute,
                       const char *name)
{
    struct {
        struct nlmsghdr header;
        struct genlmsghdr generic;
        struct nlattr attribute;
        char name[WG_INTERFACE_MAX + 1];
    } request = {.header = {.nlmsg_type = family, .nlmsg_flags = NLM_F_REQUEST | flags},
                 .generic = {.cmd = command, .version = WG_GENL_VERSION},
                 .attribute.nla_type = attribute};
    size_t size = strlen(name) + 1;
    PPN_ASSERT(size <= sizeof(request.name));

    memcpy(request.name, name, size);
    request.attribute.nla_len = (uint16_t)(sizeof(request.attribute) + size);
    request.header.nlmsg_len = (uint32_t)(sizeof(request) - sizeof(request.name) + size);
    return send(fd, &request, request.header.nlmsg_len, 0) >= 0;
}

/* The kernel prepares each datagram during the previous call, so this never has to wait. */
static enum ppn_error list_kernel_peers(int fd, const char *interface, struct wg_peer_list *list)
{
    static uint8_t datagram[DATAGRAM_MAX];
    if (!ask_kernel(fd, GENL_ID_CTRL, 0, CTRL_CMD_GETFAMILY, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME))
        return os_errno(errno);
    ssize_t size = recv(fd, datagram, sizeof(datagram), MSG_DONTWAIT);
    uint16_t family = size > 0 ? wg_netlink_family(ppn_slice(datagram, (size_t)size)) : 0;
    if (family == 0)
        return PPN_ERROR_UNSUPPORTED;

    if (!ask_kernel(fd, family, NLM_F_DUMP, WG_CMD_GET_DEVICE, WGDEVICE_A_IFNAME, interface))
        return os_errno(errno);
    while (!list->ended) {
        size = recv(fd, datagram, sizeof(datagram), MSG_DONTWAIT);
        if (size <= 0)
            return PPN_ERROR_IO;
        wg_peer_list_add_netlink(list, ppn_slice(datagram, (size_t)size));
        sodium_memzero(datagram, (size_t)size); /* the first one has the private key */
    }
    return list->error;
}

static enum ppn_error read_kernel(struct wg_reader *reader)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC);
    if (fd < 0)
        return os_errno(errno);

    enum ppn_error error = list_kernel_peers(fd, reader->interface, &reader->list);
    close(fd);
    return error;
}

/* ---- wireguard-go ---- */

static void end_read(struct wg_reader *reader, enum ppn_error error)
{
    reader->list.error = error;
    reader->reading = false;
    os_defer(reader->loop, &reader->finish);

    /* The rest of a failed answer would be mistaken for the next one. */
    if (error != PPN_OK) {
        os_stream_close(reader->stream);
        reader->stream = NULL;
    } else if (reader->stream != NULL) {
        os_stream_idle_timeout(reader->stream, ppn_ms(0));
    }
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct wg_reader *reader = context;
    if (!reader->reading)
        return bytes.size;

    size_t used = wg_peer_list_add_text(&reader->list, bytes);
    if (!reader->list.ended)
        return used;
    end_read(reader, reader->list.error);
    return bytes.size;
}

static void on_close(void *context, enum ppn_error reason, const char *)
{
    struct wg_reader *reader = context;
    reader->stream = NULL;
    if (reader->reading)
        end_read(reader, reason);
}

static enum ppn_error ask_userspace(struct wg_reader *reader)
{
    static const struct os_stream_handler handler = {.on_read = on_read, .on_close = on_close};
    static const char request[] = "get=1\n\n";
    if (reader->stream == NULL) {
        struct os_stream_config config = {.handler = &handler, .context = reader};
        struct ppn_failure failure;
        char path[WG_PATH_MAX];
        wg_socket_path(reader->interface, path);
        if (os_stream_connect_unix(reader->loop, path, &config, &reader->stream, &failure) !=
            PPN_OK)
            return failure.code;
    }

    enum ppn_error error = os_stream_write(reader->stream, ppn_slice(request, sizeof(request) - 1));
    os_stream_idle_timeout(reader->stream, ppn_seconds(TIMEOUT_S));
    return error;
}

/* ---- both ---- */

static void finish(void *context)
{
    struct wg_reader *reader = context;
    struct wg_peer_list list = reader->list; /* `done` may start the next read */
    reader->list.peers = NULL;

    reader->done(reader->context, &list);
    free(list.peers);
}

void wg_reader_start(struct wg_reader *reader, enum wg_backend backend)
{
    PPN_ASSERT(!reader->reading && reader->list.peers == NULL);
    os_closure_init(&reader->finish, finish, reader);
    reader->list = (struct wg_peer_list){.now = os_clock_wall()};
    reader->reading = true;

    enum ppn_error error =
        backend == WG_BACKEND_KERNEL ? read_kernel(reader) : ask_userspace(reader);
    if (backend == WG_BACKEND_KERNEL || error != PPN_OK)
        end_read(reader, error);
}

void wg_reader_stop(struct wg_reader *reader)
{
    os_defer_cancel(reader->loop, &reader->finish);
    os_stream_close(reader->stream);
    free(reader->list.peers);

    reader->stream = NULL;
    reader->list.peers = NULL;
    reader->reading = false;
}
