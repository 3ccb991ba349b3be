// SPDX-License-Identifier: ISC
#include "services/move/move_report.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/base/task_id.h"
#include "lib/model/space.h"
#include "node/tasks/tasks.h"
#include "services/move/core/move_plan.h"

void node_move_step_text(const struct move_source_record *record, const char *target,
                         char text[static PPN_REASON_MAX + 1])
{
    static const char *const texts[] = {
        [MOVE_STEP_COPY] = "Copying the disk to",
        [MOVE_STEP_SWITCH] = "Sending the memory to",
        [MOVE_STEP_HALT] = "Shutting the VM down for its move to",
        [MOVE_STEP_LAST] = "Copying the rest to",
        [MOVE_STEP_UNDO] = "Cancelling the move to",
    };
    bool again = record->step == MOVE_STEP_COPY && record->layer > 0;
    bool all = record->step == MOVE_STEP_LAST && record->layer == 0;
    (void)snprintf(text, PPN_REASON_MAX + 1, "%s %s",
                   again ? "Copying the latest writes to"
                         : texts[all ? MOVE_STEP_COPY : record->step],
                   target);
}

void node_move_note_silence(struct node_task *task, enum move_step step, const char *source,
                            const char *target)
{
    const char *vm = node_task_subject(task);
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(node_task_id(task), id);
    if (step == MOVE_STEP_RELEASED)
        node_task_advise(task, PPN_NEXT(REMOVE_LOST, vm),
                         "%s does not answer. %s will be on it when it is back. If it is "
                         "permanently lost: {next}; the disk is then in the trash of %s.",
                         target, vm, source);
    else if (step == MOVE_STEP_COPY || step == MOVE_STEP_SWITCH)
        node_task_advise(
            task, PPN_NEXT(CANCEL_TASK, ppn_task_short_id(id)),
            "%s does not answer. The move waits for up to %d minutes; to end it now: {next}",
            target, MOVE_TIMEOUT_S / 60);
}

struct ppn_advice node_move_advice(struct ppn_advice advice, const char *source)
{
    const char *node = ppn_space_advice_node(&advice);

    return node != NULL && node[0] == '\0' ? ppn_space_advice(source) : advice;
}

struct ppn_failure node_move_failure(const struct move_source_record *record, const char *vm,
                                     const char *source, const char *owner)
{
    const struct ppn_failure *cause = &record->failure;
    struct ppn_failure failure;
    if (record->step == MOVE_STEP_UNDO && owner == NULL)
        (void)ppn_fail_with(&failure, cause->code, PPN_NEXT(LIST_VMS),
                            "%s was not moved: %s; {next} shows where it is", vm, cause->text);
    else if (record->step == MOVE_STEP_UNDO && strcmp(owner, source) != 0)
        (void)ppn_fail(&failure, cause->code,
                       "%s was not moved, because %s took it over in the meantime. Its old disk "
                       "goes into the trash of %s",
                       vm, owner, source);
    else if (record->step == MOVE_STEP_UNDO)
        (void)ppn_fail_with(&failure, cause->code, node_move_advice(cause->advice, source),
                            "%s stays on %s: %s", vm, source, cause->text);
    else
        (void)ppn_fail_with(&failure, cause->code, PPN_NEXT(RESTORE_FROM_TRASH, vm),
                            "%s. Its old disk goes into the trash of %s: {next}", cause->text,
                            source);
    return failure;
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
        text =
            ", but its memory was lost on the way, so it boots there as it would after a power cut";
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
