// SPDX-License-Identifier: ISC
#pragma once

/* What a move would do. The user sees this before the move begins. */

#include <stdint.h>

#include "lib/base/advice_packed.h"
#include "lib/base/error.h"
#include "lib/base/id.h"

enum { MOVE_NOTES_MAX = 24, MOVE_NOTE_MAX = 1279, MOVE_TEXT_MAX = 255 };

/* These values go over the wire, and must not change. */
enum move_way { MOVE_WAY_LIVE, MOVE_WAY_RESTART, MOVE_WAY_STOPPED };

static inline const char *move_way_name(enum move_way way)
{
    return way == MOVE_WAY_LIVE ? "live" : way == MOVE_WAY_RESTART ? "restart" : "stopped";
}

struct move_plan {
    struct ppn_node_id target;
    enum move_way way;
    char why[MOVE_TEXT_MAX + 1];                    /* for RESTART: why the VM cannot move live */
    uint64_t disk_bytes, image_bytes, memory_bytes; /* how much must be sent */
    uint32_t note_count;
    char notes[MOVE_NOTES_MAX][MOVE_NOTE_MAX + 1]; /* each without a full stop */
    struct ppn_packed_advice note_advice[MOVE_NOTES_MAX];
};

struct move_params {
    struct ppn_request_id vm;
    struct ppn_node_id target; /* zero lets placement choose */
    bool restart;              /* do not move it live */
    bool may_restart;          /* the user agrees that a running guest may be restarted */
    bool may_lose_usb;         /* the user agrees that the VM loses its USB devices */
    bool accept_damage;        /* the user agrees to lose unreadable data that cannot be repaired */
    /* placement may choose a rented machine; only the node that got the request reads this */
    bool may_rent;
};
