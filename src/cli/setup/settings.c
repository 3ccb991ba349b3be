// SPDX-License-Identifier: ISC
#include "cli/setup/settings.h"

#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

enum { LINE_MAX_SIZE = SETUP_KEY_MAX + SETUP_VALUE_MAX + 8 };

static bool is(struct ppn_slice text, const char *word)
{
    return ppn_slice_equal(text, input_string(word));
}

static void put(struct ppn_writer *out, const char *text)
{
    ppn_write(out, input_string(text));
}

/* The line that reads back as this setting, with quotes only where it needs them. */
static bool format_line(const struct setup_setting *setting, char line[static LINE_MAX_SIZE])
{
    static const char *const quotes[] = {"", "\"", "'"};
    for (size_t i = 0; i < sizeof(quotes) / sizeof(quotes[0]); i++) {
        struct input_setting read;
        /* An unclosed quote would include a comment that follows the value. */
        if (i == 0 && strchr("\"'", setting->value[0]) != NULL)
            continue;
        if (i > 0 && strchr(setting->value, quotes[i][0]) != NULL)
            continue;
        (void)snprintf(line, LINE_MAX_SIZE, "%s = %s%s%s", setting->key, quotes[i], setting->value,
                       quotes[i]);
        if (input_setting(input_string(line), &read, NULL) == PPN_OK &&
            is(read.value, setting->value))
            return true;
    }
    return false;
}

static bool has_control(struct ppn_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < ' ' || text.data[i] == 0x7f)
            return true;
    }
    return false;
}

enum ppn_error setup_add(struct setup_settings *settings, struct ppn_slice key,
                         struct ppn_slice value, struct ppn_failure *failure)
{
    char line[LINE_MAX_SIZE];
    if (settings->count == SETUP_SETTINGS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "at most %d settings", SETUP_SETTINGS_MAX);
    struct setup_setting *setting = &settings->items[settings->count];
    if (key.size == 0 || has_control(key) || key.data[0] == '-' ||
        !input_only(key, "abcdefghijklmnopqrstuvwxyz-" INPUT_DIGITS) ||
        !input_copy(setting->key, sizeof(setting->key), key))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a setting is KEY=VALUE, where KEY is an option of ppn-node --help in "
                        "lower case, like state-dir");
    value = input_unquote(input_trim(value));
    if (value.size == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%s: the value is empty; to remove a setting, take its line out of %s",
                        setting->key, SETUP_CONFIG);
    if (has_control(value))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%s: the value has a line break or another control character; for several "
                        "values, repeat %s=",
                        setting->key, setting->key);
    if (!input_copy(setting->value, sizeof(setting->value), value))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "%s: a value has at most %d characters",
                        setting->key, SETUP_VALUE_MAX);
    if (!format_line(setting, line))
        return ppn_fail(failure, PPN_ERROR_INVALID, "%s: use only one kind of quotes in the value",
                        setting->key);
    settings->count++;
    return PPN_OK;
}

const char *setup_given(const struct setup_settings *settings, const char *key)
{
    for (uint32_t i = settings->count; i-- > 0;) {
        if (strcmp(settings->items[i].key, key) == 0)
            return settings->items[i].value;
    }
    return NULL;
}

static bool names_pool(struct ppn_slice key)
{
    return is(key, "found") || is(key, "seed") || is(key, "token");
}

bool setup_gives_pool(const struct setup_settings *settings)
{
    for (uint32_t i = 0; i < settings->count; i++) {
        if (names_pool(input_string(settings->items[i].key)))
            return true;
    }
    return false;
}

bool setup_file_has_pool(struct ppn_slice file)
{
    struct input_setting setting;
    while (file.size > 0) {
        if (input_setting(input_line(&file), &setting, NULL) == PPN_OK && names_pool(setting.key))
            return true;
    }
    return false;
}

bool setup_find(struct ppn_slice file, const char *key, struct input_setting *setting)
{
    struct input_setting read;
    bool found = false;
    while (file.size > 0) {
        if (input_setting(input_line(&file), &read, NULL) == PPN_OK && is(read.key, key)) {
            *setting = read;
            found = true;
        }
    }
    return found;
}

static bool replaces(const struct setup_setting *given, struct ppn_slice key)
{
    return is(key, given->key) || (names_pool(key) && names_pool(input_string(given->key)));
}

/* What follows the value, from the # or ; on. */
static struct ppn_slice comment_of(const struct input_setting *setting)
{
    size_t end = (size_t)(setting->value.data - setting->written.data) + setting->value.size;
    struct ppn_slice rest =
        input_after(setting->written, end < setting->written.size ? end : setting->written.size);
    while (rest.size > 0 && rest.data[0] != '#' && rest.data[0] != ';')
        rest = input_after(rest, 1);
    return rest;
}

static void write_setting(struct ppn_writer *out, const struct setup_setting *setting,
                          struct ppn_slice comment)
{
    char line[LINE_MAX_SIZE];
    (void)format_line(setting, line); /* setup_add has checked that this works */
    put(out, line);
    if (comment.size > 0) {
        put(out, "  ");
        ppn_write(out, comment);
    }
    put(out, "\n");
}

/* Writes the given settings that replace the line `old`. Returns false if there are none. */
static bool replace_line(const struct input_setting *old, const struct setup_settings *settings,
                         bool *written, struct ppn_writer *out)
{
    struct ppn_slice comment = comment_of(old);
    bool replaced = false;
    for (uint32_t i = 0; i < settings->count; i++) {
        if (!replaces(&settings->items[i], old->key))
            continue;
        replaced = true;
        if (written[i])
            continue;
        write_setting(out, &settings->items[i], comment);
        written[i] = true;
        comment.size = 0;
    }
    if (replaced && comment.size > 0) {
        ppn_write(out, comment);
        put(out, "\n");
    }
    return replaced;
}

void setup_merge(struct ppn_slice file, const struct setup_settings *settings,
                 struct ppn_writer *out)
{
    bool written[SETUP_SETTINGS_MAX] = {0};
    while (file.size > 0) {
        struct ppn_slice line = input_line(&file);
        struct input_setting old;
        if (input_setting(line, &old, NULL) == PPN_OK && replace_line(&old, settings, written, out))
            continue;
        ppn_write(out, line);
        put(out, "\n");
    }
    for (uint32_t i = 0; i < settings->count; i++) {
        if (!written[i])
            write_setting(out, &settings->items[i], ppn_slice("", 0));
    }
}

uint32_t setup_origin(struct ppn_slice file, struct ppn_slice merged, uint32_t number)
{
    struct ppn_slice line = ppn_slice("", 0);
    for (uint32_t i = 0; i < number && merged.size > 0; i++)
        line = input_line(&merged);
    for (uint32_t at = 1; file.size > 0; at++) {
        if (ppn_slice_equal(input_line(&file), line))
            return at;
    }
    return 0;
}

enum ppn_error setup_check_state_dir(const char *path, struct ppn_failure *failure)
{
    static const char *const hidden[] = {"/home/", "/root/", "/run/", "/tmp/",    "/var/tmp/",
                                         "/dev/",  "/proc/", "/sys/", "/var/run/"};
    char folder[SETUP_VALUE_MAX + 2];
    size_t size = strlen(path);
    (void)snprintf(folder, sizeof(folder), "%s%s", path,
                   size > 0 && path[size - 1] == '/' ? "" : "/");
    if (path[0] != '/' || size == 1 ||
        !input_only(input_string(path), INPUT_LETTERS INPUT_DIGITS "/._-"))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "state-dir: give an absolute path of letters, digits and . _ - only");
    if (strstr(folder, "//") != NULL || strstr(folder, "/./") != NULL ||
        strstr(folder, "/../") != NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "state-dir: write the path without \"//\", \".\" and \"..\"");
    for (size_t i = 0; i < sizeof(hidden) / sizeof(hidden[0]); i++) {
        if (strncmp(folder, hidden[i], strlen(hidden[i])) == 0)
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "state-dir: the service cannot keep anything in %.120s; choose a "
                            "folder such as /srv/ppn",
                            path);
    }
    return PPN_OK;
}

void setup_quote(struct ppn_writer *out, const char *text)
{
    if (text[0] != '\0' &&
        input_only(input_string(text), INPUT_LETTERS INPUT_DIGITS "@%+=:,./_-")) {
        put(out, text);
        return;
    }
    put(out, "'");
    for (; *text != '\0'; text++)
        ppn_write(out, *text == '\'' ? input_string("'\\''") : ppn_slice(text, 1));
    put(out, "'");
}

void setup_words(const struct setup_settings *settings, struct ppn_writer *out)
{
    for (uint32_t i = 0; i < settings->count; i++) {
        const struct setup_setting *setting = &settings->items[i];
        char word[LINE_MAX_SIZE];
        (void)snprintf(word, sizeof(word), "%s=%s", setting->key,
                       strcmp(setting->key, "token") == 0 ? "@-" : setting->value);
        put(out, " ");
        setup_quote(out, word);
    }
}
