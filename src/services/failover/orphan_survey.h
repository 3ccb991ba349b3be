// SPDX-License-Identifier: ISC
#pragma once

/* Finds the VMs that exist only as replicas, and are in no list of this node: their machine is
 * revoked, or went down before this node had its list, as happens to a machine that joins after a
 * fire. Only the replicas' machines know those VMs, so a node with `operate` asks them. It does so
 * only while it has a reason to, and keeps the answers in memory. */

#include "lib/base/name.h"
#include "lib/os/os_loop.h"
#include "node/pool/flows.h"

struct node_survey;

struct node_unlisted_vm {
    struct ppn_request_id vm;
    char name[PPN_NAME_MAX + 1];
    struct ppn_node_id owner, replica_node;
};

struct node_unlisted_vms {
    struct node_unlisted_vm *all;
    size_t count;
    bool incomplete; /* a member that is up did not send its list */
};

struct node_orphan_survey {
    const struct node_flows *flows;
    struct os_timer timer;
    struct node_survey *survey;
    struct node_unlisted_vms heard, hearing;
    uint64_t asked; /* a digest of the reasons when the last survey began */
    bool revoked;   /* a member has been revoked since then */
    bool has_news;  /* that survey has a new reason, and has not ended */
    struct ppn_instant repeat_at;
};

/* *survey must not move afterwards. */
void node_orphan_survey_open(struct node_orphan_survey *survey, const struct node_flows *flows);
void node_orphan_survey_close(struct node_orphan_survey *survey);
/* Call it when the state of a member has changed, or when a member was `revoked`. */
void node_orphan_survey_touch(struct node_orphan_survey *survey, bool revoked);

/* Returns why there may be such VMs that neither the answers nor the loads show, or NULL. */
const char *node_orphan_survey_doubt(const struct node_orphan_survey *survey);
/* Visits each such VM whose replica is on this node, or on a member that is alive. */
void node_orphan_survey_each(const struct node_orphan_survey *survey,
                             void (*visit)(void *context, const struct node_unlisted_vm *vm),
                             void *context);

/* Whether gossip says that this member's machine is off. */
bool node_machine_is_gone(const struct node_pool *pool, const struct ppn_node_id *node);
