// SPDX-License-Identifier: ISC
#include "lib/host/host_read.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/host/facts.h"
#include "lib/os/os_file.h"

enum { FULL_PATH_MAX = 2048 };

static bool full_path(const char *root, const char *path, char full[static FULL_PATH_MAX])
{
    int size = snprintf(full, FULL_PATH_MAX, "%s%s", root, path);
    return size > 0 && size < FULL_PATH_MAX;
}

bool host_read(const char *root, const char *path, char text[static HOST_TEXT_MAX])
{
    char full[FULL_PATH_MAX];
    return full_path(root, path, full) && os_file_read_text(full, text, HOST_TEXT_MAX) == PPN_OK;
}

bool host_read_start(const char *root, const char *path, char text[static HOST_TEXT_MAX])
{
    char full[FULL_PATH_MAX];
    if (!full_path(root, path, full))
        return false;
    FILE *file = fopen(full, "re");
    if (file == NULL)
        return false;
    size_t size = fread(text, 1, HOST_TEXT_MAX - 1, file);
    text[size] = '\0';
    fclose(file);
    return size > 0;
}

bool host_number(const char *text, uint64_t *value)
{
    *value = 0;
    while (*text == ' ' || *text == '\t')
        text++;
    if (*text < '0' || *text > '9')
        return false;
    for (; *text >= '0' && *text <= '9'; text++) {
        if (__builtin_mul_overflow(*value, 10u, value) ||
            __builtin_add_overflow(*value, (uint64_t)(*text - '0'), value))
            return false;
    }
    return true;
}

bool host_read_number(const char *root, const char *path, uint64_t *value)
{
    char text[HOST_TEXT_MAX];
    return host_read(root, path, text) && host_number(text, value);
}

static bool take_name(void *context, const char *name)
{
    struct host_names *names = context;
    if (names->count == HOST_ENTRIES_MAX)
        return false;
    if (ppn_text_copy(names->names[names->count], sizeof(names->names[0]), name))
        names->count++;
    return true;
}

void host_list(const char *root, const char *path, struct host_names *names)
{
    char full[FULL_PATH_MAX];
    names->count = 0;
    if (!full_path(root, path, full) || os_directory_each(full, take_name, names, NULL) != PPN_OK)
        return;
}

bool host_has_flag(const char *flags, const char *flag)
{
    while (*flags != '\0' && *flags != '\n') {
        size_t length = strcspn(flags, " \n");
        if (length == strlen(flag) && strncmp(flags, flag, length) == 0)
            return true;
        flags += length + strspn(flags + length, " ");
    }
    return false;
}

void host_each(const char *root, const char *pattern, void (*visit)(void *context, const char *path),
               void *context)
{
    char full[FULL_PATH_MAX];
    glob_t found = {0};
    if (full_path(root, pattern, full) && glob(full, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++)
            visit(context, found.gl_pathv[i]);
    }
    globfree(&found);
}

static void note_match(void *found, const char *path)
{
    (void)path;
    *(bool *)found = true;
}

bool host_has(const char *folder, const char *name)
{
    char pattern[HOST_PATH_MAX];
    bool found = false;
    (void)snprintf(pattern, sizeof(pattern), "/%s", name);
    host_each(folder, pattern, note_match, &found);
    return found;
}

bool host_attribute(const char *folder, const char *name, char text[static HOST_TEXT_MAX])
{
    char path[HOST_PATH_MAX];
    (void)snprintf(path, sizeof(path), "/%s", name);
    return host_read(folder, path, text);
}

bool host_is(const char *folder, const char *name, const char *text)
{
    char found[HOST_TEXT_MAX];
    return host_attribute(folder, name, found) && strcmp(found, text) == 0;
}

uint64_t host_count(const char *folder, const char *name)
{
    char text[HOST_TEXT_MAX];
    uint64_t value = 0;
    return host_attribute(folder, name, text) && host_number(text, &value) ? value : 0;
}
