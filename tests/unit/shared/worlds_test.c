// SPDX-License-Identifier: ISC
/* Pools whose machines edit a person or the backup schedule while they are apart, with wrong clocks.
 * A model, which knows what each machine had heard when it made a change, checks the result. */

#include <criterion/criterion.h>
#include <stdio.h>

#include "daemon/shared_kinds.h"
#include "lib/base/json.h"
#include "lib/base/random.h"
#include "pool/shared/shared_merge.h"

enum { MACHINES = 4, FIELDS = 4, CHANGES_MAX = 24, WORLDS = 150, REMOVAL = FIELDS, KEEP_MAX = 9 };
enum network { PARTITIONS, NEVER_TOGETHER };

/* A person's field says whether they have one VM. The schedule has one field, its retention. In
 * both, a lower number is safer. */
struct change {
    uint32_t field, value;
    uint32_t knew; /* a bit for each earlier change */
};

struct record {
    struct shared_version version;
    uint64_t revision;
    uint32_t signer, knows;
};

static struct world {
    struct ppn_random random;
    const struct shared_rules *rules;
    bool is_person, own_fields;
    struct record records[MACHINES];
    uint64_t clocks[MACHINES];
    struct change changes[CHANGES_MAX];
    uint32_t change_count, merges, conflicts;
} world;

static uint32_t draw(uint32_t count)
{
    return (uint32_t)(ppn_random_u64(&world.random) % count);
}

static uint32_t read_field(const json_t *value, uint32_t field)
{
    if (!world.is_person)
        return KEEP_MAX - (uint32_t)(ppn_json_text(value, "keep")[0] - '0');
    return ppn_json_has(json_object_get(value, "vms"), (char[]){(char)('a' + field), '\0'});
}

static json_t *with_field(const json_t *value, uint32_t field, uint32_t number)
{
    if (!world.is_person)
        return json_pack("{so sn}", "keep", json_sprintf("%ud", KEEP_MAX - number), "waiting");

    json_t *vms = json_array();
    for (uint32_t i = 0; i < FIELDS; i++) {
        if (i == field ? number : read_field(value, i))
            json_array_append_new(vms, json_sprintf("%c", 'a' + i));
    }
    return json_pack("{ss so s[] s[]}", "name", "anna", "vms", vms, "operate", "teams");
}

static struct shared_dot next_dot(uint32_t machine, uint64_t after)
{
    uint64_t now = world.clocks[machine];
    return shared_dot(&(struct ppn_node_id){{(uint8_t)(machine + 1)}},
                      now > after ? now : after + 1);
}

/* Takes ownership of the version. */
static void sign(uint32_t machine, struct shared_version version, const struct shared_dot *dot,
                 uint32_t knows)
{
    json_t *history = shared_history_read(version.history, dot);
    cr_assert_eq(ppn_json_count(history, "floor"), 0, "the history is not valid");
    json_decref(version.history);
    shared_version_free(&world.records[machine].version);
    world.records[machine] =
        (struct record){{version.value, history}, dot->revision, machine, knows};
}

static void change(uint32_t machine, uint32_t field, uint32_t number)
{
    const struct record *own = &world.records[machine];
    struct shared_dot dot = next_dot(machine, own->revision);
    json_auto_t *value = field != REMOVAL ? with_field(own->version.value, field, number) : NULL;
    struct shared_version changed;
    cr_assert(shared_change(world.rules, &own->version, own->version.value, value, &dot, &changed));
    world.changes[world.change_count] = (struct change){field, number, own->knows};
    sign(machine, changed, &dot, own->knows | 1U << world.change_count++);
}

static void edit(uint32_t machine)
{
    const json_t *value = world.records[machine].version.value;
    uint32_t field = !world.is_person ? 0 : world.own_fields ? machine : draw(FIELDS);
    if (value == NULL || world.change_count == CHANGES_MAX)
        return;

    if (!world.is_person)
        change(machine, 0, (read_field(value, 0) + 1 + draw(KEEP_MAX - 1)) % KEEP_MAX);
    else if (!world.own_fields && draw(60) == 0)
        change(machine, REMOVAL, 0);
    else
        change(machine, field, !read_field(value, field));
}

static bool is_higher(const struct record *a, const struct record *b)
{
    return a->revision != b->revision ? a->revision > b->revision : a->signer > b->signer;
}

static void replace(struct record *own, const struct record *sent)
{
    shared_version_free(&own->version);
    *own = *sent;
    json_incref(own->version.value);
    json_incref(own->version.history);
}

static void receive(uint32_t machine, const struct record *sent)
{
    struct record *own = &world.records[machine];
    const struct record *higher = is_higher(sent, own) ? sent : own;
    const struct record *lower = higher == own ? sent : own;
    if (shared_includes(world.rules, &higher->version, &lower->version)) {
        cr_assert_eq(lower->knows & ~higher->knows, 0, "a change was dropped without a merge");
        if (higher != own)
            replace(own, sent);
        return;
    }

    struct shared_dot dot = next_dot(machine, higher->revision);
    struct shared_version merged;
    json_auto_t *conflict = NULL;
    cr_assert(shared_merge(world.rules, &higher->version, &lower->version, &merged, &conflict));
    world.merges++;
    world.conflicts += conflict != NULL;
    sign(machine, merged, &dot, own->knows | sent->knows);
}

/* Returns whether there was anything to send. */
static bool send_newer(uint32_t from, uint32_t to)
{
    bool is_newer = is_higher(&world.records[from], &world.records[to]);
    if (is_newer)
        receive(to, &world.records[from]);
    return is_newer;
}

/* The relay is a rented machine, which cannot merge. */
static void meet_relay(uint32_t machine, struct record *relay)
{
    receive(machine, relay);
    if (is_higher(&world.records[machine], relay))
        replace(relay, &world.records[machine]);
}

static void live_apart(enum network network)
{
    struct record relay = {};
    uint32_t side = 0, on = 0;
    replace(&relay, &world.records[0]);
    for (uint32_t step = 0; step < 60; step++) {
        uint32_t a = draw(MACHINES), b = draw(MACHINES);
        for (uint32_t i = 0; i < MACHINES; i++)
            world.clocks[i] += draw(3);
        if (draw(6) == 0) {
            side = draw(1U << MACHINES);
            on = a;
        }

        if (draw(3) == 0)
            edit(network == PARTITIONS ? a : on);
        else if (network == NEVER_TOGETHER && draw(3) == 0)
            meet_relay(on, &relay);
        else if (network == PARTITIONS && (side >> a & 1) == (side >> b & 1))
            (void)send_newer(a, b);
    }

    for (uint32_t i = 0; network == NEVER_TOGETHER && i < 2 * MACHINES; i++)
        meet_relay(i % MACHINES, &relay);
    shared_version_free(&relay.version);
}

static bool is_converged(void)
{
    for (uint32_t i = 1; i < MACHINES; i++) {
        if (world.records[i].revision != world.records[0].revision ||
            world.records[i].signer != world.records[0].signer)
            return false;
    }
    return true;
}

/* Whether no change of the same field knew this one. */
static bool stands(uint32_t index)
{
    for (uint32_t i = index + 1; i < world.change_count; i++) {
        if (world.changes[i].field == world.changes[index].field &&
            world.changes[i].knew >> index & 1)
            return false;
    }
    return true;
}

static void check_result(uint32_t seed)
{
    const json_t *value = world.records[0].version.value;
    uint32_t standing[FIELDS + 1] = {}, known_by_removals = 0;
    cr_assert_eq(world.records[0].knows, (1U << world.change_count) - 1, "seed %u", seed);
    for (uint32_t i = 0; i < world.change_count; i++) {
        standing[world.changes[i].field] += stands(i);
        known_by_removals |=
            world.changes[i].field == REMOVAL ? world.changes[i].knew | 1U << i : 0;
    }

    cr_assert_eq(value == NULL, standing[REMOVAL] > 0, "seed %u", seed);
    if (value == NULL) {
        cr_assert(world.conflicts > 0 || known_by_removals == world.records[0].knows, "seed %u",
                  seed);
        return;
    }

    for (uint32_t i = 0; i < world.change_count; i++) {
        const struct change *made = &world.changes[i];
        uint32_t result = read_field(value, made->field);
        if (!stands(i) || result == made->value)
            continue;
        cr_assert_lt(result, made->value, "seed %u: the less safe choice won", seed);
        cr_assert_gt(standing[made->field], 1, "seed %u: an unopposed change was undone", seed);
        cr_assert_gt(world.conflicts, 0, "seed %u: a change was undone silently", seed);
    }
}

/* Returns the number of conflicts in all worlds. */
static uint32_t run(enum network network, bool is_person, bool own_fields)
{
    uint32_t conflicts = 0, merges = 0;
    for (uint32_t seed = 1; seed <= WORLDS; seed++) {
        world = (struct world){
            .rules = shared_rules_of(node_shared_kinds, is_person ? "person/1" : "backup-schedule"),
            .is_person = is_person,
            .own_fields = own_fields};
        ppn_random_init(&world.random, seed);
        for (uint32_t i = 0; i < MACHINES; i++)
            world.clocks[i] = 1 + draw(100);
        change(0, 0, 1);
        for (uint32_t i = 1; i < MACHINES; i++)
            (void)send_newer(0, i);

        live_apart(network);
        cr_assert(network == PARTITIONS || is_converged(), "seed %u", seed);
        for (uint32_t before = world.merges; !is_converged();) {
            (void)send_newer(draw(MACHINES), draw(MACHINES));
            cr_assert_lt(world.merges - before, MACHINES * MACHINES * MACHINES, "seed %u", seed);
        }
        check_result(seed);

        conflicts += world.conflicts;
        merges += world.merges;
        for (uint32_t i = 0; i < MACHINES; i++)
            shared_version_free(&world.records[i].version);
    }
    cr_assert_gt(merges, WORLDS);
    return conflicts;
}

Test(worlds, changes_to_different_fields_all_survive_without_a_conflict)
{
    cr_expect_eq(run(PARTITIONS, true, true), 0);
    cr_expect_eq(run(NEVER_TOGETHER, true, true), 0);
}

Test(worlds, less_access_wins_and_is_reported)
{
    cr_expect_gt(run(PARTITIONS, true, false), 0);
    cr_expect_gt(run(NEVER_TOGETHER, true, false), 0);
}

Test(worlds, the_longer_retention_wins_and_is_reported)
{
    cr_expect_gt(run(PARTITIONS, false, false), 0);
    cr_expect_gt(run(NEVER_TOGETHER, false, false), 0);
}
