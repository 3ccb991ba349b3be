// SPDX-License-Identifier: ISC
#pragma once

/* Alarms tell people about faults that are proven. They are not stored. Those about the
 * admission log are read from the log each time, so a restart loses none. The alarm about one
 * key on two machines returns when both machines send again. */

#include "admission/query_alarms.h"
#include "api/api_views.h"
#include "node/membership/clocks.h"
#include "node/membership/gossip.h"
#include "failover/takeover_orphans.h"
#include "encryption/state_key/core/requests.h"

struct node_flows;

enum {
    NODE_ALARMS_REFUSING_MAX = 4, /* members with a wrong firewall; more are not shown */
    NODE_ALARMS_NEWER_MAX = 4,    /* members with a newer version */
    NODE_ALARMS_DISKS_MAX = 4,    /* members whose disk failed */
    NODE_ALARMS_DOUBTED_MAX = 4,  /* members that list a VM that is not theirs */
    NODE_ALARMS_AWAY_MAX = 4,     /* members that wait for `ppn unlock` */
    NODE_ALARMS_LOCKED_MAX = 4,   /* VMs that wait for their key */
    NODE_ALARMS_DEVICES_MAX = 4,  /* devices that wait for `ppn device unlock` */
    NODE_ALARMS_UNSEALED_MAX = 4, /* members that are no longer sealed */
    NODE_ALARMS_SINGLE = 14,      /* kinds of alarm that appear at most once */
    NODE_ALARMS_MAX = ADMISSION_CONTRADICTED_MAX + NODE_ALARMS_SINGLE + NODE_CLONES_MAX +
                      NODE_ALARMS_REFUSING_MAX + NODE_ALARMS_NEWER_MAX + NODE_ALARMS_DISKS_MAX +
                      NODE_ALARMS_DOUBTED_MAX + NODE_CLOCKS_OFF_MAX + NODE_ORPHANS_MAX +
                      NODE_ALARMS_AWAY_MAX + NODE_ALARMS_LOCKED_MAX + NODE_ALARMS_DEVICES_MAX +
                      STATE_KEY_REQUESTS_MAX + NODE_ALARMS_UNSEALED_MAX,
    NODE_ALARM_TEXT = 320
};

struct node_alarms {
    uint32_t count;
    struct api_alarm_view list[NODE_ALARMS_MAX]; /* their texts are below */
    char text[NODE_ALARMS_MAX][NODE_ALARM_TEXT], fix[NODE_ALARMS_MAX][NODE_ALARM_TEXT];
};

/* *alarms must not be moved afterwards: the list points into it. */
void node_alarms_read(const struct node_flows *flows, struct node_alarms *alarms);

/* Whether `alarm` is among them, by code and text. */
bool node_alarms_has(const struct node_alarms *alarms, const struct api_alarm_view *alarm);
