// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/random.h"
#include "pool/ownership/ownership.h"
#include "pool/ownership/table.h"
#include "services/move/core/move_source.h"
#include "services/move/core/move_target.h"
#include "world.h"

enum { NODES = 4, RENTED = NODES - 1, MESSAGES_MAX = 256, LOG_ENTRIES = 5 };

struct copy {
    bool present, trashed;
    struct ppn_vm_ownership says;
    uint64_t data; /* the number of its last write */
};

/* What a power cut leaves. */
struct disk {
    struct ppn_ownership_record record; /* epoch 0: none */
    struct copy copy;
    bool gives, takes; /* it has a move as the source; as the target */
    struct ppn_ownership_record given, taken;
    struct move_source_record source;
    struct move_target_record target;
    bool incoming;
    uint64_t incoming_data;
};

enum purpose { WRITE_NONE, WRITE_RELEASE, WRITE_ACCEPT, WRITE_CLAIM, WRITE_PLAIN };

struct memory {
    struct ownership_table table;
    enum purpose writing;
    struct ppn_ownership_record written;
    bool runs, halted;
    bool gives, takes, listens;
    struct move_source source;
    struct move_target target;
};

struct node {
    struct world *world;
    uint32_t index, side;
    bool on;
    struct disk disk;
    struct memory memory;
};

enum message_kind { SAY_RECORD, SAY_WANT, SAY_GRANT, SAY_ORDER, SAY_STATUS };

struct message {
    enum message_kind kind;
    uint32_t from, to, tick;
    struct ppn_ownership_record record; /* or the grant of the move */
    uint64_t digest;
    struct move_order order;
    struct move_status status;
};

struct world {
    struct ppn_random random;
    uint32_t tick, grants;
    bool calm;
    uint64_t writes;
    struct copy backup;
    struct node nodes[NODES];
    struct outcome outcome;
    uint32_t message_count;
    struct message messages[MESSAGES_MAX];
};

/* ---- net.c ---- */

bool chance(struct world *world, uint32_t one_in);
uint32_t below(struct world *world, uint32_t bound);
void expect(struct world *world, bool holds, const char *otherwise);
struct ppn_instant now_of(const struct world *world);
struct ppn_node_id id_of(uint32_t index);
bool is_node(const struct ppn_node_id *id, uint32_t index);
uint32_t index_of(const struct ppn_node_id *id);
bool reaches(const struct node *from, uint32_t to);
void post(struct node *from, uint32_t to, struct message *message);

/* ---- records.c ---- */

const struct ppn_ownership_record *highest(const struct node *node);
struct ownership_copy facts_of(const struct node *node);
struct ppn_ownership_record sign(struct node *node, enum ppn_ownership_kind kind, uint64_t epoch);
bool is_sound(const struct ppn_ownership_record *record, bool accepted_before);
void push(struct node *node, const struct ppn_ownership_record *record);
void hear_record(struct node *node, const struct message *message);
void compare_tables(struct node *node);
void hear_want(struct node *node, const struct message *message);
/* False: another write is under way. */
bool begin_write(struct node *node, enum purpose purpose,
                 const struct ppn_ownership_record *record);
void reach_disk(struct node *node, const struct ppn_ownership_record *record);
void learn(struct node *node, const struct ppn_ownership_record *record);

/* ---- moves.c ---- */

void ask_to_move(struct node *asker);
void hear_grant(struct node *node, const struct message *message);
void hear_order(struct node *node, const struct message *message);
void hear_status(struct node *node, const struct message *message);
void resume_moves(struct node *node);
void drop_source(struct node *node);
void run_moves(struct node *node);
