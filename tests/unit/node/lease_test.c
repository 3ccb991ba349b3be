// SPDX-License-Identifier: ISC
/* Leases that name a write log: their end, the verdict, and their stored form. */
#include <criterion/criterion.h>
#include <string.h>

#include "services/failover/core/lease_codec.h"
#include "services/failover/core/owner.h"
#include "services/failover/core/voter.h"

enum { OWNER, TARGET, WITNESS, MACHINES };
enum { LOG = 7, TICK_MS = 200 };

static const struct ppn_node_id ids[MACHINES] = {{{1}}, {{2}}, {{3}}};
static struct lease_owner owner;
static struct lease_owner_facts owner_facts;
static struct lease_voter voters[MACHINES];
static struct lease_voter_facts facts[MACHINES];
static bool off[MACHINES];
static struct ppn_instant now;
static struct lease_message last[MACHINES][LEASE_CONFIRMED + 1]; /* by receiver and kind */

static struct lease_updates hear(int to, int from, const struct lease_message *message)
{
    struct lease_updates updates = {0};
    last[to][message->kind] = *message;
    if (!off[to] && to == OWNER)
        lease_owner_receive(&owner, now, &ids[from], message, &updates);
    else if (!off[to])
        lease_voter_receive(&voters[to], now, &ids[from], message, &facts[to], &updates);
    return updates;
}

/* Delivers a message through the codec, and then its answer, and so on. */
static void deliver(int to, int from, struct lease_message message)
{
    for (;;) {
        uint8_t bytes[WIRE_LEASE_MAX];
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        if (wire_lease_encode(&message, &writer) != PPN_OK ||
            wire_lease_decode(ppn_written(&writer), &message) != PPN_OK)
            cr_assert_fail("a message does not pass the codec");
        struct lease_updates answer = hear(to, from, &message);
        if (answer.count == 0)
            return;
        from = to;
        to = answer.sends[0].to.bytes[0] - 1;
        message = answer.sends[0].message;
    }
}

static void step(int machine)
{
    struct lease_updates updates;
    if (machine == OWNER)
        lease_owner_step(&owner, now, &owner_facts, &updates);
    else
        lease_voter_step(&voters[machine], now, &facts[machine], &updates);
    for (uint32_t i = 0; i < updates.count; i++)
        deliver(updates.sends[i].to.bytes[0] - 1, machine, updates.sends[i].message);
    if (updates.store)
        lease_stored(machine == OWNER ? &owner.disk : &voters[machine].disk, now, true);
}

static void pass_in_ticks(int seconds, int tick_ms)
{
    for (int ms = 0; ms < seconds * 1000; ms += tick_ms) {
        now = ppn_after(now, ppn_ms(tick_ms));
        for (int machine = 0; machine < MACHINES; machine++)
            if (!off[machine])
                step(machine);
    }
}

static void pass(int seconds)
{
    pass_in_ticks(seconds, TICK_MS);
}

static void arm(bool manual)
{
    owner_facts = (struct lease_owner_facts){
        {{{1}}, 1, 1, ids[OWNER], ids[TARGET], ids[WITNESS], LOG, manual}, .fenced = true};
    lease_owner_init(&owner, NULL, 1, now);
    for (int machine = TARGET; machine < MACHINES; machine++) {
        lease_voter_init(&voters[machine], &ids[machine], NULL, 100, now);
        facts[machine].willing = true;
    }
    pass(5);
    cr_assert(lease_owner_in_force(&owner) && lease_owner_holds_flushes(&owner));
}

static void restart(int machine)
{
    struct lease_row row = voters[machine].row;
    lease_voter_init(&voters[machine], &ids[machine], &row, (uint64_t)now.ns, now);
}

static enum lease_verdict verdict_since(struct ppn_instant since)
{
    return lease_verdict(&voters[TARGET], now, &(struct lease_verdict_facts){1, LOG, since});
}

/* As in a manual takeover. */
static enum lease_verdict ask(void)
{
    struct ppn_instant since = ppn_after(now, ppn_ms(1));
    pass(LEASE_CHECK_S + 1);
    return verdict_since(since);
}

Test(lease, one_request_and_one_write_release_the_flushes)
{
    arm(false);
    off[TARGET] = true;
    owner_facts.wanted.write_log = 0;
    step(OWNER);
    step(WITNESS);
    cr_assert(lease_owner_holds_flushes(&owner), "the witness was still writing");
    step(WITNESS);
    cr_assert_not(lease_owner_holds_flushes(&owner));
}

Test(lease, the_owner_learns_when_the_target_of_a_manual_lease_could_take_the_vm)
{
    facts[TARGET].unable = true;
    arm(true);
    cr_assert(owner.target_unable);
    facts[TARGET].unable = false;
    pass(LEASE_RENEW_S);
    cr_assert_not(owner.target_unable);
    owner_facts.wanted.manual = false;
    step(OWNER);
    cr_assert_eq(owner.state, LEASE_ENDING);
}

Test(lease, a_failover_is_in_step_only_with_the_named_log_and_epoch)
{
    const struct lease_voter *target = &voters[TARGET];
    arm(false);
    off[OWNER] = true;
    pass(LEASE_PROMISE_S + 2);
    cr_assert(target->taking);
    cr_assert_eq(verdict_since(now), LEASE_IN_SYNC);
    const struct lease_verdict_facts none = {1, 0, now}, other = {1, LOG + 1, now},
                                     later = {2, LOG, now};
    cr_assert_eq(lease_verdict(target, now, &none), LEASE_NO_LOG);
    cr_assert_eq(lease_verdict(target, now, &other), LEASE_NOT_NAMED);
    cr_assert_eq(lease_verdict(target, now, &later), LEASE_NOT_NAMED);
    cr_assert_eq(lease_verdict(NULL, now, &other), LEASE_NOT_NAMED);
}

Test(lease, a_manual_lease_takes_nothing_and_still_counts_after_a_weekend)
{
    arm(true);
    off[OWNER] = true;
    pass_in_ticks(3 * 24 * 3600, 3000);
    cr_assert_not(voters[TARGET].taking || voters[WITNESS].row.voted);
    cr_assert_eq(ask(), LEASE_IN_SYNC);
}

/* The owner starts a new run from this row, and connects to this voter. */
static void owner_returns(const struct lease_row *stored, int voter)
{
    owner_facts.wanted.id = 0;
    lease_owner_init(&owner, stored, 2, now);
    lease_voter_connected(&voters[voter], now, owner.run);
    off[OWNER] = false;
}

Test(lease, a_lease_that_a_restored_owner_has_forgotten_proves_nothing)
{
    for (int manual = 0; manual < 2; manual++) {
        arm(manual);
        lease_voter_connected(&voters[TARGET], now, owner.run);
        off[OWNER] = true;
        cr_assert_eq(ask(), LEASE_IN_SYNC);

        owner_returns(NULL, TARGET);
        pass(LEASE_PROMISE_S);
        cr_assert_eq(ask(), LEASE_FORGOTTEN);
        cr_assert_eq(voters[TARGET].taking, !manual);
    }
}

Test(lease, a_voter_that_has_restarted_notices_a_restored_owner)
{
    arm(true);
    off[OWNER] = true;
    restart(TARGET);
    cr_assert_eq(ask(), LEASE_IN_SYNC);
    owner_returns(NULL, TARGET);
    cr_assert_eq(ask(), LEASE_FORGOTTEN);
}

Test(lease, the_witness_notices_a_restored_owner_while_the_target_is_off)
{
    arm(true);
    off[TARGET] = true;
    owner_returns(NULL, WITNESS);
    pass(60);
    restart(TARGET);
    off[TARGET] = false;
    pass(LEASE_CHECK_S);
    cr_assert_eq(ask(), LEASE_FORGOTTEN);
    cr_assert_not(last[TARGET][LEASE_CONFIRMED].awake, "PPN 0.5.0 reads only this field");
}

Test(lease, the_target_believes_a_witness_that_has_noticed_a_restored_owner)
{
    for (int manual = 0; manual < 2; manual++) {
        arm(manual);
        off[OWNER] = true;
        cr_assert_eq(ask(), LEASE_IN_SYNC);

        owner_returns(NULL, WITNESS);
        pass(LEASE_PROMISE_S);
        cr_assert_eq(ask(), LEASE_FORGOTTEN);
        cr_assert_eq(voters[TARGET].taking, !manual);

        restart(WITNESS);
        cr_assert_eq(ask(), LEASE_FORGOTTEN);
    }
}

Test(lease, an_owner_that_asks_about_its_lease_ends_the_doubt_of_the_witness)
{
    arm(false);
    off[OWNER] = true;
    pass(LEASE_CHECK_S);
    lease_voter_connected(&voters[WITNESS], now, owner.run + 1);
    pass(LEASE_PROMISE_S);
    cr_assert(voters[TARGET].taking);
    cr_assert_eq(ask(), LEASE_FORGOTTEN);

    off[OWNER] = false;
    cr_assert_eq(ask(), LEASE_IN_SYNC);
}

Test(lease, an_owner_that_was_restored_with_its_memory_is_noticed)
{
    arm(true);
    off[OWNER] = true;
    pass(LEASE_PROMISE_S);
    cr_assert_eq(ask(), LEASE_IN_SYNC);

    lease_voter_connected(&voters[TARGET], now, owner.run);
    cr_assert_eq(ask(), LEASE_FORGOTTEN);
}

Test(lease, an_owner_that_was_only_cut_off_does_not_spoil_a_takeover)
{
    arm(true);
    off[OWNER] = voters[TARGET].pinning = true;
    pass(LEASE_PROMISE_S);
    cr_assert_eq(ask(), LEASE_IN_SYNC);

    lease_voter_connected(&voters[TARGET], now, owner.run);
    lease_voter_connected(&voters[WITNESS], now, owner.run);
    off[OWNER] = false;
    cr_assert_eq(ask(), LEASE_IN_SYNC);
}

Test(lease, an_owner_that_restarts_with_its_lease_does_not_spoil_a_takeover)
{
    arm(true);
    off[OWNER] = voters[TARGET].pinning = true;
    cr_assert_eq(ask(), LEASE_IN_SYNC);

    struct lease_row stored = owner.row;
    owner_returns(&stored, TARGET);
    cr_assert_eq(ask(), LEASE_IN_SYNC);
}

Test(lease, an_owner_that_returns_during_a_takeover_cannot_flush_alone)
{
    arm(true);
    off[OWNER] = voters[TARGET].pinning = true;
    cr_assert_eq(ask(), LEASE_IN_SYNC);

    off[OWNER] = false;
    owner_facts.wanted.id = 0;
    pass(2 * LEASE_PIN_S);
    cr_assert(lease_owner_holds_flushes(&owner));

    voters[TARGET].pinning = false;
    pass(LEASE_RENEW_S + 1);
    cr_assert_not(lease_owner_holds_flushes(&owner), "the takeover was given up");
}

Test(lease, a_target_that_dies_during_a_takeover_binds_the_witness_only_for_a_while)
{
    arm(true);
    off[OWNER] = voters[TARGET].pinning = true;
    cr_assert_eq(ask(), LEASE_IN_SYNC);

    off[TARGET] = true;
    off[OWNER] = false;
    owner_facts.wanted.id = 0;
    pass(LEASE_PIN_S - 1);
    cr_assert(lease_owner_holds_flushes(&owner));
    pass(LEASE_RENEW_S + 2);
    cr_assert_not(lease_owner_holds_flushes(&owner));
}

Test(lease, an_old_answer_does_not_hide_that_the_witness_has_ended_the_lease)
{
    arm(true);
    off[OWNER] = true;
    cr_assert_eq(ask(), LEASE_IN_SYNC);
    off[OWNER] = false;
    off[TARGET] = true;
    owner_facts.wanted.id = 0;
    pass(1);
    cr_assert_not(lease_owner_holds_flushes(&owner));
    off[OWNER] = true;
    off[TARGET] = false;
    deliver(TARGET, WITNESS, last[TARGET][LEASE_CONFIRMED]);
    cr_assert_eq(verdict_since(now), LEASE_UNCONFIRMED);
    restart(TARGET);
    deliver(TARGET, WITNESS, last[TARGET][LEASE_CONFIRMED]);
    cr_assert_eq(verdict_since((struct ppn_instant){0}), LEASE_UNCONFIRMED);
    cr_assert_eq(ask(), LEASE_NOT_NAMED);
}

Test(lease, one_voter_must_have_been_on_at_all_times)
{
    arm(true);
    off[OWNER] = true;
    restart(TARGET);
    cr_assert_eq(ask(), LEASE_IN_SYNC);
    restart(WITNESS);
    cr_assert_eq(ask(), LEASE_IN_SYNC);
    restart(TARGET);
    restart(WITNESS);
    cr_assert_eq(ask(), LEASE_INTERRUPTED);
}

Test(lease, a_thaw_while_both_voters_sleep_is_not_hidden_by_a_late_renewal)
{
    arm(false);
    off[TARGET] = off[WITNESS] = true;
    pass(LEASE_HOLD_S);
    cr_assert(lease_owner_holds_flushes(&owner));
    lease_owner_force(&owner, now);
    cr_assert_not(lease_owner_holds_flushes(&owner));
    off[OWNER] = true;
    off[TARGET] = off[WITNESS] = false;
    deliver(TARGET, OWNER, last[TARGET][LEASE_RENEW]);
    deliver(WITNESS, OWNER, last[WITNESS][LEASE_RENEW]);
    pass(LEASE_PROMISE_S + 2);
    cr_assert(voters[TARGET].taking);
    cr_assert_eq(verdict_since(now), LEASE_INTERRUPTED);
}

#define ZEROS       "000000000000000000000000000000"
#define NODE(first) "c420" first "00" ZEROS ZEROS
#define FIELDS      "c41001" ZEROS "0101" NODE("01") NODE("02") NODE("03")

/* A row that can be read must be written with the same bytes. */
static enum ppn_error read_row(const char *hex, struct lease_row *row)
{
    uint8_t bytes[WIRE_LEASE_MAX], again[WIRE_LEASE_MAX];
    struct ppn_writer writer = ppn_writer(again, sizeof(again));
    size_t size = strlen(hex) / 2;
    cr_assert_eq(ppn_unhex(hex, bytes, size), PPN_OK);
    enum ppn_error error = wire_lease_row_decode(ppn_slice(bytes, size), row);
    if (error == PPN_OK)
        cr_assert(wire_lease_row_encode(row, &writer) == PPN_OK &&
                  ppn_written(&writer).size == size && memcmp(bytes, again, size) == 0);
    return error;
}

Test(lease, only_a_row_with_a_log_has_the_version_that_older_releases_refuse)
{
    struct lease_row row;
    cr_assert_eq(read_row("940196" FIELDS "c3c2", &row), PPN_OK);
    cr_assert(row.voted && !row.forced && row.lease.write_log == 0 && !row.lease.manual);
    cr_assert_eq(read_row("940298" FIELDS "07c3c2c3", &row), PPN_OK);
    cr_assert(!row.voted && row.forced && row.lease.write_log == LOG && row.lease.manual);
    cr_assert_eq(read_row("940298" FIELDS "00c3c2c2", &row), PPN_ERROR_INVALID);
    cr_assert_eq(read_row("940398" FIELDS "07c3c2c2", &row), PPN_ERROR_VERSION);
}
