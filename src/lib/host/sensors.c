// SPDX-License-Identifier: ISC
#include "lib/host/sensors.h"

#include <stdio.h>
#include <string.h>

#include "lib/host/host_read.h"
#include "lib/os/os_lab.h"

/* In thousandths of a degree. Firmware marks a missing sensor or limit by a value outside the range. */
enum { LIMIT_MIN = 60000, PLAUSIBLE_MAX = 126000, MARGIN = 5000, AMD_LIMIT = 100000 };

void host_sensors_root(const char *socket, char root[static HOST_PATH_MAX])
{
    const char *slash = strrchr(socket, '/');
    root[0] = '\0';
    if (os_in_lab() && slash != NULL)
        (void)snprintf(root, HOST_PATH_MAX, "%.*s/hardware", (int)(slash - socket), socket);
}

static void add_sensor(struct host_heat *heat, uint64_t value, uint64_t limit)
{
    if (value > PLAUSIBLE_MAX)
        return;
    if (value / 1000 > heat->celsius)
        heat->celsius = (uint8_t)(value / 1000);
    heat->near_limit |= limit >= LIMIT_MIN && value + MARGIN >= limit;
}

/* Passive trip points are left out: firmware sets them as low as 50 degrees, to keep a laptop cool
 * on a lap. */
static void read_zone(void *heat, const char *zone)
{
    char name[32];
    for (unsigned i = 0; i < HOST_ENTRIES_MAX; i++) {
        (void)snprintf(name, sizeof(name), "trip_point_%u_type", i);
        if (!host_has(zone, name))
            return;
        if (!host_is(zone, name, "critical") && !host_is(zone, name, "hot"))
            continue;
        (void)snprintf(name, sizeof(name), "trip_point_%u_temp", i);
        add_sensor(heat, host_count(zone, "temp"), host_count(zone, name));
    }
}

/* The first sensor of these drivers measures the entire CPU package. Most AMD CPUs report no
 * limit. */
static void read_processor(void *heat, const char *chip)
{
    bool amd = host_is(chip, "name", "k10temp");
    if (!amd && !host_is(chip, "name", "coretemp"))
        return;
    uint64_t limit = host_count(chip, "temp1_crit");
    add_sensor(heat, host_count(chip, "temp1_input"), limit == 0 && amd ? AMD_LIMIT : limit);
}

static void read_cooling(void *context, const char *device)
{
    struct host_heat *heat = context;
    if (host_is(device, "type", "Processor") || host_is(device, "type", "intel_powerclamp"))
        heat->slowed |= host_count(device, "cur_state") > 0;
}

static void read_counters(void *context, const char *cpu)
{
    struct host_heat *heat = context;
    heat->throttle_events +=
        host_count(cpu, "core_throttle_count") + host_count(cpu, "package_throttle_count");
}

struct host_heat host_heat(const char *root)
{
    struct host_heat heat = {0};
    host_each(root, "/sys/class/thermal/thermal_zone*", read_zone, &heat);
    host_each(root, "/sys/class/hwmon/hwmon*", read_processor, &heat);
    host_each(root, "/sys/class/thermal/cooling_device*", read_cooling, &heat);
    host_each(root, "/sys/devices/system/cpu/cpu[0-9]*/thermal_throttle", read_counters, &heat);
    return heat;
}

bool host_throttled(const struct host_heat *before, const struct host_heat *now)
{
    return now->slowed || (before != NULL && now->throttle_events > before->throttle_events);
}
