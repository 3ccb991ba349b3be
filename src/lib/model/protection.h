// SPDX-License-Identifier: ISC
#pragma once

/* How a VM is protected against the loss of its machine: the settings, and the current status. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/advice_packed.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/step.h"

enum { PPN_PROTECTION_NOTE_MAX = 119 };

/* Where a replica may be stored. The values are sent to other nodes, so add new ones at the end. */
enum ppn_replica_rule {
    PPN_REPLICA_OFF,
    PPN_REPLICA_OWN,
    PPN_REPLICA_ANY /* also on a rented machine */
};

/* All zeros means no replica, as for a VM of release 0.2.0. */
struct ppn_protection {
    enum ppn_replica_rule copy;
    char replica_on[PPN_NAME_MAX + 1]; /* the only node that may store the replica, or "" */
    /* if 0, chosen from the two machines' power source and link */
    uint32_t replica_every_s;
    bool restart_elsewhere;
    bool no_backup; /* excluded from the pool's backup schedule */
    bool sync;      /* synchronous replication: a flush waits for the replica */
};

/* The values are sent to other nodes. An unknown value is read as the last one. */
enum ppn_replica_state {
    PPN_REPLICA_NONE,
    PPN_REPLICA_FIRST,   /* the first full transfer is running */
    PPN_REPLICA_CURRENT, /* the replica can be started */
    PPN_REPLICA_BEHIND,  /* the replica can be started, but is too old or fails to update */
    PPN_REPLICA_DAMAGED
};

/* The values are sent to other nodes. An unknown value is read as the last one. */
enum ppn_sync_state {
    PPN_SYNC_OFF,
    PPN_SYNC_IDLE, /* the VM does not run */
    PPN_SYNC_CATCHING_UP,
    PPN_SYNC_IN_STEP,
    PPN_SYNC_PAUSED,   /* for a move, a resize or an update */
    PPN_SYNC_DEGRADED, /* after a fault, only periodic updates are sent */
    PPN_SYNC_WAITING,  /* flushes wait for a voter */
    PPN_SYNC_UNKNOWN
};

/* Whether a disk that a failover left behind has writes that the VM does not have
 * (services/failover/divergence.h). The values are sent to other nodes. An unknown value is read as the last
 * one. */
enum ppn_divergence {
    PPN_DIVERGENCE_NONE,
    PPN_DIVERGENCE_POSSIBLE, /* no lease made its flushes wait for the replica */
    PPN_DIVERGENCE_CONFIRMED /* the disk stays in the trash until a person decides */
};

enum { PPN_SYNC_OVERDUE_S = 600 };

/* Times are in ms since 1970, and 0 for never. A note says what is wrong, or is "". */
struct ppn_protection_status {
    enum ppn_replica_state replica_state;
    char replica_node[PPN_NAME_MAX + 1];
    int64_t replica_unix_ms; /* the replica has all writes before this time */
    uint32_t replica_left_s; /* estimated time left for the first replica, or 0 if unknown */
    char replica_note[PPN_PROTECTION_NOTE_MAX + 1];
    bool automatic; /* the VM has voters, so it fails over automatically */
    char voter_note[PPN_PROTECTION_NOTE_MAX + 1];
    /* the VM should fail over automatically, but has had no voters for long */
    bool voters_overdue;
    int64_t backup_unix_ms;             /* when the newest complete backup was taken */
    char backup_node[PPN_NAME_MAX + 1]; /* the only machine that reaches that backup, or "" */
    char backup_note[PPN_PROTECTION_NOTE_MAX + 1];
    int64_t restore_test_unix_ms; /* when a backup last passed a restore test */
    uint32_t restore_test_boot_s;
    bool restore_test_app; /* the VM's app answered in that test */
    char restore_test_note[PPN_PROTECTION_NOTE_MAX + 1];
    /* The advice that belongs to three of the notes above. */
    struct ppn_packed_advice replica_advice, backup_advice, restore_test_advice;

    enum ppn_sync_state sync_state;
    enum ppn_cause sync_cause; /* why the replica is not in sync: a PPN_CAUSE_SYNC_*, or none */
    uint32_t sync_flush_us;    /* this field and the next come from the last probe, or are 0 */
    uint64_t sync_bytes_per_s;
    bool sync_witnessed; /* a valid lease names the write log */
    /* the VM has run for PPN_SYNC_OVERDUE_S without being in sync */
    bool sync_overdue;
    bool taken_in_step;             /* the takeover that brought the VM here lost no data */
    enum ppn_divergence divergence; /* unlike the other fields, this one is stored */

    /* These fields are for an entry in the trash that has a newer state than a VM's disk. They hold
     * that VM's id, which is stored, and the recovery point that restores the state in place. Each
     * may be "". */
    char rewound_vm[PPN_UUID_TEXT];
    char rewound_point[sizeof("recovery-01234567")];
};

/* What a PPN_CAUSE_SYNC_* means, and what the owner can do about it. Both are "" for no cause. */
const char *ppn_sync_cause_text(enum ppn_cause cause);
const char *ppn_sync_cause_fix(enum ppn_cause cause);

/* Explains a slow update of a replica, which has a cause in its advice but no note. Returns "" for
 * any other cause. */
const char *ppn_replica_delay_text(enum ppn_cause cause);

/* Whether the guest is running without a replica that is in sync, either after a fault or for too
 * long. */
bool ppn_sync_degraded(const struct ppn_protection_status *status);
