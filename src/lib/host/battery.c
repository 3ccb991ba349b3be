// SPDX-License-Identifier: ISC
#include "lib/host/battery.h"

#include "lib/host/host_read.h"

#define SUPPLIES "/sys/class/power_supply/*"

/* The voltage only weighs one battery against another, so it does not have to be exact. */
enum { BATTERY_UNKNOWN = 255, NOMINAL_VOLTS = 11, MINUTES_MAX = 6000 };

/* The totals of all power supplies. */
struct sum {
    struct host_power *power;
    bool mains, port; /* whether an adapter is online, and whether a USB-C port is */
    bool adapter, battery, discharging;
    double energy, rate, full, design;
};

bool host_is_battery(const char *supply)
{
    return host_is(supply, "type", "Battery") && !host_is(supply, "scope", "Device");
}

/* Returns the energy in microwatt hours or the power in microwatts, or 0 if it is unknown. Some
 * drivers report the charge and the current instead, and some report a discharge as a negative
 * number. */
static double energy_of(const char *supply, const char *in_watts, const char *in_amperes)
{
    char text[HOST_TEXT_MAX];
    uint64_t value = 0;
    if (host_attribute(supply, in_watts, text) && host_number(text + (text[0] == '-'), &value))
        return (double)value;
    if (host_attribute(supply, in_amperes, text) && host_number(text + (text[0] == '-'), &value))
        return (double)value * NOMINAL_VOLTS;
    return 0;
}

/* A MacBook's `capacity` is a share of the design capacity, so a worn battery would seem nearly empty
 * when it is full. */
static bool percent_of(const char *supply, double now, double full, uint64_t *percent)
{
    if (now <= 0 || full <= 0)
        return host_read_number(supply, "/capacity", percent) && *percent <= 100;
    *percent = now < full ? (uint64_t)(now * 100 / full) : 100;
    return true;
}

/* With several batteries the fullest one counts, because the machine runs until all are empty. */
static void add_battery(struct sum *sum, const char *supply)
{
    struct host_power *power = sum->power;
    double now = energy_of(supply, "energy_now", "charge_now");
    double full = energy_of(supply, "energy_full", "charge_full");
    uint64_t percent = 0;
    sum->battery = true;
    power->has_battery |= !host_is(supply, "present", "0");
    sum->energy += now;
    sum->full += full;
    sum->design += energy_of(supply, "energy_full_design", "charge_full_design");
    if (host_is(supply, "status", "Discharging")) {
        sum->discharging = true;
        sum->rate += energy_of(supply, "power_now", "current_now");
    }
    if (percent_of(supply, now, full, &percent) &&
        (power->battery_percent == BATTERY_UNKNOWN || percent > power->battery_percent))
        power->battery_percent = (uint8_t)percent;
}

static void add_supply(void *context, const char *supply)
{
    struct sum *sum = context;
    if (host_is_battery(supply)) {
        add_battery(sum, supply);
    } else if (!host_is(supply, "scope", "Device")) {
        bool *online = host_is(supply, "type", "USB") ? &sum->port : &sum->mains;
        *online |= host_count(supply, "online") != 0; /* 2 means a programmable voltage */
        sum->adapter |= host_is(supply, "type", "Mains");
    }
}

/* USB-C ports are ignored if there is an adapter, because some ports report "online" while they
 * supply power to a device. */
void host_power(const char *root, struct host_power *power)
{
    struct sum sum = {.power = power};
    *power = (struct host_power){.battery_percent = BATTERY_UNKNOWN};
    host_each(root, SUPPLIES, add_supply, &sum);
    if (sum.mains || (sum.port && !sum.adapter) || (sum.battery && !sum.discharging))
        power->power = PPN_POWER_MAINS;
    else if (sum.discharging)
        power->power = PPN_POWER_BATTERY;
    power->worn = sum.full > 0 && sum.full < sum.design / 2;
    double minutes = sum.rate > 0 ? sum.energy * 60 / sum.rate : 0;
    if (power->power == PPN_POWER_BATTERY && minutes > 0 && minutes < MINUTES_MAX)
        power->minutes = minutes < 1 ? 1 : (uint16_t)minutes;
}

/* Here a capacity of 0 means a dead battery. The health is unknown only if the capacity cannot be
 * read. */
uint8_t host_battery_health(const char *supply)
{
    uint64_t full = 0;
    bool energy = host_has(supply, "energy_full_design");
    uint64_t design = host_count(supply, energy ? "energy_full_design" : "charge_full_design");
    if (design < 100 || !host_read_number(supply, energy ? "/energy_full" : "/charge_full", &full))
        return 0;
    uint64_t percent = full / (design / 100);
    return (uint8_t)(percent < 1 ? 1 : percent > 100 ? 100 : percent);
}

static void keep_worst(void *context, const char *supply)
{
    uint8_t *worst = context, health = host_is_battery(supply) ? host_battery_health(supply) : 0;
    if (health != 0 && (*worst == 0 || health < *worst))
        *worst = health;
}

uint8_t host_worst_battery(const char *root)
{
    uint8_t worst = 0;
    host_each(root, SUPPLIES, keep_worst, &worst);
    return worst;
}
