// SPDX-License-Identifier: ISC
#pragma once

/* Fits the text of a failure into a short field of a VM's status. Pure. */

#include <stddef.h>

/* Copies `text` as printable ASCII. The cause usually comes last, after a path, so a text that is
 * too long first loses the folders of its paths, and then its middle. `size` is at least 16, and
 * `note` and `text` must not overlap. */
void ppn_note_copy(char *note, size_t size, const char *text);
