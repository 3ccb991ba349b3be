// SPDX-License-Identifier: ISC
#include "services/move/move_state.h"

#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/assert.h"
#include "pool/wire/ownership.h"

json_t *node_move_state_json(const struct node_move_state *state)
{
    const struct move_source_record *record = &state->record;
    uint8_t bytes[WIRE_VM_GRANT_MAX];
    char grant[2 * WIRE_VM_GRANT_MAX + 1], text[PPN_FAILURE_TEXT_MAX];
    char point[2 * PPN_REQUEST_ID_SIZE + 1];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_vm_grant_encode(&state->grant, &writer);
    PPN_ASSERT(error == PPN_OK);
    ppn_hex(bytes, ppn_written(&writer).size, grant);
    ppn_hex(state->point.bytes, PPN_REQUEST_ID_SIZE, point);
    /* A truncated message may end inside a UTF-8 character, which JSON does not allow. */
    memcpy(text, record->failure.text, sizeof(text));
    for (char *at = text; *at != '\0'; at++)
        if ((unsigned char)*at > '~')
            *at = '?';
    json_t *json = json_pack(
        "{ss si si si sb sb sb sb si ss sI ss*}", "grant", grant, "step", (int)record->step,
        "layer", (int)record->layer, "failed_switches", (int)record->failed_switches, "live",
        record->live, "may_restart", record->may_restart, "named", state->named, "wanted",
        state->wanted, "code", (int)record->failure.code, "reason", text, "revision",
        (json_int_t)state->revision, "point", state->on_replica ? point : NULL);
    if (state->accept_damage)
        (void)json_object_set_new(json, "accept_damage", json_true());
    return ppn_advice_set(json, "reason_advice", &record->failure.advice);
}

bool node_move_state_read(const json_t *json, struct node_move_state *state)
{
    uint8_t bytes[WIRE_VM_GRANT_MAX];
    const char *grant = NULL, *reason = NULL;
    json_int_t revision = 0;
    int step = 0, layer = 0, failed = 0, live = 0, may_restart = 0, named = 0, wanted = 0, code = 0;
    if (json_unpack((json_t *)json, "{ss si si si sb sb sb sb si ss sI}", "grant", &grant, "step",
                    &step, "layer", &layer, "failed_switches", &failed, "live", &live,
                    "may_restart", &may_restart, "named", &named, "wanted", &wanted, "code", &code,
                    "reason", &reason, "revision", &revision) != 0)
        return false;
    size_t size = strlen(grant) / 2;
    if (step < 0 || step > MOVE_STEP_UNDO || layer < 0 || layer > MOVE_OVERLAYS_MAX || failed < 0 ||
        code < 0 || code >= PPN_ERROR_COUNT || size > sizeof(bytes) || revision < 0 ||
        revision > UINT32_MAX || ppn_unhex(grant, bytes, size) != PPN_OK)
        return false;
    const char *point = json_string_value(json_object_get(json, "point"));
    if (point != NULL && ppn_unhex(point, state->point.bytes, PPN_REQUEST_ID_SIZE) != PPN_OK)
        return false;
    state->on_replica = point != NULL;
    state->revision = (uint32_t)revision;
    state->accept_damage = json_is_true(json_object_get(json, "accept_damage"));
    state->named = named != 0;
    state->wanted = wanted != 0;
    state->record = (struct move_source_record){.step = (enum move_step)step,
                                                .layer = (uint32_t)layer,
                                                .failed_switches = (uint32_t)failed,
                                                .live = live != 0,
                                                .may_restart = may_restart != 0};
    if (code != PPN_OK)
        (void)ppn_fail_with(&state->record.failure, (enum ppn_error)code,
                            ppn_advice_read(json_object_get(json, "reason_advice")), "%s", reason);
    return wire_vm_grant_decode(ppn_slice(bytes, size), &state->grant) == PPN_OK;
}
