// SPDX-License-Identifier: ISC
#include "services/wake/waker.h"

#include <arpa/inet.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_file.h"
#include "lib/os/os_net.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "node/reach/lan.h"

enum { WAKE_PORT = 9, MAC_REPEATS = 16 };

static bool broadcast(const struct node_lan *lan, const uint8_t mac[static PPN_MAC_SIZE])
{
    uint8_t packet[1 + MAC_REPEATS][PPN_MAC_SIZE];
    memset(packet[0], 0xff, PPN_MAC_SIZE);
    for (int i = 1; i <= MAC_REPEATS; i++)
        memcpy(packet[i], mac, PPN_MAC_SIZE);
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(WAKE_PORT),
                             .sin_addr.s_addr =
                                 htonl(ppn_read_u32(lan->address + 12) | UINT32_MAX >> lan->bits)};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;
    bool sent = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) == 0 &&
                sendto(fd, packet, sizeof(packet), 0, (struct sockaddr *)&to, sizeof(to)) > 0;
    os_close(&fd);
    return sent;
}

/* Unlike node_lan_in, this does not compare public addresses, because a router often gets a new one
 * after a power cut. */
bool node_wake_send(const struct node_pool *pool, const struct ppn_node_id *member)
{
    struct ppn_profile profile;
    struct os_net_addresses own;
    char scratch[PPN_FINGERPRINT_TEXT];
    bool sent = false;
    if (!node_profile_by_id(pool, member, &profile) || !wake_has_mac(&profile.wake) ||
        os_net_addresses(&own, NULL) != PPN_OK)
        return false;
    for (const struct os_net_address *one = own.list; one < own.list + own.count; one++) {
        struct node_lan lan = {.bits = one->prefix_bits};
        bool inside = false;
        memcpy(lan.address, one->address, sizeof(lan.address));
        for (uint32_t i = 0; i < profile.candidate_count; i++)
            inside = inside || node_lan_has(&lan, profile.candidates[i].endpoint.address);
        if (inside && one->up && !one->loopback && ppn_address_is_ipv4(one->address))
            sent |= broadcast(&lan, profile.wake.mac);
    }
    if (sent)
        ppn_log(PPN_LOG_INFO, "wake", "node=%s", node_member_name(pool, member, scratch));
    return sent;
}

static bool is_target(const struct node_waker *waker, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < waker->count; i++) {
        if (ppn_node_id_equal(&waker->targets[i].id, id))
            return true;
    }
    return false;
}

/* Returns false once the member no longer needs waking. A member chooses the address in its
 * profile, so only trusted members are woken automatically. */
static bool step_target(struct node_waker *waker, const struct node_pool *pool,
                        struct wake_target *target)
{
    struct gossip_member seen;
    struct ppn_profile profile;
    struct ppn_load load;
    if (node_gossip_member(pool, &target->id, &seen) != PPN_OK || seen.state == GOSSIP_LEFT ||
        !node_shared_trusted(pool, &target->id) || !node_member_profile(&seen, &profile))
        return false;
    const struct ppn_load *last = node_member_load(&seen, &load) ? &load : NULL;
    if (seen.state == GOSSIP_ALIVE)
        return wake_has_no_power(&profile.wake, last);
    /* After a start, this node may have older profiles than the other members, so it first waits
     * for their messages. */
    if (node_settled(pool) &&
        wake_is_due(target, &waker->cut, &profile.wake, last, os_now(pool->loop)))
        (void)node_wake_send(pool, &target->id);
    if (target->in_cut && profile.wake.shutdown == PPN_SHUTDOWN_NONE &&
        (profile.wake.abilities & PPN_WAKE_BATTERY) != 0)
        waker->unheard[waker->unheard_count++] = target->id;
    return true;
}

void node_waker_step(struct node_waker *waker, const struct node_pool *pool, bool in_cut)
{
    struct ppn_instant now = os_now(pool->loop);
    struct gossip_member seen;
    if (in_cut)
        waker->cut = (struct wake_cut){
            .seen = true, .began = waker->cut.lasts ? waker->cut.began : now, .ended = now};
    waker->cut.lasts = in_cut;
    for (uint32_t cursor = 0; pool->gossip != NULL && gossip_next(pool->gossip, &cursor, &seen);) {
        if (!seen.self && seen.state != GOSSIP_ALIVE && waker->count < NODE_WAKE_TARGETS_MAX &&
            !is_target(waker, &seen.id))
            waker->targets[waker->count++] =
                (struct wake_target){.id = seen.id, .vanished = now, .next = now};
    }
    waker->unheard_count = 0;
    for (uint32_t i = waker->count; i-- > 0;) {
        if (!step_target(waker, pool, &waker->targets[i]))
            waker->targets[i] = waker->targets[--waker->count];
    }
}
