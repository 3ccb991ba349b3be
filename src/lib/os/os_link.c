// SPDX-License-Identifier: ISC
#include "lib/os/os_link.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_worker.h"

struct os_link {
    struct os_io io;
    struct os_timer second; /* runs from the first packet that counts against the limit */
    uint32_t packets;
    int fd;
    int interface;
    os_link_fn *fn;
    void *context;
};

static void on_second(void *context)
{
    struct os_link *link = context;
    link->packets = 0;
    os_io_want(&link->io, OS_READABLE);
}

static void on_readable(void *context, unsigned)
{
    struct os_link *link = context;
    uint8_t packet[OS_LINK_PACKET_MAX];
    if (!os_timer_armed(&link->second))
        os_timer_after(&link->second, ppn_seconds(1));
    while (link->packets < OS_LINK_PACKETS_PER_S) {
        struct sockaddr_ll from = {0};
        socklen_t length = sizeof(from);
        ssize_t size =
            recvfrom(link->fd, packet, sizeof(packet), 0, (struct sockaddr *)&from, &length);
        if (size < 0) /* also ENETDOWN, once each time that the interface goes down */
            return;
        link->packets++;
        link->fn(link->context, ntohs(from.sll_protocol), from.sll_addr,
                 ppn_slice(packet, (size_t)size));
    }
    os_io_stop(&link->io);
}

/* The offsets of a BPF jump are the numbers of instructions to skip. */
static bool attach_filter(int fd, bool requests)
{
    enum { DHCP_SERVER_PORT = 67, ARP_REQUEST = 1, ARP_REPLY = 2, NEIGHBOUR_ADVERT = 136 };
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, OS_LINK_IPV4, 0, 5),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 9), /* protocol */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_UDP, 0, 12),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0), /* length of the header */
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, 2),  /* destination port */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, DHCP_SERVER_PORT, 8, 9),

        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, OS_LINK_ARP, 0, 2),
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 6), /* operation */
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, requests ? ARP_REQUEST : ARP_REPLY, 5, 6),

        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, OS_LINK_IPV6, 0, 5),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 6), /* next header */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 40), /* type */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, NEIGHBOUR_ADVERT, 0, 1),

        BPF_STMT(BPF_RET | BPF_K, OS_LINK_PACKET_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog program = {.len = sizeof(code) / sizeof(*code), .filter = code};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) == 0;
}

/* With protocol 0 the socket receives nothing until it is bound to its interface. */
static enum ppn_error open_socket(struct os_link *link)
{
    const int on = 1;
    struct sockaddr_ll address = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = link->interface};
    link->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (link->fd < 0)
        return os_errno(errno);
    if (attach_filter(link->fd, false) &&
        setsockopt(link->fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)) == 0 &&
        bind(link->fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return PPN_OK;
    enum ppn_error error = os_errno(errno);
    close(link->fd);
    return error;
}

enum ppn_error os_link_open(struct os_loop *loop, uint32_t interface_index, os_link_fn *fn,
                            void *context, struct os_link **out)
{
    struct os_link *link = malloc(sizeof(*link));
    if (!link)
        return PPN_ERROR_NO_MEMORY;
    *link = (struct os_link){.interface = (int)interface_index, .fn = fn, .context = context};
    enum ppn_error error = open_socket(link);
    if (error) {
        free(link);
        return error;
    }
    os_timer_init(&link->second, loop, on_second, link);
    os_io_init(&link->io, loop, link->fd, on_readable, link);
    os_io_want(&link->io, OS_READABLE);
    *out = link;
    return PPN_OK;
}

bool os_link_hear_requests(struct os_link *link, bool wanted)
{
    return attach_filter(link->fd, wanted);
}

static void *close_socket(void *fd)
{
    close((int)(intptr_t)fd);
    return NULL;
}

/* Closing a packet socket waits about 10 ms for an RCU grace period. Each socket is closed in its
 * own thread, so the loop does not wait, and sockets that are closed together share one period. */
static bool close_in_thread(int fd)
{
    enum { STACK_BYTES = 256 * 1024 };
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    return os_thread_start(NULL, STACK_BYTES, close_socket, (void *)(intptr_t)fd);
}

void os_link_close(struct os_link *link)
{
    if (!link)
        return;
    os_io_stop(&link->io);
    os_timer_stop(&link->second);
    if (!close_in_thread(link->fd))
        close(link->fd);
    free(link);
}

bool os_link_mac(const struct os_link *link, uint8_t mac[static 6])
{
    struct sockaddr_ll address = {0};
    socklen_t length = sizeof(address);
    if (getsockname(link->fd, (struct sockaddr *)&address, &length) != 0 ||
        address.sll_halen != ETH_ALEN)
        return false;
    memcpy(mac, address.sll_addr, ETH_ALEN);
    return true;
}

void os_link_send(const struct os_link *link, uint16_t protocol, const uint8_t to[static 6],
                  struct ppn_slice packet)
{
    struct sockaddr_ll address = {.sll_family = AF_PACKET,
                                  .sll_protocol = htons(protocol),
                                  .sll_ifindex = link->interface,
                                  .sll_halen = ETH_ALEN};
    memcpy(address.sll_addr, to, ETH_ALEN);
    (void)!sendto(link->fd, packet.data, packet.size, 0, (struct sockaddr *)&address,
                  sizeof(address));
}
