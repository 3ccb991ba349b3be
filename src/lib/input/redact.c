// SPDX-License-Identifier: ISC
#include "lib/input/redact.h"

#include <string.h>

#include "lib/input/text.h"

enum { SHORT_MAX = 7 };

static bool is_inside_word(const char *text, size_t at, struct ppn_slice secret)
{
    const char *kind = input_only(secret, INPUT_DIGITS) ? INPUT_DIGITS : INPUT_LETTERS;
    bool after_escape = (at >= 2 && text[at - 2] == '\\') || (at >= 3 && text[at - 3] == '%');
    return secret.size <= SHORT_MAX && input_only(secret, kind) &&
           (strspn(text + at, kind) > secret.size ||
            (at > 0 && !after_escape && strchr(kind, text[at - 1]) != NULL));
}

void input_redact_mark(struct input_redaction *redaction, struct ppn_slice secret)
{
    const char *text = redaction->text;
    for (size_t at = 0, left = strlen(text); secret.size > 0 && left > 0; at++, left--) {
        size_t size = redaction->cut && left < secret.size ? left : secret.size;
        if (size <= left && memcmp(text + at, secret.data, size) == 0 &&
            !is_inside_word(text, at, secret))
            memset(redaction->hidden + at, true, size);
    }
}

void input_redact(const struct input_redaction *redaction)
{
    char *to = redaction->text;
    for (size_t at = 0; redaction->text[at] != '\0'; at++) {
        if (!redaction->hidden[at])
            *to++ = redaction->text[at];
        else if (at == 0 || !redaction->hidden[at - 1])
            *to++ = '*';
    }
    *to = '\0';
}
