// SPDX-License-Identifier: ISC
#pragma once

/* The messages of a move, and the target's stored row (docs/internals/move.md). Decoded slices
 * point into the input. */

#include "lib/base/slice.h"
#include "lib/model/ownership.h"
#include "services/move/core/move.h"
#include "services/move/core/move_plan.h"
#include "services/move/core/move_target.h"

enum {
    WIRE_MOVE_RECORD_MAX = 64 * 1024, /* the text of a VM's record */
    WIRE_MOVE_MACHINE_MAX = 16 * 1024,
    WIRE_MOVE_PROOF_MAX = 128,
    WIRE_MOVE_TASK_MAX = 32 * 1024,
    WIRE_MOVE_MAX = 96 * 1024
};

/* These values go over the wire, and must not change. */
enum wire_move_kind {
    WIRE_MOVE_PLAN,   /* to the source: params */
    WIRE_MOVE_START,  /* to the source: params, grant */
    WIRE_MOVE_FIND,   /* to an earlier source: asks whether it has the task `id` */
    WIRE_MOVE_PROBE,  /* to a target: vm, machine */
    WIRE_MOVE_ANSWER, /* answers the four above: failure, plan, task */
    WIRE_MOVE_ORDER,  /* order; OFFER adds grant and vm, LISTEN machine, RELEASE grant.record */
    WIRE_MOVE_STATUS
};

/* What a target needs to know about a VM. */
struct wire_move_vm {
    struct ppn_slice record; /* in a PROBE, this omits the login secret */
    uint64_t disk_bytes;     /* the space that its files use */
    uint64_t image_bytes;
    bool named; /* the user named this target */
    /* the target has the VM's replica, so layer 0 has only the changes since then */
    bool on_replica;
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
    struct ppn_slice task; /* JSON; empty if there is no task */
    struct move_order order;
    struct ppn_request_id point; /* in PULL, for a VM `on_replica`: the point of that replica */
    struct move_status status;
    /* in LISTEN and STATUS, proves that the sending node has the VM's key */
    struct ppn_slice proof;
};

enum ppn_error wire_move_encode(const struct wire_move *message,
                                struct ppn_writer *writer) PPN_CHECK;
/* Returns UNSUPPORTED if the message has a kind, order or state that only a newer version knows. */
enum ppn_error wire_move_decode(struct ppn_slice bytes, struct wire_move *message) PPN_CHECK;

struct wire_move_row {
    struct ppn_vm_grant grant;
    struct wire_move_vm vm;
    struct move_target_record record;
};

enum ppn_error wire_move_row_encode(const struct wire_move_row *row,
                                    struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_move_row_decode(struct ppn_slice bytes, struct wire_move_row *row) PPN_CHECK;
