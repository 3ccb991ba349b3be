// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "host/power_policy.h"

Test(host_power, sleep_and_guests_follow_the_supply)
{
    enum { RUN = 1, WAIT = 2, LOW = 4, AWAKE = 8 };
    static const struct {
        const char *name;
        struct host_power supply;
        unsigned before, after;
    } rows[] = {
        {"a desktop PC", {PPN_POWER_UNKNOWN, 255}, 0, AWAKE},
        {"a laptop without VMs", {PPN_POWER_MAINS, 100}, 0, AWAKE},
        {"a dead battery on mains", {PPN_POWER_MAINS, 0}, RUN, AWAKE},
        {"carried away without VMs", {PPN_POWER_BATTERY, 90}, 0, 0},
        {"a power cut", {PPN_POWER_BATTERY, 21}, RUN, AWAKE},
        {"it lasts", {PPN_POWER_BATTERY, 20}, RUN, AWAKE | LOW},
        {"the reading recovers", {PPN_POWER_BATTERY, 30}, WAIT | LOW, AWAKE | LOW},
        {"waiting for mains", {PPN_POWER_BATTERY, 6}, WAIT | LOW, AWAKE | LOW},
        {"nearly empty", {PPN_POWER_BATTERY, 5}, WAIT | LOW, LOW},
        {"a guest still shuts down", {PPN_POWER_BATTERY, 3}, RUN | LOW, AWAKE | LOW},
        {"mains is back", {PPN_POWER_MAINS, 3}, WAIT | LOW, AWAKE},
        {"booted on a low battery", {PPN_POWER_BATTERY, 10}, WAIT, AWAKE | LOW},
        {"no reading", {PPN_POWER_BATTERY, 255}, RUN, 0},
        {"no reading after a low one", {PPN_POWER_BATTERY, 255}, WAIT | LOW, LOW},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct host_power_state state = {.supply = rows[i].supply,
                                         .vms_run = rows[i].before & RUN,
                                         .vms_wait = rows[i].before & WAIT,
                                         .was_low = rows[i].before & LOW};
        struct host_power_decision decision = host_power_decide(&state);
        cr_expect(decision.stay_awake == ((rows[i].after & AWAKE) != 0), "%s", rows[i].name);
        cr_expect(decision.battery_low == ((rows[i].after & LOW) != 0), "%s", rows[i].name);
    }
}
