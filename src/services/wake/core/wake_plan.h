// SPDX-License-Identifier: ISC
#pragma once

/* Decides when this machine wakes another, and predicts which machines return after a power cut.
 *
 * Invariants:
 *   1. It wakes others only while it has mains power, and only a machine that ran out of power or
 *      vanished during a power cut.
 *   2. It never wakes a machine that has announced that its owner is switching it off.
 *   3. It sends at most WAKE_TRIES packets. The count starts over when mains power returns here, or
 *      when the other machine has recovered. */

#include "lib/base/time.h"
#include "lib/model/facts.h"

enum { WAKE_TRIES = 10, WAKE_FIRST_WAIT_S = 15, WAKE_MARGIN_S = 90 };

/* The last power cut that this machine has seen. */
struct wake_cut {
    bool seen, lasts;
    struct ppn_instant began, ended;
};

/* A member that is down, or has not had mains power since it was down. */
struct wake_target {
    struct ppn_node_id id;
    struct ppn_instant vanished, next;
    uint32_t tries;
    bool in_cut; /* the member vanished during a power cut, not necessarily the last one */
};

/* `load` is the member's last reported load, or NULL. */
bool wake_has_no_power(const struct ppn_wake *wake, const struct ppn_load *load);

/* Whether to send a packet to this silent member now. If so, the try is counted. */
bool wake_is_due(struct wake_target *target, const struct wake_cut *cut,
                 const struct ppn_wake *wake, const struct ppn_load *load, struct ppn_instant now);

bool wake_has_mac(const struct ppn_wake *wake);

/* What keeps a machine from returning after a power cut that outlasts its battery. */
enum wake_obstacle {
    WAKE_RETURNS,
    WAKE_NOT_MANAGED,
    WAKE_NO_BATTERY,
    WAKE_WIFI_ONLY,
    WAKE_NO_ALARM,
    WAKE_NO_LAN,
    WAKE_NO_WAKER_RETURNS
};

/* Whether the machine starts again soon after mains power returns, without another member's
 * help. */
bool wake_returns_automatically(const struct ppn_wake *wake, bool sealed);
/* `has_waker` says that a member in its LAN returns automatically, and would wake it. */
enum wake_obstacle wake_obstacle(const struct ppn_profile *profile, bool sealed, bool has_waker);
