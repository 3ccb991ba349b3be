// SPDX-License-Identifier: ISC
#include "input/file_name.h"

#include "input/text.h"

enum { ESCAPES = 0xef00, ESCAPE_BYTES = 3, CHARACTER_MAX = 4 };

/* The byte for which the character at `at` stands, or 0. */
static uint8_t escaped_byte(const uint8_t *at)
{
    bool escape = at[0] == 0xee && (at[1] & 0xfc) == 0xbc && (at[2] & 0xc0) == 0x80;
    return escape ? (uint8_t)((at[1] & 3) << 6 | (at[2] & 0x3f)) : 0;
}

/* The size of the character at `at` if it may stay as it is, or 0. */
static size_t plain_size(const uint8_t *at)
{
    if (at[0] < ' ' || at[0] == 0x7f || (at[0] == 0xc2 && at[1] < 0xa0) || escaped_byte(at) != 0)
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
