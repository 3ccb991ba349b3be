// SPDX-License-Identifier: ISC
#pragma once

/* Sizes: "512M", "2 GiB", "2gb", "1.5G", "1048576". K, M, G, T and P are powers of 1024, however
 * they are spelled. A number without a unit counts bytes. Fractions of a byte are dropped. */

#include <stdint.h>

#include "lib/base/error.h"

/* Parses a size. After INVALID, *bytes is unchanged. */
enum ppn_error input_size(const char *text, uint64_t *bytes, struct ppn_failure *failure) PPN_CHECK;

enum input_size_use { INPUT_SIZE_MEMORY, INPUT_SIZE_DISK };

/* Fails with INVALID for a size above 0 and below 1 MiB, which no memory or disk has. If the text
 * has no unit, the message suggests the likely unit. */
enum ppn_error input_size_plausible(const char *text, uint64_t bytes, enum input_size_use use,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Parses a duration: "90", "90s", "15m", "1h", "2d". */
bool input_seconds(const char *text, uint32_t *seconds);
