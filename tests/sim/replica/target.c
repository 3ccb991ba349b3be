// SPDX-License-Identifier: ISC
/* A target's shell. Its store applies whatever it is told, so that only the core keeps the rules. */

#include "world.h"

static void refresh(struct machine *machine)
{
    machine->target.point = point_of(machine->replica.point);
    machine->target.complete = machine->replica.complete;
    machine->target.filled_bytes = machine->replica.filled;
}

void target_start(struct world *world, struct machine *machine)
{
    replica_target_init(&machine->target, ppn_random_u64(&world->random), clock_of(world, machine));
    machine->target.data_ms = machine->replica.stored_ms;
    machine->offers_table = false;
    refresh(machine);
}

static void answer(struct world *world, struct machine *machine, int to, uint64_t round)
{
    refresh(machine);
    struct replica_state state = replica_target_state(&machine->target, round);
    state.age_ms = replica_target_reported_age_ms(&machine->target, clock_of(world, machine));
    post(world, &(struct message){.from = machine->index, .to = to, .state = state});
}

static void begin(struct world *world, struct machine *machine, enum replica_target_work work)
{
    const struct replica_order *order = &machine->target.order;
    if (work == REPLICA_TARGET_NOTHING)
        return;
    machine->held_work_ms = world->now_ms + within(world, chance(world, 10) ? 15000 : 500);
    if (work == REPLICA_TARGET_CANCEL)
        return;
    machine->offers_table = false;
    check(world, order->ticket != machine->done.ticket || order->kind > machine->done.kind,
          "an order is carried out twice");
    check(world, !machine->target.reserved, "a reserved replica does work");
    check(world, world->owners[order->epoch] == machine_of(&machine->target.asker),
          "a stranger's order is carried out");
    check(world, order->epoch >= machine->known_epoch, "a former owner's order is carried out");
}

static bool is_admitted(struct world *world, struct machine *machine, const struct message *message)
{
    struct replica *replica = &machine->replica;
    bool recorded = machine->known_epoch > 1, knows_list = machine->index % 2 == 0;
    struct replica_claim claim = {.epoch = message->order.epoch,
                                  .record_epoch = recorded ? machine->known_epoch : 0,
                                  .recorded = machine->known_owner == message->from,
                                  .assigned = message->order.kind == REPLICA_ASK,
                                  .listed = knows_list && machine->known_owner == message->from,
                                  .listed_elsewhere =
                                      knows_list && machine->known_owner != message->from,
                                  .replica_epoch = replica->exists ? replica->epoch : 0,
                                  .is_source = replica->exists && replica->source == message->from};
    enum replica_right right = replica_evaluate_claim(&claim);
    struct replica_state state = {.answer = REPLICA_REFUSED, .round = message->order.round};
    state.failure.code = right == REPLICA_TOO_EARLY ? PPN_ERROR_BUSY : PPN_ERROR_REFUSED;
    if (!replica->exists && message->order.kind != REPLICA_ASK)
        state.answer = REPLICA_ABSENT;
    else if (right == REPLICA_OWNER && (replica->exists || world->now_ms >= machine->full_until_ms))
        return true;
    post(world, &(struct message){.from = machine->index, .to = message->from, .state = state});
    return false;
}

void target_order(struct world *world, struct machine *machine, const struct message *message)
{
    struct ppn_node_id from = id_of(message->from);
    if (!is_admitted(world, machine, message))
        return;
    if (message->order.kind == REPLICA_ASK && !machine->target.reserved) {
        if (!machine->replica.exists)
            target_start(world, machine);
        machine->replica.exists = true;
        machine->replica.source = message->from;
        machine->replica.epoch = message->order.epoch;
    }
    refresh(machine);
    begin(world, machine,
          replica_target_order(&machine->target, &from, &message->order, clock_of(world, machine)));
    answer(world, machine, message->from, message->order.round);
}

void target_reserve(struct world *world, struct machine *machine)
{
    replica_target_reserve(&machine->target);
    machine->reserved_until_ms = world->now_ms + within(world, 20000);
    begin(world, machine, replica_target_invalidate_ticket(&machine->target));
}

/* BUSY: it continues. */
static enum ppn_error receive(struct world *world, struct machine *machine)
{
    uint32_t point = number_of(&machine->target.order.point);
    const struct machine *source = &world->machines[machine->replica.source];
    refresh(machine);
    if (machine->target.cancelled || !replica_target_needs_increment(&machine->target))
        return PPN_OK;
    check(world, point != number_of(&machine->target.order.base),
          "a target waits for the increment of an update without changes");
    if (world->now_ms < machine->full_until_ms)
        return PPN_ERROR_NO_SPACE;
    if (source->offered == point && source->offered_to == machine->index &&
        can_talk(world, source->index, machine->index))
        return PPN_OK;
    return world->now_ms - machine->held_work_ms < 60000 ? PPN_ERROR_BUSY : PPN_ERROR_TIMEOUT;
}

static enum ppn_error apply(struct world *world, struct machine *machine)
{
    struct replica *replica = &machine->replica;
    uint32_t number = number_of(&machine->target.order.point);
    const struct point *point = &world->points[number];
    if (number == replica->point)
        return PPN_OK;
    if (world->now_ms < machine->full_until_ms)
        return PPN_ERROR_NO_SPACE;
    check(world, !replica->complete || number > replica->point, "a replica goes back");
    for (unsigned i = 0; i < BLOCKS; i++)
        if (point->blocks >> i & 1)
            replica->disk.blocks[i] = point->disk.blocks[i];
    check(world,
          memcmp(&replica->disk, &point->disk,
                 (point->filled ? point->filled : BLOCKS) * sizeof(uint32_t)) == 0,
          "a replica is no past state of the disk");
    world->tally->fulls += point->base == 0;
    world->tally->resyncs += point->resync;
    world->tally->increments += point->base != 0 && !point->resync;
    replica->point = number;
    replica->complete = point->filled == 0;
    replica->filled = point->filled;
    world->tally->slices += point->filled > 0;
    replica->stored_ms = machine->target.order_data_ms;
    return PPN_OK;
}

static void drop(struct world *world, struct machine *machine)
{
    int64_t own_ms = world->completed_ms[machine->index];
    bool replaced = world->unwanted_ms[machine->index] >= own_ms;
    for (int other = 0; other < MACHINES; other++)
        replaced |= world->completed_ms[other] > own_ms;
    check(world, !machine->replica.complete || replaced, "the only replica is dropped");
    world->tally->drops++;
    machine->replica = (struct replica){0};
}

static enum ppn_error work(struct world *world, struct machine *machine)
{
    switch ((int)machine->target.work) {
    case REPLICA_TARGET_HASH:
        machine->table = machine->replica.disk;
        machine->offers_table = true;
        return !machine->replica.complete && chance(world, 30) ? PPN_ERROR_NOT_FOUND : PPN_OK;
    case REPLICA_TARGET_RECEIVE:
        return receive(world, machine);
    case REPLICA_TARGET_APPLY:
        return apply(world, machine);
    default:
        drop(world, machine);
        return PPN_OK;
    }
}

static void end_work(struct world *world, struct machine *machine)
{
    struct replica_target *target = &machine->target;
    struct ppn_failure failure;
    failure.code = work(world, machine);
    failure.text[0] = '\0';
    if (failure.code == PPN_ERROR_BUSY)
        return;
    refresh(machine);
    begin(world, machine, replica_target_done(target, failure.code != PPN_OK ? &failure : NULL));
    if (target->work == REPLICA_TARGET_NOTHING && target->answer != REPLICA_IDLE)
        machine->done = target->order;
    if (target->work == REPLICA_TARGET_NOTHING && machine_of(&target->asker) >= 0)
        answer(world, machine, machine_of(&target->asker), target->round);
}

void target_step(struct world *world, struct machine *machine)
{
    struct replica_target *target = &machine->target;
    struct message told = {.from = machine->index, .to = machine->known_owner};
    if (!machine->replica.exists)
        return;
    int asker = machine_of(&target->asker);
    if (asker >= 0 && machine->known_epoch > 1 &&
        (asker != machine->known_owner || machine->replica.epoch < machine->known_epoch) &&
        target->order.epoch < machine->known_epoch && target->order.ticket != 0)
        begin(world, machine, replica_target_invalidate_ticket(target));
    target->reserved &= world->now_ms < machine->reserved_until_ms;
    if (target->work != REPLICA_TARGET_NOTHING && world->now_ms >= machine->held_work_ms)
        end_work(world, machine);
    if (machine->known_owner == machine->index && target->work == REPLICA_TARGET_NOTHING)
        machine->replica = (struct replica){0};
    refresh(machine);
    if (machine->replica.exists && told.to != machine->index &&
        can_talk(world, machine->index, told.to) &&
        replica_target_report_due(target, clock_of(world, machine), &told.state))
        post(world, &told);
    if (machine->replica.complete)
        check(world,
              world->points[machine->replica.point].true_until_ms >=
                  world->now_ms - replica_target_age_ms(target, clock_of(world, machine)),
              "a replica is older than its target shows");
}
