// SPDX-License-Identifier: ISC
#pragma once

/* Reads how hot this machine is. `root` is as in lib/host/facts.h. It queries only the processor and
 * the firmware, because the sensor of a disk or a radio may take seconds. Firmware is slow too, so
 * the daemon calls host_heat in a worker. */

#include "lib/host/facts.h"

/* Sets `root` to the folder "hardware" beside the daemon's socket in a test lab, and otherwise to
 * "". */
void host_sensors_root(const char *socket, char root[static HOST_PATH_MAX]);

struct host_heat {
    uint8_t celsius; /* the reading of the hottest sensor, or 0 if there is no sensor */
    bool near_limit; /* a sensor is close to the temperature that its maker calls critical */
    bool slowed;     /* the kernel slows the processors down; fans do not count */
    uint64_t throttle_events; /* how often an Intel CPU has slowed itself down since the boot */
};

struct host_heat host_heat(const char *root);

/* Whether heat has slowed the processors down since `before`, which is NULL at the first reading. */
bool host_throttled(const struct host_heat *before, const struct host_heat *now);
