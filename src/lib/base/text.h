// SPDX-License-Identifier: ISC
#pragma once

/* Exact comparisons of C strings. For what people type, in any case of letters, see lib/input/text.h. */

#include <string.h>

static inline bool ppn_begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Returns the text after `start`. Returns NULL if `text` is NULL or does not begin with `start`. */
static inline const char *ppn_text_after(const char *text, const char *start)
{
    return text != NULL && ppn_begins(text, start) ? text + strlen(start) : NULL;
}
