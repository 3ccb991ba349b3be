// SPDX-License-Identifier: ISC
#pragma once

/* The messages about one request between the fleet cores of two nodes. docs/internals/placement.md
 * explains them; pool/wire/fleet.h has the bytes. A message does not name its sender, because the mesh
 * proves who sent it. A message can be lost, repeated or reordered. So every message may be sent
 * again, and a receiver answers a repeated one by its records. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"
#include "lib/model/vm.h"

/* The limit of an encoded struct ppn_vm_spec, which this core does not read. It fits into one peer
 * frame. */
enum { FLEET_SPEC_MAX = 96 * 1024 };

/*  X(KIND, number, word)        from -> to; fields used beside `request` */
#define FLEET_MSG_KINDS(X)                                                                         \
    X(PREPARE, 1, "prepare")       /* origin -> target: attempt, spec */                           \
    X(WORKING, 2, "working")       /* target -> origin: attempt, step, percent */                  \
    X(PREPARED, 3, "prepared")     /* target -> origin: attempt */                                 \
    X(REFUSED, 4, "refused")       /* target -> origin, to PREPARE only: attempt, code, reason */  \
    X(COMMIT, 5, "commit")         /* origin -> target: attempt */                                 \
    X(IN_SERVICE, 6, "in-service") /* target -> origin: attempt, removed */                        \
    X(FAILED, 7, "failed")         /* target -> origin, final: attempt, code, reason */            \
    X(CANCEL, 8, "cancel")         /* origin -> target: attempt */                                 \
    X(CANCELLED, 9, "cancelled")   /* target -> origin, final: attempt, code, reason */            \
    X(QUERY, 10, "query")          /* target or follower -> origin: attempt (0: the request) */    \
    X(STATUS, 11, "status")        /* the answer: attempt, phase, node, code, reason */            \
    X(CLAIM, 12, "claim")          /* origin -> member: round */                                   \
    X(CLAIM_ANSWER, 13, "claim-answer") /* the answer: round, phase, node, code, reason */

enum fleet_msg_kind {
#define X(name, number, word) FLEET_MSG_##name = (number),
    FLEET_MSG_KINDS(X)
#undef X
};

/* The target's present step. `percent` is the progress of this step, 0..100. */
enum fleet_step {
    FLEET_STEP_RESERVE,
    FLEET_STEP_IMAGE,
    FLEET_STEP_DISK,
    FLEET_STEP_SEED,
    FLEET_STEP_LAUNCH,
    FLEET_STEP_COUNT
};

/* The state of a request or of one attempt, in STATUS and CLAIM_ANSWER. `node` is zero if the phase
 * names none. */
enum fleet_phase {
    FLEET_PHASE_UNKNOWN,    /* nothing is known here; for an attempt: it will never be committed */
    FLEET_PHASE_CLAIMING,   /* a client asked here, too; nobody owns the request yet */
    FLEET_PHASE_FOLLOWING,  /* a client asked here, too; this node follows the origin `node` */
    FLEET_PHASE_WORKING,    /* this node owns it and it is not settled; for an attempt: wait */
    FLEET_PHASE_COMMITTED,  /* this node owns it, committed to `node`; for an attempt: launch it */
    FLEET_PHASE_IN_SERVICE, /* settled: the VM runs (or ran) on `node` */
    FLEET_PHASE_FAILED,     /* settled: no VM; code and reason say why */
    FLEET_PHASE_LOST,       /* committed to `node`, which is dead or no longer a member */
    FLEET_PHASE_HELD,       /* this node is the target, for the origin `node`; not settled */
    FLEET_PHASE_COUNT
};

/* Fields that a kind does not use are zero. */
struct fleet_msg {
    enum fleet_msg_kind kind;
    struct ppn_request_id request;
    uint32_t attempt; /* counts from 1, for each request and origin */
    uint64_t round;   /* of CLAIM, repeated in its answer */
    enum fleet_phase phase;
    struct ppn_node_id node;
    enum fleet_step step;
    uint32_t percent;
    bool removed; /* the VM was in service, and somebody removed it */
    enum ppn_error code;
    char reason[PPN_REASON_MAX + 1]; /* printable, for people */
    struct ppn_packed_advice advice;
    struct ppn_slice spec;           /* borrowed; PREPARE only, 1..FLEET_SPEC_MAX bytes */
};

const char *fleet_msg_kind_name(enum fleet_msg_kind kind);
