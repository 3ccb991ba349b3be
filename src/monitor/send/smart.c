// SPDX-License-Identifier: ISC
#include "monitor/send/smart.h"

#include <stdio.h>
#include <string.h>

#include "base/json.h"

enum { NVME_TOO_HOT = 2, CAUSE_MAX = 80 };

static const json_t *inner(const json_t *object, const char *outer, const char *key)
{
    return json_object_get(json_object_get(object, outer), key);
}

/* Looks the attribute up by name, because smartctl renames it on disks where it means something else. */
static json_int_t unreadable_sectors(const json_t *answer)
{
    const json_t *table = inner(answer, "ata_smart_attributes", "table");
    for (size_t i = 0; i < json_array_size(table); i++) {
        const json_t *row = json_array_get(table, i);
        if (strcmp(ppn_json_text(row, "name"), "Current_Pending_Sector") == 0)
            return json_integer_value(inner(row, "raw", "value"));
    }
    return 0;
}

/* NULL: it gives no verdict. */
static const char *state_of(const json_t *answer, char cause[static CAUSE_MAX])
{
    const json_t *passed = inner(answer, "smart_status", "passed");
    const json_t *warning = inner(answer, "nvme_smart_health_information_log", "critical_warning");
    json_int_t sectors = unreadable_sectors(answer);
    if (json_is_false(passed) && json_integer_value(warning) != NVME_TOO_HOT)
        (void)snprintf(cause, CAUSE_MAX, "it expects to fail soon");
    else if (sectors > 0)
        (void)snprintf(cause, CAUSE_MAX, "it cannot read %lld of its sectors", (long long)sectors);
    else
        return json_is_boolean(passed) ? "good" : NULL;
    return "failing";
}

static json_t *earlier_verdict(const char *name, const json_t *report)
{
    const json_t *disks = json_object_get(report, "disks");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        json_t *row = json_array_get(disks, i);
        const char *state = ppn_json_text(row, "state");
        if (strcmp(ppn_json_text(row, "name"), name) == 0 &&
            (strcmp(state, "good") == 0 || strcmp(state, "failing") == 0))
            return json_incref(row);
    }
    return NULL;
}

json_t *alert_smart_row(const char *name, struct ppn_slice output, const json_t *before)
{
    char cause[CAUSE_MAX] = "", note[ALERT_NOTE_MAX + 1] = "";
    json_t *answer = json_loadb((const char *)output.data, output.size, 0, NULL);
    const char *state = state_of(answer, cause), *model = ppn_json_text(answer, "model_name");
    bool asleep =
        json_integer_value(inner(answer, "smartctl", "exit_status")) == ALERT_SMART_ASLEEP;
    if (cause[0] != '\0')
        (void)snprintf(note, sizeof(note), "/dev/%.20s (%.40s): %s", name,
                       model[0] != '\0' ? model : "no model", cause);
    alert_clean(note);
    json_decref(answer);
    json_t *row = state == NULL ? earlier_verdict(name, before) : NULL;
    if (row != NULL)
        return row;
    if (state == NULL)
        state = asleep ? "asleep" : "unknown";
    return json_pack("{s:s,s:s,s:s}", "name", name, "state", state, "note", note);
}

struct alert_disks alert_disks_of(const json_t *report)
{
    const json_t *rows = json_object_get(report, "disks");
    struct alert_disks disks = {.verdict = json_is_array(rows) ? ALERT_GOOD : ALERT_UNKNOWN,
                                .smartctl = json_is_true(json_object_get(report, "smartctl"))};
    for (; disks.count < json_array_size(rows); disks.count++) {
        const json_t *row = json_array_get(rows, disks.count);
        const char *state = ppn_json_text(row, "state");
        disks.good += strcmp(state, "good") == 0;
        if (disks.verdict != ALERT_BAD && strcmp(state, "asleep") == 0)
            disks.verdict = ALERT_UNKNOWN;
        if (disks.verdict != ALERT_BAD && strcmp(state, "failing") == 0) {
            disks.verdict = ALERT_BAD;
            (void)ppn_text_copy(disks.note, sizeof(disks.note), ppn_json_text(row, "note"));
            alert_clean(disks.note);
        }
    }
    return disks;
}
