// SPDX-License-Identifier: ISC
/* The source's rounds: what services/replica/sender.c does, with a disk that knows the changes since two points. */

#include "world.h"

void rounds_start(struct world *world)
{
    struct replica_source *rounds = &world->replica_sender.rounds;
    replica_source_init(rounds, 1, ppn_random_u64(&world->random), clock_of(world, SOURCE));
    rounds->every_ms = world->every_ms;
    rounds->target = id_of(world->stored_target);
    rounds->good = id_of(world->stored_good);
    replica_source_peer(rounds, &rounds->target, true)->used = true;
    if (world->stored_good >= 0)
        replica_source_peer(rounds, &rounds->good, true)->used = true;
}

void rounds_hear(struct world *world, const struct message *message)
{
    struct ppn_node_id from = id_of(message->peer);
    struct replica_state state = {.answer = message->state.answer,
                                  .round = message->state.round,
                                  .ticket = message->state.ticket,
                                  .point = message->state.point,
                                  .complete = message->state.complete,
                                  .failure.code = message->state.code};
    replica_source_state(&world->replica_sender.rounds, &from, &state, clock_of(world, SOURCE));
}

void rounds_send(struct world *world, int to, const struct replica_order *order)
{
    const struct replica_sender *replica_sender = &world->replica_sender;
    bool dials = order->kind == REPLICA_ASK && replica_sender->probe_ends_ms != 0;
    if (order->kind == REPLICA_UPDATE && replica_sender->sync.round.waits)
        return;
    post_to_member(world, to,
                   &(struct message){.kind = MESSAGE_REPLICA_ORDER,
                                     .log = dials ? replica_sender->probed_log : 0,
                                     .replica_order = *order});
}

static void fail(struct world *world, enum ppn_error code)
{
    replica_source_failed(&world->replica_sender.rounds, &(struct ppn_failure){.code = code},
                          clock_of(world, SOURCE));
}

/* The guest is made busy, so that requests are in flight around the point. */
static void begin_taking(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    struct replica_sync_facts facts = source_facts(world);
    replica_sender->has_point = replica_sender->offers = false;
    replica_sender->work_ms = after(world, 30, 3000);
    replica_sync_cancel(&replica_sender->sync);
    bool clear = replica_sync_taking(&replica_sender->sync, &facts);
    replica_sender->new_point =
        replica_sync_needs_new_point(&replica_sender->sync, &replica_sender->rounds.target_point);
    if (!clear) {
        fail(world, PPN_ERROR_BUSY);
    } else if (chance(world, 50)) {
        world->guest.next_ms = world->now_ms;
        wake(world, GUEST, world->now_ms);
    }
}

static bool has_unlogged_write(const struct guest *guest)
{
    bool found = false;
    for (unsigned i = 0; i < REQUESTS_MAX; i++)
        found |= guest->requests[i].write != 0 && guest->requests[i].stage >= REQUEST_IN_FILE;
    return found;
}

static void take_point(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    struct replica_source *rounds = &replica_sender->rounds;
    struct increment base = {.point = rounds->target_point}, *next = &replica_sender->increment;
    const struct increment *bitmap =
        &world->bitmaps[replica_point_equal(&world->bitmaps[1].point, &base.point)];
    if (rounds->has_checksums) {
        base = (struct increment){.disk = replica_sender->table};
    } else if (!replica_point_is_zero(&base.point)) {
        if (!replica_point_equal(&bitmap->point, &base.point)) {
            replica_source_needs_checksums(rounds, clock_of(world, SOURCE));
            return;
        }
        base = *bitmap;
    }
    *next = (struct increment){.point = base.point, .disk = world->guest.file};
    for (unsigned i = 0; i < BLOCKS; i++)
        next->blocks |= (unsigned)(next->disk.blocks[i] != base.disk.blocks[i]) << i;
    if (next->blocks != 0 || rounds->has_checksums || replica_sender->new_point) {
        uint64_t id = ppn_random_u64(&world->random);
        memcpy(next->point.bytes, &id, sizeof(id));
    }
    world->bitmaps[0] = base;
    world->bitmaps[1] = *next;
    replica_sender->has_point = true;
    replica_sender->work_ms = after(world, 30, 3000);
    trace(world, "point %02x is taken", next->point.bytes[0]);
    count(world, CASE_IN_FLIGHT,
          replica_sender->sync.round.log != 0 && has_unlogged_write(&world->guest));
    faults_invite(world, 4);
}

static void end_work(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    struct replica_source *rounds = &replica_sender->rounds;
    int target = machine_of(&rounds->target);
    if (lasts(world, world->machines[SOURCE].full_until_ms)) {
        fail(world, PPN_ERROR_NO_SPACE);
    } else if (rounds->work == REPLICA_SOURCE_TAKE && !replica_sender->has_point) {
        take_point(world);
    } else if (rounds->work == REPLICA_SOURCE_TAKE) {
        replica_sender->offers = true;
        if (replica_sender->sync.round.begun)
            replica_sync_taken(&replica_sender->sync, &replica_sender->increment.point);
        replica_source_taken(rounds, &rounds->target_point, &replica_sender->increment.point,
                             clock_of(world, SOURCE));
    } else if (can_talk(world, SOURCE, target) &&
               world->machines[target].target.answer == REPLICA_HASHED) {
        replica_sender->table = world->machines[target].table;
        replica_source_fetched(rounds);
    } else {
        fail(world, PPN_ERROR_TIMEOUT);
    }
}

static void save(struct world *world)
{
    struct replica_source *rounds = &world->replica_sender.rounds;
    bool stored = !lasts(world, world->machines[SOURCE].full_until_ms);
    if (stored) {
        world->stored_target = machine_of(&rounds->target);
        world->stored_good = machine_of(&rounds->good);
    }
    replica_source_saved(rounds, stored, clock_of(world, SOURCE));
}

bool rounds_step(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    struct replica_action action =
        replica_source_next(&replica_sender->rounds, clock_of(world, SOURCE));
    switch (action.work) {
    case REPLICA_SOURCE_NOTHING:
        if (replica_sender->rounds.work == REPLICA_SOURCE_NOTHING ||
            !has_come(world, replica_sender->work_ms))
            return false;
        end_work(world);
        break;
    case REPLICA_SOURCE_SEND:
        rounds_send(world, machine_of(&action.to), &action.order);
        break;
    case REPLICA_SOURCE_SAVE:
        save(world);
        break;
    case REPLICA_SOURCE_TAKE:
        begin_taking(world);
        break;
    case REPLICA_SOURCE_FETCH:
        replica_sender->work_ms = after(world, 100, 3000);
        break;
    case REPLICA_SOURCE_CANCEL:
        fail(world, PPN_ERROR_CANCELLED);
        break;
    case REPLICA_SOURCE_CONFIRM:
        replica_sync_confirmed(&replica_sender->sync);
        replica_sender->offers = false;
        break;
    case REPLICA_SOURCE_ABANDON:
        replica_sync_cancel(&replica_sender->sync);
        replica_sender->offers = false;
        break;
    }
    return true;
}
