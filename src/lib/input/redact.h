// SPDX-License-Identifier: ISC
#pragma once

/* Hides the secrets that a server echoes. Mark all secrets first, since one secret may be part of
 * another. */

#include "lib/base/slice.h"

enum { INPUT_REDACT_MAX = 4095 };

struct input_redaction {
    char *text; /* of at most INPUT_REDACT_MAX bytes */
    bool cut;   /* the text was cut off, perhaps within a secret */
    bool hidden[INPUT_REDACT_MAX];
};

/* A short word or number is not marked inside a longer word, because "*word" would reveal that the
 * secret is "pass". */
void input_redact_mark(struct input_redaction *redaction, struct ppn_slice secret);
/* Replaces each run of marked bytes by one asterisk. */
void input_redact(const struct input_redaction *redaction);
