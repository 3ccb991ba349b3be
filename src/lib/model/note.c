// SPDX-License-Identifier: ISC
#include "lib/model/note.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/error.h"

#define ELLIPSIS "..."

enum { SIZE_MIN = 16 };

/* Copies `text`, up to the length of a failure's text, and shortens each absolute path to its last
 * part. */
static void drop_folders(const char *text, char out[static PPN_FAILURE_TEXT_MAX])
{
    size_t used = 0;

    for (const char *at = text; *at != '\0' && used + 1 < PPN_FAILURE_TEXT_MAX; at++) {
        if (*at == '/' && (at == text || at[-1] == ' ')) {
            const char *end = at + strcspn(at, " ");
            for (const char *slash = at; slash + 1 < end; slash++)
                at = *slash == '/' ? slash + 1 : at;
        }
        out[used++] = *at;
    }
    out[used] = '\0';
}

void ppn_note_copy(char *note, size_t size, const char *text)
{
    char shorter[PPN_FAILURE_TEXT_MAX];
    PPN_ASSERT(size >= SIZE_MIN);
    if (strlen(text) >= size) {
        drop_folders(text, shorter);
        text = shorter;
    }

    size_t length = strlen(text), head = (size - sizeof(ELLIPSIS)) / 2;
    if (length < size)
        memcpy(note, text, length + 1);
    else
        (void)snprintf(note, size, "%.*s" ELLIPSIS "%s", (int)head, text,
                       text + length - (size - sizeof(ELLIPSIS) - head));

    for (char *at = note; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
}
