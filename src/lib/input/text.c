// SPDX-License-Identifier: ISC
#include "lib/input/text.h"

#include <errno.h>
#include <iconv.h>
#include <string.h>

#include "lib/base/assert.h"

enum { SURROGATE_HIGH = 0xd800, SURROGATE_END = 0xe000 };

struct ppn_slice input_string(const char *text)
{
    return ppn_slice(text, strlen(text));
}

struct ppn_slice input_after(struct ppn_slice text, size_t count)
{
    PPN_ASSERT(count <= text.size);
    return count == 0 ? text : ppn_slice(text.data + count, text.size - count);
}

bool input_copy(char *to, size_t capacity, struct ppn_slice text)
{
    size_t size = text.size < capacity ? text.size : capacity - 1;
    if (size > 0)
        memcpy(to, text.data, size);
    to[size] = '\0';
    return size == text.size;
}

bool input_begins(struct ppn_slice text, const char *start)
{
    for (size_t i = 0; start[i] != '\0'; i++) {
        if (i == text.size || input_lower(text.data[i]) != input_lower((uint8_t)start[i]))
            return false;
    }
    return true;
}

size_t input_find(struct ppn_slice text, const char *part)
{
    size_t at = 0;
    while (at < text.size && !input_begins(input_after(text, at), part))
        at++;
    return at;
}

bool input_is(struct ppn_slice text, const char *word)
{
    return text.size == strlen(word) && input_begins(text, word);
}

bool input_has(struct ppn_slice text, const char *word)
{
    return input_find(text, word) < text.size;
}

bool input_only(struct ppn_slice text, const char *letters)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\0' || strchr(letters, text.data[i]) == NULL)
            return false;
    }
    return true;
}

/* The size of the blank that the text begins with, or 0. */
static size_t blank_size(struct ppn_slice text)
{
    if (input_begins(text, "\xc2\xa0"))
        return 2;
    return text.size > 0 && input_only(ppn_slice(text.data, 1), " \t\r\n") ? 1 : 0;
}

static struct ppn_slice skip_blanks(struct ppn_slice text)
{
    while (blank_size(text) > 0)
        text = input_after(text, blank_size(text));
    return text;
}

struct ppn_slice input_trim(struct ppn_slice text)
{
    text = skip_blanks(text);
    while (text.size > 0) {
        if (blank_size(input_after(text, text.size - 1)) == 1)
            text.size--;
        else if (text.size > 1 && blank_size(input_after(text, text.size - 2)) == 2)
            text.size -= 2;
        else
            break;
    }
    return text;
}

struct ppn_slice input_unquote(struct ppn_slice text)
{
    bool quoted = text.size >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
                  text.data[text.size - 1] == text.data[0];
    return quoted ? ppn_slice(text.data + 1, text.size - 2) : text;
}

struct ppn_slice input_line(struct ppn_slice *rest)
{
    struct ppn_slice line = ppn_slice(rest->data, input_find(*rest, "\n"));
    *rest = input_after(*rest, line.size + (line.size < rest->size ? 1 : 0));
    return line;
}

struct ppn_slice input_word(struct ppn_slice *rest)
{
    *rest = skip_blanks(*rest);
    struct ppn_slice word = ppn_slice(rest->data, 0);
    while (rest->size > 0 && blank_size(*rest) == 0) {
        *rest = input_after(*rest, 1);
        word.size++;
    }
    return word;
}

bool input_is_utf16(struct ppn_slice file)
{
    return input_begins(file, "\xff\xfe") || input_begins(file, "\xfe\xff");
}

struct ppn_slice input_skip_mark(struct ppn_slice file)
{
    return input_after(file, input_begins(file, "\xef\xbb\xbf") ? 3 : 0);
}

/* The size of the valid character that a text begins with, or 0. RFC 3629. */
static size_t character_size(struct ppn_slice text)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    uint8_t first = text.data[0];
    if (first < 0x80)
        return 1;
    size_t size = 2U + (first >= 0xe0) + (first >= 0xf0);
    if (first < 0xc0 || first > 0xf4 || size > text.size)
        return 0;
    uint32_t character = first & (0x7fU >> size);
    for (size_t i = 1; i < size; i++) {
        if ((text.data[i] & 0xc0) != 0x80)
            return 0;
        character = character << 6 | (text.data[i] & 0x3fU);
    }
    bool surrogate = character >= SURROGATE_HIGH && character < SURROGATE_END;
    return character < least[size] || character > 0x10ffff || surrogate ? 0 : size;
}

size_t input_utf8_size(struct ppn_slice text)
{
    size_t at = 0;
    while (at < text.size && character_size(input_after(text, at)) > 0)
        at += character_size(input_after(text, at));
    return at;
}

void input_write_character(struct ppn_writer *out, uint32_t character)
{
    static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
    unsigned more = 0U + (character >= 0x80) + (character >= 0x800) + (character >= 0x10000);
    ppn_write_u8(out, (uint8_t)(lead[more] | character >> (6 * more)));
    while (more-- > 0)
        ppn_write_u8(out, (uint8_t)(0x80 | (character >> (6 * more) & 0x3f)));
}

enum ppn_error input_decode(const char *encoding, struct ppn_slice bytes, struct ppn_writer *out,
                            struct ppn_failure *failure)
{
    char *from = (char *)bytes.data, *to = (char *)out->data + out->size;
    size_t left = out->capacity - out->size;
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "is in %s, which this system's C library cannot convert; save it as UTF-8",
                        encoding);

    /* The second call writes a last letter that was held back in case an accent follows it. */
    bool done = iconv(converter, &from, &bytes.size, &to, &left) != (size_t)-1 &&
                iconv(converter, NULL, NULL, &to, &left) != (size_t)-1;
    bool full = !done && errno == E2BIG;
    (void)iconv_close(converter);
    out->size = out->capacity - left;
    out->overflow |= full;
    return done || full
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_INVALID,
                          "is cut off or damaged (it is not valid %s); save it again as UTF-8",
                          encoding);
}

/* Appends the text with every line ending as LF. The text may begin where `out` ends. */
static void write_lines(struct ppn_slice text, struct ppn_writer *out)
{
    bool after_cr = false;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (byte != '\n' || !after_cr)
            ppn_write_u8(out, byte == '\r' ? '\n' : byte);
        after_cr = byte == '\r';
    }
}

enum ppn_error input_text(struct ppn_slice file, struct ppn_writer *out,
                          struct ppn_failure *failure)
{
    if (!input_is_utf16(file)) {
        write_lines(input_skip_mark(file), out);
        return PPN_OK;
    }

    struct ppn_writer decoded = *out;
    enum ppn_error error = input_decode("UTF-16", file, &decoded, failure);
    write_lines(input_after(ppn_slice(decoded.data, decoded.size), out->size), out);
    out->overflow |= decoded.overflow;
    return error;
}
