// SPDX-License-Identifier: ISC
#include "web/web_arguments.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "input/text.h"

enum { WORDS_MAX = 2, FIELDS_MAX = 9, ID_DIGITS = 64 };

enum kind {
    TEXT,     /* of one line */
    NAME,     /* of an image, a device or a machine; or its id */
    URL,      /* only http(s): anything else would name a local file */
    SFTP,     /* likewise */
    FIRMWARE, /* becomes --uefi or --bios */
    RIGHT,
    SECRET,   /* any local user can read arguments, so it goes into a file */
    DOCUMENT, /* like a secret, but of many lines */
    INPUT,    /* a second document, on standard input */
    RECIPE,
    SETTINGS, /* an object, which becomes one option NAME=VALUE for each of its texts */
    FLAG
};

struct field {
    const char *name;
    enum kind kind;
    const char *option; /* NULL: an argument, which must be given */
    bool required;
};

// clang-format off
#define APP_FIELDS                                                                                 \
    {"name", NAME, "--name", true}, {"domain", TEXT, "--domain", false},                           \
    {"node", NAME, "--node", false}, {"memory", TEXT, "--memory", false},                          \
    {"disk", TEXT, "--disk", false}, {"emulation", FLAG, "--allow-emulation", false},               \
    {"dry_run", FLAG, "--dry-run", false}
// clang-format on

static const struct command {
    const char *name;
    const char *verb;
    const char *words[WORDS_MAX]; /* arguments before those of the fields */
    struct field fields[FIELDS_MAX];
} commands[] = {
    {"catalog", "image", {"pull"}, {{0}}},
    {"doctor", "doctor", {0}, {{0}}},
    {"image-pull", "image", {"pull"}, {{"name", NAME, NULL, true}}},
    {"image-download",
     "image",
     {"add"},
     {{"url", URL, NULL, true},
      {"name", NAME, "--name", false},
      {"sha256", TEXT, "--sha256", false},
      {"firmware", FIRMWARE, "--", false}}},
    {"upload",
     "image",
     {"add", WEB_UPLOAD_PATH},
     {{"name", NAME, "--name", true},
      {"sha256", TEXT, "--sha256", false},
      {"firmware", FIRMWARE, "--", false}}},
    {"recipes", "up", {0}, {{"list", FLAG, "--list", true}}},
    {"up",
     "up",
     {0},
     {{"recipe", RECIPE, NULL, true}, {"settings", SETTINGS, "--set", false}, APP_FIELDS}},
    {"up-compose",
     "up",
     {0},
     {{"compose", DOCUMENT, NULL, true}, {"env", INPUT, "--env-file", false}, APP_FIELDS}},
    {"device-add",
     "device",
     {"add"},
     {{"name", NAME, NULL, true},
      {"via", NAME, "--via", false},
      {"endpoint", TEXT, "--endpoint", false},
      {"right", RIGHT, "--may", false},
      {"person", NAME, "--for", false}}},
    {"device-right", "device", {"may"}, {{"name", NAME, NULL, true}, {"right", RIGHT, NULL, true}}},
    {"device-remove", "device", {"rm"}, {{"name", NAME, NULL, true}}},
    {"person-remove", "person", {"rm"}, {{"id", NAME, NULL, true}}},
    {"revoke",
     "revoke",
     {0},
     {{"node", NAME, NULL, true},
      {"vms", TEXT, "--vms", false},
      {"ports", TEXT, "--ports", false},
      {"reason", TEXT, "--reason", false},
      {"yes", FLAG, "--yes", false}}},
    {"invites", "invites", {0}, {{0}}},
    {"invite-close", "revoke", {0}, {{"id", NAME, "--invite", true}}},
    {"admins", "admins", {0}, {{0}}},
    {"admin-remove", "admin", {"remove"}, {{"key", NAME, NULL, true}}},
    {"sftp-open",
     "backups",
     {0},
     {{"place", SFTP, "--from", true},
      {"password", SECRET, "--password-file", true},
      {"yes", FLAG, "--yes", false}}},
    {"backup-sftp",
     "backup",
     {0},
     {{"place", SFTP, "--to", false},
      {"second", SFTP, "--also", false},
      {"every", TEXT, "--every", false},
      {"yes", FLAG, "--yes", false}}},
};

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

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

/* What the value should have been, or NULL if it is right. */
static const char *fault(enum kind kind, const json_t *value)
{
    const char *text = is_line(value) ? json_string_value(value) : "";
    switch (kind) {
    case TEXT:
    case SECRET:
        return text[0] != '\0' ? NULL : "one line of text";
    case NAME:
        return ppn_image_name_valid(text) || is_id(text) ? NULL : "1 to 63 of a-z, 0-9 and '-'";
    case URL:
        return begins(text, "https://") || begins(text, "http://")
                   ? NULL
                   : "a URL with https:// or http://";
    case SFTP:
        return begins(text, "sftp:") ? NULL : "like sftp:USER@HOST:PATH";
    case FIRMWARE:
        return strcmp(text, "uefi") == 0 || strcmp(text, "bios") == 0 ? NULL : "uefi or bios";
    case RIGHT:
        return strcmp(text, "look") == 0 || strcmp(text, "operate") == 0 ||
                       strcmp(text, "owner") == 0 || strcmp(text, "none") == 0 ||
                       strcmp(text, "nothing") == 0
                   ? NULL
                   : "nothing, look, operate or owner";
    case DOCUMENT:
    case INPUT:
        return json_string_length(value) > 0 ? NULL : "a text";
    case RECIPE:
        return ppn_name_valid(text) ? NULL : "the name of a recipe";
    case SETTINGS:
        return are_settings(value) ? NULL : "an object with one line of text for each setting";
    case FLAG:
        return json_is_true(value) ? NULL : "true or false";
    }
    PPN_UNREACHABLE();
}

static bool is_given(const json_t *value)
{
    return value != NULL && !json_is_null(value) && !json_is_false(value) &&
           !(json_is_string(value) && json_string_length(value) == 0);
}

static enum ppn_error check(const struct command *command, json_t *fields,
                            struct ppn_failure *failure)
{
    size_t known = 0;
    if (!json_is_object(fields))
        return ppn_fail(failure, PPN_ERROR_INVALID, "The body must be a JSON object.");
    for (size_t i = 0; i < FIELDS_MAX && command->fields[i].name != NULL; i++) {
        const struct field *field = &command->fields[i];
        const json_t *value = json_object_get(fields, field->name);
        const char *wanted = fault(field->kind, value);
        known += value != NULL;
        if (wanted != NULL && (field->required || is_given(value)))
            return ppn_fail(failure, PPN_ERROR_INVALID, "\"%s\" must be %s.", field->name, wanted);
    }
    if (known < json_object_size(fields))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "The request has a field that %s does not take. Load the page again.",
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

static void add_fields(struct web_arguments *arguments, const struct command *command,
                       const json_t *fields, bool options)
{
    for (size_t i = 0; i < FIELDS_MAX && command->fields[i].name != NULL; i++) {
        const struct field *field = &command->fields[i];
        const json_t *value = json_object_get(fields, field->name);
        if (!is_given(value) || options != (field->option != NULL))
            continue;
        if (field->kind == SETTINGS) {
            add_settings(arguments, field->option, value);
            continue;
        }
        const char *text = field->kind == FLAG ? "" : json_string_value(value);
        if (field->kind == RIGHT && strcmp(text, "none") == 0)
            text = "nothing";
        if (field->kind == INPUT) {
            arguments->input = text;
            text = "-";
        }
        if (field->kind == SECRET || field->kind == DOCUMENT) {
            arguments->secret = text;
            text = WEB_UPLOAD_PATH;
        }
        bool joined = options && field->kind != FLAG && field->kind != FIRMWARE;
        add(arguments, options ? field->option : "", joined ? "=" : "", text);
    }
}

enum ppn_error web_arguments_make(const char *name, json_t *fields, struct web_arguments *arguments,
                                  struct ppn_failure *failure)
{
    const struct command *command = NULL;
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        command = strcmp(commands[i].name, name) == 0 ? &commands[i] : command;
    if (command == NULL)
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
    for (size_t i = 0; i < WORDS_MAX && command->words[i] != NULL; i++)
        add(arguments, command->words[i], "", "");
    add_fields(arguments, command, fields, false);
    return PPN_OK;
}
