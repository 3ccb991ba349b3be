// SPDX-License-Identifier: ISC
#include "monitor/alerts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "monitor/health.h"
#include "monitor/observe.h"
#include "node/pool/pool.h"
#include "wire/peer.h"

enum { SLOW_MS = 5000, QUICK_MS = 1000, IMPATIENT_S = 60 };

struct node_alerts {
    struct node_alerts_config config;
    struct node_shared_watch watch;
    struct os_timer timer;
    struct node_senders senders;
    struct node_health health;
    struct node_observer observer;
    uint32_t channel_count; /* includes those withheld from this node */
    uint64_t revisions;     /* the sum over all channels, to notice a change */
    bool news;              /* the channels have changed since the last step */
    struct node_channel *channels[NODE_ALERT_CHANNELS_MAX];
};

static struct node_channel *take_channel(struct node_channel **channels,
                                         const struct node_shared_entry *entry)
{
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && entry->value != NULL; i++) {
        struct node_channel *channel = channels[i];
        if (channel != NULL && channel->revision == entry->revision &&
            strcmp(channel->name, entry->name + strlen(NODE_ALERTS_PREFIX)) == 0) {
            channels[i] = NULL;
            return channel;
        }
    }
    return NULL;
}

static void read_channels(void *context)
{
    struct node_alerts *alerts = context;
    struct node_channel *before[NODE_ALERT_CHANNELS_MAX];
    struct node_shared_entry entry;
    uint32_t cursor = 0, count = 0;
    uint64_t revisions = 0;
    memcpy((void *)before, (const void *)alerts->channels, sizeof(before));
    memset((void *)alerts->channels, 0, sizeof(before));
    alerts->channel_count = 0;
    while (count < NODE_ALERT_CHANNELS_MAX &&
           node_shared_next(alerts->config.shared, NODE_ALERTS_PREFIX, &cursor, &entry)) {
        struct node_channel *channel = take_channel(before, &entry);
        alerts->channels[count] =
            channel != NULL ? channel : node_channel_open(&alerts->senders, &entry);
        count += alerts->channels[count] != NULL;
        alerts->channel_count++;
        revisions += entry.revision;
    }
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX; i++) {
        if (before[i] != NULL)
            node_channel_close(before[i], true);
    }
    if (revisions != alerts->revisions)
        os_timer_after(&alerts->timer, ppn_ms(0));
    alerts->news = alerts->news || revisions != alerts->revisions;
    alerts->revisions = revisions;
}

static void set_finding(const struct node_alerts *alerts)
{
    struct node_pool *pool = alerts->config.pool;
    struct ppn_finding *finding = &pool->findings[NODE_FINDING_ALERTS];
    *finding = (struct ppn_finding){0};
    if (alerts->channel_count == 0 && node_shared_trusted(pool, &pool->identity.id))
        *finding =
            (struct ppn_finding){"no-alerts", "hint", "ppn alerts --help shows how to add one",
                                 "the pool has no channel to tell you when something fails"};
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++) {
        const struct node_channel *channel = alerts->channels[i];
        const struct alert_attempt *attempt = &channel->notifier.ledger.attempt;
        *finding = (struct ppn_finding){"alerts", "ok", "", "no channel for alerts has failed"};
        if (attempt->error[0] == '\0')
            continue;
        *finding = (struct ppn_finding){"alerts-failing", "problem",
                                        "mend the cause, then run: ppn alerts test", ""};
        (void)snprintf(finding->text, sizeof(finding->text),
                       "%s could not send alerts through %s: %s", attempt->by, channel->name,
                       attempt->error);
        return;
    }
}

/* Returns true if the next step is needed soon. */
static bool step_channels(struct node_alerts *alerts)
{
    struct alert_view view = node_observe(&alerts->observer);
    bool soon = false;
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++) {
        const struct alert_notifier *notifier = &alerts->channels[i]->notifier;
        node_channel_step(alerts->channels[i], view);
        soon = soon || notifier->phase != ALERT_IDLE || notifier->silent_s < IMPATIENT_S;
    }
    return soon;
}

static void step(void *context)
{
    struct node_alerts *alerts = context;
    const struct node_pool *pool = alerts->config.pool;
    bool soon = false;
    node_health_measure(&alerts->health);
    if (alerts->channel_count > 0 && pool->phase == NODE_MEMBER && pool->gossip != NULL) {
        node_senders_update(&alerts->senders);
        node_health_spread(&alerts->health, &alerts->senders, alerts->news);
        alerts->news = false;
        soon = alerts->channels[0] != NULL && step_channels(alerts);
    }
    set_finding(alerts);
    os_timer_after(&alerts->timer, ppn_ms(soon ? QUICK_MS : SLOW_MS));
}

struct node_channel *node_alerts_channel(struct node_alerts *alerts, const char *name)
{
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++) {
        if (strcmp(alerts->channels[i]->name, name) == 0)
            return alerts->channels[i];
    }
    return NULL;
}

const struct alert_health *node_alerts_health(const struct node_alerts *alerts)
{
    return &alerts->health.own;
}

enum ppn_error node_alerts_frame(struct node_alerts *alerts, const struct ppn_node_id *from,
                                 const struct wire_peer_frame *frame)
{
    static struct alert_ledger ledger;
    struct wire_alert alert;
    enum ppn_error error = wire_alert_decode(frame->alerts, &alert, &ledger);
    if (error != PPN_OK)
        return error == PPN_ERROR_VERSION ? PPN_ERROR_UNSUPPORTED : error;
    if (alert.type == WIRE_ALERT_HEALTH)
        node_health_hear(&alerts->health, from, &alert.health);
    struct node_channel *channel =
        alert.type == WIRE_ALERT_NOTIFIER ? node_alerts_channel(alerts, alert.channel) : NULL;
    if (channel != NULL && channel->revision == alert.revision)
        node_channel_hear(channel, from, &alert, &ledger);
    return PPN_OK;
}

struct node_alerts *node_alerts_open(const struct node_alerts_config *config)
{
    struct node_alerts *alerts = calloc(1, sizeof(*alerts));
    if (alerts == NULL)
        return NULL;
    *alerts = (struct node_alerts){.config = *config,
                                   .watch = {read_channels, alerts, NULL},
                                   .senders = {.pool = config->pool, .peers = config->peers},
                                   .health = {.pool = config->pool},
                                   .observer = {.pool = config->pool,
                                                .directory = config->directory,
                                                .health = &alerts->health,
                                                .keys = config->keys,
                                                .state_keys = config->state_keys,
                                                .upgrade = config->upgrade}};
    os_timer_init(&alerts->timer, config->pool->loop, step, alerts);
    os_timer_after(&alerts->timer, ppn_ms(QUICK_MS));
    node_shared_watch(config->shared, &alerts->watch);
    read_channels(alerts);
    return alerts;
}

void node_alerts_close(struct node_alerts *alerts)
{
    if (alerts == NULL)
        return;
    node_shared_unwatch(alerts->config.shared, &alerts->watch);
    os_timer_stop(&alerts->timer);
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++)
        node_channel_close(alerts->channels[i], false);
    node_observer_free(&alerts->observer);
    node_health_free(&alerts->health);
    free(alerts);
}

void node_alerts_observe_retention(struct node_alerts *alerts,
                                   const struct node_retention_source *source)
{
    alerts->observer.retention = *source;
}
