// SPDX-License-Identifier: ISC
#include "node/tasks/task_record.h"
#include "lib/base/advice_json.h"
#include "lib/base/json.h"

#include <string.h>

static const char *const state_names[] = {[TASK_RUNNING] = "running",
                                          [TASK_CANCELLING] = "cancelling",
                                          [TASK_DONE] = "done",
                                          [TASK_FAILED] = "failed",
                                          [TASK_CANCELLED] = "cancelled"};

enum { CHARACTER_MAX = 4 /* bytes of UTF-8 */ };

const char *task_state_name(enum task_state state)
{
    return state_names[state];
}

bool task_state_is_end(enum task_state state)
{
    return state >= TASK_DONE;
}

static bool is_utf8(const char *text, size_t size)
{
    json_auto_t *string = json_stringn(text, size);
    return string != NULL;
}

void task_text_copy(char *to, size_t capacity, const char *from)
{
    size_t size = strnlen(from, capacity - 1);
    memmove(to, from, size);
    to[size] = '\0';
    if (is_utf8(to, size))
        return;
    for (size_t at = 0; at < size;) {
        size_t length = 1;
        while (length <= CHARACTER_MAX && at + length <= size && !is_utf8(to + at, length))
            length++;
        if (length > CHARACTER_MAX || at + length > size)
            to[at++] = '?';
        else
            at += length;
    }
}

json_t *task_record_json(const struct task_record *record)
{
    static const struct ppn_request_id none;
    char asker[PPN_HEX_MAX];
    ppn_hex(record->asker.bytes, sizeof(record->asker.bytes), asker);
    json_t *json = json_object();
    bool made = ppn_json_put(json, "id", ppn_json_uuid(&record->id)) &&
                ppn_json_put(json, "kind", json_string(record->kind)) &&
                ppn_json_put(json, "subject", json_string(record->subject)) &&
                ppn_json_put(json, "asked_by_id", json_string(asker)) &&
                ppn_json_put(json, "created_unix_ms", json_integer(record->created_unix_ms)) &&
                ppn_json_put(json, "updated_unix_ms", json_integer(record->updated_unix_ms)) &&
                ppn_json_put(json, "state", json_string(task_state_name(record->state))) &&
                ppn_json_put(json, "step", json_string(record->step)) &&
                ppn_json_put(json, "text", json_string(record->text)) &&
                ppn_json_put(json, "notes", json_copy(record->notes));
    if (made && json_array_size(record->notes_advice) > 0)
        made = ppn_json_put(json, "notes_advice", json_copy(record->notes_advice));
    if (made && !ppn_request_id_equal(&record->vm, &none))
        made = ppn_json_put(json, "vm_id", ppn_json_uuid(&record->vm));
    if (made && record->failure.code != PPN_OK)
        made = ppn_json_put(json, "error", ppn_failure_json(&record->failure));
    if (made)
        return json;
    json_decref(json);
    return NULL;
}

char *task_record_encode(const struct task_record *record)
{
    json_auto_t *json = task_record_json(record);
    bool made = ppn_json_put(json, "version", json_integer(TASK_RECORD_VERSION)) &&
                ppn_json_put(json, "kind_version", json_integer(record->kind_version)) &&
                ppn_json_put(json, "sequence", json_integer(record->sequence)) &&
                ppn_json_put(json, "no_return", json_boolean(record->no_return)) &&
                (record->data == NULL || ppn_json_put(json, "data", json_incref(record->data)));
    return made ? json_dumps(json, JSON_COMPACT) : NULL;
}

static bool read_text(const json_t *json, const char *key, char *text, size_t capacity)
{
    const char *value = json_string_value(json_object_get(json, key));
    return value != NULL && ppn_text_copy(text, capacity, value);
}

static bool read_number(const json_t *json, const char *key, int64_t min, int64_t max,
                        int64_t *number)
{
    const json_t *value = json_object_get(json, key);
    *number = json_integer_value(value);
    return json_is_integer(value) && *number >= min && *number <= max;
}

static bool read_id(const json_t *json, const char *key, struct ppn_request_id *id)
{
    char text[PPN_UUID_TEXT];
    return read_text(json, key, text, sizeof(text)) && ppn_request_id_parse(text, id) == PPN_OK;
}

static bool read_state(const json_t *json, enum task_state *state)
{
    const char *name = json_string_value(json_object_get(json, "state"));
    for (size_t i = 0; name != NULL && i < sizeof(state_names) / sizeof(*state_names); i++) {
        *state = (enum task_state)i;
        if (strcmp(name, state_names[i]) == 0)
            return true;
    }
    return false;
}

/* A code that only a newer program knows is read as IO. */
static bool read_failure(const json_t *error, struct ppn_failure *failure)
{
    const char *code = json_string_value(json_object_get(error, "code"));
    if (error == NULL)
        return true;
    failure->code = PPN_ERROR_IO;
    for (int i = PPN_OK + 1; code != NULL && i < PPN_ERROR_COUNT; i++) {
        if (strcmp(code, ppn_error_name((enum ppn_error)i)) == 0)
            failure->code = (enum ppn_error)i;
    }
    failure->advice = ppn_advice_read(error);
    return read_text(error, "message", failure->text, sizeof(failure->text));
}

static bool are_notes(const json_t *notes)
{
    for (size_t i = 0; i < json_array_size(notes); i++) {
        if (!json_is_string(json_array_get(notes, i)))
            return false;
    }
    return json_is_array(notes) && json_array_size(notes) <= TASK_NOTES_MAX;
}

static bool read_fields(const json_t *json, struct task_record *record)
{
    char asker[PPN_HEX_MAX];
    int64_t kind_version = 0;
    bool read =
        read_id(json, "id", &record->id) &&
        (json_object_get(json, "vm_id") == NULL || read_id(json, "vm_id", &record->vm)) &&
        read_text(json, "kind", record->kind, sizeof(record->kind)) &&
        read_number(json, "kind_version", 0, UINT32_MAX, &kind_version) &&
        read_text(json, "subject", record->subject, sizeof(record->subject)) &&
        read_text(json, "asked_by_id", asker, sizeof(asker)) &&
        ppn_unhex(asker, record->asker.bytes, sizeof(record->asker.bytes)) == PPN_OK &&
        read_number(json, "created_unix_ms", INT64_MIN, INT64_MAX, &record->created_unix_ms) &&
        read_number(json, "updated_unix_ms", INT64_MIN, INT64_MAX, &record->updated_unix_ms) &&
        read_number(json, "sequence", 0, INT64_MAX / 2, &record->sequence) &&
        read_state(json, &record->state) &&
        read_text(json, "step", record->step, sizeof(record->step)) &&
        read_text(json, "text", record->text, sizeof(record->text)) &&
        json_is_boolean(json_object_get(json, "no_return")) &&
        read_failure(json_object_get(json, "error"), &record->failure) &&
        are_notes(json_object_get(json, "notes"));
    if (!read)
        return false;
    record->kind_version = (uint32_t)kind_version;
    record->no_return = ppn_json_flag(json, "no_return");
    record->notes = json_incref(json_object_get(json, "notes"));
    json_t *advice = json_object_get(json, "notes_advice");
    if (json_is_array(advice) && json_array_size(advice) <= json_array_size(record->notes))
        record->notes_advice = json_incref(advice);
    record->data = json_incref(json_object_get(json, "data"));
    return true;
}

enum ppn_error task_record_decode(struct ppn_slice bytes, struct task_record *record)
{
    json_auto_t *json = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    json_int_t version = json_integer_value(json_object_get(json, "version"));
    enum ppn_error error = PPN_OK;
    *record = (struct task_record){.notes = NULL};
    if (version > TASK_RECORD_VERSION)
        error = PPN_ERROR_VERSION;
    else if (version < 1 || !read_fields(json, record))
        error = PPN_ERROR_CORRUPT;
    return error;
}

void task_record_free(struct task_record *record)
{
    json_decref(record->notes);
    json_decref(record->notes_advice);
    json_decref(record->data);
    record->notes = record->notes_advice = record->data = NULL;
}
