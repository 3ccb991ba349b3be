// SPDX-License-Identifier: ISC
#include "services/app/core/compose_ignore.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/input/text.h"
#include "services/app/core/recipe.h"

/* The size of the pattern's first element: a byte, an escaped one, a class, or stars. */
static size_t element_size(struct ppn_slice pattern)
{
    if (input_begins(pattern, "**"))
        return input_begins(pattern, "**/") ? 3 : 2;
    if (pattern.data[0] == '[' && input_find(pattern, "]") < pattern.size)
        return input_find(pattern, "]") + 1;
    return pattern.data[0] == '\\' && pattern.size > 1 ? 2 : 1;
}

static bool matches_byte(const uint8_t *element, size_t size, uint8_t byte)
{
    if (element[0] != '[' || size == 1)
        return element[0] == '?' ? byte != '/' : byte == element[size - 1];
    bool negated = element[1] == '^', found = false;
    for (size_t at = negated ? 2 : 1; at + 1 < size; at++) {
        uint8_t low = element[at];
        at += element[at + 1] == '-' && at + 3 < size ? 2 : 0;
        found = found || (low <= byte && byte <= element[at]);
    }
    return found != negated;
}

/* ends[i] says whether the pattern so far matches the first i bytes of the path. This function
 * consumes one more element of the pattern, and updates `ends`. */
static void advance(struct ppn_slice *pattern, struct ppn_slice path, bool *ends, bool is_suffix)
{
    const uint8_t *element = pattern->data;
    size_t size = element_size(*pattern);
    bool any = pattern->size == size || (is_suffix && size == 2), before = ends[0], seen = false;
    *pattern = input_after(*pattern, size);
    ends[0] = ends[0] && element[0] == '*';
    for (size_t i = 0; i < path.size; i++) {
        uint8_t byte = path.data[i];
        bool here = ends[i + 1];
        seen = seen || before;
        if (element[0] == '*')
            ends[i + 1] =
                here || (size == 1 ? ends[i] && byte != '/' : seen && (any || byte == '/'));
        else if (element[0] == '?' && (byte & 0xc0) == 0x80) /* the rest of a UTF-8 character */
            ends[i + 1] = ends[i];
        else
            ends[i + 1] = before && matches_byte(element, size, byte);
        before = here;
    }
}

/* Whether the pattern matches the path, which ends with a slash, or a folder above it. Sets *below
 * if the pattern may match something inside the path. */
static bool matches(struct ppn_slice pattern, struct ppn_slice path, bool *below)
{
    bool ends[APP_IGNORE_PATH_MAX + 2] = {true};
    char text[APP_PATH_MAX + 1], clean[APP_PATH_MAX + 1];
    while (input_begins(pattern, "/") || input_begins(pattern, "./"))
        pattern = input_after(pattern, 1);
    while (pattern.size > 0 && pattern.data[pattern.size - 1] == '/')
        pattern.size--;
    if (input_copy(text, sizeof(text), pattern) && app_path_clean(text, clean) == NULL)
        pattern = input_string(clean);
    /* Docker matches "**.log" against any path that ends in ".log". */
    bool is_suffix =
        input_begins(pattern, "**") && memchr(pattern.data + 2, '*', pattern.size - 2) == NULL;
    while (pattern.size > 0 && memchr(ends, true, path.size + 1) != NULL) {
        advance(&pattern, path, ends, is_suffix);
        *below = *below || ends[path.size];
    }
    for (size_t i = 0; i < path.size; i++) {
        if (ends[i] && path.data[i] == '/')
            return true;
    }
    return false;
}

enum app_ignore app_ignore_match(struct ppn_slice patterns, const char *path)
{
    uint8_t bytes[APP_IGNORE_PATH_MAX + 1];
    struct ppn_writer folder = ppn_writer(bytes, sizeof(bytes));
    enum app_ignore result = APP_IGNORE_NONE;
    ppn_write(&folder, input_string(path));
    ppn_write_u8(&folder, '/');
    PPN_ASSERT(!folder.overflow);
    while (patterns.size > 0) {
        struct ppn_slice line = input_line(&patterns), pattern = input_trim(line);
        bool is_exception = input_begins(pattern, "!"), below = false;
        if (input_begins(line, "#"))
            continue;
        if (matches(input_trim(input_after(pattern, is_exception)), ppn_written(&folder), &below))
            result = is_exception ? APP_IGNORE_NONE : APP_IGNORE_ALL;
        else if (is_exception && below && result == APP_IGNORE_ALL)
            result = APP_IGNORE_ITSELF;
    }
    return result;
}
