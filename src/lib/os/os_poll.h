// SPDX-License-Identifier: ISC
#pragma once

/* For timers that check something at regular intervals. */

#include "lib/os/os_loop.h"

/* Arms the timer for the next multiple of the period, which is at most one period away. All such
 * timers then fire together, and an idle process wakes once instead of once for each. */
static inline void os_timer_poll(struct os_timer *timer, struct ppn_duration period)
{
    int64_t now_ns = os_now(timer->loop).ns;
    os_timer_after(timer, ppn_ns(period.ns - (now_ns % period.ns)));
}
