// SPDX-License-Identifier: ISC
#pragma once

/* The ledger records which alerts were sent through one channel. Each sender keeps its own. Two ledgers
 * merge by taking the higher entry for each key, so the order of merging does not matter. */

#include "services/monitor/core/condition.h"

enum {
    ALERT_LEDGER_MAX = 512,
    ALERT_LEDGER_VMS_MAX = ALERT_LEDGER_MAX - 64, /* the rest is reserved for machines */
    ALERT_CLOCK_SLACK_S = 600, /* an attempt dated further ahead would hide all later ones */
    /* the limit per merge, so that no member can exhaust the numbers */
    ALERT_SEQUENCE_STEP_MAX = 1 << 24
};

struct alert_entry {
    struct alert_key key;
    uint64_t sequence; /* rises with each message about the condition */
    uint64_t level;
    bool open;     /* the condition was reported, but its end was not */
    uint8_t flaps; /* how often it has recurred within a day of ending */
    int64_t unix_ms;
    char name[PPN_NAME_MAX + 1];
};

/* The last delivery attempt of any sender. */
struct alert_attempt {
    uint64_t sequence; /* 0 if there was no attempt */
    int64_t unix_ms;
    char by[PPN_NAME_MAX + 1];
    char error[ALERT_NOTE_MAX + 1]; /* "" if the server accepted the message */
};

struct alert_ledger {
    struct alert_attempt attempt;
    uint32_t count;
    struct alert_entry entries[ALERT_LEDGER_MAX]; /* sorted by key */
};

const struct alert_entry *alert_ledger_find(const struct alert_ledger *ledger,
                                            const struct alert_key *key);
/* Whether dropping the entry would cause a wrong message. Other entries may be evicted. */
bool alert_entry_is_needed(const struct alert_entry *entry, struct ppn_wall now);
/* Returns false if the ledger already has this entry or a higher one, or is full. */
bool alert_ledger_put(struct alert_ledger *ledger, const struct alert_entry *entry,
                      struct ppn_wall now);
/* `error` is "" after a success. */
void alert_ledger_attempted(struct alert_ledger *ledger, const char *by, const char *error,
                            struct ppn_wall now);

/* A member without `operate` must not learn about other members' VMs. So in the functions below,
 * `vms` is false for a ledger that such a member receives or sends. */

/* Returns whether the ledger has changed. */
bool alert_ledger_merge(struct alert_ledger *ledger, const struct alert_ledger *other, bool vms,
                        struct ppn_wall now);
/* Counts all entries, or without `vms` only those about machines, which come first. */
uint32_t alert_ledger_count(const struct alert_ledger *ledger, bool vms);
uint64_t alert_ledger_digest(const struct alert_ledger *ledger, bool vms);
