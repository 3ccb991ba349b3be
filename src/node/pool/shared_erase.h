// SPDX-License-Identifier: ISC
#pragma once

/* Rewrites the store after secrets have left some shared settings, because it keeps replaced values
 * in its free pages (lib/store/store_erase.h).
 *
 *   the state changes -> due -> the settings are on the disk -> running -> done
 *
 *   failure                    result
 *   the disk is full           `failed` is set, and it is retried every minute
 *   the daemon or the power    the next start erases, unless the marker has the current state */

#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"

/* The owner embeds it, sets the first two fields, and starts the others with zeros. */
struct node_shared_erasure {
    const char *marker;    /* the key in the table META that has the state of the last erasure */
    struct os_timer *wake; /* fires when an erasure ends; may be NULL */
    bool done, failed;

    bool known; /* whether `state` is set */
    uint64_t state;
    struct node_shared_erase_call *running;
    struct ppn_instant retry_at;
};

/* Erases once for each `state`, which must change whenever a secret leaves a setting whose name starts
 * with one of `prefixes`. That list ends with NULL. Call it regularly. */
void node_shared_erase(struct node_shared_erasure *erasure, const struct node_pool *pool,
                       const struct node_shared *shared, const char *const *prefixes,
                       uint64_t state);
/* Call it before freeing the erasure. */
void node_shared_erase_stop(struct node_shared_erasure *erasure);
