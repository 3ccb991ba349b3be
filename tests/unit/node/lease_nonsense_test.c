// SPDX-License-Identifier: ISC
/* The simulator's members follow the protocol. Here the peers send anything and the disk has any
 * row, and no assertion may fail. */

#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "services/failover/core/owner.h"
#include "services/failover/core/voter.h"

enum { SEEDS = 500, STEPS = 300 };

static struct ppn_random dice;

static unsigned below(unsigned bound)
{
    return (unsigned)ppn_random_below(&dice, bound);
}

static struct lease any_lease(void)
{
    struct lease lease = {.id = below(3), .owner = {{1}}, .target = {{2}}, .witness = {{3}}};
    if (below(8) == 0)
        lease.witness.bytes[0] = (uint8_t)(1 + below(2));
    lease.write_log = below(4) == 0;
    lease.manual = below(8) == 0;
    return lease;
}

static struct lease_message any_message(const struct lease *current, uint64_t ticket,
                                        struct ppn_instant now)
{
    return (struct lease_message){.kind = below(LEASE_CONFIRMED + 1),
                                  .lease = below(8) > 0 ? *current : any_lease(),
                                  .run = below(2),
                                  .asked = ppn_after(now, ppn_seconds((int64_t)below(30) - 20)),
                                  .ticket = ticket + below(2),
                                  .willing = below(16) > 0};
}

static enum lease_later any_later(void)
{
    return below(40) > 0 ? LEASE_NO_LATER : below(LEASE_LATER_STORED + 1);
}

static void count(const struct lease_updates *updates, unsigned *sent)
{
    for (uint32_t i = 0; i < updates->count; i++)
        sent[updates->sends[i].message.kind]++;
}

Test(lease_nonsense, an_owner_survives_any_row_and_answers)
{
    unsigned sent[LEASE_CONFIRMED + 1] = {};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct lease_owner owner;
        struct lease_updates updates;
        struct ppn_instant now = {};
        ppn_random_init(&dice, seed);
        struct lease_row row = {any_lease(), below(2), below(2)};
        struct lease wanted = any_lease();
        lease_owner_init(&owner, below(2) ? &row : NULL, 1, now);
        for (unsigned step = 0; step < STEPS; step++, now = ppn_after(now, ppn_ms(below(1000)))) {
            struct lease_message message =
                any_message(owner.row.lease.id != 0 ? &owner.row.lease : &wanted, 0, now);
            wanted = below(40) > 0 ? wanted : any_lease();
            if (below(60) == 0)
                lease_owner_force(&owner, now);
            if (owner.disk.writing && below(2))
                lease_stored(&owner.disk, now, below(8) > 0);
            lease_owner_receive(&owner, now, &(struct ppn_node_id){{(uint8_t)(1 + below(3))}},
                                &message, &updates);
            count(&updates, sent);
            struct lease_owner_facts facts = {wanted, below(4) > 0, any_later(), below(8) == 0};
            lease_owner_step(&owner, now, &facts, &updates);
            count(&updates, sent);
        }
    }
    cr_expect(sent[LEASE_ARM] > 0 && sent[LEASE_FORGET] > 0);
}

Test(lease_nonsense, a_voter_survives_any_row_and_requests)
{
    unsigned sent[LEASE_CONFIRMED + 1] = {}, takeovers = 0;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct lease_voter voter;
        struct lease_updates updates;
        struct ppn_instant now = {};
        ppn_random_init(&dice, seed);
        struct lease_row row = {any_lease(), below(2), below(2)};
        lease_voter_init(&voter, &(struct ppn_node_id){{(uint8_t)(2 + below(2))}},
                         below(2) ? &row : NULL, 0, now);
        for (unsigned step = 0; step < STEPS; step++) {
            struct lease_message message = any_message(&voter.row.lease, voter.ticket, now);
            struct lease_voter_facts facts = {below(8) > 0, below(2), any_later(), below(8) == 0};
            now = ppn_after(now, below(100) > 0 ? ppn_ms(below(500))
                                                : ppn_seconds(LEASE_ABANDON_S / (1 + below(2))));
            if (below(40) == 0)
                lease_voter_failed(&voter, now);
            if (voter.disk.writing && below(2))
                lease_stored(&voter.disk, now, below(8) > 0);
            lease_voter_receive(&voter, now, &(struct ppn_node_id){{(uint8_t)(1 + below(3))}},
                                &message, &facts, &updates);
            takeovers += updates.take;
            count(&updates, sent);
            lease_voter_step(&voter, now, &facts, &updates);
            count(&updates, sent);
        }
    }
    cr_expect(takeovers > 0 && sent[LEASE_VOTE] > 0 && sent[LEASE_ENDED] > 0 &&
              sent[LEASE_KEPT] > 0);
}
