// SPDX-License-Identifier: ISC
#pragma once

/* One VM and four machines with the real cores of src/services/failover/core, in steps of 200 ms.
 *
 * For some minutes any fault can happen: cut links, lost, late and duplicated messages, power loss,
 * sleep, daemons that hang, crash or stop, full and slow disks, failed takeovers, stops, moves and
 * new targets. Clocks are up to 1 % off, and a guest takes up to 2 s to freeze. Then all faults
 * end, one planned operation happens, and the owner dies. A world checks:
 *
 *   always            never two running guests, and never an older epoch after a newer one
 *   after healing     the VM runs and has voters
 *   the planned thing the guest is neither frozen nor taken; a stopped one is not started
 *   after the death   it runs elsewhere within 19 s and the takeover's own time */

#include <stdbool.h>
#include <stdint.h>

#include "services/failover/core/owner.h"
#include "services/failover/core/voter.h"

enum { MACHINES = 4, TICK_MS = 200, TICKS_PER_S = 1000 / TICK_MS, PACKETS_MAX = 2048, SLOTS = 256 };

/* A side's row on the disk, and the write that is under way. */
struct sim_row {
    struct lease_row stored, next;
    int64_t done_at; /* 0: no write */
};

struct record {
    uint64_t epoch;
    int node;
};

struct machine {
    int index;
    bool on, daemon, leaving, full;
    int64_t asleep_until, hung_until, full_until, back_at, leave_by; /* ticks */
    int64_t tick_ns;
    struct ppn_instant now;

    /* On its disk. */
    struct sim_row own_row, kept_rows[MACHINES];
    struct record stored;
    uint64_t disk_epoch;   /* of its disk of the VM; 0: none */
    struct record replica; /* epoch and source of its replica */

    /* In its daemon. */
    struct lease_owner owner;
    struct lease_voter voters[MACHINES];
    bool keeps[MACHINES];
    struct record known;
    int target;  /* of its VM's replica; -1: none */
    int move_to; /* -1: no move */
    int64_t take_at;
    int take_from;

    /* Processes. */
    bool guest, fence;
    struct ppn_instant fence_until;
};

struct packet {
    int from, to, next;
    struct lease_message message;
};

struct world_counts {
    uint64_t takeovers, terms, freezes, moves;
};

struct world {
    uint64_t random;
    int64_t tick;
    bool calm, stopped;
    uint32_t loss, lateness, news; /* probabilities, in thousandths */
    int64_t lag_ns;                /* how long a guest takes to freeze */
    int64_t cut_until[MACHINES][MACHINES];
    struct machine machines[MACHINES];
    struct packet packets[PACKETS_MAX];
    int due[SLOTS], unused;
    uint64_t newest_run; /* the highest epoch that has run */
    bool was_frozen;
    struct world_counts counts;
    const char *broken;
};

/* ---- world.c ---- */

uint32_t world_below(struct world *world, uint32_t limit);
bool world_linked(const struct world *world, int a, int b);
void world_send(struct world *world, int from, const struct lease_updates *updates);
/* Returns the broken invariant, or NULL if all held. Adds to `counts`. */
const char *world_play(uint64_t seed, struct world_counts *counts);

/* ---- machine.c ---- */

struct ppn_node_id machine_id(int index);
bool machine_works(const struct world *world, const struct machine *machine);
bool machine_has_vm(const struct machine *machine);
bool machine_guest_runs(const struct world *world, const struct machine *machine);
void machine_start(struct world *world, struct machine *machine);
void machine_crash(struct world *world, struct machine *machine, bool power);
void machine_tick(struct world *world, struct machine *machine);
void machine_hear(struct world *world, struct machine *machine, int from,
                  const struct lease_message *message);

/* ---- stories.c: what chance finds too seldom. NULL: all held. ---- */

const char *stories_play(void);
