// SPDX-License-Identifier: ISC
#pragma once

/* The conditions that raise an alert. problem/core/conditions.h derives them from the problems. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/name.h"
#include "base/time.h"

/* The numbers are sent and stored. A message lists the kinds in this order. */
enum alert_kind {
    ALERT_SILENT,
    ALERT_DISK_FAILING,
    ALERT_DISK_FULL,
    ALERT_RESTARTED, /* an event: it is never "over". From here on the subject is a VM */
    ALERT_REPLICA,
    ALERT_BACKUP,
    ALERT_RESTORE_TEST,
    ALERT_LOCKED,
    ALERT_AWAY,        /* about a node, but stored and shared like a VM's condition */
    ALERT_RETENTION,   /* a delayed change will delete backups of a VM, or of all */
    ALERT_DISK_LOCKED, /* about a node, like ALERT_AWAY */
    ALERT_UPGRADE,     /* an upgrade of PPN OS has stopped; the subject is zeros */
    ALERT_UNSEALED,    /* about a node, like ALERT_AWAY */
    ALERT_APP,
    ALERT_UPDATE, /* the last update of a guest was reverted, or failed */
    ALERT_KINDS
};

enum { ALERT_REPLICA_OLD = 1, ALERT_REPLICA_MISSING, ALERT_REPLICA_DAMAGED }; /* the levels */

/* The numbers are sent to other nodes, and must not change. */
enum alert_verdict { ALERT_UNKNOWN, ALERT_GOOD, ALERT_BAD };

enum {
    ALERT_TEXT_MAX = 399,
    ALERT_NOTE_MAX = 159,
    ALERT_EVENT_S = 24 * 3600 /* an older event is not reported */
};

struct alert_key {
    uint8_t kind;                 /* may be one of a later version */
    uint8_t subject[PPN_ID_SIZE]; /* the id of a node, or that of a VM and zeros */
};

struct alert_condition {
    struct alert_key key;
    uint64_t level; /* a rise is reported again */
    char name[PPN_NAME_MAX + 1];
    char text[ALERT_TEXT_MAX + 1]; /* details, and what to do */
};

/* What only a machine itself knows. A note is "" unless its verdict is ALERT_BAD. */
struct alert_health {
    enum alert_verdict full, failing;
    char full_note[ALERT_NOTE_MAX + 1], failing_note[ALERT_NOTE_MAX + 1];
};

static inline bool alert_is_about_vm(const struct alert_key *key)
{
    return key->kind >= ALERT_RESTARTED;
}

/* Nearly full means under a tenth and under 20 GiB free. A disk that `was` needs a fifth more to
 * clear. */
bool alert_is_nearly_full(uint64_t total_bytes, uint64_t free_bytes, bool was);

/* Replaces all but printable ASCII by '?'. */
void alert_clean(char *text);
