// SPDX-License-Identifier: ISC
#include "pool/ownership/record.h"
#include "world_internal.h"

/* Drives the two cores of src/services/move/core. A disk is one number, so layers need no more than a count;
 * tests/sim/move looks inside them. */

static const struct ppn_failure failed = {.code = PPN_ERROR_CLOSED, .text = "it failed"};
static const struct ppn_failure conflict = {.code = PPN_ERROR_CONFLICT, .text = "it does not fit"};

/* The requester may mistake any copy for the VM, as it would with an outdated list. */
void ask_to_move(struct node *asker)
{
    struct world *world = asker->world;
    uint32_t from = below(world, NODES), to = (from + 1 + below(world, NODES - 1)) % NODES;
    const struct copy *copy = &world->nodes[from].disk.copy;
    if (!copy->present || copy->trashed)
        return;
    struct message message = {.kind = SAY_GRANT,
                              .record = sign(asker, PPN_OWNERSHIP_MOVE,
                                             ownership_next_epoch(&copy->says, highest(asker)))};
    message.record.from = id_of(from);
    message.record.node = id_of(to);
    message.record.attempt = ownership_move_attempt(&copy->says, highest(asker));
    post(asker, from, &message);
}

static bool may_release(const struct node *node, const struct ppn_ownership_record *grant)
{
    struct ownership_copy facts = facts_of(node);
    return node->disk.copy.present && !node->disk.copy.trashed && is_sound(grant, false) &&
           ownership_check_release(&facts, highest(node), grant) == OWNERSHIP_SOUND;
}

/* A doubled command may begin a second move, which has an id of its own. */
void hear_grant(struct node *node, const struct message *message)
{
    struct world *world = node->world;
    if (node->disk.gives || !may_release(node, &message->record))
        return;
    node->disk.gives = node->memory.gives = true;
    node->disk.given = message->record;
    node->disk.given.grant[sizeof(uint64_t)] = (uint8_t)++world->grants;
    node->disk.source = (struct move_source_record){.live = chance(world, 2), .may_restart = true};
    move_source_init(&node->memory.source, &node->disk.source, false, now_of(world));
}

void drop_source(struct node *node)
{
    node->disk.gives = node->memory.gives = node->memory.halted = false;
}

static enum ownership_grant_state state_of(const struct node *node,
                                           const struct ppn_ownership_record *grant)
{
    return ownership_grant_state(grant, highest(node));
}

/* Only the owner of the VM can have moved it again. */
static bool has_moved_on(const struct node *node, const struct ppn_ownership_record *grant)
{
    const struct ppn_ownership_record *record = highest(node);
    return record != NULL && record->kind == PPN_OWNERSHIP_MOVE && record->epoch > grant->epoch;
}

static bool is_halted_in(enum move_step step)
{
    return step == MOVE_STEP_HALT || step == MOVE_STEP_LAST;
}

void resume_moves(struct node *node)
{
    struct memory *memory = &node->memory;
    const struct disk *disk = &node->disk;
    memory->gives = disk->gives;
    memory->takes = disk->takes;
    memory->halted = disk->gives && is_halted_in(disk->source.step);
    if (disk->gives)
        move_source_init(&memory->source, &disk->source,
                         state_of(node, &disk->given) == OWNERSHIP_GRANT_RELEASED ||
                             has_moved_on(node, &disk->given),
                         now_of(node->world));
    if (disk->takes)
        move_target_init(&memory->target, &disk->target, now_of(node->world));
}

/* ---- messages ---- */

static void send_status(struct node *node, const struct ppn_ownership_record *grant,
                        const struct move_status *status)
{
    post(node, index_of(&grant->from),
         &(struct message){.kind = SAY_STATUS, .record = *grant, .status = *status});
}

static void send_order(struct node *node, const struct ppn_ownership_record *grant,
                       const struct move_order *order)
{
    post(node, index_of(&grant->node),
         &(struct message){.kind = SAY_ORDER, .record = *grant, .order = *order});
}

void hear_status(struct node *node, const struct message *message)
{
    if (node->memory.gives && ownership_same_grant(&message->record, &node->disk.given))
        move_source_status(&node->memory.source, &message->status, now_of(node->world));
    else if (node->memory.writing == WRITE_NONE &&
             state_of(node, &message->record) == OWNERSHIP_GRANT_OPEN)
        send_order(node, &message->record, &(struct move_order){.kind = MOVE_ORDER_ABORT});
}

void hear_order(struct node *node, const struct message *message)
{
    struct memory *memory = &node->memory;
    const struct ppn_ownership_record *grant = &message->record;
    const struct copy *copy = &node->disk.copy;
    bool busy = memory->takes && !move_target_is_over(&memory->target);
    if (memory->takes && ownership_same_grant(grant, &node->disk.taken)) {
        if (message->order.kind == MOVE_ORDER_RELEASE)
            learn(node, grant);
        move_target_order(&memory->target, &message->order, now_of(node->world));
    } else if (message->order.kind == MOVE_ORDER_RELEASE) {
        bool arrived =
            has_moved_on(node, grant) || (copy->present && copy->says.epoch >= grant->epoch);
        send_status(node, grant,
                    &(struct move_status){.state = arrived ? MOVE_STATE_ARRIVED : MOVE_STATE_LOST});
    } else if (message->order.kind == MOVE_ORDER_OFFER && !busy && !memory->gives &&
               (!copy->present || copy->says.standing == PPN_STANDING_RELEASED) &&
               state_of(node, grant) == OWNERSHIP_GRANT_OPEN) {
        memory->takes = true;
        memory->listens = false;
        node->disk.taken = *grant;
        move_target_init(&memory->target, NULL, now_of(node->world));
    } else if (message->order.kind != MOVE_ORDER_ABORT) {
        send_status(node, grant,
                    &(struct move_status){.state = MOVE_STATE_FAILED, .failure = conflict});
    }
}

/* ---- the source ---- */

static bool migrate(struct node *node)
{
    struct node *target = &node->world->nodes[index_of(&node->disk.given.node)];
    if (!node->memory.runs || !reaches(node, target->index) || !target->memory.listens ||
        !ownership_same_grant(&target->disk.taken, &node->disk.given))
        return false;
    node->memory.runs = false;
    node->memory.halted = true;
    target->disk.incoming_data = node->disk.copy.data;
    return true;
}

static void do_source_work(struct node *node)
{
    struct memory *memory = &node->memory;
    struct move_source *source = &memory->source;
    const struct ppn_failure *failure = NULL;
    switch ((int)source->work) {
    case MOVE_SOURCE_SAVE:
        node->disk.source = source->record;
        break;
    case MOVE_SOURCE_HALT:
        if (memory->runs && (source->record.step != MOVE_STEP_HALT || source->record.live))
            failure = &conflict;
        else
            memory->runs = !(memory->halted = true);
        break;
    case MOVE_SOURCE_MIGRATE:
        failure = migrate(node) ? NULL : &failed;
        break;
    case MOVE_SOURCE_RELEASE:
        if (memory->writing != WRITE_NONE)
            return;
        if (may_release(node, &node->disk.given) &&
            begin_write(node, WRITE_RELEASE, &node->disk.given))
            return;
        failure = &conflict;
        break;
    case MOVE_SOURCE_RETIRE:
        memory->runs = false;
        node->disk.copy.present = node->disk.copy.trashed;
        break;
    case MOVE_SOURCE_STAY:
        memory->halted = false;
        break;
    default:
        break;
    }
    move_source_done(source, failure, now_of(node->world));
}

static void run_source(struct node *node)
{
    struct world *world = node->world;
    struct move_source *source = &node->memory.source;
    const struct ppn_ownership_record *grant = &node->disk.given;
    struct move_source_action action;
    if (has_moved_on(node, grant))
        move_source_status(source, &(struct move_status){.state = MOVE_STATE_ARRIVED},
                           now_of(world));
    bool overtaken = state_of(node, grant) == OWNERSHIP_GRANT_OVERTAKEN;
    if ((overtaken || (!world->calm && chance(world, 300))) &&
        !move_source_cancel(source, &conflict) && overtaken && !source->heard)
        move_source_target_gone(source);
    if (source->working && chance(world, 2))
        do_source_work(node);
    struct move_guest guest = {.runs = node->memory.runs, .wanted = true};
    while (move_source_next(source, &guest, now_of(world), &action)) {
        if (action.kind == MOVE_SOURCE_SEND)
            send_order(node, grant, &action.order);
        if (action.kind == MOVE_SOURCE_FINISH)
            drop_source(node);
    }
}

/* ---- the target ---- */

static bool pull(struct node *node)
{
    const struct node *source = &node->world->nodes[index_of(&node->disk.taken.from)];
    node->memory.listens = false;
    if (!reaches(node, source->index) || !source->memory.gives ||
        !ownership_same_grant(&source->disk.given, &node->disk.taken))
        return false;
    node->disk.incoming_data = source->disk.copy.data;
    return true;
}

static void do_target_work(struct node *node)
{
    struct move_target *target = &node->memory.target;
    struct disk *disk = &node->disk;
    const struct ppn_failure *failure = NULL;
    switch ((int)target->work) {
    case MOVE_TARGET_SAVE:
        disk->incoming = disk->incoming || !disk->takes;
        disk->takes = true;
        disk->target = target->record;
        break;
    case MOVE_TARGET_PULL:
        if (!pull(node) && !node->memory.target.interrupted)
            return;
        failure = target->interrupted ? &failed : NULL;
        break;
    case MOVE_TARGET_LISTEN:
        node->memory.listens = true;
        break;
    case MOVE_TARGET_ARRIVE:
        if (disk->incoming) {
            disk->copy = (struct copy){.present = true,
                                       .says = ownership_of_record(&disk->taken),
                                       .data = disk->incoming_data};
            node->world->outcome.moves++;
        }
        disk->incoming = node->memory.listens = false;
        break;
    case MOVE_TARGET_DROP:
        disk->incoming = node->memory.listens = false;
        break;
    default:
        disk->takes = false;
    }
    move_target_done(target, failure, now_of(node->world));
}

static void run_target(struct node *node)
{
    struct move_target *target = &node->memory.target;
    enum ownership_grant_state state = state_of(node, &node->disk.taken);
    enum move_target_do action;
    struct move_status status;
    if (state == OWNERSHIP_GRANT_RELEASED && !target->owned && !move_target_is_over(target))
        (void)begin_write(node, WRITE_ACCEPT, highest(node));
    if (state == OWNERSHIP_GRANT_OVERTAKEN)
        move_target_superseded(target);
    if (target->working && chance(node->world, 2))
        do_target_work(node);
    while (move_target_next(target, now_of(node->world), &action)) {
        if (action == MOVE_TARGET_SEND) {
            move_target_status(target, &status);
            send_status(node, &node->disk.taken, &status);
        }
        if (action == MOVE_TARGET_FINISH)
            node->memory.takes = false;
    }
}

void run_moves(struct node *node)
{
    if (node->memory.gives)
        run_source(node);
    if (node->memory.takes)
        run_target(node);
}
