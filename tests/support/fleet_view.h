// SPDX-License-Identifier: ISC
#pragma once

/* Names and sums for the traces and invariants of the fleet core. */

#include "pool/fleet/fleet.h"

static inline const char *fleet_name_at(const char *const *names, size_t count, unsigned index)
{
    return index < count && names[index] != NULL ? names[index] : "unknown";
}

static inline const char *fleet_step_name(enum fleet_step step)
{
    static const char *const names[] = {"reserve", "image", "disk", "seed", "launch"};
    return fleet_name_at(names, sizeof(names) / sizeof(*names), step);
}

static inline const char *fleet_phase_name(enum fleet_phase phase)
{
    static const char *const names[] = {"unknown", "claiming",  "following",
                                        "working", "committed", "in-service",
                                        "failed",  "lost",      "held"};
    return fleet_name_at(names, sizeof(names) / sizeof(*names), phase);
}

static inline const char *fleet_request_state_name(enum fleet_request_state state)
{
    static const char *const names[] = {NULL,         "claiming",  "following",
                                        "placing",    "preparing", "committed",
                                        "in-service", "failed",    "lost"};
    return fleet_name_at(names, sizeof(names) / sizeof(*names), state);
}

static inline const char *fleet_hold_state_name(enum fleet_hold_state state)
{
    static const char *const names[] = {NULL,        "fitting",    "preparing", "prepared",
                                        "launching", "in-service", "releasing", "tomb"};
    return fleet_name_at(names, sizeof(names) / sizeof(*names), state);
}

/* The sum of the reservations of all holds. */
static inline struct fleet_reserve fleet_reserved(const struct fleet *fleet)
{
    struct fleet_reserve sum = {0};
    struct fleet_hold_view hold;
    for (uint32_t cursor = 0; fleet_hold_next(fleet, &cursor, &hold);) {
        sum.memory_bytes += hold.reserve.memory_bytes;
        sum.disk_bytes += hold.reserve.disk_bytes;
        sum.vcpus += hold.reserve.vcpus;
    }
    return sum;
}
