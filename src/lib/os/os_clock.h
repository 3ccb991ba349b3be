// SPDX-License-Identifier: ISC
#pragma once

/* The only reader of clocks. Callable from any thread. In the loop prefer os_now. */

#include "lib/base/time.h"

struct ppn_instant os_clock_monotonic(void);
/* Like monotonic, but goes on while the machine sleeps. */
struct ppn_instant os_clock_boottime(void);
/* The wall clock can jump. Use it only for display, leases and invites. */
struct ppn_wall os_clock_wall(void);
/* How far local time is ahead of UTC at that moment, in the time zone that the machine has now. */
int32_t os_clock_utc_offset_s(int64_t unix_ms);
