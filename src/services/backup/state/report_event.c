// SPDX-License-Identifier: ISC
#include "services/backup/state/report_event.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "services/backup/core/backup_keep.h"
#include "vm/json/vm_json.h"

const char *const report_kind_words[REPORT_KINDS] = {"made",    "failed",  "proven", "disproven",
                                                     "untried", "thinned", "forgot", "pruned",
                                                     "waited",  "listed"};

#define EVENT(member, key, type)                                                                   \
    PPN_FIELD(struct report_event, member, key, type),                                             \
        .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL | PPN_FIELD_EMPTY

static const struct ppn_field rows[] = {
    {EVENT(vm, "vm", BYTES)},
    {EVENT(repo, "place", TEXT)},
    {EVENT(order, "order", NUMBER), .max = INT64_MAX},
    {EVENT(at_ms, "at", NUMBER), .max = BACKUP_TIME_MAX_MS},
    {EVENT(data_ms, "data", NUMBER), .max = BACKUP_TIME_MAX_MS},
    {EVENT(first_ms, "first", NUMBER), .max = BACKUP_TIME_MAX_MS},
    {EVENT(snapshot, "snapshot", TEXT)},
    {EVENT(boot_s, "boot_s", NUMBER), .max = UINT32_MAX},
    {EVENT(verified_bytes, "verified", NUMBER), .max = INT64_MAX},
    {EVENT(data_bytes, "bytes", NUMBER), .max = INT64_MAX},
    {EVENT(sign, "sign", WORD), .max = VM_BOOT_VERDICT_CLOUD_INIT,
     .words = vm_boot_verdict_sign_words},
    {EVENT(app, "app", BOOL)},
    {EVENT(note, "note", TEXT)},
    {EVENT(advice, "advice", TEXT)},
};
static const struct ppn_fields fields = {rows, sizeof(rows) / sizeof(rows[0])};

json_t *report_event_json(const struct report_event *event)
{
    json_t *object = json_object();
    for (uint32_t i = 0; object != NULL && i < fields.count; i++) {
        if (!ppn_field_is_zero(&rows[i], event) &&
            json_object_set_new(object, rows[i].key, vm_json_value(&rows[i], event)) != 0) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

bool report_event_read(const json_t *object, enum report_kind kind, struct report_event *event)
{
    *event = (struct report_event){.kind = kind};
    return vm_json_load(&fields, object, event) == NULL && event->order > 0;
}

void report_note(char note[static PPN_PROTECTION_NOTE_MAX + 1], const char *format, ...)
{
    char text[PPN_PROTECTION_NOTE_MAX + 2];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    size_t size = strnlen(text, PPN_PROTECTION_NOTE_MAX);
    while (size > 0 && ((uint8_t)text[size] & 0xc0) == 0x80)
        size--;
    /* A child process may print invalid UTF-8, which would keep the VM list from being sent. */
    json_t *unicode = json_stringn(text, size);
    for (size_t i = 0; i < size; i++) {
        uint8_t byte = (uint8_t)text[i];
        note[i] = text[i];
        if (byte < ' ' || byte == 0x7f || (byte > 0x7f && unicode == NULL))
            note[i] = '?';
    }
    note[size] = '\0';
    json_decref(unicode);
}
