// SPDX-License-Identifier: ISC
#include "cli/image/published.h"

#include <string.h>

#include "lib/input/text.h"

bool cli_is_checksum(struct ppn_slice text)
{
    return (text.size == CLI_CHECKSUM_MAX / 2 || text.size == CLI_CHECKSUM_MAX) &&
           input_only(text, INPUT_DIGITS "abcdefABCDEF");
}

bool cli_is_web_page(struct ppn_slice start)
{
    static const char *const tags[] = {"<!doctype", "<html", "<head",   "<body", "<title",
                                       "<meta",     "<!--",  "<script", "<?xml"};
    start = input_trim(input_skip_mark(start));
    for (size_t i = 0; i < sizeof(tags) / sizeof(tags[0]); i++) {
        if (input_begins(start, tags[i]))
            return true;
    }
    return false;
}

static bool names_file(struct ppn_slice name, const char *file)
{
    if (input_begins(name, "*"))
        name = input_after(name, 1);
    if (input_begins(name, "./"))
        name = input_after(name, 2);
    return ppn_slice_equal(name, input_string(file));
}

/* Returns the word that a line gives as the file's checksum; empty if it is about another file. */
static struct ppn_slice checksum_in_line(struct ppn_slice line, const char *file)
{
    struct ppn_slice none = input_string(""), rest = input_trim(line);
    size_t open = input_find(rest, "("), close = input_find(rest, ")");
    bool tagged =
        input_begins(rest, "SHA256") || input_begins(rest, "SHA512") || input_begins(rest, "SHA2-");
    if (!tagged) {
        struct ppn_slice sum = input_word(&rest);
        return names_file(input_trim(rest), file) ? sum : none;
    }
    if (close <= open || close == rest.size ||
        !names_file(ppn_slice(rest.data + open + 1, close - open - 1), file))
        return none;
    rest = input_trim(input_after(rest, close + 1));
    return input_begins(rest, "=") ? input_trim(input_after(rest, 1)) : none;
}

bool cli_find_checksum(struct ppn_slice list, const char *file,
                       char checksum[static CLI_CHECKSUM_MAX + 1])
{
    list = input_skip_mark(list);
    struct ppn_slice sum = input_trim(list);
    while (!cli_is_checksum(sum)) {
        if (list.size == 0)
            return false;
        sum = checksum_in_line(input_line(&list), file);
    }
    for (size_t i = 0; i < sum.size; i++)
        checksum[i] = input_lower(sum.data[i]);
    checksum[sum.size] = '\0';
    return true;
}

/* A version ends at its last digit, so the match needs no backtracking. */
static bool matches(const char *pattern, const char *name)
{
    for (; *pattern != '\0'; pattern++) {
        size_t size = 1;
        if (*pattern == '*') {
            if (strspn(name, INPUT_DIGITS) == 0)
                return false;
            size = strspn(name, INPUT_DIGITS ".-");
            while (name[size - 1] == '.' || name[size - 1] == '-')
                size--;
        } else if (*pattern != *name) {
            return false;
        }
        name += size;
    }
    return *name == '\0';
}

bool cli_find_newest(struct ppn_slice listing, const char *pattern,
                     char name[static CLI_FILE_NAME_MAX + 1])
{
    char word[CLI_FILE_NAME_MAX + 1];
    size_t start = 0;
    name[0] = '\0';
    for (size_t i = 0; i <= listing.size; i++) {
        if (i < listing.size &&
            input_only(ppn_slice(listing.data + i, 1), INPUT_LETTERS INPUT_DIGITS "._+~-"))
            continue;
        if (i > start &&
            input_copy(word, sizeof(word), ppn_slice(listing.data + start, i - start)) &&
            matches(pattern, word) && strverscmp(word, name) > 0)
            memcpy(name, word, i - start + 1);
        start = i + 1;
    }
    return name[0] != '\0';
}
