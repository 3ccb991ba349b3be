// SPDX-License-Identifier: ISC
#include "lib/input/setting.h"

#include <string.h>

#include "lib/input/text.h"

static bool begins_comment(struct ppn_slice text)
{
    return input_begins(text, "#") || input_begins(text, ";");
}

/* Returns the size of the quoted string at the start, including both quotes, or 0 if there is
 * none. */
static size_t quoted_size(struct ppn_slice text)
{
    if (!input_begins(text, "\"") && !input_begins(text, "'"))
        return 0;
    size_t inner = input_find(input_after(text, 1), text.data[0] == '"' ? "\"" : "'");
    return inner + 2 <= text.size ? inner + 2 : 0;
}

static struct ppn_slice without_comment(struct ppn_slice text)
{
    for (size_t i = quoted_size(text); i + 1 < text.size; i++) {
        if ((text.data[i] == ' ' || text.data[i] == '\t') &&
            begins_comment(input_after(text, i + 1)))
            return ppn_slice(text.data, i);
    }
    return text;
}

/* Unlike input_trim it keeps no-break spaces, which may be part of a folder's name. */
static struct ppn_slice trim_ascii(struct ppn_slice text)
{
    while (input_begins(text, " ") || input_begins(text, "\t"))
        text = input_after(text, 1);
    while (text.size > 0 && input_only(input_after(text, text.size - 1), " \t\r"))
        text.size--;
    return text;
}

enum ppn_error input_setting(struct ppn_slice line, struct input_setting *setting,
                             struct ppn_failure *failure)
{
    if (input_is_utf16(line))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the file is in UTF-16; save it as UTF-8");
    line = input_skip_mark(line);
    line.size = line.size > 0 ? strnlen((const char *)line.data, line.size) : 0;
    if (input_trim(line).size == 0 || begins_comment(input_trim(line)))
        return PPN_ERROR_NOT_FOUND;
    size_t equals = input_find(line, "=");
    if (equals == line.size)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "not KEY = VALUE; write it like \"name = desk\", or begin it with #");
    setting->key = input_trim(ppn_slice(line.data, equals));
    setting->written = trim_ascii(input_after(line, equals + 1));
    setting->value = input_unquote(input_trim(without_comment(input_trim(setting->written))));
    return PPN_OK;
}
