// SPDX-License-Identifier: ISC
#include "lib/input/file_name.h"

#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

enum { ESCAPES = 0xef00, ESCAPE_BYTES = 3, CHARACTER_MAX = 4 };
/* with a number added, a name stays within Windows' limit of 255 */
enum { STEM_MAX = 220, EXTENSION_MAX = 20 };

size_t input_bidi_size(const char *at)
{
    const uint8_t *c = (const uint8_t *)at;
    if (c[0] == 0xe2 && c[1] == 0x80) /* U+200E, U+200F, and U+2028 to U+202E */
        return c[2] == 0x8e || c[2] == 0x8f || (c[2] >= 0xa8 && c[2] <= 0xae) ? 3 : 0;
    if (c[0] == 0xe2 && c[1] == 0x81) /* U+2066 to U+2069 */
        return c[2] >= 0xa6 && c[2] <= 0xa9 ? 3 : 0;
    return c[0] == 0xd8 && c[1] == 0x9c ? 2 : 0; /* U+061C */
}

/* Returns the byte that the character at `at` encodes, or 0. */
static uint8_t escaped_byte(const uint8_t *at)
{
    bool escape = at[0] == 0xee && (at[1] & 0xfc) == 0xbc && (at[2] & 0xc0) == 0x80;
    return escape ? (uint8_t)((at[1] & 3) << 6 | (at[2] & 0x3f)) : 0;
}

/* Returns the size of the character at `at` if it needs no escaping, or 0. */
static size_t plain_size(const uint8_t *at)
{
    if (at[0] < ' ' || at[0] == 0x7f || (at[0] == 0xc2 && at[1] < 0xa0) || escaped_byte(at) != 0 ||
        input_bidi_size((const char *)at) != 0)
        return 0;
    for (size_t size = 1; size <= CHARACTER_MAX && at[size - 1] != '\0'; size++) {
        if (input_utf8_size(ppn_slice(at, size)) == size)
            return size;
    }
    return 0;
}

bool input_file_name_escape(const char *name, char *text, size_t capacity)
{
    struct ppn_writer out = ppn_writer(text, capacity);
    for (const uint8_t *at = (const uint8_t *)name; *at != '\0';) {
        size_t size = plain_size(at);
        if (size == 0)
            input_write_character(&out, ESCAPES + (uint32_t)*at++);
        else
            ppn_write(&out, ppn_slice(at, size));
        at += size;
    }
    ppn_write_u8(&out, 0);
    return !out.overflow;
}

bool input_file_name_unescape(const char *text, char *name, size_t capacity)
{
    struct ppn_writer out = ppn_writer(name, capacity);
    for (const uint8_t *at = (const uint8_t *)text; *at != '\0';) {
        uint8_t byte = escaped_byte(at);
        ppn_write_u8(&out, byte != 0 ? byte : *at);
        at += byte != 0 ? ESCAPE_BYTES : 1;
    }
    ppn_write_u8(&out, 0);
    return !out.overflow;
}

/* Windows treats these names as devices, whatever their extension. */
static bool is_device(const char *name)
{
    struct ppn_slice stem = input_trim(ppn_slice(name, strcspn(name, ".")));
    if (input_begins(stem, "com") || input_begins(stem, "lpt"))
        return (stem.size == 4 || stem.size == 5) &&
               input_only(input_after(stem, 3), stem.size == 4 ? INPUT_DIGITS : "¹²³");
    return stem.size == 3 && (input_begins(stem, "con") || input_begins(stem, "prn") ||
                              input_begins(stem, "aux") || input_begins(stem, "nul"));
}

bool input_file_name_for_windows(const char *name, unsigned number, char *text, size_t capacity)
{
    char tail[sizeof(" (4294967295)") + EXTENSION_MAX];
    size_t start = is_device(name);
    text[0] = '_';
    if (!input_file_name_escape(name, text + start, capacity - start))
        return false;
    for (char *at = text; *at != '\0'; at++) {
        if (strchr("<>:\"\\|?*", *at) != NULL || (at[1] == '\0' && (*at == '.' || *at == ' ')))
            *at = '_';
    }
    if (number <= 1)
        return true;
    const char *dot = strrchr(text, '.');
    size_t stem = strlen(text) - (dot != NULL && strlen(dot) <= EXTENSION_MAX ? strlen(dot) : 0);
    stem = stem > 0 ? stem : strlen(text);
    (void)snprintf(tail, sizeof(tail), " (%u)%.*s", number, EXTENSION_MAX, text + stem);
    stem = input_utf8_size(ppn_slice(text, stem < STEM_MAX ? stem : STEM_MAX));
    return input_copy(text + stem, capacity - stem, input_string(tail));
}

void input_clean(char *text)
{
    /* A lone byte such as 0x9b starts an escape sequence on some terminals, and is not valid in
     * JSON. */
    for (size_t size = strlen(text), at = 0; at < size; at++) {
        at += input_utf8_size((struct ppn_slice){(const uint8_t *)text + at, size - at});
        if (at < size)
            text[at] = '?';
    }
    for (unsigned char *c = (unsigned char *)text; *c != '\0'; c++) {
        memset(c, '?', input_bidi_size((const char *)c));
        if (*c < ' ' || *c == 0x7f) {
            *c = '?';
        } else if (*c == 0xc2 && c[1] >= 0x80 && c[1] < 0xa0) {
            c[0] = '?';
            c[1] = '?';
        }
    }
}
