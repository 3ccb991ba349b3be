// SPDX-License-Identifier: ISC
#pragma once

/* The messages of a move, and the target's stored row (docs/internals/move.md). Decoded slices
 * point into the input. */

#include "base/ownership.h"
#include "base/slice.h"
#include "move/core/move.h"
#include "move/core/move_plan.h"
#include "move/core/move_target.h"

enum {
    WIRE_MOVE_RECORD_MAX = 64 * 1024, /* the text of a VM's record */
    WIRE_MOVE_MACHINE_MAX = 16 * 1024,
    WIRE_MOVE_PROOF_MAX = 128,
    WIRE_MOVE_TASK_MAX = 32 * 1024,
    WIRE_MOVE_MAX = 96 * 1024
};

/* These values go over the wire, and must not change. */
enum wire_move_kind {
    WIRE_MOVE_PLAN,   /* to the source: wish */
    WIRE_MOVE_START,  /* to the source: wish, grant */
    WIRE_MOVE_FIND,   /* to an earlier source: whether it has the task `id` */
    WIRE_MOVE_PROBE,  /* to a target: vm, machine */
    WIRE_MOVE_ANSWER, /* answers the four above: failure, plan, task */
    WIRE_MOVE_ORDER,  /* order; OFFER adds grant and vm, LISTEN machine, RELEASE grant.record */
    WIRE_MOVE_STATUS
};

/* A VM, as a target needs to know it. */
struct wire_move_vm {
    struct ppn_slice record; /* in a PROBE without the login secret */
    uint64_t disk_bytes;     /* the space that its files take */
    uint64_t image_bytes;
    bool named;      /* the user named this target */
    bool on_replica; /* the target has its replica, so layer 0 is only what that lacks */
};

/* One message. Only the fields that its kind names above are encoded. */
struct wire_move {
    enum wire_move_kind kind;
    struct ppn_request_id id; /* the move's task; zero in PROBE and in a dry run */
    struct move_params params;
    struct ppn_vm_grant grant;
    struct wire_move_vm vm;
    struct ppn_slice machine; /* from vm_machine_encode; empty unless a live move is wanted */
    struct ppn_failure failure;
    struct move_plan plan;
    struct ppn_slice task; /* JSON; empty: none */
    struct move_order order;
    struct ppn_request_id point; /* in PULL, for a VM `on_replica`: the point of that replica */
    struct move_status status;
    struct ppn_slice proof; /* in LISTEN and STATUS, shows that the sender has the VM's key */
};

enum ppn_error wire_move_encode(const struct wire_move *message,
                                struct ppn_writer *writer) PPN_CHECK;
/* UNSUPPORTED: a kind, order or state of a newer version. */
enum ppn_error wire_move_decode(struct ppn_slice bytes, struct wire_move *message) PPN_CHECK;

struct wire_move_row {
    struct ppn_vm_grant grant;
    struct wire_move_vm vm;
    struct move_target_record record;
};

enum ppn_error wire_move_row_encode(const struct wire_move_row *row,
                                    struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_move_row_decode(struct ppn_slice bytes, struct wire_move_row *row) PPN_CHECK;
