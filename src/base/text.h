// SPDX-License-Identifier: ISC
#pragma once

/* Exact comparisons of C strings. For what people type, in any case of letters, see input/text.h. */

#include <stdbool.h>
#include <string.h>

static inline bool ppn_begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* What follows `start`; NULL if the text does not begin with it, or is NULL. */
static inline const char *ppn_text_after(const char *text, const char *start)
{
    return text != NULL && ppn_begins(text, start) ? text + strlen(start) : NULL;
}
