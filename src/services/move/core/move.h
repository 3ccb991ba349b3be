// SPDX-License-Identifier: ISC
#pragma once

/* THE LIFE OF A MOVE
 *
 * The source is the node that has the VM, and the target is the node that receives it. The source
 * sends orders, and repeats each until the target's status shows that it is done. The disk is sent
 * in layers: layer 0 is the disk itself, and layer n+1 is the overlay that receives the guest's
 * writes once layer n is frozen.
 *
 *   source                                        target
 *   ------                                        ------
 *   OFFER =disk=            -- OFFER ---------->  =disk= space is reserved
 *   COPY(n) =disk=  freeze  -- PULL(n) -------->  pulls layer n, commits it; =disk= has n+1
 *     This repeats while the overlay is large, at most MOVE_COPY_ROUNDS times.
 *   Then, in a live move:
 *   SWITCH(n) =disk=        -- LISTEN(n) ------>  =disk= promises to keep it; starts a paused QEMU
 *     mirrors layer n, sends the memory; the guest is paused
 *   or, in a move with a guest that is off:
 *   HALT(n) =disk=  shuts the guest down, and blocks its start
 *   LAST(n) =disk=          -- PULL(n, last) -->  pulls, commits; =disk= has n+1, promised
 *   and finally:
 *   the release =disk=      -- RELEASE -------->  =disk= owns the VM; continues or boots it
 *   RELEASED: retires its disk  <-- ARRIVED ----
 *
 * `=disk=` marks a write that is durable before anything after it begins. The release is the
 * ownership record that names the target. A move that ends before the release goes through UNDO
 * =disk=, which merges the layers, lets the guest run, and sends ABORT.
 *
 * INVARIANTS
 *   1. Until the release is durable, only the source runs the VM; after it, only the target.
 *   2. The source writes the release only while its guest cannot write, and only when the target
 *      has every write on its disk and has promised to keep that disk. So the target can boot from
 *      its disk alone.
 *   3. A layer never changes between its first PULL and a durable UNDO, unless damage keeps
 *      the target from completing it (move_repair.h). Nothing is released after UNDO.
 *   4. A target that has promised deletes its disk only on ABORT, or when an ownership record shows
 *      that the source gave the VM to another node. A source never sends ABORT after the release.
 *   5. The target's record never claims a layer that is not on its disk: the record is written
 *      after the layer, and says DROPPING before a file is deleted.
 *   6. Only one writer at a time changes the target's disk: the target ends its QEMU before it
 *      pulls.
 *   7. A guest that runs is shut down only with the user's consent (may_restart).
 *
 * WHAT CAN FAIL, AND WHAT HAPPENS THEN
 *   a message is lost, late or            Orders are repeated. Each names its move and its layer,
 *     duplicated                          and the target obeys only an order for the next layer
 *                                         that it needs.
 *   the link is cut during COPY           The guest keeps running, and the transfer resumes. After
 *                                         MOVE_TIMEOUT_S without progress: UNDO.
 *   ... while the guest is shut down      After MOVE_HALTED_SILENCE_S: UNDO, and the guest starts
 *                                         at the source.
 *   ... during the live switch            The guest continues at the source. The overlay is frozen
 *                                         and pulled, which overwrites whatever was mirrored. Then
 *                                         the switch is tried again.
 *   ... after the release                 The guest is paused until the target learns of the
 *                                         release, from the source or from any other member.
 *   the source's QEMU dies in the switch  UNDO, because the target may have writes that the source
 *                                         has lost.
 *   MOVE_LIVE_TRIES switches fail         HALT if may_restart is set, and otherwise UNDO.
 *   a switch does not converge (TOO_BIG)  The same, but without further attempts.
 *   the source restarts or loses power    It continues from its record. A SWITCH counts as failed,
 *                                         because the guest may have run since.
 *   the target restarts or loses power    It continues from its record. If its QEMU is gone after
 *                                         the release, the VM boots, and the result says so.
 *   the VM is taken over by force, or     The target ends its QEMU. A promised disk goes to the
 *     the source is revoked               target's trash, because it may be the only one left.
 *   the target's disk is full             The target reports FAILED, which leads to UNDO. After the
 *                                         release, it retries instead.
 *   the source's disk is full             Each step first frees a little space (move_space.h). A
 *                                         paused guest moves live, or gets space to shut down. If
 *                                         that is not enough: UNDO, without forcing the guest off.
 *   ... and UNDO cannot merge the layers  The next move sends them as its own first layers.
 *   the user cancels                      Before the release: UNDO. After it, the cancellation is
 *                                         refused.
 *   ABORT is lost                         The target reports periodically, and a source that has no
 *                                         such move answers ABORT.
 *   the target dies after the release     The VM is listed as lost there. After `rm --lost` or a
 *                                         revocation, the source's disk goes into its trash.
 *   the source stays silent               Before its promise, the target deletes its disk after
 *                                         MOVE_TARGET_TIMEOUT_S. After its promise, it waits.
 *
 * Each side has one object for each move, and does at most one piece of work at a time. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

enum {
    MOVE_COPY_ROUNDS = 4,
    MOVE_LIVE_TRIES = 3,
    MOVE_OVERLAYS_MAX = MOVE_COPY_ROUNDS + MOVE_LIVE_TRIES - 1,
    MOVE_SMALL_BYTES = 16 << 20, /* an overlay of this size needs no round of its own */
    MOVE_REPEAT_S = 1,
    MOVE_REPORT_S = 10,
    MOVE_OFFER_SILENCE_S = 30,
    MOVE_HALTED_SILENCE_S = 30,
    MOVE_HALTED_TIMEOUT_S = 300,
    MOVE_TIMEOUT_S = 1800,
    MOVE_TARGET_TIMEOUT_S = 3600,
    MOVE_REMEMBER_S = 120 /* for this long after a move, the target still reports how it ended */
};
_Static_assert(MOVE_TIMEOUT_S < MOVE_TARGET_TIMEOUT_S, "the source gives up first");

/* These values go over the wire, and must not change. */
enum move_order_kind {
    MOVE_ORDER_OFFER,
    MOVE_ORDER_PULL,
    MOVE_ORDER_LISTEN,
    MOVE_ORDER_RELEASE,
    MOVE_ORDER_ABORT
};

struct move_order {
    enum move_order_kind kind;
    uint32_t layer; /* for PULL and LISTEN */
    bool last;      /* for PULL: no layer follows */
};

/* These values go over the wire, and must not change. */
enum move_state {
    MOVE_STATE_ACCEPTED,
    MOVE_STATE_LISTENING,     /* the target's QEMU waits for layer `layers` and the memory */
    MOVE_STATE_CANNOT_LISTEN, /* the target's QEMU did not start */
    MOVE_STATE_FAILED,
    MOVE_STATE_ARRIVED,
    MOVE_STATE_LOST /* answers RELEASE if the target has neither the move nor the VM */
};

/* How the guest was started at the target. These values go over the wire. */
enum move_arrival { MOVE_ARRIVAL_UNKNOWN, MOVE_ARRIVAL_CONTINUED, MOVE_ARRIVAL_FROM_DISK };

struct move_status {
    enum move_state state;
    uint32_t layers; /* how many layers are durable at the target */
    bool promised;
    uint64_t done_bytes, total_bytes; /* the progress of the current pull */
    enum move_arrival arrival;
    /* for CANNOT_LISTEN and FAILED; in ACCEPTED, the failure that is being retried */
    struct ppn_failure failure;
};
