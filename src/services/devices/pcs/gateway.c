// SPDX-License-Identifier: ISC
#include "services/devices/pcs/gateway.h"

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_nft_table.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_process.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "services/devices/pcs/lan.h"
#include "services/devices/pcs/rules.h"
#include "services/devices/pcs/sightings.h"

enum {
    /* After a change, the PCs get this many quick polls to answer before any is reported as gone. */
    QUICK_POLLS = 6,
    QUICK_POLL_MS = 250,
    POLL_S = 5,      /* on a machine where tunnels end */
    IDLE_POLL_S = 30 /* elsewhere, because each poll for a PC that is off is a broadcast */
};

static_assert((int)PCS_RULES_TEXT <= (int)OS_NFT_TEXT_MAX);

struct pcs_gateway {
    const struct node_flows *flows;
    pcs_granted_fn *granted;
    bool started;  /* this machine has been a member since the daemon started */
    bool needed;   /* the pool has or had a PC */
    bool carries;  /* the tunnel of a device with a PC ends here */
    bool writing;  /* the sightings are being stored */
    bool unstored; /* that has failed, and was logged */

    struct pcs_rules rules;
    enum pc_sighting sightings[PCS_MAX]; /* by the index in rules.pcs */
    uint32_t carrier_changes;            /* of rules.lan */
    uint32_t quick_polls;
    struct os_timer poll;
    struct os_net_watch *watch;
    struct os_nft_table *table;
};

static void hurry(struct pcs_gateway *gateway)
{
    gateway->quick_polls = QUICK_POLLS;
    os_timer_after(&gateway->poll, ppn_ms(0));
}

/* ---- telling the other machines ---- */

static void on_stored(void *context, const struct ppn_failure *failure)
{
    struct pcs_gateway *gateway = context;
    if (failure != nullptr && !gateway->unstored)
        ppn_log(PPN_LOG_WARN, "pcs", "text=\"the state of the office PCs is out of date: %s\"",
                failure->text);
    gateway->writing = false;
    gateway->unstored = failure != nullptr;
}

/* The next poll repeats a write that has failed. */
static void publish(struct pcs_gateway *gateway)
{
    const struct node_flows *flows = gateway->flows;
    const bool failed =
        gateway->table == nullptr || os_nft_table_problem(gateway->table)[0] != '\0';
    char name[PCS_SEEN_SETTING];
    struct ppn_failure failure;
    json_auto_t *seen = json_object();
    for (uint32_t i = 0; i < gateway->rules.pcs.count; i++) {
        enum pc_sighting sighting = gateway->sightings[i];
        if (sighting == PC_ONLINE && failed)
            sighting = PC_FAILED;
        if (sighting != PC_UNSEEN)
            (void)ppn_json_put(seen, gateway->rules.pcs.at[i].id,
                               json_string(pc_sighting_word(sighting)));
    }

    pcs_seen_setting(&flows->pool->identity.id, name);
    const json_t *old = node_shared_get(flows->shared, name);
    if (seen == nullptr || gateway->writing ||
        !node_shared_trusted(flows->pool, &flows->pool->identity.id) ||
        (old == nullptr ? json_object_size(seen) == 0 : json_equal(old, seen)))
        return;

    gateway->writing = true;
    if (node_shared_set(flows->shared, name, seen, NODE_SHARED_PRIVATE, on_stored, gateway,
                        &failure) != PPN_OK)
        on_stored(gateway, &failure);
}

/* ---- the firewall ---- */

static size_t write_table(void *context, char *text, size_t capacity)
{
    struct pcs_gateway *gateway = context;
    struct pcs_rules *rules = &gateway->rules;
    PPN_ASSERT(capacity >= PCS_RULES_TEXT);

    rules->renewals =
        (uint32_t)(os_now(gateway->flows->pool->loop).ns / ppn_seconds(PCS_RENEWAL_S).ns);
    rules->online = 0;
    for (uint32_t i = 0; i < rules->pcs.count; i++)
        rules->online |= (uint64_t)(gateway->sightings[i] == PC_ONLINE) << i;
    return pcs_rules_text(rules, text);
}

/* The next poll reports a failure. */
static void on_table(void *)
{
}

static void keep_table(struct pcs_gateway *gateway)
{
    const struct os_nft_table_config config = {.name = PCS_TABLE,
                                               .text_max = PCS_RULES_TEXT,
                                               .write = write_table,
                                               .on_change = on_table,
                                               .context = gateway};
    struct ppn_failure failure;
    if (gateway->table != nullptr)
        os_nft_table_update(gateway->table);
    else if (os_nft_table_open(gateway->flows->pool->loop, &config, &gateway->table, &failure) !=
             PPN_OK)
        ppn_log(PPN_LOG_WARN, "pcs", "text=\"%s\"", failure.text);
}

/* ---- looking for the PCs ---- */

static enum pc_sighting find_pc(const struct pcs_lan *lan, const struct pc *pc,
                                enum pc_sighting before)
{
    uint8_t mac[PPN_MAC_SIZE];
    if (!pcs_lan_has(lan, pc->address))
        return PC_UNSEEN;
    if (pcs_lan_is_pool_address(lan, pc->address))
        return PC_POOL_ADDRESS;
    return pc_sighting_after(before, pc, pcs_lan_ask(lan, pc->address, mac) ? mac : nullptr);
}

static void poll_pcs(void *context)
{
    struct pcs_gateway *gateway = context;
    struct pcs_rules *rules = &gateway->rules;
    struct pcs_lan lan;
    pcs_lan_read(gateway->flows, &lan);

    /* A new link may lead to any network. */
    if (strcmp(lan.interface, rules->lan) != 0 || lan.carrier_changes != gateway->carrier_changes) {
        memset(gateway->sightings, 0, sizeof(gateway->sightings));
        memcpy(rules->lan, lan.interface, sizeof(rules->lan));
        gateway->carrier_changes = lan.carrier_changes;
        gateway->quick_polls = QUICK_POLLS;
    }
    for (uint32_t i = 0; i < rules->pcs.count; i++)
        gateway->sightings[i] = find_pc(&lan, &rules->pcs.at[i], gateway->sightings[i]);
    keep_table(gateway);

    if (gateway->quick_polls > 0) {
        gateway->quick_polls--;
        os_timer_after(&gateway->poll, ppn_ms(QUICK_POLL_MS));
        return;
    }
    publish(gateway);
    if (rules->pcs.count > 0)
        os_timer_poll(&gateway->poll, ppn_seconds(gateway->carries ? POLL_S : IDLE_POLL_S));
}

static void on_network(void *context)
{
    struct pcs_gateway *gateway = context;
    if (gateway->rules.pcs.count > 0 && gateway->quick_polls == 0)
        os_timer_after(&gateway->poll, ppn_ms(0));
}

/* ---- the settings ---- */

/* A PC keeps its sighting unless its address was entered again. */
static void take_pcs(struct pcs_gateway *gateway, const struct pc_list *pcs)
{
    struct pc_list *old = &gateway->rules.pcs;
    enum pc_sighting sightings[PCS_MAX] = {};
    if (pcs->count == old->count && memcmp(pcs->at, old->at, pcs->count * sizeof(*pcs->at)) == 0)
        return;

    for (uint32_t i = 0; i < pcs->count; i++) {
        const struct pc *pc = &pcs->at[i], *known = pcs_find(old, pc->id);
        if (known != nullptr && known->address == pc->address &&
            memcmp(known->mac, pc->mac, sizeof(pc->mac)) == 0)
            sightings[i] = gateway->sightings[known - old->at];
    }
    memcpy(gateway->sightings, sightings, sizeof(sightings));
    memcpy(old->at, pcs->at, pcs->count * sizeof(*pcs->at));
    old->count = pcs->count;
    hurry(gateway);
}

static uint64_t granted_to(const struct pcs_gateway *gateway, uint64_t person)
{
    json_auto_t *ids = gateway->granted(gateway->flows->shared, person);
    uint64_t granted = 0;
    for (uint32_t i = 0; i < gateway->rules.pcs.count; i++)
        granted |= (uint64_t)ppn_json_has(ids, gateway->rules.pcs.at[i].id) << i;
    return granted;
}

/* The VPN's devices count wherever it is served, so that the rules are ready when it moves here. A
 * device of another machine never counts, because that machine could send in its name. */
static void take_devices(struct pcs_gateway *gateway)
{
    const struct node_pool *pool = gateway->flows->pool;
    struct pcs_rules *rules = &gateway->rules;
    struct node_device device;
    bool carries = false;

    rules->device_count = 0;
    for (uint32_t cursor = 0;
         rules->device_count < VM_PEOPLE_DEVICES_MAX && node_device_next(pool, &cursor, &device);) {
        bool here = ppn_node_id_equal(&device.node, &pool->identity.id);
        if (device.person == 0 || !(here || device.vpn) || !ppn_address_is_ipv4(device.guests4))
            continue;

        uint64_t granted = granted_to(gateway, device.person);
        rules->devices[rules->device_count++] =
            (struct pcs_device){ppn_read_u32(device.guests4 + 12), granted};
        carries |= here && granted != 0;
    }
    if (carries && !gateway->carries)
        hurry(gateway);
    gateway->carries = carries;
}

/* A removed PC counts, because an earlier ppn-node may have left its rules in the kernel. */
static bool had_pcs(const struct node_flows *flows)
{
    struct wire_shared record;
    for (uint32_t i = 0; node_shared_record(flows->shared, i, &flows->pool->identity.id, &record);
         i++) {
        if (ppn_begins(record.name, PCS_PREFIX))
            return true;
    }
    return false;
}

/* ---- the service ---- */

/* Nothing is loaded before this machine knows the devices, or their connections would be reset. */
void pcs_gateway_update(struct pcs_gateway *gateway)
{
    const struct node_pool *pool = gateway->flows->pool;
    struct ppn_failure failure;
    struct pc_list pcs;
    if (!gateway->started) {
        if (pool->phase != NODE_MEMBER || pool->options.mesh == NODE_MESH_PLAIN ||
            !os_process_is_root())
            return;
        gateway->started = true;
        gateway->needed = had_pcs(gateway->flows);
    }

    pcs_load(gateway->flows->shared, &pcs);
    gateway->needed |= pcs.count > 0;
    if (!gateway->needed)
        return;

    /* Without the watch, the next poll notices a new link. */
    if (gateway->table == nullptr && gateway->watch == nullptr &&
        os_net_watch_open(pool->loop, on_network, gateway, &gateway->watch, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "pcs", "text=\"%s\"", failure.text);

    gateway->rules.block = pcs_block(pool);
    take_pcs(gateway, &pcs);
    take_devices(gateway);
    keep_table(gateway);
}

struct pcs_gateway *pcs_gateway_open(const struct node_flows *flows, pcs_granted_fn *granted)
{
    struct pcs_gateway *gateway = calloc(1, sizeof(*gateway));
    if (gateway == nullptr)
        return nullptr;

    gateway->flows = flows;
    gateway->granted = granted;
    gateway->rules.mesh = flows->pool->options.interface;
    os_timer_init(&gateway->poll, flows->pool->loop, poll_pcs, gateway);
    return gateway;
}

void pcs_gateway_close(struct pcs_gateway *gateway)
{
    if (gateway == nullptr)
        return;

    node_shared_forget(gateway->flows->shared, gateway);
    os_timer_stop(&gateway->poll);
    os_net_watch_close(gateway->watch);
    os_nft_table_close(gateway->table);
    free(gateway);
}
