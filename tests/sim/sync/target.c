// SPDX-License-Identifier: ISC
/* The daemon of another machine: what services/replica/target.c, target_log.c and a takeover do. */

#include "world.h"

void target_start(struct world *world, struct machine *machine)
{
    replica_target_init(&machine->target, ppn_random_u64(&world->random),
                        clock_of(world, machine->index));
    machine->target.point = machine->replica.point;
    machine->target.complete = machine->replica.complete;
    machine->takeover.stage = TAKEOVER_NONE;
    machine->dialled = 0;
}

static void refresh(struct world *world, struct machine *machine)
{
    trace(world, "the replica on %d is at point %02x", machine->index,
          machine->replica.point.bytes[0]);
    machine->target.point = machine->replica.point;
    machine->target.complete = machine->replica.complete;
    replica_read(world, &machine->replica);
}

static void send_state(struct world *world, int from, const struct replica_state *state)
{
    post_to_member(
        world, SOURCE,
        &(struct message){.kind = MESSAGE_REPLICA_STATE,
                          .peer = from,
                          .state = {state->answer, state->round, state->ticket, state->point,
                                    state->complete, state->failure.code}});
}

static void answer(struct world *world, const struct machine *machine, uint64_t round)
{
    struct replica_state state = replica_target_state(&machine->target, round);
    send_state(world, machine->index, &state);
}

static void begin(struct world *world, struct machine *machine, enum replica_target_work work)
{
    if (work != REPLICA_TARGET_NOTHING)
        machine->work_ms = after(world, 200, 4000);
}

static void dial(struct world *world, struct machine *machine, uint64_t log)
{
    struct message probed = {
        .kind = MESSAGE_PROBED,
        .log = log,
        .cost = {.round_trip_us = lasts(world, machine->lossy_until_ms) ? 50000 : 5000,
                 .flush_us = lasts(world, machine->slow_until_ms) ? 200000 : 15000,
                 .bytes_per_s = lasts(world, machine->narrow_until_ms) ? 1000000 : 80000000}};
    receiver_stop(world, machine);
    machine->dialled = log;
    if (log != world->replica_sender.probed_log || world->replica_sender.probe_ends_ms == 0 ||
        !can_talk(world, SOURCE, machine->index))
        return;
    machine->receiver = (struct receiver){.log = log};
    post(world, DAEMON + SOURCE, &probed, after(world, 500, 3000));
}

static void hear_order(struct world *world, struct machine *machine, const struct message *message)
{
    struct ppn_node_id from = id_of(SOURCE);
    begin(world, machine,
          replica_target_order(&machine->target, &from, &message->replica_order,
                               clock_of(world, machine->index)));
    if (message->log != 0 && message->log != machine->dialled && !machine->target.reserved)
        dial(world, machine, message->log);
    answer(world, machine, message->replica_order.round);
}

static enum ppn_error receive_increment(struct world *world, struct machine *machine)
{
    machine->received.blocks = 0;
    if (machine->target.cancelled || !replica_target_needs_increment(&machine->target))
        return PPN_OK;
    if (lasts(world, machine->full_until_ms))
        return PPN_ERROR_NO_SPACE;
    if (!can_talk(world, SOURCE, machine->index) || !world->replica_sender.offers ||
        !replica_point_equal(&world->replica_sender.increment.point, &machine->target.order.point))
        return PPN_ERROR_TIMEOUT;
    machine->received = world->replica_sender.increment;
    return PPN_OK;
}

static void apply(struct world *world, struct machine *machine)
{
    struct replica *replica = &machine->replica;
    for (unsigned i = 0; i < BLOCKS; i++)
        if (machine->received.blocks >> i & 1)
            replica->disk.blocks[i] = machine->received.disk.blocks[i];
    replica->point = machine->target.order.point;
    replica->data_ms = machine->target.order_data_ms - machine->clock_offset_ms;
    replica->complete = true;
    refresh(world, machine);
    faults_invite(world, 2);
}

static void end_work(struct world *world, struct machine *machine)
{
    struct replica_target *target = &machine->target;
    struct ppn_failure failure = {0};
    if (target->work == REPLICA_TARGET_HASH) {
        machine->table = machine->replica.disk;
    } else if (target->work == REPLICA_TARGET_RECEIVE) {
        failure.code = receive_increment(world, machine);
    } else if (target->work == REPLICA_TARGET_APPLY) {
        apply(world, machine);
    } else {
        receiver_stop(world, machine);
        machine->replica = (struct replica){.records = machine->replica.records};
        refresh(world, machine);
    }
    begin(world, machine, replica_target_done(target, failure.code != PPN_OK ? &failure : NULL));
    if (target->work == REPLICA_TARGET_NOTHING && target->round != 0)
        answer(world, machine, target->round);
}

/* ---- takeovers ---- */

void target_take_over(struct world *world, struct machine *machine, bool automatic)
{
    if (machine->target.reserved || !machine->replica.complete) {
        if (automatic)
            lease_voter_failed(&machine->voter, instant_of(world, machine->index));
        return;
    }
    trace(world, "%d begins a takeover, automatic: %d", machine->index, automatic);
    replica_target_reserve(&machine->target);
    machine->takeover = (struct takeover){
        .stage = TAKEOVER_RESERVED, .automatic = automatic, .due_ms = after(world, 1000, 8000)};
    receiver_stop(world, machine);
    begin(world, machine, replica_target_invalidate_ticket(&machine->target));
    faults_invite(world, 20);
}

static void replay(struct world *world, struct machine *machine)
{
    struct replica *replica = &machine->replica;
    uint64_t log = replica_log(replica);
    if (!replica->scan.found || replica->scan.from == replica->scan.end)
        return;
    replica->disk = replica->replayed;
    write_log_scan_point(&replica->scan, replica->point.bytes);
    refresh(world, machine);
    check(world, replica_log(replica) == log, "a replay changes what is known of the log");
}

static void end_takeover(struct world *world, struct machine *machine)
{
    const struct takeover *takeover = &machine->takeover;
    bool in_step = leases_say_in_step(world, machine, takeover->replayed_ms);
    count(world, takeover->automatic ? CASE_AUTOMATIC : CASE_MANUAL, in_step);
    count(world, CASE_LOSS, !in_step && machine->replica.lacks_flush_ms != NEVER);
    world->over = machine->replica.complete && chance(world, 30) &&
                  (takeover->automatic || !can_talk(world, SOURCE, machine->index));
    count(world, CASE_FAILED_TAKEOVER, !world->over);
    trace(world, "the takeover ends, in sync: %d", in_step);
    if (takeover->automatic)
        lease_voter_failed(&machine->voter, instant_of(world, machine->index));
    machine->takeover.stage = TAKEOVER_NONE;
    replica_target_release(&machine->target);
}

static void step_takeover(struct world *world, struct machine *machine)
{
    struct takeover *takeover = &machine->takeover;
    if (takeover->stage == TAKEOVER_NONE || machine->target.work != REPLICA_TARGET_NOTHING ||
        !has_come(world, takeover->due_ms))
        return;
    if (takeover->stage == TAKEOVER_REPLAYED) {
        end_takeover(world, machine);
        return;
    }
    replay(world, machine);
    takeover->stage = TAKEOVER_REPLAYED;
    takeover->replayed_ms = world->now_ms;
    takeover->due_ms = after(world, 6000, 6000);
}

void target_step(struct world *world, struct machine *machine)
{
    struct replica_state state;
    for (struct message message; receive(world, &message);) {
        if (message.kind == MESSAGE_LEASE)
            leases_hear(world, machine, &message);
        else
            hear_order(world, machine, &message);
    }
    while (machine->target.work != REPLICA_TARGET_NOTHING && has_come(world, machine->work_ms))
        end_work(world, machine);
    if (machine->replica.complete &&
        replica_target_report_due(&machine->target, clock_of(world, machine->index), &state))
        send_state(world, machine->index, &state);
    step_takeover(world, machine);
    leases_step_voter(world, machine);
    wake(world, world->running,
         world->now_ms + (machine->voter.row.lease.id != 0 ? LEASE_CLAIM_MS : REPLICA_REPEAT_MS));
}
