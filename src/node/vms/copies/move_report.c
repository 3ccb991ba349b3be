// SPDX-License-Identifier: ISC
#include "node/vms/copies/move_report.h"

#include <stdio.h>

#include "move/move_plan.h"

void node_move_step_text(const struct move_source_record *record, const char *target,
                         char text[static PPN_REASON_MAX + 1])
{
    static const char *const texts[] = {
        [MOVE_STEP_COPY] = "Copying the disk to",
        [MOVE_STEP_SWITCH] = "Sending the memory to",
        [MOVE_STEP_HALT] = "Switching the VM off for its move to",
        [MOVE_STEP_LAST] = "Copying the rest to",
        [MOVE_STEP_UNDO] = "Calling off the move to",
    };
    bool again = record->step == MOVE_STEP_COPY && record->layer > 0;
    bool all = record->step == MOVE_STEP_LAST && record->layer == 0;
    (void)snprintf(text, PPN_REASON_MAX + 1, "%s %s",
                   again ? "Copying the latest writes to"
                         : texts[all ? MOVE_STEP_COPY : record->step],
                   target);
}

json_t *node_move_result(const struct node_move_state *stored, enum move_arrival arrival,
                         const char *vm, const char *target, uint32_t paused_ms)
{

    static const char *const texts[] = {" without a restart", " and starts there",
                                        " and stays off"};
    enum move_way way = stored->record.step == MOVE_STEP_SWITCH ? MOVE_WAY_LIVE
                        : stored->wanted                        ? MOVE_WAY_RESTART
                                                                : MOVE_WAY_STOPPED;
    const char *text = texts[way];
    if (way == MOVE_WAY_LIVE && arrival == MOVE_ARRIVAL_FROM_DISK) {
        way = MOVE_WAY_RESTART;
        text = ", but its memory was lost on the way: it boots there as after a power cut";
    } else if (way == MOVE_WAY_LIVE && arrival == MOVE_ARRIVAL_UNKNOWN) {
        text = "; if that machine lost power in the move, the VM has booted again";
    }
    json_t *result =
        json_pack("{so ss ss}", "message", json_sprintf("%s moved to %s%s.", vm, target, text),
                  "target", target, "way", move_way_name(way));
    if (way == MOVE_WAY_LIVE && paused_ms > 0)
        json_object_set_new(result, "paused_ms", json_integer(paused_ms));
    return result;
}
