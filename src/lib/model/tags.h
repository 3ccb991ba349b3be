// SPDX-License-Identifier: ISC
#pragma once

/* Tags are words by which people select VMs. They never affect placement. A set of tags is stored
 * as one text, sorted and with commas between the tags, so equal sets have equal texts. */

#include "lib/model/vm.h"

enum { PPN_TAG_MAX = 63 };

extern const char ppn_tags_rule[];

/* Whether the text is such a set. "" is the empty set. */
bool ppn_tags_valid(const char *tags);

/* Adds the first `size` characters of `tag`, in lower case, unless the set has that tag already.
 * Fails with INVALID, and leaves the set unchanged, if the tag is not valid or does not fit. */
enum ppn_error ppn_tags_add(char tags[static PPN_TAGS_TEXT_MAX + 1], const char *tag, size_t size,
                            struct ppn_failure *failure) PPN_CHECK;

/* Copies the tag at *cursor, and advances to the next one. Returns false at the end of the set. */
bool ppn_tags_next(const char **cursor, char tag[static PPN_TAG_MAX + 1]);
