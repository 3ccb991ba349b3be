// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "services/backup/state/report_event.h"
#include "services/backup/state/schedule_setting.h"

static void try_setting(const json_t *object)
{
    struct schedule_setting setting, again;
    if (!schedule_setting_read(object, &setting))
        return;
    json_t *written = schedule_setting_json(&setting);
    PPN_ASSERT(schedule_setting_read(written, &again));
    PPN_ASSERT(memcmp(&setting.plan, &again.plan, sizeof(setting.plan)) == 0);
    json_decref(written);
    struct backup_clock now = {.unix_ms = setting.since_ms};
    PPN_ASSERT(backup_next_slot_ms(&setting.plan, now) > now.unix_ms);
}

static void try_event(const json_t *object)
{
    struct report_event event, again;
    if (!report_event_read(object, REPORT_MADE, &event))
        return;
    json_t *written = report_event_json(&event);
    PPN_ASSERT(report_event_read(written, REPORT_MADE, &again));
    PPN_ASSERT(again.order == event.order && strcmp(again.note, event.note) == 0);
    json_decref(written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char note[PPN_PROTECTION_NOTE_MAX + 1];
    report_note(note, "%.*s", (int)size, (const char *)data);
    json_t *text = json_string(note), *object = json_loadb((const char *)data, size, 0, NULL);
    PPN_ASSERT(text != NULL);
    try_setting(object);
    try_event(object);
    json_decref(text);
    json_decref(object);
    return 0;
}
