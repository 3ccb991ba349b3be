// SPDX-License-Identifier: ISC
#include "services/devices/vpn/last_seen.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "node/mesh/mesh.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "services/devices/vpn/link.h"

#define SETTING_PREFIX "devices-seen/"

static int64_t seen_here(const struct node_flows *flows, const struct vpn_link *link,
                         const struct ppn_node_id *device)
{
    struct wg_peer_status status;
    bool known = vpn_link_status(link, device, &status) ||
                 node_mesh_status(flows->mesh, device, &status) == PPN_OK;

    if (!known || !status.has_handshake)
        return 0;
    return os_clock_wall().unix_ms - ppn_to_ms(status.handshake_age);
}

void last_seen_publish(const struct node_flows *flows, const struct vpn_link *link)
{
    const struct node_pool *pool = flows->pool;
    char id[PPN_HEX_MAX], name[sizeof(SETTING_PREFIX) + PPN_HEX_MAX];
    struct node_device device;
    struct ppn_failure failure;
    if (!node_shared_trusted(pool, &pool->identity.id))
        return;

    ppn_hex(pool->identity.id.bytes, PPN_ID_SIZE, id);
    (void)snprintf(name, sizeof(name), SETTING_PREFIX "%s", id);
    const json_t *published = node_shared_get(flows->shared, name);
    json_auto_t *times = json_object();
    bool due = false, complete = true;

    for (uint32_t cursor = 0; node_device_next(pool, &cursor, &device);) {
        ppn_hex(device.id.bytes, PPN_ID_SIZE, id);
        int64_t before = (int64_t)ppn_json_count(published, id);
        int64_t seen = seen_here(flows, link, &device.id);
        if (seen <= 0)
            seen = before;

        due |= llabs(seen - before) / 1000 >= LAST_SEEN_PRECISION_S;
        if (seen > 0)
            complete &= ppn_json_put(times, id, json_integer(seen));
    }

    if (due && complete &&
        node_shared_set(flows->shared, name, times, NODE_SHARED_PRIVATE, NULL, NULL, &failure) !=
            PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "devices-seen", "text=\"%s\"", failure.text);
}

int64_t last_seen_unix_ms(const struct node_flows *flows, const struct vpn_link *link,
                          const struct ppn_node_id *device)
{
    struct node_shared_entry entry;
    char id[PPN_HEX_MAX];
    int64_t latest = seen_here(flows, link, device);
    ppn_hex(device->bytes, PPN_ID_SIZE, id);

    for (uint32_t cursor = 0; node_shared_next(flows->shared, SETTING_PREFIX, &cursor, &entry);) {
        int64_t seen = (int64_t)ppn_json_count(entry.value, id);
        if (seen > latest)
            latest = seen;
    }
    return latest;
}
