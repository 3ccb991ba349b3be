// SPDX-License-Identifier: ISC
#pragma once

/* Records the passkey of a device in the log. It uses a RIGHTS entry whose `node` field holds the
 * *mark* of the passkey: the first 8 bytes of the device's id, and 24 bytes of a hash over that id
 * and the public key. Older releases read it as an entry about a node that is not a member. */

#include "pool/admission/admission.h"

struct ppn_node_id admission_passkey_mark(const struct ppn_node_id *device,
                                          struct ppn_slice public_key);
/* Whether this is the mark of some passkey of the device. */
bool admission_passkey_is_of(const struct ppn_node_id *mark, const struct ppn_node_id *device);

struct admission_passkey {
    bool exists;
    struct ppn_node_id mark;
    int64_t right_unix_ms; /* when the device's permission was last set */
};

/* A passkey counts only if every valid entry about the device's permission is an ancestor of the
 * passkey's entry. So setting the permission, even to the same value, removes the passkey. */
struct admission_passkey admission_passkey_of(const struct admission *log,
                                              const struct ppn_node_id *device);
