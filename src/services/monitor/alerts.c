// SPDX-License-Identifier: ISC
#include "services/monitor/alerts.h"

#include <stdlib.h>
#include <string.h>

#include "lib/host/os_release.h"
#include "lib/os/os_clock.h"
#include "node/pool/flows.h"
#include "pool/wire/peer.h"
#include "services/monitor/health.h"
#include "services/monitor/mail_passwords.h"
#include "services/problem/core/conditions.h"
#include "services/replica/missing_vms.h"
#include "services/replica/replicas.h"
#include "vm/host/damage/vm_read_errors.h"

enum { SLOW_MS = 5000, QUICK_MS = 1000, IMPATIENT_S = 60 };

struct node_alerts {
    const struct node_flows *flows;
    node_problems_fn *find;
    struct node_shared_watch watch;
    struct os_timer timer;
    struct node_senders senders;
    struct node_health health;
    struct node_shared_erasure passwords;
    struct alert_condition *conditions; /* from the last step; the notifiers borrow their texts */
    uint32_t channel_count;             /* includes those withheld from this node */
    uint64_t revisions;                 /* the sum over all channels, to notice a change */
    bool news;                          /* the channels have changed since the last step */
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
           node_shared_next(alerts->flows->shared, NODE_ALERTS_PREFIX, &cursor, &entry)) {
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

struct alert_condition *node_alerts_conditions(const struct node_alerts *alerts,
                                               struct problem_list *problems, uint32_t *count)
{
    const struct node_pool *pool = alerts->flows->pool;
    enum ppn_reader reader = host_runs_os() ? PPN_READER_NO_SHELL : PPN_READER_SHELL;
    alerts->find(alerts->flows, false, problems);
    uint32_t capacity =
        problems->count < PROBLEM_CONDITIONS_MAX ? problems->count : PROBLEM_CONDITIONS_MAX;
    struct alert_condition *conditions = calloc(capacity + 1, sizeof(*conditions));
    *count = problem_conditions(problems, node_member_operates(pool, &pool->identity.id), reader,
                                conditions, conditions != NULL ? capacity : 0);
    return conditions;
}

/* Returns true if the next step is needed soon. */
static bool step_channels(struct node_alerts *alerts)
{
    struct problem_list problems = {0};
    struct alert_view view = {.now = os_now(alerts->flows->pool->loop),
                              .wall = os_clock_wall(),
                              .context = &problems,
                              .is_well = problem_is_over};
    struct alert_condition *conditions =
        node_alerts_conditions(alerts, &problems, &view.condition_count);
    view.conditions = conditions;
    bool soon = false;
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++) {
        const struct alert_notifier *notifier = &alerts->channels[i]->notifier;
        node_channel_step(alerts->channels[i], view);
        soon = soon || notifier->phase != ALERT_IDLE || notifier->silent_s < IMPATIENT_S;
    }
    free(alerts->conditions);
    alerts->conditions = conditions;
    problem_list_free(&problems);
    return soon;
}

static void add_target(const struct node_pool *pool, const struct ppn_node_id *target,
                       struct alert_missing_vms *missing)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, target, scratch);
    for (uint32_t i = 0; i < missing->target_count; i++)
        if (strcmp(missing->targets[i], name) == 0)
            return;

    if (missing->target_count < ALERT_TARGETS_MAX)
        (void)ppn_text_copy(missing->targets[missing->target_count++], PPN_NAME_MAX + 1, name);
}

static struct alert_missing_vms missing_vms(const struct node_alerts *alerts)
{
    const struct node_missing_list *vms = node_replicas_missing(alerts->flows->replicas);
    struct alert_missing_vms missing = {.verdict = ALERT_BAD};
    const struct replica_missing_vm *first =
        vms != NULL ? replica_missing_first(&vms->reports) : NULL;
    if (first == NULL) {
        /* Members that know about an earlier problem must learn immediately that it is over. */
        bool known = vms != NULL || alerts->health.missing.verdict != ALERT_UNKNOWN;
        return (struct alert_missing_vms){.verdict = known ? ALERT_GOOD : ALERT_UNKNOWN};
    }

    missing.count = vms->reports.count;
    memcpy(missing.vm, first->name, sizeof(missing.vm));
    missing.id = first->vm;
    add_target(alerts->flows->pool, &first->target, &missing);
    for (uint32_t i = 0; i < vms->reports.count; i++)
        add_target(alerts->flows->pool, &vms->reports.all[i].target, &missing);
    return missing;
}

static const struct alert_missing_vms *missing_vms_of(const void *health,
                                                      const struct ppn_node_id *node)
{
    return &node_health_of(health, node)->missing;
}

static void step(void *context)
{
    struct node_alerts *alerts = context;
    const struct node_pool *pool = alerts->flows->pool;
    bool soon = false, has_channel = alerts->channel_count > 0;
    alerts->health.repairs = vm_recent_repairs(alerts->flows->host, os_clock_wall());
    alerts->health.missing = missing_vms(alerts);
    node_health_measure(&alerts->health);
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++)
        node_mail_password_withhold(alerts->flows, alerts->channels[i]);
    node_mail_passwords_erase(&alerts->passwords, alerts->flows);
    /* A healthy machine in a pool without a channel sends no reports, so that it opens no
     * connections. */
    if ((has_channel || alerts->health.had_trouble) && pool->phase == NODE_MEMBER &&
        pool->gossip != NULL) {
        node_senders_update(&alerts->senders);
        node_health_spread(&alerts->health, &alerts->senders, alerts->news, has_channel);
        alerts->news = false;
        soon = alerts->channels[0] != NULL && step_channels(alerts);
    }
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

struct node_alerts_summary node_alerts_summary(const struct node_alerts *alerts)
{
    const struct node_pool *pool = alerts->flows->pool;
    struct node_alerts_summary summary = {.channels = alerts->channel_count};
    bool has_login = false, has_shared = false;

    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++) {
        const struct node_channel *channel = alerts->channels[i];
        const struct alert_attempt *last = &channel->notifier.ledger.attempt;
        bool unusable = channel->unusable.code != PPN_OK;
        has_login |= alert_channel_has_login(&channel->channel);
        has_shared |= channel->for_all;
        if (summary.exposed == NULL && channel->channel.exposed)
            summary.exposed = channel->name;
        if (summary.failed.error != NULL || (!unusable && last->error[0] == '\0'))
            continue;

        summary.failed.node = unusable ? pool->name : last->by;
        summary.failed.channel = channel->name;
        summary.failed.error = unusable ? channel->unusable.text : last->error;
    }
    summary.office_only = has_login && !has_shared && node_pool_has_rented(pool);
    return summary;
}

const struct node_health *node_alerts_health(const struct node_alerts *alerts)
{
    return &alerts->health;
}

void node_alerts_problems(const struct node_alerts *alerts, struct problem_list *list)
{
    alerts->find(alerts->flows, true, list);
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

struct node_alerts *node_alerts_open(const struct node_flows *flows, node_problems_fn *find)
{
    struct node_alerts *alerts = calloc(1, sizeof(*alerts));
    if (alerts == NULL)
        return NULL;
    *alerts = (struct node_alerts){.flows = flows,
                                   .find = find,
                                   .watch = {read_channels, alerts, NULL},
                                   .senders = {.pool = flows->pool, .peers = flows->peers},
                                   .health = {.pool = flows->pool}};
    os_timer_init(&alerts->timer, flows->pool->loop, step, alerts);
    os_timer_after(&alerts->timer, ppn_ms(QUICK_MS));
    node_replicas_set_missing_hook(flows->replicas,
                                   (struct node_missing_hook){missing_vms_of, &alerts->health});
    node_shared_watch(flows->shared, &alerts->watch);
    read_channels(alerts);
    return alerts;
}

void node_alerts_close(struct node_alerts *alerts)
{
    if (alerts == NULL)
        return;
    node_replicas_set_missing_hook(alerts->flows->replicas, (struct node_missing_hook){0});
    node_shared_unwatch(alerts->flows->shared, &alerts->watch);
    os_timer_stop(&alerts->timer);
    for (uint32_t i = 0; i < NODE_ALERT_CHANNELS_MAX && alerts->channels[i] != NULL; i++)
        node_channel_close(alerts->channels[i], false);
    free(alerts->conditions);
    node_health_free(&alerts->health);
    node_shared_erase_stop(&alerts->passwords);
    free(alerts);
}
