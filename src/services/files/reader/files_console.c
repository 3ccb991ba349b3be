// SPDX-License-Identifier: ISC
#include "services/files/reader/files_console.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "lib/model/note.h"

#define REINSTALL  "Reinstall libguestfs there, or restore the whole VM"
#define CHECK_QEMU "Check QEMU and the free memory there, and try again"
#define LIBRARY    "Reinstall that library's package, and try again"

/* A later row is more useful, because the failures of earlier rows can be its consequences. Of the
 * lines that match the same row, the first one counts. */
static const struct {
    const char *pattern, *next;
} causes[] = {
    {NULL, REINSTALL}, /* no line has matched */
    {"*Kernel panic*", "Install another kernel there, or restore the whole VM"},
    {"supermin: *", "Check for a kernel in /boot, and 400 MiB in /var/tmp"},
    {"qemu*: *", CHECK_QEMU},
    {"kvm: *", CHECK_QEMU},
    {"*error while loading shared libraries*", LIBRARY},
    {"guestfsd: *", REINSTALL},
    {"guestfsd: error while loading*", LIBRARY},
};

static void end_line(struct files_console *console)
{
    console->line[console->size] = '\0';
    console->size = 0;
    if (strstr(console->line, "warning: ") != NULL || strstr(console->line, " waiting ") != NULL)
        return;

    for (size_t rank = console->rank + 1; rank < sizeof(causes) / sizeof(causes[0]); rank++) {
        if (fnmatch(causes[rank].pattern, console->line, 0) != 0)
            continue;
        console->rank = rank;
        ppn_note_copy(console->cause, sizeof(console->cause), console->line);
    }
}

void files_console_add(struct files_console *console, const char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] == '\n' || bytes[i] == '\r')
            end_line(console);
        else if (console->size < sizeof(console->line) - 1)
            console->line[console->size++] = bytes[i];
    }
}

void files_console_explain(struct files_console *console, const char *error, char *text,
                           size_t capacity)
{
    end_line(console);
    const char *cause = console->rank > 0 ? console->cause : error;
    size_t size = strcspn(cause, "\n");
    if (size >= FILES_CAUSE_MAX)
        size = FILES_CAUSE_MAX - 1;
    if (size > 0 && cause[size - 1] == '.')
        size--;

    (void)snprintf(text, capacity, "%.*s. %s", (int)size, cause, causes[console->rank].next);
}
