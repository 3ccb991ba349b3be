// SPDX-License-Identifier: ISC
/* What services/failover/lease_owned.c and lease_voters.c do around their cores. */

#include "world.h"

void leases_start(struct world *world, struct machine *machine)
{
    struct ppn_node_id self = id_of(machine->index);
    struct ppn_instant now = instant_of(world, machine->index);
    if (machine->store_ms != 0 && chance(world, 50))
        machine->stored = machine->storing;
    machine->store_ms = 0;
    const struct lease_row *row = machine->stored.lease.id != 0 ? &machine->stored : NULL;
    if (machine->index == SOURCE)
        lease_owner_init(&world->replica_sender.owner, row, ppn_random_u64(&world->random), now);
    else
        lease_voter_init(&machine->voter, &self, row, ppn_random_u64(&world->random), now);
}

static void send(struct world *world, const struct machine *from, int to,
                 const struct lease_message *message)
{
    check(world, message->kind != LEASE_ENDED || from->stored.lease.id != message->lease.id,
          "a voter ends a lease that a power cut would bring back");
    post_to_member(
        world, to,
        &(struct message){.kind = MESSAGE_LEASE, .peer = from->index, .lease = *message});
    if (message->kind == LEASE_CONFIRMED)
        faults_invite(world, 5);
}

static void carry(struct world *world, struct machine *machine, const struct lease_row *row,
                  const struct lease_updates *updates)
{
    if (updates->store) {
        trace(world, "%d stores lease %04x for log %04x", machine->index, (uint16_t)row->lease.id,
              (uint16_t)row->lease.write_log);
        machine->storing = *row;
        machine->store_ms = later(machine->store_busy_until_ms, after(world, 20, 150));
        wake(world, world->running, machine->store_ms);
        faults_invite(world, 2);
    }
    for (uint32_t i = 0; i < updates->count; i++)
        send(world, machine, machine_of(&updates->sends[i].to), &updates->sends[i].message);
    if (updates->take) {
        check(world, !row->lease.manual, "a VM is taken by a lease that is manual");
        target_take_over(world, machine, true);
    }
}

static void finish_write(struct world *world, struct machine *machine, struct lease_disk *disk)
{
    bool stored = !lasts(world, machine->full_until_ms);
    if (machine->store_ms == 0 || !has_come(world, machine->store_ms))
        return;
    machine->store_ms = 0;
    if (stored)
        machine->stored = machine->storing;
    lease_stored(disk, instant_of(world, machine->index), stored);
}

/* ---- the voters ---- */

static struct lease_voter_facts
voter_facts(const struct world *world, const struct machine *machine, const struct lease *lease)
{
    bool unable = machine_of(&lease->target) == machine->index &&
                  (!machine->replica.complete || lasts(world, machine->unable_until_ms));
    return (struct lease_voter_facts){.willing = !unable || lease->manual, .unable = unable};
}

void leases_step_voter(struct world *world, struct machine *machine)
{
    struct lease_voter *voter = &machine->voter;
    struct lease_voter_facts facts = voter_facts(world, machine, &voter->row.lease);
    struct lease_updates updates;
    finish_write(world, machine, &voter->disk);
    lease_voter_step(voter, instant_of(world, machine->index), &facts, &updates);
    carry(world, machine, &voter->row, &updates);
}

void leases_hear(struct world *world, struct machine *machine, const struct message *message)
{
    struct ppn_node_id from = id_of(message->peer);
    struct ppn_instant now = instant_of(world, machine->index);
    struct lease_voter_facts facts = voter_facts(world, machine, &message->lease.lease);
    struct lease_updates updates;
    if (machine->index == SOURCE) {
        lease_owner_receive(&world->replica_sender.owner, now, &from, &message->lease, &updates);
        carry(world, machine, &world->replica_sender.owner.row, &updates);
    } else {
        lease_voter_receive(&machine->voter, now, &from, &message->lease, &facts, &updates);
        carry(world, machine, &machine->voter.row, &updates);
    }
}

bool leases_say_in_step(const struct world *world, const struct machine *target, int64_t since_ms)
{
    struct lease_verdict_facts facts = {.epoch = 1,
                                        .write_log = replica_log(&target->replica),
                                        .since = {ppn_ms(since_ms + target->clock_offset_ms).ns}};
    return lease_verdict(&target->voter, instant_of(world, target->index), &facts) == LEASE_IN_SYNC;
}

/* ---- the owner ---- */

static bool has_voters(const struct world *world)
{
    return world->guest.runs && machine_of(&world->replica_sender.rounds.good) >= 0 &&
           (world->replica_sender.owner.state != LEASE_FREE ||
            (world->machines[1].up && world->machines[2].up));
}

enum replica_sync_lease leases_state(const struct world *world)
{
    if (lease_owner_holds_flushes(&world->replica_sender.owner))
        return REPLICA_SYNC_LEASED;
    return has_voters(world) && !world->replica_sender.owner.row.forced ? REPLICA_SYNC_LEASE_WANTED
                                                                        : REPLICA_SYNC_NO_LEASE;
}

static struct lease wanted_lease(struct world *world)
{
    const struct replica_sender *replica_sender = &world->replica_sender;
    int target = machine_of(&replica_sender->rounds.good);
    uint64_t log =
        machine_of(&replica_sender->sync.target) == target ? replica_sender->sync.offered : 0;
    if (!has_voters(world) || (log == 0 && !world->restarts_elsewhere))
        return (struct lease){0};
    return (struct lease){
        .epoch = 1,
        .id = ppn_random_u64(&world->random) | 1,
        .owner = id_of(SOURCE),
        .target = id_of(target),
        .witness = id_of(MACHINES - target),
        .write_log = log,
        .manual = log != 0 && (!world->restarts_elsewhere || replica_sender->owner.target_unable)};
}

void leases_step_owner(struct world *world)
{
    struct machine *machine = &world->machines[SOURCE];
    struct lease_owner *owner = &world->replica_sender.owner;
    struct lease_owner_facts facts = {.wanted = wanted_lease(world), .fenced = true};
    struct lease_updates updates;
    bool in_force = lease_owner_in_force(owner);
    finish_write(world, machine, &owner->disk);
    lease_owner_step(owner, instant_of(world, SOURCE), &facts, &updates);
    carry(world, machine, &owner->row, &updates);
    count(world, CASE_WITNESSED,
          !in_force && lease_owner_in_force(owner) && owner->row.lease.write_log != 0);
    wake(world, DAEMON, ppn_to_ms(ppn_ns(lease_owner_due(owner).ns)) - machine->clock_offset_ms);
}
