// SPDX-License-Identifier: ISC
#include "node/reach/handover.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"

/* Simulates a kernel whose WireGuard and firewall each apply a change after a random delay, while
 * addresses move between four machines. Even machines belong to the owner, and address A is in the
 * block of machine A % 4. */

enum { MACHINES = 4, ADDRESSES = 8, WORLDS = 300, STEPS = 200 };

struct world {
    struct node_handover handover;
    uint8_t wanted[ADDRESSES], told[ADDRESSES], owner[ADDRESSES];  /* the last is WireGuard's */
    bool given[ADDRESSES], loading[ADDRESSES], trusted[ADDRESSES]; /* the last is the firewall's */
    bool routing;
};

static bool is_own(uint32_t machine)
{
    return machine % 2 == 0;
}

static void want(struct world *world, bool at_once)
{
    struct node_routes routes = {.list = calloc(ADDRESSES, sizeof(*routes.list))};
    for (uint8_t i = 0; i < (uint8_t)ADDRESSES; i++)
        if (world->wanted[i] != i % MACHINES)
            routes.list[routes.count++] = (struct node_route){.guest.ipv6[15] = i,
                                                              .to.bytes[0] = world->wanted[i],
                                                              .trusted = is_own(world->wanted[i]),
                                                              .home_trusted = is_own(i)};
    node_handover_want(&world->handover, routes, at_once);
}

static bool is_loaded(const struct world *world)
{
    return memcmp(world->given, world->trusted, sizeof(world->given)) == 0 &&
           memcmp(world->given, world->loading, sizeof(world->given)) == 0;
}

/* Does what node/reach/routing.c does. `hasty` leaves out its wait for the firewall. */
static void proceed(struct world *world, bool hasty)
{
    static struct vm_crossings crossings;
    if (!world->routing)
        node_handover_routed(&world->handover);
    node_handover_crossings(&world->handover, &crossings);
    for (uint32_t i = 0; i < ADDRESSES; i++)
        world->given[i] = is_own(i);
    for (uint32_t i = 0; i < crossings.count; i++)
        world->given[crossings.list[i].guest.ipv6[15]] = crossings.list[i].trusted;
    if (!(hasty || is_loaded(world)) || !node_handover_firewall_loaded(&world->handover))
        return;
    const struct node_routes *routed = &world->handover.routed;
    for (uint8_t i = 0; i < (uint8_t)ADDRESSES; i++)
        world->told[i] = i % MACHINES;
    for (uint32_t i = 0; i < routed->count; i++)
        world->told[routed->list[i].guest.ipv6[15]] = routed->list[i].to.bytes[0];
    world->routing = true;
}

static void begin(struct world *world)
{
    *world = (struct world){0};
    for (uint8_t i = 0; i < (uint8_t)ADDRESSES; i++) {
        world->wanted[i] = world->told[i] = world->owner[i] = i % MACHINES;
        world->given[i] = world->loading[i] = world->trusted[i] = is_own(i);
    }
    want(world, true);
}

static void end_wg(struct world *world)
{
    memcpy(world->owner, world->told, sizeof(world->owner));
    world->routing = false;
}

/* The next load of the firewall uses what is in `given` at that time. */
static void end_nft(struct world *world)
{
    memcpy(world->trusted, world->loading, sizeof(world->trusted));
    memcpy(world->loading, world->given, sizeof(world->loading));
}

/* False: the firewall trusted an address of a rented machine at some time. */
static bool run(uint64_t seed, bool hasty)
{
    struct world world;
    struct ppn_random random;
    bool safe = true;
    ppn_random_init(&random, seed);
    begin(&world);
    for (uint32_t step = 0; step < STEPS + 20; step++) {
        uint64_t choice = step < STEPS ? ppn_random_below(&random, 4) : step % 2;
        uint64_t address = ppn_random_below(&random, ADDRESSES);
        if (choice == 0) {
            end_wg(&world);
        } else if (choice == 1) {
            end_nft(&world);
        } else if (choice == 2) {
            world.owner[address] = world.told[address]; /* wg changes peer after peer */
        } else {
            world.wanted[address] = (uint8_t)ppn_random_below(&random, MACHINES);
            want(&world, false);
        }
        proceed(&world, hasty);
        for (uint32_t i = 0; i < ADDRESSES; i++)
            safe = safe && (!world.trusted[i] || is_own(world.owner[i]));
    }
    for (uint32_t i = 0; i < ADDRESSES; i++)
        cr_assert(world.owner[i] == world.wanted[i] && world.trusted[i] == is_own(world.wanted[i]),
                  "seed %llu does not settle", (unsigned long long)seed);
    node_handover_free(&world.handover);
    return safe;
}

Test(handover, a_rented_machine_never_has_a_trusted_address)
{
    uint32_t caught = 0;
    for (uint64_t seed = 0; seed < WORLDS; seed++) {
        cr_assert(run(seed, false), "seed %llu", (unsigned long long)seed);
        caught += !run(seed, true);
    }
    cr_expect_gt(caught, WORLDS / 2, "without the wait it has");
}

Test(handover, a_move_between_the_owners_machines_waits_for_no_firewall)
{
    struct world world;
    begin(&world);
    world.wanted[0] = 2;
    want(&world, false);
    proceed(&world, false);
    cr_expect(world.routing && world.told[0] == 2);
    node_handover_free(&world.handover);
}

Test(handover, says_when_the_crossings_do_not_fit)
{
    static struct vm_crossings crossings;
    struct node_handover handover = {0};
    for (uint32_t count = VM_CROSSINGS_MAX; count <= VM_CROSSINGS_MAX + 1; count++) {
        struct node_routes routes = {calloc(count, sizeof(*routes.list)), count};
        for (uint32_t i = 0; i < count; i++)
            routes.list[i] = (struct node_route){
                .guest.ipv6 = {[14] = (uint8_t)(i >> 8), (uint8_t)i}, .home_trusted = true};
        node_handover_want(&handover, routes, true);
        node_handover_crossings(&handover, &crossings);
        cr_expect_eq(crossings.overflow, count > VM_CROSSINGS_MAX);
    }
    node_handover_free(&handover);
}
