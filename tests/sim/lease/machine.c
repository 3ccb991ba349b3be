// SPDX-License-Identifier: ISC
/* Models what src/services/failover, the fence, replicas and takeovers do around the cores. */

#include <stddef.h>

#include "mutants.h"
#include "world.h"

enum { CLOCK_COUNTS_SLEEP = 1, NO_LAUNCH_UNDER_TERM, NO_MOVE_UNDER_TERM, FENCE_OUTLIVES_DAEMON };

struct ppn_node_id machine_id(int index)
{
    return (struct ppn_node_id){{(uint8_t)(index + 1)}};
}

static uint64_t random64(struct world *world)
{
    return (uint64_t)world_below(world, UINT32_MAX) << 32 | world_below(world, UINT32_MAX) | 1;
}

bool machine_works(const struct world *world, const struct machine *machine)
{
    return machine->daemon && machine->asleep_until <= world->tick &&
           machine->hung_until <= world->tick;
}

bool machine_has_vm(const struct machine *machine)
{
    return machine->known.node == machine->index && machine->known.epoch == machine->disk_epoch;
}

bool machine_guest_runs(const struct world *world, const struct machine *machine)
{
    return machine->guest && machine->asleep_until <= world->tick &&
           (!machine->fence || machine->now.ns < machine->fence_until.ns + world->lag_ns);
}

static const struct lease_row *loaded(const struct sim_row *row)
{
    return row->stored.lease.id != 0 ? &row->stored : NULL;
}

static void open_voter(struct world *world, struct machine *machine, int owner)
{
    struct ppn_node_id self = machine_id(machine->index);
    machine->keeps[owner] = true;
    lease_voter_init(&machine->voters[owner], &self, loaded(&machine->kept_rows[owner]),
                     random64(world), machine->now);
}

void machine_start(struct world *world, struct machine *machine)
{
    if (!machine->on)
        machine->now.ns = ppn_seconds(20).ns;
    machine->on = machine->daemon = true;
    machine->known = machine->stored;
    machine->target = machine->move_to = -1;
    lease_owner_init(&machine->owner, loaded(&machine->own_row), random64(world), machine->now);
    for (int owner = 0; owner < MACHINES; owner++) {
        machine->keeps[owner] = false;
        if (loaded(&machine->kept_rows[owner]) != NULL)
            open_voter(world, machine, owner);
    }
}

static void cut_write(struct world *world, struct sim_row *row, bool finishes)
{
    if (row->done_at != 0 && (finishes || world_below(world, 2) == 0))
        row->stored = row->next;
    row->done_at = 0;
}

void machine_crash(struct world *world, struct machine *machine, bool power)
{
    bool in_order = machine->leaving && !power && !machine->full;
    cut_write(world, &machine->own_row, in_order);
    for (int owner = 0; owner < MACHINES; owner++)
        cut_write(world, &machine->kept_rows[owner], in_order);
    machine->daemon = machine->leaving = false;
    machine->take_at = machine->hung_until = 0;
    machine->fence &= mutant != FENCE_OUTLIVES_DAEMON;
    if (power) {
        machine->on = machine->guest = machine->fence = false;
        machine->asleep_until = 0;
    }
}

static void carry(struct world *world, const struct machine *machine, struct sim_row *row,
                  const struct lease_row *next, const struct lease_updates *updates)
{
    bool slow = updates->store && !world->calm && world_below(world, 5) == 0;
    if (updates->store) {
        row->next = *next;
        row->done_at = world->tick + 1 + (slow ? world_below(world, 5 * TICKS_PER_S) : 0);
    }
    world_send(world, machine->index, updates);
}

static void finish_write(const struct world *world, const struct machine *machine,
                         struct sim_row *row, struct lease_disk *disk)
{
    if (row->done_at == 0 || row->done_at > world->tick)
        return;
    row->done_at = 0;
    if (!machine->full)
        row->stored = row->next;
    lease_stored(disk, machine->now, !machine->full);
}

static enum lease_later later(const struct machine *machine, const struct lease *lease)
{
    if (lease->id == 0 || machine->known.epoch <= lease->epoch)
        return LEASE_NO_LATER;
    return machine->stored.epoch == machine->known.epoch ? LEASE_LATER_STORED : LEASE_LATER_KNOWN;
}

/* ---- as a voter ---- */

static struct lease_voter_facts voter_facts(const struct machine *machine, int owner,
                                            const struct lease *lease)
{
    bool holds = lease->target.bytes[0] == machine->index + 1;
    bool has_copy = machine->replica.epoch == lease->epoch && machine->replica.node == owner;
    return (struct lease_voter_facts){.willing = !machine->leaving && (!holds || has_copy),
                                      .later = later(machine, lease)};
}

static void keep(struct world *world, struct machine *machine, int owner)
{
    struct lease_voter *voter = &machine->voters[owner];
    struct lease_updates updates;
    finish_write(world, machine, &machine->kept_rows[owner], &voter->disk);
    struct lease_voter_facts facts = voter_facts(machine, owner, &voter->row.lease);
    lease_voter_step(voter, machine->now, &facts, &updates);
    carry(world, machine, &machine->kept_rows[owner], &voter->row, &updates);
    if (machine->leaving) {
        lease_voter_leave(voter, machine->now, &updates);
        world_send(world, machine->index, &updates);
    }
    machine->keeps[owner] = !lease_voter_idle(voter, machine->now);
}

static void finish_takeover(struct world *world, struct machine *machine)
{
    machine->take_at = 0;
    if (machine->full || machine->known.epoch > machine->replica.epoch ||
        (!world->calm && world_below(world, 5) == 0)) {
        lease_voter_failed(&machine->voters[machine->take_from], machine->now);
        return;
    }
    machine->disk_epoch = machine->replica.epoch + 1;
    machine->known = machine->stored = (struct record){machine->disk_epoch, machine->index};
    machine->guest = machine->fence = false;
    machine->target = machine->move_to = -1;
    world->stopped = false;
    world->counts.takeovers++;
}

void machine_hear(struct world *world, struct machine *machine, int from,
                  const struct lease_message *message)
{
    struct ppn_node_id sender = machine_id(from);
    struct lease_updates updates;
    int owner = message->lease.owner.bytes[0] - 1;
    if (owner == machine->index) {
        lease_owner_receive(&machine->owner, machine->now, &sender, message, &updates);
        world_send(world, machine->index, &updates);
        return;
    }
    if (!machine->keeps[owner])
        open_voter(world, machine, owner);
    struct lease_voter_facts facts = voter_facts(machine, owner, &message->lease);
    lease_voter_receive(&machine->voters[owner], machine->now, &sender, message, &facts, &updates);
    world_send(world, machine->index, &updates);
    if (updates.take) {
        machine->take_at =
            world->tick + 1 + (world->calm ? 0 : world_below(world, 8 * TICKS_PER_S));
        machine->take_from = owner;
    }
}

/* ---- as the owner ---- */

static bool is_seen(const struct world *world, const struct machine *machine, int other)
{
    return other != machine->index && world_linked(world, machine->index, other) &&
           machine_works(world, &world->machines[other]);
}

/* An earlier target keeps its old replica. */
static void update_replica(struct world *world, struct machine *machine)
{
    int other = (int)world_below(world, MACHINES);
    struct machine *target = &world->machines[other];
    if ((machine->target >= 0 && machine->target != other) || !is_seen(world, machine, other) ||
        target->take_at != 0 || target->known.epoch > machine->disk_epoch)
        return;
    target->replica = (struct record){machine->disk_epoch, machine->index};
    machine->target = other;
}

static struct lease wanted_term(struct world *world, const struct machine *machine)
{
    int witness = (int)world_below(world, MACHINES);
    if (!machine->guest || world->stopped || machine->leaving || machine->target < 0 ||
        (machine->move_to >= 0 && mutant != NO_MOVE_UNDER_TERM))
        return (struct lease){0};
    if (machine->owner.state == LEASE_FREE &&
        (witness == machine->target || !is_seen(world, machine, witness)))
        return (struct lease){0};
    return (struct lease){.epoch = machine->disk_epoch,
                          .id = random64(world),
                          .owner = machine_id(machine->index),
                          .target = machine_id(machine->target),
                          .witness = machine_id(witness)};
}

static void give_away(struct world *world, struct machine *machine)
{
    struct machine *destination = &world->machines[machine->move_to];
    machine->move_to = -1;
    if (machine->full || !is_seen(world, machine, destination->index) || destination->take_at != 0)
        return;
    machine->guest = machine->fence = destination->guest = destination->fence = false;
    destination->disk_epoch = machine->disk_epoch + 1;
    destination->target = destination->move_to = -1;
    machine->known = machine->stored = (struct record){destination->disk_epoch, destination->index};
    world->counts.moves++;
}

static void maintain_guest(struct world *world, struct machine *machine)
{
    const struct lease_owner *owner = &machine->owner;
    bool bound = lease_owner_bound(owner) && owner->row.lease.epoch >= machine->disk_epoch;
    if (!machine_has_vm(machine) || world->stopped)
        machine->guest = machine->fence = false;
    if (!bound) {
        machine->fence = false;
    } else if (machine->guest && (machine->fence || world->calm || world_below(world, 8) == 0)) {
        if (!machine->fence || ppn_before(machine->fence_until, owner->until))
            machine->fence_until = owner->until;
        machine->fence = true;
    }
    if (!machine_has_vm(machine))
        return;
    update_replica(world, machine);
    if (machine->move_to >= 0 && (!bound || mutant == NO_MOVE_UNDER_TERM))
        give_away(world, machine);
    else if (!world->stopped && (!bound || mutant == NO_LAUNCH_UNDER_TERM))
        machine->guest = true;
}

static void own(struct world *world, struct machine *machine)
{
    struct lease_owner *owner = &machine->owner;
    struct lease_updates updates;
    bool in_force = lease_owner_in_force(owner);
    finish_write(world, machine, &machine->own_row, &owner->disk);
    if (owner->state == LEASE_FREE && !owner->disk.dirty && !machine->guest &&
        !machine_has_vm(machine))
        return;
    struct lease_owner_facts facts = {.fenced = machine->fence,
                                      .later = later(machine, &owner->row.lease)};
    if (machine_has_vm(machine))
        facts.wanted = wanted_term(world, machine);
    lease_owner_step(owner, machine->now, &facts, &updates);
    maintain_guest(world, machine);
    carry(world, machine, &machine->own_row, &owner->row, &updates);
    world->counts.terms += !in_force && lease_owner_in_force(owner);
}

/* ---- the daemon ---- */

static void exchange_records(struct world *world, struct machine *machine)
{
    int other = (int)world_below(world, MACHINES);
    if (!machine->full && (world->calm || world_below(world, 20) == 0))
        machine->stored = machine->known;
    if (world->machines[other].known.epoch > machine->known.epoch &&
        is_seen(world, machine, other) && (world->calm || world_below(world, 1000) < world->news))
        machine->known = world->machines[other].known;
}

static bool has_terms(const struct machine *machine)
{
    bool any = lease_owner_bound(&machine->owner);
    for (int owner = 0; owner < MACHINES; owner++)
        any |= machine->keeps[owner] && (machine->voters[owner].row.lease.id != 0 ||
                                         !lease_written(&machine->voters[owner].disk));
    return any;
}

void machine_tick(struct world *world, struct machine *machine)
{
    if (machine->asleep_until <= world->tick || mutant != CLOCK_COUNTS_SLEEP)
        machine->now.ns += machine->tick_ns;
    machine->full = machine->full_until > world->tick;
    if (!machine->daemon && machine->back_at <= world->tick && machine->asleep_until <= world->tick)
        machine_start(world, machine);
    if (!machine_works(world, machine))
        return;
    exchange_records(world, machine);
    if (machine->take_at != 0 && machine->take_at <= world->tick)
        finish_takeover(world, machine);
    own(world, machine);
    for (int owner = 0; owner < MACHINES; owner++) {
        if (machine->keeps[owner])
            keep(world, machine, owner);
    }
    if (machine->leaving && !has_terms(machine) && machine->leave_by > world->tick + 3)
        machine->leave_by = world->tick + 3;
    if (machine->leaving && machine->leave_by <= world->tick)
        machine_crash(world, machine, false);
}
