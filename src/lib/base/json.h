// SPDX-License-Identifier: ISC
#pragma once

/* Additions to jansson. As in jansson, the readers treat NULL or a value of the wrong type as
 * missing, and the constructors return NULL if memory runs out. */

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/id.h"

/* Returns "" if the field is missing. */
static inline const char *ppn_json_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL ? text : "";
}

/* Whether the field has this text. A missing field equals "". */
static inline bool ppn_json_is(const json_t *object, const char *key, const char *text)
{
    return strcmp(ppn_json_text(object, key), text) == 0;
}

static inline bool ppn_json_flag(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

/* Returns 0 if the field is missing or negative. */
static inline uint64_t ppn_json_count(const json_t *object, const char *key)
{
    json_int_t number = json_integer_value(json_object_get(object, key));
    return number > 0 ? (uint64_t)number : 0;
}

/* The first object of a list whose `key` is this text, or NULL. */
static inline json_t *ppn_json_item(const json_t *list, const char *key, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *value = json_string_value(json_object_get(json_array_get(list, i), key));
        if (value != NULL && strcmp(value, text) == 0)
            return json_array_get(list, i);
    }
    return NULL;
}

/* Whether a list has this text. */
static inline bool ppn_json_has(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *value = json_string_value(json_array_get(list, i));
        if (value != NULL && strcmp(value, text) == 0)
            return true;
    }
    return false;
}

/* Takes ownership of the value, even if it fails. */
static inline bool ppn_json_put(json_t *object, const char *key, json_t *value)
{
    return json_object_set_new(object, key, value) == 0;
}

static inline json_t *ppn_json_uuid(const struct ppn_request_id *id)
{
    char text[PPN_UUID_TEXT];
    ppn_request_id_text(id, text);
    return json_string(text);
}

static inline json_t *ppn_json_hex(const void *bytes, size_t size)
{
    char *text = malloc(2 * size + 1);
    if (text != NULL)
        ppn_hex(bytes, size, text);
    json_t *string = json_string(text);
    free(text);
    return string;
}
