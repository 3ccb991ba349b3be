// SPDX-License-Identifier: ISC
#pragma once

/* The time zone of this process and its children. It is the machine's own zone until os_zone_use
 * sets another, which does not affect other processes. Only the loop's thread may call these
 * functions. */

#include "lib/base/error.h"
#include "lib/base/time.h"

#define OS_ZONE_FOLDER "/usr/share/zoneinfo/"

enum { OS_ZONE_SIZE = 64, OS_ZONE_PERIODS_MAX = 64 };

/* A time zone, and when its use began. The name "" stands for the machine's own zone. */
struct os_zone_period {
    char name[OS_ZONE_SIZE];
    int64_t since_unix_ms;
};

/* Finds the name that this zone has in every Debian release, such as Asia/Kolkata for
 * Asia/Calcutta. Fails with INVALID if tzdata has no such zone, and with NOT_FOUND if tzdata is not
 * installed. */
enum ppn_error os_zone_find(const char *name, char found[static OS_ZONE_SIZE]) PPN_CHECK;

/* Copies the periods, oldest first. The last one is the current period. The machine's own zone
 * applies before the first period, and instead of any zone that is not installed. Returns false if
 * the current zone is not installed. */
bool os_zone_use(const struct os_zone_period *periods, uint32_t count);

/* Returns the current zone, or NULL for the machine's own. */
const char *os_zone_name(void);
/* Returns "TZ=..." for a child, or NULL for the machine's own zone. */
char *os_zone_variable(void);

/* How far local time was ahead of UTC at that moment, in the zone that was used then. So a change
 * of the zone is like the beginning of summer time: the past keeps its dates. */
int32_t os_zone_offset_s(int64_t unix_ms);
