// SPDX-License-Identifier: ISC
#pragma once

/* A member's name comes from its admission, which is signed, so a member cannot be renamed. */

#include "lib/base/name.h"

/* The advice that ends every refusal to rename a machine. */
#define ADMISSION_RENAME_ADVICE                                                                    \
    "To change the name, the machine must join again with a new identity, which keeps its VMs. "   \
    "See \"Rename a machine\" in /usr/share/doc/ppn/manual/addresses.md"

/* length of the suffix in digits, which is doubled until the name is unique */
enum { ADMISSION_SUFFIX_MIN = 4, ADMISSION_SUFFIX_MAX = 32 };

/* Writes the name that a node gets if its requested name is already in use. `id` is in
 * hexadecimal. */
void admission_name_with_suffix(const char *asked, const char *id, int digits,
                                char name[static PPN_NAME_MAX + 1]);
/* Whether `name` is the requested name, with or without such a suffix. */
bool admission_name_matches(const char *name, const char *asked, const char *id);
