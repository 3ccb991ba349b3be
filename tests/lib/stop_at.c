// SPDX-License-Identifier: ISC
/* Loaded before libc. Stops the daemon with SIGSTOP right after it has logged a line that contains
 * the text in its node's file "stop-at", and renames that file to "stopped-at". */
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_SIZE = 8192 };

static void stop_if_asked(const char *line)
{
    const char *lab = getenv("PPN_LAB_DIR"), *node = getenv("PPN_LAB_NODE");
    char asked[PATH_MAX], stopped[PATH_MAX], text[256] = "";
    if (lab == NULL || node == NULL)
        return;
    (void)snprintf(asked, sizeof(asked), "%s/nodes/%s/stop-at", lab, node);
    (void)snprintf(stopped, sizeof(stopped), "%s/nodes/%s/stopped-at", lab, node);
    FILE *file = fopen(asked, "re");
    if (file == NULL)
        return;
    size_t size = fread(text, 1, sizeof(text) - 1, file);
    (void)fclose(file);
    if (size > 0 && strstr(line, text) != NULL && rename(asked, stopped) == 0)
        (void)raise(SIGSTOP);
}

static int print(FILE *stream, const char *format, va_list arguments)
{
    char line[LINE_SIZE];
    if (stream != stderr || strncmp(format, "level=", strlen("level=")) != 0)
        return vfprintf(stream, format, arguments);
    int size = vsnprintf(line, sizeof(line), format, arguments);
    (void)fputs(line, stream);
    stop_if_asked(line);
    return size;
}

/* The daemon calls one or the other, depending on _FORTIFY_SOURCE. */
int plain_print(FILE *stream, const char *format, ...) __asm__("fprintf");
int checked_print(FILE *stream, int flag, const char *format, ...) __asm__("__fprintf_chk");

int plain_print(FILE *stream, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int size = print(stream, format, arguments);
    va_end(arguments);
    return size;
}

int checked_print(FILE *stream, int flag, const char *format, ...)
{
    va_list arguments;
    (void)flag;
    va_start(arguments, format);
    int size = print(stream, format, arguments);
    va_end(arguments);
    return size;
}
