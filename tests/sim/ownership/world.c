// SPDX-License-Identifier: ISC
#include <stddef.h>
#include <string.h>

#include "pool/ownership/record.h"
#include "world_internal.h"

enum { STORM_TICKS = 600, CALM_TICKS = 600 };

/* ---- a machine ---- */

static void power_off(struct node *node)
{
    if (node->memory.writing != WRITE_NONE && chance(node->world, 2))
        reach_disk(node, &node->memory.written);
    ownership_table_free(&node->memory.table);
    node->memory = (struct memory){0};
    node->on = false;
}

static void power_on(struct node *node)
{
    node->on = true;
    if (node->disk.record.epoch != 0)
        learn(node, &node->disk.record);
    resume_moves(node);
}

static void finish_write(struct node *node)
{
    static const struct ppn_failure full = {.code = PPN_ERROR_NO_SPACE, .text = "the disk is full"};
    struct world *world = node->world;
    struct memory *memory = &node->memory;
    enum purpose purpose = memory->writing;
    bool written = world->calm || !chance(world, 10);
    memory->writing = WRITE_NONE;
    if (written) {
        reach_disk(node, &memory->written);
        learn(node, &memory->written);
        push(node, &memory->written);
    }
    if (purpose == WRITE_RELEASE && memory->gives &&
        ownership_same_grant(&memory->written, &node->disk.given))
        move_source_done(&memory->source, written ? NULL : &full, now_of(world));
    if (purpose == WRITE_ACCEPT && written && memory->takes &&
        ownership_same_grant(&memory->written, &node->disk.taken))
        move_target_owned(&memory->target);
    if (purpose == WRITE_CLAIM && written && node->disk.copy.present) {
        node->disk.copy.says = ownership_of_record(&memory->written);
        node->disk.copy.trashed = false;
    }
}

/* Checks without using the core that the table has no record that forbids this copy to run. */
static bool knows_better(const struct node *node)
{
    const struct ppn_ownership_record *record = highest(node);
    const struct ppn_vm_ownership *says = &node->disk.copy.says;
    if (!is_node(&says->node, node->index) || says->standing != PPN_STANDING_HELD)
        return true;
    if (record == NULL || record->epoch < says->epoch)
        return false;
    return record->epoch > says->epoch || record->ended_unix_ms != 0 ||
           !is_node(&record->node, node->index);
}

static void obey(struct node *node)
{
    struct world *world = node->world;
    struct copy *copy = &node->disk.copy;
    struct ownership_copy facts = facts_of(node);
    facts.writing = false;
    enum ownership_verdict verdict = ownership_judge(&facts);
    enum ppn_vm_standing standing = ownership_standing(verdict);
    if (standing == PPN_STANDING_HELD)
        return;
    node->memory.runs = false;
    if ((verdict == OWNERSHIP_MOVED && node->memory.gives) || chance(world, 2))
        return; /* the trash takes a write of its own */
    expect(world,
           standing == PPN_STANDING_SUPERSEDED ||
               (facts.record != NULL && is_node(&facts.record->from, node->index)),
           "a copy that lost to force may be deleted early");
    copy->says.standing = standing;
    copy->trashed = true;
}

/* Autostart, a restart after a crash and ppn start all ask the same question. */
static void run_guest(struct node *node)
{
    struct world *world = node->world;
    struct copy *copy = &node->disk.copy;
    struct ownership_copy facts = facts_of(node);
    if (!node->memory.runs && !node->memory.halted && !copy->trashed && chance(world, 2) &&
        !(node->memory.gives && node->memory.source.record.step == MOVE_STEP_SWITCH))
        node->memory.runs = ownership_judge(&facts) == OWNERSHIP_MAY_RUN;
    if (!node->memory.runs)
        return;
    expect(world, !knows_better(node), "a copy runs, and its machine knows a record against it");
    expect(world, world->outcome.forced || copy->data == world->writes,
           "an older copy runs after a newer one");
    copy->data = ++world->writes;
}

static void run_node(struct node *node)
{
    struct world *world = node->world;
    struct memory *memory = &node->memory;
    if (memory->writing != WRITE_NONE && chance(world, 3))
        finish_write(node);
    else if (memory->writing == WRITE_NONE && highest(node) != NULL && chance(world, 4))
        reach_disk(node, highest(node));
    if (chance(world, 20))
        compare_tables(node);
    if (node->disk.copy.present && !node->disk.copy.trashed)
        obey(node);
    run_moves(node);
    if (node->disk.copy.present)
        run_guest(node);
}

static void deliver(struct world *world)
{
    static void (*const hear[])(struct node *, const struct message *) = {
        [SAY_RECORD] = hear_record, [SAY_WANT] = hear_want,     [SAY_GRANT] = hear_grant,
        [SAY_ORDER] = hear_order,   [SAY_STATUS] = hear_status,
    };
    for (uint32_t i = world->message_count; i-- > 0;) {
        if (world->messages[i].tick > world->tick)
            continue;
        struct message message = world->messages[i];
        world->messages[i] = world->messages[--world->message_count];
        if (world->nodes[message.to].on)
            hear[message.kind](&world->nodes[message.to], &message);
    }
}

/* ---- people and faults ---- */

static void lie(struct node *node)
{
    struct world *world = node->world;
    enum ppn_ownership_kind kind = below(world, PPN_OWNERSHIP_LOST + 1);
    struct ppn_ownership_record record = sign(node, kind, 2 + below(world, 50));
    if (kind == PPN_OWNERSHIP_MOVE) {
        record.from = record.issuer;
        record.node = id_of(below(world, RENTED));
    } else if (kind != PPN_OWNERSHIP_LOST) {
        record.node = record.issuer;
    } else {
        record.ended_unix_ms = record.granted_unix_ms;
    }
    push(node, &record);
}

static void claim(struct node *node)
{
    const struct ppn_ownership_record *had = highest(node);
    const struct ppn_vm_ownership *says = &node->disk.copy.says;
    struct ppn_ownership_record record =
        sign(node, PPN_OWNERSHIP_CLAIM, ownership_next_epoch(says, had));
    record.node = record.issuer;
    record.attempt = had != NULL ? had->attempt + 1 : says->assignment.attempt;
    node->world->outcome.forces += begin_write(node, WRITE_CLAIM, &record);
}

/* The replica's machine may be the rented one. Its disk is a foreign copy until the record is
 * written. */
static void take_over(struct node *asker, struct node *new_owner)
{
    struct world *world = asker->world;
    const struct ppn_vm_ownership *says = &world->backup.says;
    const struct ppn_ownership_record *had = highest(asker);
    enum ppn_ownership_kind kind =
        asker == new_owner && chance(world, 2) ? PPN_OWNERSHIP_FAILOVER : PPN_OWNERSHIP_TAKEOVER;
    struct ppn_ownership_record record = sign(asker, kind, ownership_next_epoch(says, had));
    record.node = id_of(new_owner->index);
    record.attempt = ownership_takeover_attempt(says, had);
    if (!new_owner->on || !reaches(asker, new_owner->index) || new_owner->disk.takes ||
        new_owner->memory.takes || new_owner->memory.gives ||
        (new_owner->disk.copy.present && !new_owner->disk.copy.trashed) ||
        ownership_grant_state(&record, highest(new_owner)) != OWNERSHIP_GRANT_OPEN)
        return;
    expect(world, is_sound(&record, false), "the holder refuses a person's takeover");
    if (!begin_write(new_owner, WRITE_CLAIM, &record))
        return;
    new_owner->disk.copy = (struct copy){.present = true, .data = world->backup.data};
    world->outcome.forces++;
}

/* Users apply force whether or not it is wise: the old owner may be off, cut off, or reachable. */
static void force(struct node *node)
{
    struct world *world = node->world;
    struct copy *copy = &node->disk.copy;
    struct ownership_copy facts = facts_of(node);
    uint32_t what = below(world, 8);
    if (node->index == RENTED || node->memory.gives || node->disk.takes || node->memory.takes ||
        node->memory.writing != WRITE_NONE)
        return;
    if (chance(world, 4)) {
        take_over(node, &world->nodes[below(world, NODES)]);
    } else if (what == 0) {
        struct ppn_ownership_record record = sign(
            node, PPN_OWNERSHIP_LOST,
            ownership_next_epoch(&world->nodes[below(world, NODES)].disk.copy.says, highest(node)));
        record.ended_unix_ms = record.granted_unix_ms;
        record.attempt = highest(node) != NULL ? highest(node)->attempt : 0;
        world->outcome.forces += begin_write(node, WRITE_PLAIN, &record);
    } else if (what == 1 && node->memory.runs && facts.record_here) {
        struct ppn_ownership_record record = *facts.record;
        record.ended_unix_ms = record.granted_unix_ms + world->tick;
        world->backup = *copy;
        copy->present = node->memory.runs = false;
        (void)begin_write(node, WRITE_PLAIN, &record);
    } else if (what == 2 && node->memory.runs) {
        world->backup = *copy;
    } else if (what <= 4 && !node->memory.runs) {
        *copy = world->backup;
    } else if (copy->present && (copy->trashed || ownership_judge(&facts) == OWNERSHIP_UNCLAIMED)) {
        claim(node);
    }
}

static void storm(struct world *world)
{
    struct node *node = &world->nodes[below(world, NODES)];
    bool critical = node->memory.writing != WRITE_NONE;
    if (chance(world, node->side != 0 ? 8 : 60))
        node->side = node->side != 0 ? 0 : 1 + below(world, 2);
    if (!node->on) {
        if (chance(world, 4))
            power_on(node);
    } else if (chance(world, critical ? 4 : 70)) {
        world->outcome.power_cuts++;
        power_off(node);
    } else if (node->memory.gives && chance(world, critical ? 4 : 200)) {
        drop_source(node); /* its task is damaged: ownership must hold without it */
    } else if (node->index == RENTED && chance(world, 30)) {
        lie(node);
    } else if (world->outcome.forced && chance(world, 8)) {
        force(node);
    } else if (chance(world, 2)) {
        ask_to_move(node);
    }
}

static uint32_t count_running(const struct world *world)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < NODES; i++)
        count += world->nodes[i].memory.runs;
    return count;
}

static void check_calm(struct world *world)
{
    const struct ppn_ownership_record *first = highest(&world->nodes[0]);
    for (uint32_t i = 1; i < NODES; i++) {
        const struct ppn_ownership_record *other = highest(&world->nodes[i]);
        expect(world,
               first == NULL || other == NULL ? first == other
                                              : ownership_same_grant(first, other) &&
                                                    first->ended_unix_ms == other->ended_unix_ms,
               "the tables differ for good");
    }
    expect(world, count_running(world) <= 1, "two copies run for good");
    expect(world, world->outcome.forced || count_running(world) == 1, "no copy runs any more");
}

struct outcome world_play(uint64_t seed)
{
    static struct world world;
    memset(&world, 0, offsetof(struct world, messages));
    ppn_random_init(&world.random, seed);
    world.outcome.forced = chance(&world, 3);
    for (uint32_t i = 0; i < NODES; i++)
        world.nodes[i] = (struct node){.world = &world, .index = i, .on = true};
    uint32_t first = below(&world, NODES);
    world.backup = (struct copy){.present = true, .says = {.epoch = 1, .node = id_of(first)}};
    world.nodes[first].disk.copy = world.backup;
    for (; world.tick < STORM_TICKS + CALM_TICKS && world.outcome.broken == NULL; world.tick++) {
        world.calm = world.tick >= STORM_TICKS;
        if (!world.calm)
            storm(&world);
        deliver(&world);
        for (uint32_t i = 0; i < NODES; i++) {
            struct node *node = &world.nodes[i];
            if (world.calm && !node->on)
                power_on(node);
            node->side = world.calm ? 0 : node->side;
            if (node->on)
                run_node(node);
        }
        world.outcome.ran_twice = world.outcome.ran_twice || count_running(&world) > 1;
        expect(&world, world.outcome.forced || !world.outcome.ran_twice, "two copies run");
    }
    check_calm(&world);
    for (uint32_t i = 0; i < NODES; i++)
        ownership_table_free(&world.nodes[i].memory.table);
    return world.outcome;
}
