// SPDX-License-Identifier: ISC
#pragma once

/* ppn-node --rejoin gives the machine a new identity and keeps its VMs. It is used after a
 * revocation, for a damaged store, or to change the network. A kill, a power cut or a full disk may
 * stop it after any step. The next run continues there. The steps are:
 *
 *   1  the configuration file says how the machine joins from now on (founded.h)
 *   2  STATE/rejoin is made: from here on no start uses the old identity
 *   3  keys, view, durable and format move into it
 *   4  the machine's name, its labels and whether it is cordoned go from the old store to a new one
 *   5  STATE/rejoin gets its final name, STATE/old-identity-N
 *   6  VMs of 0.1.0 get their records from the old store (migrate.h)
 *
 * Nothing is deleted, and no step changes a disk or an image. Steps 3 to 6 wait for the next
 * start when a daemon runs. The keys move first, so a new store never uses a revoked key. */

#include "lib/base/error.h"
#include "node/pool/options.h"

struct os_loop;

/* Step 2. Doing it twice is no error. */
enum ppn_error node_rejoin_begin(const char *state_dir, struct ppn_failure *failure) PPN_CHECK;

/* Does steps 3 to 5 if step 2 was done, and always step 6. BUSY while a daemon uses the
 * directory. */
enum ppn_error node_rejoin_finish(struct os_loop *loop, const char *state_dir,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Runs all steps. Prints the kept data, the moved data and the owner's next commands. Returns the
 * exit code. */
int node_rejoin_command(const struct node_options *options);
