// SPDX-License-Identifier: ISC
#pragma once

/* The copies of VMs on other machines: this node feeds those of its own VMs, and holds those of
 * others. replica/core/replica.h has the states, the invariants and the table of failures.
 *
 * Call every function from the loop. No callback comes from inside a call. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/id.h"
#include "base/vm.h"

struct node_link;
struct node_flows;
struct node_replicas;
struct vm_record;
struct vm_replicas;
struct wire_peer_frame;

/* ---- the copies that this node holds ---- */

struct node_replica {
    struct ppn_request_id vm;
    /* These three are valid until control returns to the loop. */
    const char *name, *problem;     /* may be "" */
    const struct vm_record *record; /* as its source sent it; NULL: it has none yet */
    struct ppn_node_id source;      /* that had the VM at `epoch` */
    uint64_t epoch;
    enum ppn_copy_state state; /* FIRST, CURRENT or DAMAGED */
    /* It has all that the guest wrote before this. Both are 0 for FIRST. The age is counted by this
     * machine's own clock, and may be too high, never too low. */
    int64_t data_unix_ms, age_ms;
    uint64_t disk_bytes, used_bytes;
    bool seized;
};

/* All of them: start with *cursor = 0; false at the end. */
bool node_replicas_next(const struct node_replicas *replicas, uint32_t *cursor,
                        struct node_replica *replica);
bool node_replicas_find(const struct node_replicas *replicas, const struct ppn_request_id *vm,
                        struct node_replica *replica);

/* Their files, for vm_replica_find. */
struct vm_replicas *node_replicas_store(const struct node_replicas *replicas);

/* For a takeover: from this call on the copy takes no increment and is not dropped. `done` comes
 * once, when no work on it is left; its data is then at least as new as it was at the call.
 * NOT_FOUND: there is no whole copy. BUSY: it is seized already. A restart of the daemon ends it. */
typedef void node_replica_seized_fn(void *context);
enum ppn_error node_replicas_seize(struct node_replicas *replicas, const struct ppn_request_id *vm,
                                   node_replica_seized_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Call it after the copy was promoted, or the takeover was given up. `done` does not come any
 * more. */
void node_replicas_release(struct node_replicas *replicas, const struct ppn_request_id *vm);

/* A person removes a copy. CONFLICT: a member still has its VM. */
enum ppn_error node_replicas_discard(struct node_replicas *replicas,
                                     const struct ppn_request_id *vm,
                                     struct ppn_failure *failure) PPN_CHECK;

/* ---- the copies of this node's VMs ---- */

/* The member that has the newest whole copy. False: none has. */
bool node_replicas_holder(const struct node_replicas *replicas, const struct ppn_request_id *vm,
                          struct ppn_node_id *holder);
/* From index 0 on, the members that had or were getting the copy when this daemon started. NULL:
 * there are no more. */
const struct ppn_node_id *node_replicas_earlier(const struct node_replicas *replicas,
                                                const struct ppn_request_id *vm, uint32_t index);
/* Fills the fields `copy_*` of info->status.protection, as node_own_vms_list does. */
void node_replicas_mark(const struct node_replicas *replicas, struct ppn_vm_info *info);
/* Begins a round now, and publishes its time when it ends. For a person who waits, and before a
 * planned shutdown. Returns the time that copy_unix_ms will reach. */
int64_t node_replicas_hurry(struct node_replicas *replicas, const struct ppn_request_id *vm);

enum {
    NODE_REPLICAS_PATIENCE_S =
        12, /* with the wait for a guest's shutdown, less than a client waits */
    NODE_REPLICAS_POLL_MS = 20,
    NODE_REPLICAS_WARNING_MAX = 255
};

/* For whoever acknowledges a change of a VM: call it every NODE_REPLICAS_POLL_MS until it returns
 * true. `warning` is then "" if no takeover can undo the change, and else sentences for the person.
 * It gives up NODE_REPLICAS_PATIENCE_S after the last change, and at once if waiting cannot help.
 * It notices changes of the record by itself; after one of the disk, call node_replicas_hurry.
 * `replicas` may be NULL. */
bool node_replicas_await(struct node_replicas *replicas, const struct ppn_request_id *vm,
                         char warning[static NODE_REPLICAS_WARNING_MAX + 1]);

/* ---- for the top of the daemon ---- */

enum ppn_error node_replicas_open(const struct node_flows *flows, struct node_replicas **replicas,
                                  struct ppn_failure *failure) PPN_CHECK;
/* NULL is allowed. */
void node_replicas_close(struct node_replicas *replicas);
/* An own VM, a member or an ownership record changed. NULL is allowed. */
void node_replicas_touch(struct node_replicas *replicas);
/* An own VM went into the trash, or left. NULL is allowed. */
void node_replicas_removed(struct node_replicas *replicas, const struct ppn_request_id *vm);
enum ppn_error node_replicas_frame(struct node_replicas *replicas, struct node_link *link,
                                   const struct wire_peer_frame *frame) PPN_CHECK;
