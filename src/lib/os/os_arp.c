// SPDX-License-Identifier: ISC
#include "lib/os/os_arp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/if_ether.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/os_file.h"
#include "lib/os/os_random.h"

enum {
    TIMES = 3,
    ASK_MS = 250,       /* between ARP probes */
    ANNOUNCE_MS = 1200, /* Linux ignores a change within a second of the one before */
    AGAIN_MS = 1000,    /* until it asks again for an address that another machine has */
    JITTER_MS = 1000,   /* so that two machines in conflict do not retry at the same time */
    READS_MAX = 64
};

struct os_arp {
    struct os_loop *loop;
    struct os_io io;
    struct os_timer timer;
    int fd;
    int interface;
    uint8_t mac[ETH_ALEN];
    uint8_t address[4];
    uint32_t sent;
    bool asks;            /* true: probing for the address; false: answering for it */
    bool holds;           /* it takes the address as soon as that is free */
    bool told;            /* the conflict with another machine was logged */
    os_arp_done_fn *done; /* of a probe that is not done */
    void *context;
    struct os_arp *next_hold;
};

/* A probe does not hear the answers of its own machine, so it looks here too. */
static struct os_arp *holds;

static bool is_held_here(const struct os_arp *probe)
{
    const struct os_arp *hold = holds;
    while (hold && (hold->interface != probe->interface ||
                    memcmp(hold->address, probe->address, sizeof(hold->address)) != 0))
        hold = hold->next_hold;
    return hold != NULL;
}

bool os_arp_is_held(uint32_t address)
{
    const struct os_arp *hold = holds;
    while (hold && ppn_read_u32(hold->address) != address)
        hold = hold->next_hold;
    return hold != NULL;
}

static const uint8_t everybody[ETH_ALEN] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

/* A request with the sender address 0.0.0.0 changes no ARP cache (RFC 5227). */
static void send_arp(const struct os_arp *arp, uint16_t operation, const uint8_t *from,
                     const uint8_t *to, const uint8_t *to_mac)
{
    struct ether_arp packet = {.ea_hdr = {.ar_hrd = htons(ARPHRD_ETHER),
                                          .ar_pro = htons(ETH_P_IP),
                                          .ar_hln = ETH_ALEN,
                                          .ar_pln = 4,
                                          .ar_op = htons(operation)}};
    struct sockaddr_ll link = {.sll_family = AF_PACKET,
                               .sll_protocol = htons(ETH_P_ARP),
                               .sll_ifindex = arp->interface,
                               .sll_halen = ETH_ALEN};
    memcpy(packet.arp_sha, arp->mac, ETH_ALEN);
    memcpy(packet.arp_spa, from, 4);
    memcpy(packet.arp_tpa, to, 4);
    if (to_mac != everybody)
        memcpy(packet.arp_tha, to_mac, ETH_ALEN);
    memcpy(link.sll_addr, to_mac, ETH_ALEN);
    /* Errors are ignored, because ARP requests are repeated. */
    (void)!sendto(arp->fd, &packet, sizeof(packet), 0, (struct sockaddr *)&link, sizeof(link));
}

static void end_probe(struct os_arp *arp, bool taken)
{
    os_arp_done_fn *done = arp->done;
    os_io_stop(&arp->io);
    os_timer_stop(&arp->timer);
    arp->done = NULL;
    if (done)
        done(arp->context, taken);
}

static void on_timer(void *context)
{
    struct os_arp *arp = context;
    static const uint8_t nobody[4];
    if (arp->sent == TIMES && !arp->asks)
        return;
    if (arp->sent == TIMES && !arp->holds) {
        end_probe(arp, is_held_here(arp));
        return;
    }
    if (arp->sent == TIMES) {
        arp->asks = false;
        arp->sent = 0;
    }
    arp->sent++;
    send_arp(arp, ARPOP_REQUEST, arp->asks ? nobody : arp->address, arp->address, everybody);
    os_timer_after(&arp->timer, ppn_ms(arp->asks ? ASK_MS : ANNOUNCE_MS));
}

/* Another machine has the address: it may be the router. */
static void give_way(struct os_arp *arp)
{
    if (!arp->told)
        ppn_log(PPN_LOG_WARN, "lan-address",
                "address=%u.%u.%u.%u text=\"another machine claims this address, so this one stops "
                "answering on it until the other is gone\"",
                arp->address[0], arp->address[1], arp->address[2], arp->address[3]);
    arp->told = arp->asks = true;
    arp->sent = 0;
    os_timer_after(&arp->timer, ppn_ms(AGAIN_MS + (int64_t)(os_random_u64() % JITTER_MS)));
}

static void on_readable(void *context, unsigned ready)
{
    struct os_arp *arp = context;
    struct ether_arp packet;
    (void)ready;
    for (int i = 0; i < READS_MAX; i++) {
        ssize_t size = recv(arp->fd, &packet, sizeof(packet), 0);
        if (size < 0)
            return;
        if (size < (ssize_t)sizeof(packet) || packet.ea_hdr.ar_pro != htons(ETH_P_IP) ||
            packet.ea_hdr.ar_pln != 4 || memcmp(packet.arp_sha, arp->mac, ETH_ALEN) == 0)
            continue;
        if (memcmp(packet.arp_spa, arp->address, 4) == 0) {
            if (!arp->holds) {
                end_probe(arp, true);
                return;
            }
            give_way(arp);
        } else if (!arp->asks && packet.ea_hdr.ar_op == htons(ARPOP_REQUEST) &&
                   memcmp(packet.arp_tpa, arp->address, 4) == 0)
            send_arp(arp, ARPOP_REPLY, arp->address, packet.arp_spa, packet.arp_sha);
    }
}

static enum ppn_error open_socket(struct os_arp *arp, const char *interface)
{
    struct ifreq request = {0};
    struct sockaddr_ll bind_to = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP)};
    strncpy(request.ifr_name, interface, sizeof(request.ifr_name) - 1);
    arp->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(ETH_P_ARP));
    if (arp->fd < 0 || ioctl(arp->fd, SIOCGIFINDEX, &request) < 0)
        return os_errno(errno);
    arp->interface = bind_to.sll_ifindex = request.ifr_ifindex;
    if (ioctl(arp->fd, SIOCGIFHWADDR, &request) < 0)
        return os_errno(errno);
    if (request.ifr_hwaddr.sa_family != ARPHRD_ETHER)
        return PPN_ERROR_UNSUPPORTED;
    memcpy(arp->mac, request.ifr_hwaddr.sa_data, ETH_ALEN);
    return bind(arp->fd, (struct sockaddr *)&bind_to, sizeof(bind_to)) < 0 ? os_errno(errno)
                                                                           : PPN_OK;
}

static enum ppn_error open_arp(struct os_loop *loop, const char *interface,
                               const uint8_t address[static 16], struct os_arp **out,
                               struct ppn_failure *failure)
{
    struct os_arp *arp = calloc(1, sizeof(*arp));
    *out = NULL;
    if (!arp)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = open_socket(arp, interface);
    if (error) {
        if (arp->fd >= 0)
            close(arp->fd);
        free(arp);
        return ppn_fail(failure, error, "no ARP on %s: %s", interface, ppn_error_text(error));
    }
    arp->loop = loop;
    memcpy(arp->address, address + 12, 4);
    os_io_init(&arp->io, loop, arp->fd, on_readable, arp);
    os_timer_init(&arp->timer, loop, on_timer, arp);
    os_io_want(&arp->io, OS_READABLE);
    arp->asks = true;
    *out = arp;
    return PPN_OK;
}

enum ppn_error os_arp_hold(struct os_loop *loop, const char *interface,
                           const uint8_t address[static 16], struct os_arp **arp,
                           struct ppn_failure *failure)
{
    enum ppn_error error = open_arp(loop, interface, address, arp, failure);
    if (error)
        return error;
    (*arp)->holds = true;
    (*arp)->next_hold = holds;
    holds = *arp;
    on_timer(*arp);
    return PPN_OK;
}

void os_arp_announce(struct os_arp *arp)
{
    if (arp->asks)
        return; /* it is announced as soon as no other machine has it */
    arp->sent = 0;
    on_timer(arp);
}

bool os_arp_is_taken(const struct os_arp *arp)
{
    return arp->asks && arp->told;
}

enum ppn_error os_arp_probe(struct os_loop *loop, const char *interface,
                            const uint8_t address[static 16], os_arp_done_fn *done, void *context,
                            struct os_arp **arp, struct ppn_failure *failure)
{
    enum ppn_error error = open_arp(loop, interface, address, arp, failure);
    if (error)
        return error;
    (*arp)->done = done;
    (*arp)->context = context;
    on_timer(*arp);
    return PPN_OK;
}

void os_arp_close(struct os_arp *arp)
{
    if (!arp)
        return;
    struct os_arp **at = &holds;
    while (*at && *at != arp)
        at = &(*at)->next_hold;
    if (*at)
        *at = arp->next_hold;
    os_io_stop(&arp->io);
    os_timer_stop(&arp->timer);
    close(arp->fd);
    free(arp);
}
