// SPDX-License-Identifier: ISC
#pragma once

/* The verdict says whether a takeover's replica has all writes of the VM. Offers, plans and results
 * use the same JSON for it. */

#include <jansson.h>

#include "node/pool/flows.h"
#include "services/failover/core/voter.h"
#include "services/replica/replicas.h"

struct node_takeover_verdict {
    enum lease_verdict lease;
    bool sync;        /* the VM has synchronous replication */
    bool without_log; /* the replay has failed, so the log does not count */
    bool log_unread;  /* the log is still being received or scanned */
    /* the old machine is revoked, so it cannot notify a voter of a thaw */
    bool revoked;
    bool misses_commits; /* see ppn_sync_misses_commits */
    bool misses_files;   /* see ppn_sync_misses_files */
    bool serves_files;   /* its clients may not have flushed their last rename */
    /* the replica has everything that was flushed before this time */
    int64_t certain_unix_ms, age_ms;
};

/* The witness's answer counts only if it was asked at `since` or later, by CLOCK_BOOTTIME. */
struct node_takeover_verdict node_takeover_verdict(const struct node_flows *flows,
                                                   const struct node_replica *replica,
                                                   bool without_log, struct ppn_instant since);
/* Both functions add "in_step" and "certain_unix_ms" to `json`, and return it. With `sync` they
 * also add "verdict" and "note". `from` may come from any member, or from a release without these
 * fields. */
json_t *node_takeover_verdict_add(json_t *json, const struct node_takeover_verdict *verdict);
json_t *node_takeover_verdict_copy(json_t *json, const json_t *from);
/* Returns a corrected copy of a takeover's result (divergence.h), or NULL if memory runs out. */
json_t *node_takeover_verdict_diverged(const json_t *result, const char *old_node);

#define NODE_TAKEOVER_KIND          "takeover" /* of its task */
#define NODE_TAKEOVER_REPLAY_FAILED "replay-failed"
#define NODE_TAKEOVER_INTERRUPTED   "interrupted"
