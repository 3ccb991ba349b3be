// SPDX-License-Identifier: ISC
#pragma once

/* Decides how much of the daemon's reserve (lib/store/store_reserve.h) a move from a full machine may
 * use, or a failover to one.
 *
 * What a guest writes during a shutdown keeps using space, even if the move is then cancelled. So a
 * shutdown leaves MOVE_KEPT_BYTES for the moves that need no shutdown: live moves, and moves of
 * stopped VMs. A disk below 4 GiB has a smaller reserve, which is not enough for both.
 * A failover leaves as much, because a move is how its VM gets off the full machine. */

#include <stdint.h>

#include "lib/model/disk.h"

enum {
    MOVE_STEP_BYTES = 8 << 20,      /* a step begins with this much space, if possible */
    MOVE_SHUTDOWN_BYTES = 32 << 20, /* a shutdown begins with this much space */
    MOVE_KEPT_BYTES = 2 * MOVE_STEP_BYTES
};

struct move_budget {
    struct ppn_disk_figures disk; /* the figures of the file system that holds the VMs */
    uint64_t reserve_bytes;       /* the size of the reserve; 0 if it is on another file system */
    uint64_t full_bytes;          /* the size of the reserve when none of it has been released */
};

enum move_need {
    MOVE_NEED_STEP,
    MOVE_NEED_FAILOVER,
    MOVE_NEED_SHUTDOWN,
    MOVE_NEED_PLANNED_SHUTDOWN /* the steps before the shutdown use some of its space */
};

/* Returns how many bytes must be freed on the machine before this work may begin, or 0 if it may
 * begin now. */
uint64_t move_budget_shortage(const struct move_budget *budget, enum move_need need);

/* Returns the size that the reserve must have when this work begins. For a shutdown, that can be
 * more than its current size. */
uint64_t move_budget_reserve(const struct move_budget *budget, enum move_need need);
