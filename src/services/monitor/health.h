// SPDX-License-Identifier: ISC
#pragma once

/* The health of this machine's disks and battery, its heat, and what members have reported about
 * theirs. Each machine reports to the senders, because it may have no channel itself, or no route
 * to the internet. */

#include "lib/host/sensors.h"
#include "lib/host/storage.h"
#include "services/monitor/core/condition.h"
#include "services/monitor/core/metrics.h"
#include "services/monitor/send/smart.h"
#include "services/monitor/senders.h"

struct node_health_row {
    struct ppn_node_id node;
    struct alert_health health;
    struct ppn_instant stale_at;
};

struct node_health_sample {
    char root[HOST_PATH_MAX];
    struct host_storage storage;
    struct host_heat heat;
    uint8_t battery_percent; /* percent of the battery's design capacity */
};

/* The caller zeroes it, and sets `pool`. */
struct node_health {
    struct node_pool *pool;
    uint64_t repairs;                 /* recent repairs of the VMs' disks; the caller updates it */
    struct alert_missing_vms missing; /* the caller updates this too */
    struct alert_health own;
    struct alert_disks disks;         /* what smartctl reports about this machine's disks */
    struct os_worker *reader;         /* reads the sensors, which are slow */
    struct node_health_sample sample; /* belongs to the reader while `sampling` */
    struct host_heat heat;            /* the last sample, if `sampled` */
    struct host_storage storage;      /* valid if `sampled` */
    uint32_t heat_count;
    struct ppn_instant sample_at;
    bool sampling, sampled, changed;
    bool had_trouble; /* since this daemon started */
    struct ppn_instant repeat_at;
    struct node_health_row *rows; /* at most one for each member */
    uint32_t count;
};

void node_health_free(struct node_health *health);

/* Checks this machine. Heat, the battery and `throttled` in its load follow a moment later. */
void node_health_measure(struct node_health *health);
/* Sends this machine's health to new senders. It is sent to all senders after a change,
 * periodically, and when `all` is set. Without an alert channel, only the trusted senders get it,
 * for their lists of problems. */
void node_health_spread(struct node_health *health, const struct node_senders *senders, bool all,
                        bool has_channel);

/* This machine's pending updates, as they were last counted. */
struct metrics_updates node_health_updates(const struct node_pool *pool);

void node_health_hear(struct node_health *health, const struct ppn_node_id *from,
                      const struct alert_health *theirs);
/* The health is unknown for a member that has never reported, or that is running but stopped
 * reporting long ago. */
const struct alert_health *node_health_of(const struct node_health *health,
                                          const struct ppn_node_id *node);
