// SPDX-License-Identifier: ISC
#include "services/report/core/shapes.h"

#include <stdlib.h>
#include <string.h>

#include "services/report/core/vocabulary.h"

#define DIGITS     "0123456789"
#define HEX_DIGITS DIGITS "abcdefABCDEF"

enum {
    DIGITS_MAX = 13,     /* a time in milliseconds, or terabytes in bytes */
    HEX_DIGITS_MAX = 11, /* about the same range, and too short for a MAC address */
    ID_MIN = 8,
    TIME_MAX = sizeof("2027-01-04T14:46:21+00:00") - 1
};

char report_lower(char letter)
{
    if (letter >= 'A' && letter <= 'Z')
        return (char)(letter - 'A' + 'a');
    return letter;
}

static size_t count_of(const char *word, size_t size, const char *letters)
{
    size_t count = 0;
    for (size_t i = 0; i < size; i++)
        count += strchr(letters, word[i]) != NULL;
    return count;
}

static bool contains(const char *word, size_t size, const char *part)
{
    size_t part_size = strlen(part);
    for (size_t i = 0; i + part_size <= size; i++) {
        if (memcmp(word + i, part, part_size) == 0)
            return true;
    }
    return false;
}

static size_t without_final(const char *word, size_t size, const char *letters)
{
    while (size > 0 && strchr(letters, word[size - 1]) != NULL)
        size--;
    return size;
}

static int compare_words(const void *first, const void *second)
{
    return strcmp(first, second);
}

bool report_is_in_vocabulary(const char *word, size_t size)
{
    char lower[REPORT_WORD_MAX + 1] = "";
    if (size > REPORT_WORD_MAX)
        return false;

    for (size_t i = 0; i < size; i++)
        lower[i] = report_lower(word[i]);
    return bsearch(lower, report_vocabulary, report_vocabulary_count, sizeof(report_vocabulary[0]),
                   compare_words) != NULL;
}

/* QEMU and KVM print error codes, registers and offsets in this form. */
static bool is_hex_number(const char *word, size_t size)
{
    return size > 2 && size <= 2 + HEX_DIGITS_MAX && memcmp(word, "0x", 2) == 0 &&
           count_of(word + 2, size - 2, HEX_DIGITS) == size - 2;
}

bool report_is_number(const char *word, size_t size)
{
    static const char *const units[] = {"",    "K",  "M", "G",   "T", "KiB", "MiB", "GiB",
                                        "TiB", "ms", "s", "min", "h", "d",   "dev"};
    if (is_hex_number(word, size))
        return true;

    size_t number = 0;
    while (number < size && strchr(DIGITS ".-", word[number]) != NULL)
        number++;

    size_t digits = count_of(word, number, DIGITS);
    if (digits == 0 || digits > DIGITS_MAX ||
        count_of(word, without_final(word, number, "-"), ".-") > 2)
        return false;

    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (strlen(units[i]) == size - number &&
            memcmp(units[i], word + number, size - number) == 0)
            return true;
    }
    return false;
}

bool report_is_ipv4(const char *word, size_t size)
{
    return count_of(word, size, ".") == 3 && count_of(word, size, DIGITS) == size - 3;
}

bool report_is_id(const char *word, size_t size)
{
    return size >= ID_MIN && count_of(word, size, HEX_DIGITS "-") == size;
}

/* A leading hyphen belongs to an option or a negative number, and not to the word. */
size_t report_word_size(const char *text)
{
    return text[0] == '-' ? 0 : without_final(text, strcspn(text, REPORT_SEPARATORS), ".!?%*");
}

/* A URL extends to the next space, because its path and query may contain a token. */
size_t report_url_size(const char *text)
{
    size_t start = strcspn(text, " \t\"=");
    if (strchr(REPORT_SEPARATORS, text[0]) != NULL ||
        (!contains(text, start, "://") && !contains(text, start, "@")))
        return 0;
    return without_final(text, strcspn(text, " \t\""), ".,;:)'");
}

/* A time of day has at most two colons. */
size_t report_address_size(const char *text)
{
    size_t size = without_final(text, strspn(text, HEX_DIGITS ":."), ".");
    if (text[0] == ':' && text[1] != ':')
        return 0;

    if (size >= 2 && text[size - 1] == ':' && text[size - 2] != ':')
        size--;
    return contains(text, size, "::") || count_of(text, size, ":") > 2 ? size : 0;
}

size_t report_time_size(const char *text)
{
    static const char form[] = "0000-00-00T00:00:00";
    size_t size = 0;
    for (; form[size] != '\0'; size++) {
        bool is_digit = text[size] >= '0' && text[size] <= '9';
        if (form[size] == '0' ? !is_digit : text[size] != form[size])
            return 0;
    }

    size += strspn(text + size, DIGITS "+-:Z");
    return size <= TIME_MAX && text[size] == ' ' ? size : 0;
}
