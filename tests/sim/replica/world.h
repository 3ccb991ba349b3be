// SPDX-License-Identifier: ISC
#pragma once

/* One VM on four simulated machines. Each has its own clock, and may be source or target. The seed
 * decides all faults: lost, late and doubled messages, cuts, sleep, restarts, power loss, full
 * disks, lost and damaged files, moves and takeovers, and a member that lies. It is checked that
 *
 *   - a complete replica equals the disk at its point, and never goes back in time;
 *   - no replica is older than its target shows, or than the source shows;
 *   - no order of a former owner or a stranger is carried out, and none for a reserved replica;
 *   - a complete replica is deleted only once another is complete, or if none is wanted there;
 *   - a target that is briefly away stays the target, and a forbidden machine gets no data;
 *   - when the faults have ended, exactly one replica is left, and it is current. */

#include "lib/base/random.h"
#include "vm/replica/core/replica_choice.h"
#include "vm/replica/core/replica_target.h"

struct tally {
    uint64_t increments, resyncs, fulls, slices, drops, handovers;
};

/* The invariant that did not hold; NULL: all did. */
const char *world_play(uint64_t seed, struct tally *tally);

/* ---- between the files of the simulator ---- */

enum { MACHINES = 4, BLOCKS = 6, POINTS_MAX = 2048, MESSAGES_MAX = 128, GRACE_MS = 120 * 1000 };

/* Each block has the number of the write that it got last. */
struct disk {
    uint32_t blocks[BLOCKS];
};

/* A point's id is its index in world.points. The ids of damaged replicas are beyond that array. */
struct point {
    struct disk disk;
    int64_t true_until_ms; /* the disk was like this until then; INT64_MAX: it still is */
    uint32_t base;
    unsigned blocks; /* in its increment */
    unsigned filled; /* it is a slice, which ends in front of this block; 0: it is none */
    bool resync;
};

struct replica {
    bool exists, complete;
    struct disk disk;
    uint32_t point;
    unsigned filled; /* as its last point has it */
    uint64_t epoch;
    int source;
    int64_t stored_ms; /* data_ms, as it survives a restart */
};

struct row {
    bool exists;
    uint64_t epoch;
    unsigned peers;
    int target, good; /* -1: nobody */
    int64_t data_ms;
};

struct machine {
    int index;
    int64_t asleep_until_ms, off_until_ms, full_until_ms, ran_ms, woke_ms;
    int64_t clock_offset_ms, drift_ppm;
    uint64_t known_epoch; /* the ownership record that it has */
    int known_owner;

    /* as a target */
    struct replica replica;
    struct replica_target target;
    int64_t held_work_ms, reserved_until_ms;
    struct replica_order done; /* last */
    struct disk table;
    /* harmed: its files were damaged since the source last confirmed them */
    bool offers_table, harmed;

    /* as a source */
    bool has_sender;
    struct replica_source source;
    struct row row, writing;
    int64_t work_ms, save_ms, choose_ms;
    struct disk fetched;
    uint32_t bitmaps[2], offered; /* points whose changes it knows; whose file it has */
    int offered_to;
    uint32_t failures;              /* of its source, at the last step */
    int64_t failing_ms, checked_ms; /* when they began; its source's data_ms then */
    bool keeps_failing;             /* since the last complete update */
};

struct message {
    int64_t due_ms;
    int from, to;
    bool is_order;
    struct replica_order order;
    struct replica_state state;
};

struct world {
    struct ppn_random random;
    struct tally *tally;
    const char *broken;
    int64_t now_ms, calm_ms;
    unsigned loss_percent, late_percent;
    struct machine machines[MACHINES];
    int64_t cut_until_ms[MACHINES][MACHINES];
    struct message messages[MESSAGES_MAX];
    unsigned message_count;

    int owner;
    uint64_t epoch;
    int owners[64]; /* by epoch */
    struct disk disk;
    uint32_t writes;
    struct point points[POINTS_MAX];
    uint32_t point_count, first_current, damages;
    unsigned forbidden; /* machines */
    int64_t every_ms;
    int64_t completed_ms[MACHINES], unwanted_ms[MACHINES];
};

void check(struct world *world, bool holds, const char *otherwise);
bool chance(struct world *world, unsigned percent);
int64_t within(struct world *world, int64_t most_ms);
bool is_calm(const struct world *world);
bool is_awake(const struct world *world, int machine);
bool can_talk(const struct world *world, int from, int to);
int64_t clock_of(const struct world *world, const struct machine *machine);
void post(struct world *world, const struct message *message);

struct ppn_node_id id_of(int machine); /* -1: zeros */
int machine_of(const struct ppn_node_id *id);
struct replica_point point_of(uint32_t number);
uint32_t number_of(const struct replica_point *point);

void target_start(struct world *world, struct machine *machine);
void target_step(struct world *world, struct machine *machine);
void target_order(struct world *world, struct machine *machine, const struct message *message);
void target_reserve(struct world *world, struct machine *machine);

void source_start(struct world *world, struct machine *machine);
void source_step(struct world *world, struct machine *machine);
