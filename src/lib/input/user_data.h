// SPDX-License-Identifier: ISC
#pragma once

/* Checks user-data before a VM is created, because cloud-init silently ignores what it cannot read.
 *
 * It repairs a byte order mark, UTF-16, Windows line endings, empty lines before a script, and a
 * missing "#cloud-config". It refuses a cloud-config that is not UTF-8, not YAML, or not a mapping.
 * It leaves gzip and MIME unchanged. A format that cloud-init does not know passes unchanged with a
 * note, because another program in the guest may read it. */

#include "lib/base/limits.h"
#include "lib/base/slice.h"

/* Far above the real limit, because a repair may shrink a file, and a refusal should name the real
 * limit. */
enum { INPUT_USER_DATA_FILE_MAX = 256 * PPN_USER_DATA_MAX };

struct input_user_data {
    uint8_t bytes[PPN_USER_DATA_MAX];
    size_t size;
    uint32_t line;           /* the line that the note or error is about; 0 for the whole file */
    struct ppn_failure note; /* a warning that comes with PPN_OK; its text is "" if none */
};

/* Fails with INVALID, TOO_BIG or NO_MEMORY. */
enum ppn_error input_user_data(struct ppn_slice file, struct input_user_data *data,
                               struct ppn_failure *failure) PPN_CHECK;
