// SPDX-License-Identifier: ISC
#include "services/monitor/health.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/host/battery.h"
#include "lib/os/os_path.h"
#include "lib/os/os_worker.h"
#include "node/pool/pool.h"
#include "services/monitor/send/updates.h"

enum { REPEAT_S = 300, STALE_S = 3 * REPEAT_S };
enum { REPAIRS_OF_FAILING_DISK = 3 };

/* Reads what ppn-disks.service or ppn-updates.service has left in /run. Returns NULL if there is no
 * report. */
static json_t *read_report(const struct node_pool *pool, const char *file)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    json_t *report = NULL;
    os_path_beside(path, pool->options.socket, file);
    if (os_file_read(path, ALERT_DISKS_FILE_MAX, &bytes, &size, NULL) == PPN_OK)
        report = json_loadb((const char *)bytes, size, 0, NULL);
    free(bytes);
    return report;
}

struct metrics_updates node_health_updates(const struct node_pool *pool)
{
    json_t *report = read_report(pool, ALERT_UPDATES_FILE);
    struct metrics_updates updates = alert_updates_of(report);
    json_decref(report);
    return updates;
}

/* The VMs may be on a disk of their own. */
static void measure_free_space(const struct node_pool *pool, bool was, struct alert_health *own)
{
    static const char *const folders[] = {"", "/vms"};
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        char path[OS_PATH_MAX];
        struct os_space space;
        (void)snprintf(path, sizeof(path), "%s%s", pool->options.state_dir, folders[i]);
        if (own->full == ALERT_BAD || os_file_space(path, &space, NULL) != PPN_OK)
            continue;
        own->full = ALERT_GOOD;
        if (!alert_is_nearly_full(space.total_bytes, space.free_bytes, was))
            continue;
        own->full = ALERT_BAD;
        (void)snprintf(own->full_note, sizeof(own->full_note), "%llu MiB are free for %.100s",
                       (unsigned long long)(space.free_bytes >> 20), path);
    }
}

static void note_verdict(struct node_health *health, enum alert_verdict was, enum alert_verdict is)
{
    health->changed = health->changed || is != was;
    health->had_trouble = health->had_trouble || is == ALERT_BAD;
}

static void read_sensors(void *context)
{
    struct node_health *health = context;
    struct node_health_sample *sample = &health->sample;
    sample->storage = host_storage(sample->root, health->pool->options.state_dir);
    sample->heat = host_heat(sample->root);
    sample->battery_percent = host_worst_battery(sample->root);
}

static void on_sensors(void *context, bool cancelled)
{
    struct node_health *health = context;
    struct alert_health *own = &health->own;
    enum alert_verdict heat_was = own->heat.verdict, battery_was = own->battery.verdict;
    struct host_heat heat = health->sample.heat;
    health->sampling = false;
    if (cancelled)
        return;
    bool throttled = host_throttled(health->sampled ? &health->heat : NULL, &heat);
    if (!health->sampled)
        health->heat_count = ALERT_HEAT_START;
    alert_measure_heat(&own->heat, &health->heat_count,
                       (struct alert_heat_sample){heat.celsius, heat.near_limit, throttled});
    alert_measure_battery(&own->battery, health->sample.battery_percent);
    note_verdict(health, heat_was, own->heat.verdict);
    note_verdict(health, battery_was, own->battery.verdict);
    health->pool->load.throttled = throttled;
    health->heat = heat;
    health->storage = health->sample.storage;
    health->sampled = true;
}

static void sample_if_due(struct node_health *health)
{
    const struct node_pool *pool = health->pool;
    if (health->sampling || !ppn_due(health->sample_at, os_now(pool->loop)) ||
        (health->reader == NULL && os_worker_open(pool->loop, 1, &health->reader, NULL) != PPN_OK))
        return;
    host_sensors_root(pool->options.socket, health->sample.root);
    health->sampling = os_worker_submit(health->reader, read_sensors, on_sensors, health) == PPN_OK;
    health->sample_at = ppn_after(os_now(pool->loop), ppn_seconds(ALERT_HEAT_SAMPLE_S));
}

void node_health_measure(struct node_health *health)
{
    struct node_pool *pool = health->pool;
    json_t *report = read_report(pool, ALERT_DISKS_FILE);
    struct alert_disks disks = alert_disks_of(report);
    json_decref(report);
    struct alert_health own = alert_health_of(&disks);
    if (own.failing != ALERT_BAD && health->repairs >= REPAIRS_OF_FAILING_DISK) {
        own.failing = ALERT_BAD;
        (void)snprintf(own.failing_note, sizeof(own.failing_note),
                       "its VMs needed %llu repairs recently", (unsigned long long)health->repairs);
    }
    if (node_disk_failed(pool)) {
        own.failing = ALERT_BAD;
        (void)ppn_text_copy(own.failing_note, sizeof(own.failing_note),
                            "its disk cannot be written");
    }
    measure_free_space(pool, health->own.full == ALERT_BAD, &own);
    health->disks = disks;
    own.heat = health->own.heat;
    own.battery = health->own.battery;
    note_verdict(health, health->own.full, own.full);
    note_verdict(health, health->own.failing, own.failing);
    note_verdict(health, health->own.wear.verdict, own.wear.verdict);
    report = read_report(pool, "card-reset.json"); /* written by ppn-network-cards.service */
    own.nic_reset = report != NULL;
    json_decref(report);
    note_verdict(health, health->own.nic_reset ? ALERT_BAD : ALERT_GOOD,
                 own.nic_reset ? ALERT_BAD : ALERT_GOOD);
    own.missing = health->missing;
    note_verdict(health, health->own.missing.verdict, own.missing.verdict);
    health->changed |= own.missing.count != health->own.missing.count ||
                       !ppn_request_id_equal(&own.missing.id, &health->own.missing.id);
    health->own = own;
    sample_if_due(health);
}

void node_health_spread(struct node_health *health, const struct node_senders *senders, bool all,
                        bool has_channel)
{
    struct ppn_instant now = os_now(health->pool->loop);
    struct wire_alert alert = {.type = WIRE_ALERT_HEALTH, .health = health->own};
    all = all || health->changed || ppn_due(health->repeat_at, now);
    for (uint32_t i = 0; i < senders->count; i++) {
        if ((all || senders->list[i].fresh) && (has_channel || senders->list[i].trusted))
            node_senders_send(senders, &senders->list[i].id, &alert, NULL);
    }
    health->changed = false;
    if (all)
        health->repeat_at = ppn_after(now, ppn_seconds(REPEAT_S));
}

static struct node_health_row *find(const struct node_health *health,
                                    const struct ppn_node_id *node)
{
    for (uint32_t i = 0; i < health->count; i++) {
        if (ppn_node_id_equal(&health->rows[i].node, node))
            return &health->rows[i];
    }
    return NULL;
}

void node_health_hear(struct node_health *health, const struct ppn_node_id *from,
                      const struct alert_health *theirs)
{
    struct node_member member;
    struct node_health_row *row = find(health, from);
    for (uint32_t i = 0; row == NULL && i < health->count; i++) {
        if (!node_member_by_id(health->pool, &health->rows[i].node, &member))
            row = &health->rows[i];
    }
    if (row == NULL) {
        struct node_health_row *rows = reallocarray(health->rows, health->count + 1, sizeof(*rows));
        if (rows == NULL)
            return;
        health->rows = rows;
        row = &rows[health->count++];
    }
    *row = (struct node_health_row){*from, *theirs,
                                    ppn_after(os_now(health->pool->loop), ppn_seconds(STALE_S))};
}

const struct alert_health *node_health_of(const struct node_health *health,
                                          const struct ppn_node_id *node)
{
    static const struct alert_health unknown;
    if (ppn_node_id_equal(node, &health->pool->identity.id))
        return &health->own;
    const struct node_health_row *row = find(health, node);
    if (row == NULL)
        return &unknown;
    /* Without a channel, a machine that has restarted with a new disk reports nothing. */
    bool stale =
        ppn_due(row->stale_at, os_now(health->pool->loop)) && node_member_alive(health->pool, node);
    return stale ? &unknown : &row->health;
}

void node_health_free(struct node_health *health)
{
    os_worker_close(health->reader);
    free(health->rows);
}
