// SPDX-License-Identifier: ISC
#pragma once

/* The part of `ppn --node HOST recover --here` that admits this machine with its new root key.
 *
 * HOST may be rented, so everything that the admission says comes from this machine's daemon. If it
 * came from HOST's list of join requests, the provider could put its own WireGuard key there.
 *
 * Each step can be repeated, so running the command again finishes an interrupted run. `local` is
 * connected to this machine's daemon, and `remote` to HOST. Each function returns an exit code. */

#include "cli/common/cli.h"
#include "pool/admission/admission.h"

struct recover_join {
    bool waits;              /* this machine is not a member yet */
    struct ppn_hash network; /* the pool that it is in, or asks to join */
    struct admission_admit admit;
};

/* Reads this machine's state, and refuses if it cannot join. The caller sets admit.wg_key. */
int recover_join_prepare(struct cli *local, struct recover_join *join);

/* Refuses if the pool's log has revoked this machine or lists it as rented, or its name is reserved. */
int recover_join_check(struct cli *local, const struct recover_join *join,
                       const struct admission *log);

/* Signs the admission, and waits until this machine is in contact with the pool. */
int recover_join_admit(struct cli *local, struct cli *remote, const struct recover_join *join);
