// SPDX-License-Identifier: ISC
#include "api/api_fields.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/name.h"
#include "vm/json/vm_json.h"

enum { JSON_DEPTH_MAX = 8, JSON_VALUES_MAX = 4096 };

/* Counts the values before parsing, because jansson allocates about 100 bytes for a value of two
 * bytes. The count is an upper bound for all valid JSON. */
static enum ppn_error bounded(struct ppn_slice body, struct ppn_failure *failure)
{
    size_t depth = 0, values = 0;
    bool in_string = false;
    for (size_t i = 0; i < body.size; i++) {
        uint8_t c = body.data[i];
        if (in_string) {
            i += c == '\\';
            in_string = c != '"';
        } else if (c == '"') {
            in_string = true;
        } else if (c == '[' || c == '{') {
            depth++;
            values++;
        } else if (c == ']' || c == '}') {
            depth -= depth > 0;
        } else if (c == ',') {
            values++;
        }
        if (depth > JSON_DEPTH_MAX || values > JSON_VALUES_MAX)
            return ppn_fail(
                failure, PPN_ERROR_TOO_BIG,
                "the JSON body is nested more than %d levels deep, or has more than %d values",
                JSON_DEPTH_MAX, JSON_VALUES_MAX);
    }
    return PPN_OK;
}

static enum ppn_error parse(struct ppn_slice body, json_t **object, struct ppn_failure *failure)
{
    json_error_t why;
    if (body.size == 0) {
        *object = json_object();
        return *object != NULL ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    enum ppn_error error = bounded(body, failure);
    if (error != PPN_OK)
        return error;
    *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, &why);
    if (*object == NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the body is not valid JSON: line %d: %s",
                        why.line, why.text);
    if (!json_is_object(*object))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the body must be a JSON object");
    return PPN_OK;
}

struct api_fields api_fields_open(struct ppn_slice body, struct ppn_failure *failure)
{
    struct api_fields fields = {NULL, PPN_OK, failure};
    fields.error = parse(body, &fields.object, failure);
    return fields;
}

enum ppn_error api_fields_close(struct api_fields *fields)
{
    const char *key;
    json_t *value;
    if (fields->error == PPN_OK) {
        json_object_foreach(fields->object, key, value)
        {
            api_fields_fail(fields, "field \"%.40s\" is not known here", key);
            break;
        }
    }
    json_decref(fields->object);
    fields->object = NULL;
    return fields->error;
}

void api_fields_fail(struct api_fields *fields, const char *format, ...)
{
    char text[PPN_FAILURE_TEXT_MAX];
    va_list arguments;
    if (fields->error != PPN_OK)
        return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    for (char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            *c = '?';
    }
    fields->error = ppn_fail(fields->failure, PPN_ERROR_INVALID, "%s", text);
}

bool api_fields_has(const struct api_fields *fields, const char *key)
{
    return fields->error == PPN_OK && json_object_get(fields->object, key) != NULL;
}

json_t *api_field_take(struct api_fields *fields, const char *key)
{
    if (fields->error != PPN_OK)
        return NULL;
    json_t *value = json_object_get(fields->object, key);
    if (value == NULL)
        return NULL;
    json_incref(value);
    (void)json_object_del(fields->object, key);
    return value;
}

void api_fields_read(struct api_fields *fields, const struct api_field *table, void *owner)
{
    for (const struct api_field *row = table; row != NULL && row->value.key != NULL; row++) {
        struct ppn_failure cause;
        json_auto_t *json = api_field_take(fields, row->value.key);
        if (json == NULL && row->required)
            api_fields_fail(fields, "field \"%s\" is missing", row->value.key);
        if (json == NULL && row->fallback != 0)
            ppn_field_set_number(&row->value, owner, row->fallback);
        if (json != NULL && vm_json_read_value(&row->value, json, owner, &cause) != PPN_OK)
            api_fields_fail(fields, "%s", cause.text);
    }
}

void api_field_bool(struct api_fields *fields, const char *key, bool *value)
{
    const struct api_field table[] = {
        {.value = {.key = key, .type = PPN_FIELD_BOOL, .size = sizeof(*value)}}, API_FIELDS_END};
    api_fields_read(fields, table, value);
}

void api_field_id(struct api_fields *fields, struct ppn_request_id *id)
{
    static const struct ppn_request_id zero;
    json_auto_t *json = api_field_take(fields, "id");
    if (json == NULL)
        api_fields_fail(fields, "field \"id\" is missing: choose a UUID (version 7) for this "
                                "request, so that sending it again is safe");
    else if (!json_is_string(json) || ppn_request_id_parse(json_string_value(json), id) != PPN_OK ||
             ppn_request_id_equal(id, &zero))
        api_fields_fail(fields, "field \"id\" must be a UUID");
}

/* What a body would have for this parameter. A malformed number or bool stays a text. */
static json_t *parameter_json(enum ppn_field_type type, const char *text)
{
    bool yes = text[0] == '\0' || strcmp(text, "1") == 0 || strcmp(text, "true") == 0;
    if (type == PPN_FIELD_BOOL && (yes || strcmp(text, "0") == 0 || strcmp(text, "false") == 0))
        return json_boolean(yes);
    if (type == PPN_FIELD_NUMBER && text[0] != '\0' && text[strspn(text, "0123456789")] == '\0')
        return json_integer(strtoll(text, NULL, 10));
    return json_string(text);
}

enum ppn_error api_parameters_read(const struct api_request *request, const struct api_field *table,
                                   void *owner, struct ppn_failure *failure)
{
    for (const struct api_field *row = table; row != NULL && row->value.key != NULL; row++) {
        const struct ppn_field *field = &row->value;
        const char *text = api_request_parameter(request, field->key);
        json_auto_t *json = text != NULL ? parameter_json(field->type, text) : NULL;
        if (row->fallback != 0)
            ppn_field_set_number(field, owner, row->fallback);
        if (text == NULL ? !row->required : vm_json_read_value(field, json, owner, NULL) == PPN_OK)
            continue;
        if (field->type == PPN_FIELD_NUMBER)
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "parameter \"%s\" must be a number from %" PRIu64 " to %" PRIu64,
                            field->key, field->min, field->max);
        return ppn_fail(failure, PPN_ERROR_INVALID, "parameter \"%s\" must be %s", field->key,
                        field->type == PPN_FIELD_BOOL ? "true or false" : field->rule);
    }
    return PPN_OK;
}
