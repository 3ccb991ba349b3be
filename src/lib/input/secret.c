// SPDX-License-Identifier: ISC
#include "lib/input/secret.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

#define MARK "\xef\xbb\xbf"

enum { GROUP_LETTERS = 5, MARK_SIZE = sizeof(MARK) - 1 };
enum spelling { TRIMMED, MADE_BY_PPN, AS_GIVEN, WITH_MARK, WITH_BLANK, SPELLINGS };

static const char alphabet[] = "0123456789abcdefghjkmnpqrstvwxyz";

/* Skips every byte order mark, because PowerShell adds a second one to a file that it pipes. */
static struct ppn_slice trimmed(struct ppn_slice line)
{
    line = input_trim(line);
    while (input_begins(line, MARK))
        line = input_trim(input_skip_mark(line));
    return line;
}

enum ppn_error input_secret_line(struct ppn_slice file, char line[static INPUT_SECRET_MAX + 1],
                                 struct ppn_failure *failure)
{
    uint8_t bytes[INPUT_TEXT_GROWTH * INPUT_SECRET_FILE_MAX];
    struct ppn_writer text = ppn_writer(bytes, sizeof(bytes));
    if (input_begins(file, MARK))
        ppn_write(&text, input_string(MARK));
    enum ppn_error error = input_text(file, &text, failure);
    if (error != PPN_OK) {
        sodium_memzero(bytes, sizeof(bytes));
        return error;
    }
    struct ppn_slice rest = ppn_written(&text), found = input_line(&rest);
    while (trimmed(found).size == 0 && trimmed(rest).size > 0)
        found = input_line(&rest);
    if (found.size == 0)
        error = ppn_fail(failure, PPN_ERROR_INVALID, "is empty");
    else if (input_utf8_size(found) < found.size || memchr(found.data, 0, found.size) != NULL)
        error = ppn_fail(failure, PPN_ERROR_INVALID, "is not text in UTF-8: save it as UTF-8");
    else if (file.size > INPUT_SECRET_FILE_MAX || !input_copy(line, INPUT_SECRET_MAX + 1, found))
        error = ppn_fail(failure, PPN_ERROR_TOO_BIG,
                         "is too long for a secret; the limit is %d bytes", INPUT_SECRET_MAX);
    sodium_memzero(bytes, sizeof(bytes));
    return error;
}

bool input_secret_trim(char *line)
{
    size_t size = strlen(line);
    struct ppn_slice secret = trimmed(ppn_slice(line, size));
    memmove(line, secret.data, secret.size);
    memset(line + secret.size, 0, size - secret.size);
    return secret.size < size;
}

void input_password(const uint8_t random[static INPUT_PASSWORD_LETTERS],
                    char password[static 2 * INPUT_PASSWORD_LETTERS])
{
    for (size_t i = 0; i < INPUT_PASSWORD_LETTERS; i++) {
        if (i > 0 && i % GROUP_LETTERS == 0)
            *password++ = '-';
        *password++ = alphabet[random[i] % (sizeof(alphabet) - 1)];
    }
    *password = '\0';
}

/* Restores the exact spelling of a password from input_password. For any other text, `password` is
 * unchanged. */
static void read_password(struct ppn_slice text, char password[static 2 * INPUT_PASSWORD_LETTERS])
{
    uint8_t values[INPUT_PASSWORD_LETTERS];
    size_t count = 0;
    bool fits = true;
    for (size_t i = 0; fits && i < text.size; i++) {
        if (!input_only(ppn_slice(text.data + i, 1), INPUT_LETTERS INPUT_DIGITS))
            continue;
        char letter = input_lower(text.data[i]);
        const char *known = strchr(alphabet, letter == 'o'                    ? '0'
                                             : letter == 'l' || letter == 'i' ? '1'
                                                                              : letter);
        fits = known != NULL && count < INPUT_PASSWORD_LETTERS;
        if (fits)
            values[count++] = (uint8_t)(known - alphabet);
    }
    if (fits && count == INPUT_PASSWORD_LETTERS)
        input_password(values, password);
    sodium_memzero(values, sizeof(values));
}

bool input_secret_spelling(const char *line, unsigned *cursor, char *secret, size_t capacity)
{
    char all[SPELLINGS][MARK_SIZE + INPUT_SECRET_MAX + 1] = {""};
    bool found = false;
    struct ppn_slice text = trimmed(input_string(line));
    (void)input_copy(all[TRIMMED], sizeof(all[0]), text);
    read_password(text, all[MADE_BY_PPN]);
    (void)input_copy(all[AS_GIVEN], sizeof(all[0]), input_string(line));
    (void)snprintf(all[WITH_MARK], sizeof(all[0]), MARK "%.*s", (int)text.size, text.data);
    /* "echo words > file" on Windows keeps the blank. */
    (void)snprintf(all[WITH_BLANK], sizeof(all[0]), "%.*s ", (int)text.size, text.data);
    for (; !found && *cursor < SPELLINGS; ++*cursor) {
        const char *next = all[*cursor];
        found = next[0] != '\0' && strlen(next) < capacity;
        for (unsigned earlier = 0; earlier < *cursor; earlier++)
            found = found && strcmp(all[earlier], next) != 0;
        if (found)
            (void)input_copy(secret, capacity, input_string(next));
    }
    sodium_memzero(all, sizeof(all));
    return found;
}
