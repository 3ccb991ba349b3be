// SPDX-License-Identifier: ISC
#pragma once

/* Small files of /proc and /sys below a root directory; shared by this folder's readers only. */

#include <stdbool.h>
#include <stdint.h>

enum { HOST_TEXT_MAX = 16384, HOST_ENTRIES_MAX = 64 };

/* The file's text, its last newline removed; false when it cannot be read whole. */
bool host_read(const char *root, const char *path, char text[static HOST_TEXT_MAX]);

/* The first bytes of a file that may be longer. */
bool host_read_start(const char *root, const char *path, char text[static HOST_TEXT_MAX]);

/* Parses a decimal number after leading blanks, and ignores the rest of the text. */
bool host_number(const char *text, uint64_t *value);

bool host_read_number(const char *root, const char *path, uint64_t *value);

/* The names in a directory, at most HOST_ENTRIES_MAX, shorter than 64 bytes. */
struct host_names {
    uint32_t count;
    char names[HOST_ENTRIES_MAX][64];
};
void host_list(const char *root, const char *path, struct host_names *names);

/* Whether the line that begins at `flags` has this word. */
bool host_has_flag(const char *flags, const char *flag);

/* Calls `visit` with the whole path of each match of a glob(7) pattern, in the order of names. */
void host_each(const char *root, const char *pattern, void (*visit)(void *context, const char *path),
               void *context);

/* These read the attribute `name` in such a path. The name of host_has may be a pattern. */
bool host_has(const char *folder, const char *name);
bool host_is(const char *folder, const char *name, const char *text);
uint64_t host_count(const char *folder, const char *name); /* 0 if it has no number */
bool host_attribute(const char *folder, const char *name, char text[static HOST_TEXT_MAX]);
