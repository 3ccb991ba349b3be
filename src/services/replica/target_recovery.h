// SPDX-License-Identifier: ISC
#pragma once

/* The target's side of restoring a recovery point. recovery_fetch.h has the protocol. */

#include "services/replica/replica_link.h"
#include "vm/replica/vm_replica_recovery.h"

enum { NODE_RECOVERY_TIMEOUT_S = 600 }; /* either side gives up after this much silence */

enum node_recovery_file {
    NODE_RECOVERY_TABLE,
    NODE_RECOVERY_PACK,
    NODE_RECOVERY_LIST,
    NODE_RECOVERY_BLOCKS
};
struct ppn_hash node_recovery_key(const struct ppn_request_id *session,
                                  enum node_recovery_file file);

/* A replica serves one session at a time, and a new one replaces the previous one. */
struct node_target_recovery {
    const struct node_flows *flows;
    struct vm_replicas *store;
    struct ppn_request_id vm;
    struct os_timer idle;

    struct ppn_request_id session, point;
    struct ppn_node_id asker;
    struct node_pull *pull;
    struct vm_checksums *extraction;
    bool extracted;
    /* once set, this failure answers the rest of the session's requests */
    struct ppn_failure failure;
};

void node_target_recovery_init(struct node_target_recovery *recovery,
                               const struct node_flows *flows, struct vm_replicas *store,
                               const struct ppn_request_id *vm);
/* Begins or continues a session. With `extract` it also pulls the list, and extracts its blocks. */
void node_target_recovery_serve(struct node_target_recovery *recovery,
                                const struct ppn_node_id *asker,
                                const struct ppn_request_id *session,
                                const struct ppn_request_id *point, bool extract);
/* Ends the session, if there is one, and deletes its files. */
void node_target_recovery_stop(struct node_target_recovery *recovery);
