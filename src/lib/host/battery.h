// SPDX-License-Identifier: ISC
#pragma once

/* Reads the batteries and the mains adapters. `root` is as in lib/host/facts.h. The driver asks the
 * firmware, which may take seconds, so the daemon calls these in a worker. */

#include "lib/model/facts.h"

struct host_power {
    enum ppn_power power;    /* BATTERY only if a battery discharges and mains power is off */
    uint8_t battery_percent; /* 255 if there is no battery, or the charge is unknown */
    uint16_t minutes;        /* how long all batteries last at the current rate, or 0 if unknown */
    bool has_battery;
    bool worn; /* the batteries together hold less than half of their design capacity */
};

void host_power(const char *root, struct host_power *power);

/* Whether this folder of /sys/class/power_supply is a battery of the machine, and not of a mouse. */
bool host_is_battery(const char *supply);

/* The percentage of its design capacity that such a battery still holds, from 1 to 100. Returns 0
 * if that is unknown. */
uint8_t host_battery_health(const char *supply);
/* The same for the most worn battery. */
uint8_t host_worst_battery(const char *root);
