// SPDX-License-Identifier: ISC
#pragma once

/* The words that a report may show, in lower case and sorted by strcmp. ../make-vocabulary writes
 * them, and leaves out words that are too long. */

#include <stddef.h>

enum { REPORT_WORD_MAX = 31 };

extern const char report_vocabulary[][REPORT_WORD_MAX + 1];
extern const size_t report_vocabulary_count;
