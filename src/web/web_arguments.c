// SPDX-License-Identifier: ISC
#include "web/web_arguments.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/base/text.h"
#include "lib/input/text.h"

enum { ID_DIGITS = 64 };

static bool is_line(const json_t *value)
{
    const char *text = json_string_value(value);
    for (size_t i = 0; i < json_string_length(value); i++) {
        if ((unsigned char)text[i] < ' ' || text[i] == 0x7f)
            return false;
    }
    return text != NULL && json_string_length(value) <= WEB_FIELD_MAX;
}

static bool is_id(const char *text)
{
    return strlen(text) == ID_DIGITS && strspn(text, "0123456789abcdef") == ID_DIGITS;
}

static bool are_settings(const json_t *settings)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)settings, name, value)
    {
        if (!is_line(value) || name[strspn(name, INPUT_LETTERS INPUT_DIGITS "_")] != '\0' ||
            strlen(name) + json_string_length(value) >= WEB_FIELD_MAX)
            return false;
    }
    return json_is_object(settings) && json_object_size(settings) <= WEB_SETTINGS_MAX;
}

/* Returns a description of what the value should be, or NULL if it is valid. */
static const char *fault(enum web_kind kind, const json_t *value)
{
    const char *text = is_line(value) ? json_string_value(value) : "";
    switch (kind) {
    case WEB_TEXT:
    case WEB_SECRET:
        return text[0] != '\0' ? NULL : "one line of text";
    case WEB_NAME:
        return ppn_image_name_valid(text) || is_id(text) ? NULL : "1 to 63 of a-z, 0-9 and '-'";
    case WEB_URL:
        return ppn_begins(text, "https://") || ppn_begins(text, "http://")
                   ? NULL
                   : "a URL with https:// or http://";
    case WEB_SFTP:
        return ppn_begins(text, "sftp:") ? NULL : "like sftp:USER@HOST:PATH";
    case WEB_FIRMWARE:
        return strcmp(text, "uefi") == 0 || strcmp(text, "bios") == 0 ? NULL : "uefi or bios";
    case WEB_RIGHT:
        return strcmp(text, "look") == 0 || strcmp(text, "operate") == 0 ||
                       strcmp(text, "owner") == 0 || strcmp(text, "none") == 0 ||
                       strcmp(text, "nothing") == 0
                   ? NULL
                   : "nothing, look, operate or owner";
    case WEB_DOCUMENT:
    case WEB_INPUT:
        return json_string_length(value) > 0 ? NULL : "a text";
    case WEB_RECIPE:
        return ppn_name_valid(text) ? NULL : "the name of a recipe";
    case WEB_SETTINGS:
        return are_settings(value) ? NULL : "an object with one line of text for each setting";
    case WEB_FLAG:
        return json_is_true(value) ? NULL : "true or false";
    }
    PPN_UNREACHABLE();
}

static bool is_given(const json_t *value)
{
    return value != NULL && !json_is_null(value) && !json_is_false(value) &&
           !(json_is_string(value) && json_string_length(value) == 0);
}

static enum ppn_error check(const struct web_command *command, json_t *fields,
                            struct ppn_failure *failure)
{
    size_t known = 0;
    if (!json_is_object(fields))
        return ppn_fail(failure, PPN_ERROR_INVALID, "The body must be a JSON object.");
    for (size_t i = 0; i < WEB_FIELDS_MAX && command->fields[i].name != NULL; i++) {
        const struct web_field *field = &command->fields[i];
        const json_t *value = json_object_get(fields, field->name);
        const char *wanted = fault(field->kind, value);
        known += value != NULL;
        if (wanted != NULL && (field->required || is_given(value)))
            return ppn_fail(failure, PPN_ERROR_INVALID, "\"%s\" must be %s.", field->name, wanted);
    }
    if (known < json_object_size(fields))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "The request has a field that %s does not accept. Reload this tab.",
                        command->name);
    return PPN_OK;
}

static void add(struct web_arguments *arguments, const char *first, const char *between,
                const char *second)
{
    PPN_ASSERT(arguments->count < WEB_ARGUMENTS_MAX);
    char *text = arguments->texts[arguments->count];
    (void)snprintf(text, sizeof(arguments->texts[0]), "%s%s%s", first, between, second);
    arguments->list[arguments->count++] = text;
    arguments->list[arguments->count] = NULL;
}

static void add_settings(struct web_arguments *arguments, const char *option,
                         const json_t *settings)
{
    char pair[WEB_FIELD_MAX + 1];
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)settings, name, value)
    {
        (void)snprintf(pair, sizeof(pair), "%s=%s", name, json_string_value(value));
        add(arguments, option, "=", pair);
    }
}

static void add_fields(struct web_arguments *arguments, const struct web_command *command,
                       const json_t *fields, bool options)
{
    for (size_t i = 0; i < WEB_FIELDS_MAX && command->fields[i].name != NULL; i++) {
        const struct web_field *field = &command->fields[i];
        const json_t *value = json_object_get(fields, field->name);
        if (!is_given(value) || options != (field->option != NULL))
            continue;
        if (field->kind == WEB_SETTINGS) {
            add_settings(arguments, field->option, value);
            continue;
        }
        const char *text = field->kind == WEB_FLAG ? "" : json_string_value(value);
        if (field->kind == WEB_RIGHT && strcmp(text, "none") == 0)
            text = "nothing";
        if (field->kind == WEB_INPUT) {
            arguments->input = text;
            text = "-";
        }
        if (field->kind == WEB_SECRET || field->kind == WEB_DOCUMENT) {
            arguments->secret = text;
            text = WEB_UPLOAD_PATH;
        }
        bool joined = options && field->kind != WEB_FLAG && field->kind != WEB_FIRMWARE;
        add(arguments, options ? field->option : "", joined ? "=" : "", text);
    }
}

enum ppn_error web_arguments_make(const char *name, json_t *fields, struct web_arguments *arguments,
                                  struct ppn_failure *failure)
{
    const struct web_command *command = web_command_find(name, strlen(name));
    if (command == NULL || command->verb == NULL)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "There is no such command.");
    enum ppn_error error = check(command, fields, failure);
    if (error != PPN_OK)
        return error;
    arguments->count = 0;
    arguments->secret = arguments->input = NULL;
    add(arguments, "ppn", "", "");
    add(arguments, command->verb, "", "");
    add(arguments, "--json", "", "");
    add_fields(arguments, command, fields, true);
    add(arguments, "--", "", "");
    for (size_t i = 0; i < WEB_WORDS_MAX && command->words[i] != NULL; i++)
        add(arguments, command->words[i], "", "");
    add_fields(arguments, command, fields, false);
    return PPN_OK;
}
