// SPDX-License-Identifier: ISC
#include "host/power_policy.h"

struct host_power_decision host_power_decide(const struct host_power_state *state)
{
    unsigned percent = state->supply.battery_percent;
    if (state->supply.power != PPN_POWER_BATTERY)
        return (struct host_power_decision){.stay_awake = true};
    /* Without a known charge nothing warns before the battery dies, so sleep is safer. */
    if (percent > 100)
        return (struct host_power_decision){.battery_low = state->was_low};
    /* A sleeping machine would not notice that mains power is back. */
    bool waits_for_mains = state->vms_wait && percent > HOST_BATTERY_EMPTY_PERCENT;
    return (struct host_power_decision){
        .stay_awake = state->vms_run || waits_for_mains,
        /* The reading often rises when the load falls. That must not start the guests again. */
        .battery_low = state->was_low || percent <= HOST_BATTERY_LOW_PERCENT};
}
