// SPDX-License-Identifier: ISC
#pragma once

/* What the owner has been told through one channel. Each sender has a copy. Two copies merge by
 * taking the higher entry for each key, so the order of merging does not matter. */

#include "monitor/core/trouble.h"

enum {
    ALERT_LEDGER_MAX = 512,
    ALERT_LEDGER_VMS_MAX = ALERT_LEDGER_MAX - 64, /* so that machines always find room */
    ALERT_CLOCK_SLACK_S = 600, /* an attempt from further in the future would hide all later ones */
    ALERT_SEQUENCE_STEP_MAX = 1 << 24 /* at one merge, so that no member can use the numbers up */
};

struct alert_entry {
    struct alert_key key;
    uint64_t sequence; /* rises with each message about it */
    uint64_t level;
    bool open;     /* told, and not yet told as over */
    uint8_t flaps; /* how often it has returned within a day of being over */
    int64_t unix_ms;
    char name[PPN_NAME_MAX + 1];
};

/* The last try of any sender. */
struct alert_attempt {
    uint64_t sequence; /* 0: there was none */
    int64_t unix_ms;
    char by[PPN_NAME_MAX + 1];
    char error[ALERT_NOTE_MAX + 1]; /* "": the server took the message */
};

struct alert_ledger {
    struct alert_attempt attempt;
    uint32_t count;
    struct alert_entry entries[ALERT_LEDGER_MAX]; /* by key */
};

const struct alert_entry *alert_ledger_find(const struct alert_ledger *ledger,
                                            const struct alert_key *key);
/* Whether forgetting it would cause a wrong message. Other entries give way to new ones. */
bool alert_entry_is_needed(const struct alert_entry *entry, struct ppn_wall now);
/* False: the ledger has this entry or a higher one, or no room for it. */
bool alert_ledger_put(struct alert_ledger *ledger, const struct alert_entry *entry,
                      struct ppn_wall now);
/* `error` is "" after a success. */
void alert_ledger_attempted(struct alert_ledger *ledger, const char *by, const char *error,
                            struct ppn_wall now);

/* A member without `operate` knows nothing of other members' VMs. `vms` is false for what it
 * gets, and for what comes from it. */

/* True: the ledger has changed. */
bool alert_ledger_merge(struct alert_ledger *ledger, const struct alert_ledger *other, bool vms,
                        struct ppn_wall now);
/* The entries about machines come first; this is the number of those that count. */
uint32_t alert_ledger_count(const struct alert_ledger *ledger, bool vms);
uint64_t alert_ledger_digest(const struct alert_ledger *ledger, bool vms);
