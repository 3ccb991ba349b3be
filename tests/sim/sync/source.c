// SPDX-License-Identifier: ISC
/* The daemon of the VM's machine: what services/replica/sender_sync.c and vm/host/control/vm_write_log.c do. */

#include "world.h"

enum { TICK_MS = 1000, PROBE_MS = 5 * WRITE_LOG_TIMEOUT_MS };

static void connect_sender(struct world *world)
{
    world->replica_sender.connected = true;
    post_locally(world, SENDER, &(struct message){.kind = MESSAGE_CONNECT},
                 &world->replica_sender.orders_ms);
}

void source_start(struct world *world)
{
    world->replica_sender = (struct replica_sender){.orders_ms = world->replica_sender.orders_ms};
    replica_sync_init(&world->replica_sender.sync, WRITE_LOG_TIMEOUT_MS, clock_of(world, SOURCE));
    rounds_start(world);
    count(world, CASE_ORPHAN, world->sender.core.status.live);
    if (world->sender.alive)
        connect_sender(world);
}

struct replica_sync_facts source_facts(const struct world *world)
{
    const struct replica_sender *replica_sender = &world->replica_sender;
    const struct replica_source *rounds = &replica_sender->rounds;
    int target = machine_of(&rounds->target);
    return (struct replica_sync_facts){
        .wanted = world->guest.runs && !lasts(world, world->unwanted_until_ms),
        .target = id_of(target == machine_of(&rounds->good) ? target : -1),
        .attached = replica_sender->attached,
        .unknown = replica_sender->connected && !replica_sender->attached,
        .log_sender = replica_sender->status,
        .lease = leases_state(world),
        .resting = rounds->phase == REPLICA_RESTING && rounds->owed == REPLICA_SOURCE_NOTHING};
}

static void send_order(struct world *world, bool with_tunnel)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    const struct write_log_order *order = &replica_sender->sync.order;
    trace(world, "order: log %04x, %u checkpoints, trimmed %u, leased %u", (uint16_t)order->log,
          (unsigned)order->checkpoints, (unsigned)order->trimmed, order->leased);
    if (replica_sender->connected)
        post_locally(world, SENDER,
                     &(struct message){.kind = MESSAGE_ORDER,
                                       .peer = machine_of(&replica_sender->sync.target),
                                       .log = with_tunnel ? replica_sender->probed_log : 0,
                                       .order = *order},
                     &replica_sender->orders_ms);
}

static void maintain_filter(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    struct guest *guest = &world->guest;
    bool wanted = has_come(world, world->unwanted_until_ms);
    if (!guest->runs && !replica_sender->connected && !lease_owner_bound(&replica_sender->owner))
        guest_launch(world);
    if (!guest->runs || replica_sender->sync.order.log != 0 || replica_sender->sync.order.leased)
        return;
    if (!wanted && guest->filtered) {
        guest->filtered = false;
        sender_kill(world);
        wake(world, GUEST, world->now_ms);
    } else if (wanted && !replica_sender->connected && has_come(world, replica_sender->attach_ms)) {
        discard_messages(world, SENDER);
        world->sender.alive = guest->filtered = true;
        connect_sender(world);
        send_order(world, false);
    }
}

static void end_probe(struct world *world, bool fit)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    trace(world, "the probe %s", fit ? "passes" : "fails");
    replica_sender->probe_ends_ms = 0;
    replica_sync_probed(&replica_sender->sync, fit ? replica_sender->probed_log : 0,
                        clock_of(world, SOURCE));
}

static void watch_probe(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    if (replica_sender->probe_ends_ms == 0)
        return;
    if (has_come(world, replica_sender->probe_ends_ms)) {
        end_probe(world, false);
        wake(world, DAEMON, world->now_ms);
    } else if (has_come(world, replica_sender->ask_ms)) {
        replica_sender->ask_ms = world->now_ms + REPLICA_REPEAT_MS;
        rounds_send(world, machine_of(&replica_sender->rounds.target),
                    &(struct replica_order){.epoch = 1, .round = replica_sender->rounds.round});
    }
}

static void count_updates(struct world *world, const struct replica_sync_updates *updates,
                          bool had_log)
{
    const struct replica_sync *sync = &world->replica_sender.sync;
    count(world, CASE_ABANDONED, updates->abandon);
    if (updates->close) {
        count(world, CASE_RETIRED, had_log && !updates->broke);
        count(world, CASE_SILENT, updates->broke && sync->end == WRITE_LOG_SILENT);
        count(world, CASE_SLOW, updates->broke && sync->end == WRITE_LOG_SLOW);
        count(world, CASE_NO_SPACE, updates->broke && sync->end == WRITE_LOG_NO_SPACE);
        check(world, !updates->broke || world->plot != PLOT_PLANNED,
              "a log breaks without a fault");
    }
    if (sync->state == REPLICA_SYNC_IN_SYNC && world->log_in_sync != sync->order.log) {
        trace(world, "in sync");
        world->log_in_sync = sync->order.log;
        count(world, CASE_IN_STEP, true);
        faults_invite(world, 10);
    }
}

static void step_sync(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    struct replica_sync_facts facts = source_facts(world);
    bool had_log = replica_sender->sync.order.log != 0;
    struct replica_sync_updates updates =
        replica_sync_step(&replica_sender->sync, &facts, clock_of(world, SOURCE));
    count_updates(world, &updates, had_log);
    if (updates.order)
        send_order(world, updates.begins);
    if (updates.close)
        replica_sender->probe_ends_ms = 0;
    if (updates.probe) {
        replica_sender->probed_log = ppn_random_u64(&world->random) | 1;
        replica_sender->ask_ms = world->now_ms;
        replica_sender->probe_ends_ms = world->now_ms + PROBE_MS;
    }
    if (updates.probe || updates.begins)
        faults_invite(world, 5);
    if (updates.offer)
        replica_sender->rounds.repeat_ms = 0;
    if (updates.abandon)
        replica_source_restart(&replica_sender->rounds, clock_of(world, SOURCE));
    replica_sender->rounds.update_now |= updates.update_now;
}

static void hear(struct world *world, const struct message *message)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    if (message->kind == MESSAGE_LEASE) {
        leases_hear(world, &world->machines[SOURCE], message);
    } else if (message->kind == MESSAGE_REPLICA_STATE) {
        rounds_hear(world, message);
    } else if (message->kind == MESSAGE_STATUS) {
        replica_sender->attached = true;
        replica_sender->status = message->status;
        replica_sender->status_ms = message->sent_ms;
    } else if (message->kind == MESSAGE_CLOSED) {
        replica_sender->attached = replica_sender->connected = false;
        replica_sender->status = (struct write_log_status){0};
        replica_sender->attach_ms = after(world, 100, 300);
    } else if (replica_sender->probe_ends_ms != 0 && message->log == replica_sender->probed_log) {
        bool fit = replica_sync_fit(&message->cost, WRITE_LOG_TIMEOUT_MS) == REPLICA_SYNC_FIT;
        count(world, CASE_UNFIT, !fit);
        end_probe(world, fit);
    }
}

void source_step(struct world *world)
{
    struct replica_sender *replica_sender = &world->replica_sender;
    if (replica_sender->sync.order.serial == 0) {
        step_sync(world);
        maintain_filter(world);
    }
    for (struct message message; receive(world, &message);)
        hear(world, &message);
    do
        step_sync(world);
    while (rounds_step(world));
    bool target_point = lease_owner_holds_flushes(&replica_sender->owner);
    leases_step_owner(world);
    if (target_point != lease_owner_holds_flushes(&replica_sender->owner))
        step_sync(world);
    watch_probe(world);
    maintain_filter(world);
    wake(world, DAEMON, world->now_ms + TICK_MS);
}
