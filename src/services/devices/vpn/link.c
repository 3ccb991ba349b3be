// SPDX-License-Identifier: ISC
#include "services/devices/vpn/link.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/os/os_random.h"
#include "node/pool/pool.h"
#include "services/devices/vpn/rules.h"
#include "services/devices/vpn/settings.h"
#include "wg/device.h"

struct vpn_link {
    const struct node_pool *pool;
    struct vpn_link_hooks hooks;
    struct wg core;
    struct wg_device *device;
    struct wg_update update;
    struct os_timer timer;
    bool up;
    uint64_t version;  /* increases with each new list of peers */
    uint64_t rx_bytes; /* the counter's value at the last reading */
};

static void step(struct vpn_link *link, const struct wg_event *event)
{
    enum ppn_error error = wg_step(&link->core, os_now(link->pool->loop), event, &link->update);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_WARN, "vpn-step", "cause=\"%s\"", ppn_error_text(error));
    else if (link->update.kind != WG_UPDATE_NONE)
        wg_device_run(link->device, &link->update);
    os_timer_at(&link->timer, wg_deadline(&link->core));
}

static void on_timer(void *context)
{
    step(context, &(struct wg_event){.kind = WG_EVENT_TICK});
}

void vpn_link_admit(struct vpn_link *link, bool devices)
{
    struct wg_member peers[WG_DEVICES_MAX];
    struct wg_event event = {.kind = WG_EVENT_MEMBERS, .members.members = peers};
    struct node_device device;
    uint32_t cursor = 0;
    if (!vpn_link_is_up(link))
        return;
    while (devices && event.members.count < WG_DEVICES_MAX &&
           node_device_next(link->pool, &cursor, &device)) {
        if (!device.vpn)
            continue;
        struct wg_member *peer = &peers[event.members.count++];
        *peer = (struct wg_member){.node = device.id, .device = true};
        memcpy(peer->key.bytes, device.wg_key, WG_KEY_SIZE);
        memcpy(peer->guests4, device.guests4, sizeof(peer->guests4));
        memcpy(peer->guests6, device.guests6, sizeof(peer->guests6));
    }
    event.members.log_version = ++link->version;
    step(link, &event);
}

/* Peers without a handshake do not count, because anybody can replay a handshake's first
 * message. */
static void listen_to_peers(struct vpn_link *link, const struct wg_event *event)
{
    uint64_t before = link->rx_bytes;
    link->rx_bytes = 0;
    for (size_t i = 0; i < event->observed.count; i++) {
        if (event->observed.peers[i].has_handshake)
            link->rx_bytes += event->observed.peers[i].rx_bytes;
    }
    if (link->rx_bytes > before)
        link->hooks.heard(link->hooks.context, event->observed.peers, event->observed.count);
}

static void on_event(void *context, const struct wg_event *event)
{
    struct vpn_link *link = context;
    step(link, event);
    if (event->kind == WG_EVENT_RESET)
        link->hooks.made(link->hooks.context, NULL);
    if (event->kind == WG_EVENT_OBSERVED && event->observed.error == PPN_OK)
        listen_to_peers(link, event);
}

static void on_ready(void *context, enum wg_backend, const struct ppn_failure *failure)
{
    struct vpn_link *link = context;
    link->up = failure == NULL;
    link->hooks.made(link->hooks.context, failure);
}

bool vpn_link_is_up(const struct vpn_link *link)
{
    return link != NULL && link->up;
}

bool vpn_link_status(const struct vpn_link *link, const struct ppn_node_id *device,
                     struct wg_peer_status *status)
{
    return link != NULL &&
           wg_peer_status(&link->core, os_now(link->pool->loop), device, status) == PPN_OK;
}

bool vpn_link_has_key(const struct vpn_link *link, const uint8_t key[static WG_KEY_SIZE])
{
    struct wg_key public;
    wg_key_public(key, &public);
    return link != NULL && memcmp(public.bytes, link->core.config.self.bytes, WG_KEY_SIZE) == 0;
}

enum ppn_error vpn_link_open(const struct node_pool *pool, const uint8_t key[static WG_KEY_SIZE],
                             const struct vpn_link_hooks *hooks, struct vpn_link **out,
                             struct ppn_failure *failure)
{
    struct vpn_link *link = calloc(1, sizeof(*link));
    struct wg_config core = {.plain = false};
    struct wg_device_config device = {.interface = VPN_INTERFACE,
                                      .mode = (enum wg_mode)pool->options.mesh,
                                      .listen_port = VPN_PORT,
                                      .context = link,
                                      .on_ready = on_ready,
                                      .on_event = on_event};
    if (link == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    link->pool = pool;
    link->hooks = *hooks;
    link->rx_bytes = UINT64_MAX; /* an interface from the previous daemon has old counters */
    wg_key_public(key, &core.self);
    wg_init(&link->core, &core, os_now(pool->loop), os_random_u64());
    os_timer_init(&link->timer, pool->loop, on_timer, link);
    memcpy(device.private_key, key, WG_KEY_SIZE);
    enum ppn_error error = wg_device_open(pool->loop, &device, &link->device, failure);
    sodium_memzero(device.private_key, WG_KEY_SIZE);
    if (error != PPN_OK)
        vpn_link_close(link);
    else
        *out = link;
    return error;
}

void vpn_link_close(struct vpn_link *link)
{
    if (link == NULL)
        return;
    os_timer_stop(&link->timer);
    wg_device_close(link->device, true);
    wg_free(&link->core);
    free(link);
}
