// SPDX-License-Identifier: ISC
#include "wg/bridge/tcp_limits.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "wg/bridge/frame.h"

void tcp_limits_init(struct tcp_limits *limits, const struct tcp_limits_config *config)
{
    PPN_ASSERT(config->relay_first >= BRIDGE_PORT_MIN && config->relay_last >= config->relay_first);
    memset(limits, 0, sizeof(*limits));
    limits->config = *config;
}

/* One home has one IPv4 address, or an IPv6 /64. */
static void source_of(const struct ppn_endpoint *endpoint, uint8_t source[static 16])
{
    memcpy(source, endpoint->address, 16);
    if (!ppn_address_is_ipv4(source))
        memset(source + 8, 0, 8);
}

static bool is_open(const struct tcp_limits_slot *slot)
{
    return slot->state == TCP_LIMITS_UNANSWERED || slot->state == TCP_LIMITS_ANSWERED;
}

uint32_t tcp_limits_open(struct tcp_limits *limits, struct ppn_instant now,
                         const struct ppn_endpoint *source)
{
    struct tcp_limits_slot made = {.state = TCP_LIMITS_UNANSWERED,
                                   .until = ppn_after(now, ppn_seconds(TCP_LIMITS_UNANSWERED_S))};
    uint32_t free_slot = TCP_LIMITS_NONE, same = 0;
    source_of(source, made.source);
    for (uint32_t i = 0; i < TCP_LIMITS_SLOTS; i++) {
        const struct tcp_limits_slot *slot = &limits->slots[i];
        if (slot->state == TCP_LIMITS_FREE && free_slot == TCP_LIMITS_NONE)
            free_slot = i;
        same += is_open(slot) && memcmp(slot->source, made.source, sizeof(made.source)) == 0;
    }
    if (free_slot == TCP_LIMITS_NONE || limits->stats.open >= TCP_LIMITS_OPEN_MAX ||
        limits->stats.unanswered >= TCP_LIMITS_UNANSWERED_MAX || same >= TCP_LIMITS_SOURCE_MAX) {
        limits->stats.refused++;
        return TCP_LIMITS_NONE;
    }
    limits->slots[free_slot] = made;
    limits->stats.open++;
    limits->stats.unanswered++;
    return free_slot;
}

void tcp_limits_dropped(struct tcp_limits *limits, size_t size)
{
    limits->stats.dropped.packets++;
    limits->stats.dropped.bytes += size;
}

static void count(struct tcp_limits_count *counter, size_t size)
{
    counter->packets++;
    counter->bytes += size;
}

enum tcp_limits_verdict tcp_limits_up(struct tcp_limits *limits, uint32_t index,
                                      uint16_t frame_port, size_t size, uint16_t *port)
{
    PPN_ASSERT(index < TCP_LIMITS_SLOTS && is_open(&limits->slots[index]));
    struct tcp_limits_slot *slot = &limits->slots[index];
    bool relay =
        frame_port >= limits->config.relay_first && frame_port <= limits->config.relay_last;
    if (frame_port != BRIDGE_PORT_WIREGUARD && !relay)
        return TCP_LIMITS_CLOSE;
    if (slot->state == TCP_LIMITS_UNANSWERED) {
        slot->bytes += (uint32_t)size;
        if (slot->bytes > TCP_LIMITS_UNANSWERED_BYTES)
            return TCP_LIMITS_CLOSE;
    }
    *port = relay ? frame_port : limits->config.wireguard;
    count(&limits->stats.up, size);
    return TCP_LIMITS_PASS;
}

enum tcp_limits_verdict tcp_limits_down(struct tcp_limits *limits, struct ppn_instant now,
                                        uint32_t index, const struct ppn_endpoint *from,
                                        size_t size, uint16_t *port)
{
    PPN_ASSERT(index < TCP_LIMITS_SLOTS);
    struct tcp_limits_slot *slot = &limits->slots[index];
    bool local = ppn_address_is_loopback4(from->address);
    bool relay =
        from->port >= limits->config.relay_first && from->port <= limits->config.relay_last;
    if (!is_open(slot) || !local || !(relay || from->port == limits->config.wireguard)) {
        tcp_limits_dropped(limits, size);
        return TCP_LIMITS_DROP;
    }
    if (slot->state == TCP_LIMITS_UNANSWERED) {
        slot->state = TCP_LIMITS_ANSWERED;
        limits->stats.unanswered--;
    }
    slot->until = ppn_after(now, ppn_seconds(TCP_LIMITS_IDLE_S));
    *port = relay ? from->port : BRIDGE_PORT_WIREGUARD;
    count(&limits->stats.down, size);
    return TCP_LIMITS_PASS;
}

bool tcp_limits_close(struct tcp_limits *limits, struct ppn_instant now, uint32_t index)
{
    PPN_ASSERT(index < TCP_LIMITS_SLOTS && is_open(&limits->slots[index]));
    struct tcp_limits_slot *slot = &limits->slots[index];
    bool reserve = slot->state == TCP_LIMITS_ANSWERED;
    PPN_ASSERT(limits->stats.open > 0 && (reserve || limits->stats.unanswered > 0));
    limits->stats.open--;
    limits->stats.unanswered -= !reserve;
    *slot = (struct tcp_limits_slot){.state = reserve ? TCP_LIMITS_RESERVED : TCP_LIMITS_FREE,
                                     .until = ppn_after(now, ppn_seconds(TCP_LIMITS_RESERVED_S))};
    return reserve;
}

uint32_t tcp_limits_expired(struct tcp_limits *limits, struct ppn_instant now, bool *reserved)
{
    for (uint32_t i = 0; i < TCP_LIMITS_SLOTS; i++) {
        struct tcp_limits_slot *slot = &limits->slots[i];
        if (slot->state == TCP_LIMITS_FREE || !ppn_due(slot->until, now))
            continue;
        *reserved = slot->state == TCP_LIMITS_RESERVED;
        if (*reserved)
            slot->state = TCP_LIMITS_FREE;
        return i;
    }
    return TCP_LIMITS_NONE;
}

struct ppn_instant tcp_limits_deadline(const struct tcp_limits *limits)
{
    struct ppn_instant deadline = PPN_NEVER;
    for (uint32_t i = 0; i < TCP_LIMITS_SLOTS; i++) {
        if (limits->slots[i].state != TCP_LIMITS_FREE)
            deadline = ppn_earlier(deadline, limits->slots[i].until);
    }
    return deadline;
}
