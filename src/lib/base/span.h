// SPDX-License-Identifier: ISC
#pragma once

#include <stdint.h>

enum { PPN_SPAN_TEXT = sizeof("2147483647 seconds") };

/* Writes a span of time, rounded up: "40 seconds", "12 minutes", "5 hours" or "3 days". Returns
 * `text`. */
const char *ppn_span_text(int64_t ms, char text[static PPN_SPAN_TEXT]);
