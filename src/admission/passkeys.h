// SPDX-License-Identifier: ISC
#pragma once

/* The passkey of a device, as the log names it. A RIGHTS entry does that, whose `node` is the
 * *mark* of the passkey: the first 8 bytes of the device's id, and 24 bytes of a hash over that id
 * and the public key. Older releases take it for an entry about a node that is no member. */

#include "admission/admission.h"

struct ppn_node_id admission_passkey_mark(const struct ppn_node_id *device,
                                          struct ppn_slice public_key);
/* Whether this is the mark of some passkey of the device. */
bool admission_passkey_is_of(const struct ppn_node_id *mark, const struct ppn_node_id *device);

struct admission_passkey {
    bool exists;
    struct ppn_node_id mark;
    int64_t right_unix_ms; /* when the device's right was last set */
};

/* A passkey counts only if its entry knows every valid entry about the device's right. So setting
 * the right, also to the same value, drops the passkey. */
struct admission_passkey admission_passkey_of(const struct admission *log,
                                              const struct ppn_node_id *device);
