// SPDX-License-Identifier: ISC
#pragma once

/* The conditions that raise an alert. services/problem/core/conditions.h derives them from the problems. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/time.h"

/* The numbers are sent and stored. A message lists the kinds in this order. */
enum alert_kind {
    ALERT_SILENT,
    ALERT_DISK_FAILING,
    ALERT_DISK_FULL,
    ALERT_RESTARTED, /* an event, which never ends. From here on, the subject is a VM */
    ALERT_REPLICA,
    ALERT_BACKUP,
    ALERT_RESTORE_TEST,
    ALERT_LOCKED,
    ALERT_AWAY,        /* about a node, but stored and shared like a VM's condition */
    ALERT_RETENTION,   /* a delayed change will delete backups of one VM, or of all */
    ALERT_DISK_LOCKED, /* about a node, like ALERT_AWAY */
    ALERT_UPGRADE,     /* an upgrade of PPN OS has stopped; the subject is zeros */
    ALERT_UNSEALED,    /* about a node, like ALERT_AWAY */
    ALERT_APP,
    ALERT_UPDATE, /* the last update of a guest was reverted, or failed */
    ALERT_HEAT,   /* this and the next two are about a node, like ALERT_AWAY */
    ALERT_BATTERY_WORN,
    ALERT_DISK_WORN,
    ALERT_MAINS, /* about a node, like ALERT_AWAY */
    ALERT_USB,
    ALERT_GUEST_DISK,
    ALERT_APP_PROBLEM,
    ALERT_LAN,
    ALERT_SYNC,
    ALERT_FEED, /* this and the next are about the pool */
    ALERT_RELEASE,
    ALERT_DIVERGED,
    ALERT_IMAGE,       /* about a node, like ALERT_AWAY */
    ALERT_DAMAGE,      /* damage to a VM's disk */
    ALERT_DESTINATION, /* about the pool: a backup destination is damaged, or cannot be verified */
    ALERT_REWOUND,     /* a VM's disk has gone back in time */
    ALERT_VM_MISSING,  /* about a node, like ALERT_AWAY */
    ALERT_MOVE,        /* the overlays of a move cannot be merged */
    ALERT_OUTBOUND,
    ALERT_KINDS
};

enum { ALERT_REPLICA_OLD = 1, ALERT_REPLICA_MISSING, ALERT_REPLICA_DAMAGED }; /* alert levels */
enum { ALERT_MAINS_LOW = 2 };    /* the level at which the VMs stop */
enum { ALERT_SYNC_WAITING = 2 }; /* the level at which the guest cannot save */

/* The numbers are sent to other nodes, and must not change. */
enum alert_verdict { ALERT_UNKNOWN, ALERT_GOOD, ALERT_BAD };

enum {
    ALERT_TEXT_MAX = 399,
    ALERT_NOTE_MAX = 159,
    ALERT_EVENT_S = 24 * 3600 /* an older event is not reported */
};

struct alert_key {
    uint8_t kind;                 /* may be a kind from a later version */
    uint8_t subject[PPN_ID_SIZE]; /* a node's id, or a VM's id padded with zeros */
};

struct alert_condition {
    struct alert_key key;
    uint64_t level; /* if it rises, the alert is sent again */
    char name[PPN_NAME_MAX + 1];
    char text[ALERT_TEXT_MAX + 1]; /* details, and what to do */
};

/* A measured value and its verdict. The value is 0 if there is none. */
struct alert_gauge {
    enum alert_verdict verdict;
    uint8_t value;
};

enum { ALERT_TARGETS_MAX = 9 };

/* VMs that a machine has lost, although their replicas exist. */
struct alert_missing_vms {
    enum alert_verdict verdict;
    uint32_t count;
    char vm[PPN_NAME_MAX + 1]; /* the first missing VM */
    struct ppn_request_id id;
    uint32_t target_count;
    char targets[ALERT_TARGETS_MAX][PPN_NAME_MAX + 1]; /* the first VM's target comes first */
};

/* The facts that only the machine itself knows. A note is "" unless its verdict is ALERT_BAD. */
struct alert_health {
    enum alert_verdict full, failing;
    char full_note[ALERT_NOTE_MAX + 1], failing_note[ALERT_NOTE_MAX + 1];
    struct alert_gauge heat;    /* degrees Celsius */
    struct alert_gauge battery; /* percent of its design capacity */
    struct alert_gauge wear;    /* percent of its rated life that the most worn disk has used */
    char wear_note[ALERT_NOTE_MAX + 1];
    bool nic_reset; /* a NIC hung within the last day, and a reset fixed it */
    struct alert_missing_vms missing;
};

static inline bool alert_is_about_vm(const struct alert_key *key)
{
    return key->kind >= ALERT_RESTARTED;
}

/* A disk is nearly full when less than a tenth of it and less than 20 GiB are free. If it `was`
 * nearly full before, it needs a fifth more than that to clear the alert. */
bool alert_is_nearly_full(uint64_t total_bytes, uint64_t free_bytes, bool was);

/* A battery is worn when it holds less than half of its design capacity. Its own estimate
 * fluctuates, so between 50 and 60 percent the verdict does not change. A `percent` of 0 means that
 * there is no battery. */
void alert_measure_battery(struct alert_gauge *battery, uint8_t percent);

/* Only lasting heat counts. A hot sample raises a counter, and a cool one lowers it. The verdict
 * becomes bad when the counter reaches its maximum, and good again at zero. Start it at
 * ALERT_HEAT_START, so that a restarted daemon does not immediately report that the heat is
 * over. */
enum { ALERT_HEAT_SAMPLE_S = 10, ALERT_HEAT_START = 6, ALERT_HEAT_TOP = 60 };
struct alert_heat_sample {
    uint8_t celsius;
    bool near_limit, throttled;
};
void alert_measure_heat(struct alert_gauge *heat, uint32_t *count, struct alert_heat_sample sample);

/* Replaces all but printable ASCII by '?'. */
void alert_clean(char *text);
