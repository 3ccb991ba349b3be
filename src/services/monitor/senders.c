// SPDX-License-Identifier: ISC
#include "services/monitor/senders.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/model/too_old.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"

static bool is_before(const struct node_sender *a, const struct node_sender *b)
{
    return a->trusted != b->trusted ? a->trusted
                                    : memcmp(a->id.bytes, b->id.bytes, sizeof(a->id.bytes)) < 0;
}

static void insert(struct node_senders *senders, const struct node_sender *sender)
{
    struct ppn_profile profile;
    uint32_t at = senders->count;
    while (at > 0 && is_before(sender, &senders->list[at - 1]))
        at--;
    if (at == NODE_SENDERS_MAX || !node_profile_by_id(senders->pool, &sender->id, &profile) ||
        ppn_is_too_old(&profile))
        return;
    senders->count += senders->count < NODE_SENDERS_MAX;
    memmove(senders->list + at + 1, senders->list + at,
            (senders->count - at - 1) * sizeof(*sender));
    senders->list[at] = *sender;
}

void node_senders_update(struct node_senders *senders)
{
    const struct node_pool *pool = senders->pool;
    const struct node_senders before = *senders;
    struct node_member member;
    struct gossip_member seen;
    uint32_t cursor = 0;
    senders->count = 0;
    while (node_member_next(pool, &cursor, &member)) {
        if (node_gossip_member(pool, &member.id, &seen) != PPN_OK ||
            (!seen.self && seen.state != GOSSIP_ALIVE && seen.state != GOSSIP_SUSPECT))
            continue;
        struct node_sender sender = {member.id, seen.epoch, node_shared_trusted(pool, &member.id),
                                     true};
        for (uint32_t i = 0; i < before.count; i++) {
            if (ppn_node_id_equal(&before.list[i].id, &member.id))
                sender.fresh = before.list[i].epoch != seen.epoch;
        }
        insert(senders, &sender);
    }
}

void node_senders_send(const struct node_senders *senders, const struct ppn_node_id *to,
                       struct wire_alert *alert, const struct alert_ledger *ledger)
{
    static uint8_t bytes[WIRE_ALERT_MAX];
    const struct node_pool *pool = senders->pool;
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    bool vms = node_member_operates(pool, to) && node_member_operates(pool, &pool->identity.id);
    if (ppn_node_id_equal(to, &pool->identity.id))
        return;
    alert->digest = ledger != NULL ? alert_ledger_digest(ledger, vms) : 0;
    enum ppn_error error = wire_alert_encode(
        alert, ledger, ledger != NULL ? alert_ledger_count(ledger, vms) : 0, &writer);
    PPN_ASSERT(error == PPN_OK);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_ALERTS, .alerts = ppn_written(&writer)};
    if (node_peers_send(senders->peers, to, &frame) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "alerts-unsent", "text=\"the next comparison repeats it\"");
}
