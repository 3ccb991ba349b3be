// SPDX-License-Identifier: ISC
#pragma once

/* Checks user-data before a VM is made, because cloud-init only ignores what it cannot read.
 *
 * Mended: a byte order mark, UTF-16, the line ends of Windows, empty lines before a script, a
 * missing "#cloud-config". Refused: a cloud-config that is no UTF-8, no YAML, or no mapping.
 * Unchanged: gzip and MIME. What cloud-init does not know passes unchanged with a note, because
 * the guest may have another reader. */

#include "base/limits.h"
#include "base/slice.h"

/* Far above the limit: mending may shrink a file, and a refusal should name the real limit. */
enum { INPUT_USER_DATA_FILE_MAX = 256 * PPN_USER_DATA_MAX };

struct input_user_data {
    uint8_t bytes[PPN_USER_DATA_MAX];
    size_t size;
    uint32_t line;           /* the line that the note or error is about; 0: the whole file */
    struct ppn_failure note; /* a warning that comes with PPN_OK; its text is "" if none */
};

/* Fails with INVALID, TOO_BIG or NO_MEMORY. */
enum ppn_error input_user_data(struct ppn_slice file, struct input_user_data *data,
                               struct ppn_failure *failure) PPN_CHECK;
