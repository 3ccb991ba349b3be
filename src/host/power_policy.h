// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a machine may sleep, and whether its VMs may run on the battery. Pure. */

#include <stdbool.h>

#include "host/facts.h"

enum {
    /* Guests shut down at this charge. Old batteries drop suddenly, so it leaves a margin. */
    HOST_BATTERY_LOW_PERCENT = 20,
    /* The machine stops waiting for mains power, so that it can sleep before the battery dies. */
    HOST_BATTERY_EMPTY_PERCENT = 5
};

struct host_power_state {
    struct host_power supply;
    bool vms_run;  /* also while they shut down */
    bool vms_wait; /* they start by themselves when they may */
    bool was_low;  /* battery_low of the last decision */
};

struct host_power_decision {
    bool stay_awake;  /* also with a closed lid */
    bool battery_low; /* guests shut down, and none starts */
};

struct host_power_decision host_power_decide(const struct host_power_state *state);
