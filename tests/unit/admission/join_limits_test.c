// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "pool/admission/join_limits.h"
#include "lib/base/random.h"

/* All connections to a join port so far. */

static struct join_limits limits;
static struct join_update update;
static struct ppn_instant now;

static void start(void)
{
    now = (struct ppn_instant){ppn_seconds(100).ns};
    join_limits_init(&limits, now, 7);
}

TestSuite(join_limits, .init = start);

static void step(struct join_event event)
{
    join_limits_step(&limits, now, &event, &update);
}

static void later(int64_t ms)
{
    now = ppn_after(now, ppn_ms(ms));
}

/* 0: busy. */
static uint64_t accept_from(uint32_t source)
{
    struct join_event event = {.kind = JOIN_EVENT_ACCEPT};
    memcpy(event.source, &source, sizeof source);
    step(event);
    cr_assert(update.act == JOIN_OPEN || update.act == JOIN_BUSY);
    return update.act == JOIN_OPEN ? update.session : 0;
}

static enum join_act tell(uint64_t session, enum join_event_kind kind)
{
    step((struct join_event){.kind = kind, .session = session});
    return update.act;
}

static enum join_act request(uint64_t session, enum admission_membership membership, bool invite)
{
    cr_assert_eq(tell(session, JOIN_EVENT_MESSAGE), JOIN_NOTHING);
    step((struct join_event){.kind = JOIN_EVENT_REQUEST,
                             .session = session,
                             .membership = membership,
                             .has_invite = invite});
    return update.act;
}

static uint64_t proven_from(uint32_t source)
{
    uint64_t session = accept_from(source);
    cr_assert_neq(session, 0);
    cr_assert_eq(tell(session, JOIN_EVENT_PROVEN), JOIN_NOTHING);
    return session;
}

static uint64_t waiting_from(uint32_t source)
{
    uint64_t session = proven_from(source);
    cr_assert_eq(request(session, ADMISSION_STRANGER, false), JOIN_WAIT);
    return session;
}

/* Ticks until nothing is to be done; how many were ended. */
static uint32_t ended(void)
{
    uint32_t count = 0;
    for (;;) {
        step((struct join_event){.kind = JOIN_EVENT_TICK});
        if (update.act == JOIN_NOTHING)
            return count;
        count += update.act == JOIN_END;
    }
}

static uint32_t taken(void)
{
    return JOIN_SESSIONS_MAX - join_limits_count(&limits, JOIN_FREE);
}

Test(join_limits, who_never_speaks_is_out_after_ten_seconds)
{
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++)
        cr_assert_neq(accept_from(i), 0);
    cr_assert_eq(accept_from(999), 0, "the table is full: told at once, nothing kept");
    cr_assert(
        !ppn_before(ppn_after(now, ppn_seconds(JOIN_HANDSHAKE_S)), join_limits_deadline(&limits)));
    later(JOIN_HANDSHAKE_S * 1000 - 1);
    cr_assert_eq(ended(), 0);
    later(1);
    cr_assert_eq(ended(), JOIN_SESSIONS_MAX);
    cr_assert_neq(accept_from(999), 0, "an honest one gets in when they are gone");
}

/* A proven key gives no more time, and a byte each second is no message. */
Test(join_limits, who_proves_a_key_and_asks_nothing_is_out_too)
{
    uint64_t session = accept_from(1);
    later(9000);
    cr_assert_eq(tell(session, JOIN_EVENT_PROVEN), JOIN_NOTHING);
    later(1000);
    cr_assert_eq(ended(), 1);
    cr_assert_eq(join_limits_state(&limits, session), JOIN_FREE);
}

Test(join_limits, who_waits_and_falls_silent_is_out)
{
    uint64_t session = waiting_from(1);
    for (int i = 0; i < 10; i++) {
        later(15000);
        cr_assert_eq(tell(session, JOIN_EVENT_MESSAGE), JOIN_NOTHING);
        cr_assert_eq(ended(), 0);
    }
    later(JOIN_SILENCE_S * 1000);
    cr_assert_eq(ended(), 1);
}

Test(join_limits, who_talks_too_much_is_out)
{
    uint64_t session = waiting_from(1);
    int said = 1;
    while (tell(session, JOIN_EVENT_MESSAGE) == JOIN_NOTHING)
        said++;
    cr_assert_eq(update.act, JOIN_END);
    cr_assert_eq(said, JOIN_MESSAGES_PER_MIN);
}

Test(join_limits, one_source_has_its_share)
{
    uint64_t sessions[JOIN_SESSIONS_PER_SOURCE];
    for (uint32_t i = 0; i < JOIN_SESSIONS_PER_SOURCE; i++)
        sessions[i] = accept_from(1);
    cr_assert_eq(accept_from(1), 0);
    cr_assert_neq(accept_from(2), 0);
    uint32_t opened = JOIN_SESSIONS_PER_SOURCE;
    for (int i = 0; i < 100; i++) {
        (void)tell(sessions[0], JOIN_EVENT_CLOSED);
        sessions[0] = accept_from(1);
        opened += sessions[0] != 0;
    }
    cr_assert_eq(opened, JOIN_HANDSHAKES_PER_MIN, "however fast it hangs up");
    later(60000);
    cr_assert_neq(accept_from(1), 0, "the next minute");
}

Test(join_limits, a_flood_locks_out_nobody_else)
{
    uint32_t flood = 0, others = 0;
    for (uint32_t i = 0; i < 6 * JOIN_HANDSHAKES_PER_MIN; i++) {
        uint64_t session = accept_from(i % 6);
        flood += session != 0;
        (void)tell(session, JOIN_EVENT_CLOSED);
    }
    for (uint32_t i = 100; i < 1100; i++) {
        uint64_t session = accept_from(i);
        others += session != 0;
        (void)tell(session, JOIN_EVENT_CLOSED);
    }
    cr_assert_eq(flood, 6 * JOIN_HANDSHAKES_PER_MIN);
    cr_assert_eq(accept_from(0), 0);
    cr_assert_eq(others, 1000);
}

Test(join_limits, all_addresses_of_one_ipv6_network_are_one_source)
{
    uint32_t opened = 0;
    for (uint8_t i = 0; i < 100; i++) {
        step((struct join_event){.kind = JOIN_EVENT_ACCEPT, .source = {0x20, 1, [15] = i}});
        opened += update.act == JOIN_OPEN;
        (void)tell(update.session, JOIN_EVENT_CLOSED);
    }
    cr_assert_eq(opened, JOIN_HANDSHAKES_PER_MIN);
}

Test(join_limits, many_strangers_are_asked_for_cookies_first)
{
    for (uint32_t i = 0; i < JOIN_COOKIES_ABOVE; i++) {
        uint64_t session = accept_from(i);
        cr_assert_neq(session, 0);
        cr_assert_not(update.cookie);
    }
    cr_assert_neq(accept_from(100), 0);
    cr_assert(update.cookie);
    later(JOIN_HANDSHAKE_S * 1000);
    (void)ended();
    cr_assert_neq(accept_from(101), 0);
    cr_assert_not(update.cookie);
}

/* Each has its own key and sends a valid request. That costs little for an attacker with many
 * addresses. */
Test(join_limits, those_who_wait_leave_places_to_newcomers)
{
    uint32_t told = 0;
    for (uint32_t i = 0; i < JOIN_PENDING_MAX; i++) {
        (void)waiting_from(i);
        told += update.tell;
    }
    uint64_t session = proven_from(500);
    cr_assert_eq(request(session, ADMISSION_STRANGER, false), JOIN_DENY);
    cr_assert_eq(update.denial, JOIN_DENIED_FULL);
    session = proven_from(501);
    cr_assert_eq(request(session, ADMISSION_STRANGER, true), JOIN_REDEEM,
                 "an invite needs no person");
    session = proven_from(502);
    cr_assert_eq(request(session, ADMISSION_MEMBER, false), JOIN_ADMIT, "nor does a member");
    cr_assert_eq(told, JOIN_PENDING_MAX);
}

Test(join_limits, members_are_told_of_so_many_a_minute)
{
    uint32_t told = 0;
    for (uint32_t i = 0; i < 3 * JOIN_NEWS_PER_MIN; i++) {
        uint64_t session = waiting_from(i);
        told += update.tell;
        (void)tell(session, JOIN_EVENT_CLOSED);
    }
    cr_assert_eq(told, JOIN_NEWS_PER_MIN);
    later(60000);
    (void)waiting_from(1);
    cr_assert(update.tell);
}

Test(join_limits, who_waits_is_told_of_again)
{
    uint64_t session = waiting_from(1);
    later(JOIN_REPEAT_S * 1000);
    step((struct join_event){.kind = JOIN_EVENT_TICK});
    cr_assert_eq(update.act, JOIN_TELL);
    cr_assert_eq(update.session, session);
    step((struct join_event){.kind = JOIN_EVENT_TICK});
    cr_assert_eq(update.act, JOIN_NOTHING);
}

/* Two sessions use one single-use invite at the same moment. The log decides, and each redeems
 * once. */
Test(join_limits, an_invite_is_redeemed_once_by_each_session)
{
    uint64_t one = proven_from(1), two = proven_from(2);
    cr_assert_eq(request(one, ADMISSION_STRANGER, true), JOIN_REDEEM);
    cr_assert_eq(request(two, ADMISSION_STRANGER, true), JOIN_REDEEM);
    step((struct join_event){.kind = JOIN_EVENT_REDEEMED,
                             .session = one,
                             .written = true,
                             .membership = ADMISSION_MEMBER});
    cr_assert_eq(update.act, JOIN_ADMIT);
    step((struct join_event){.kind = JOIN_EVENT_REDEEMED,
                             .session = two,
                             .written = true,
                             .membership = ADMISSION_STRANGER});
    cr_assert(update.act == JOIN_DENY && update.denial == JOIN_DENIED_INVITE);
    cr_assert_eq(tell(two, JOIN_EVENT_REDEEMED), JOIN_NOTHING, "it is over");
    uint64_t three = proven_from(3);
    cr_assert_eq(request(three, ADMISSION_STRANGER, true), JOIN_REDEEM);
    step((struct join_event){.kind = JOIN_EVENT_REQUEST, .session = three, .has_invite = true});
    cr_assert_eq(update.act, JOIN_END, "a second request while the first is being written");
}

Test(join_limits, those_whom_the_log_names_are_told_so)
{
    cr_assert_eq(request(proven_from(1), ADMISSION_REVOKED, true), JOIN_DENY);
    cr_assert_eq(update.denial, JOIN_DENIED_REVOKED);
    cr_assert_eq(request(proven_from(2), ADMISSION_DENIED, false), JOIN_DENY);
    cr_assert_eq(update.denial, JOIN_DENIED_BY_ADMIN);
    uint64_t session = waiting_from(3);
    step((struct join_event){
        .kind = JOIN_EVENT_MEMBERSHIP, .session = session, .membership = ADMISSION_EXPIRED});
    cr_assert_eq(update.act, JOIN_NOTHING);
    step((struct join_event){
        .kind = JOIN_EVENT_MEMBERSHIP, .session = session, .membership = ADMISSION_MEMBER});
    cr_assert_eq(update.act, JOIN_ADMIT);
}

Test(join_limits, the_log_goes_out_as_long_as_it_is_taken)
{
    uint64_t session = proven_from(1);
    cr_assert_eq(request(session, ADMISSION_MEMBER, false), JOIN_ADMIT);
    for (int64_t ms = 0; ms < 600000; ms += 50000) {
        later(50000);
        cr_assert_eq(ended(), 0);
        cr_assert_eq(tell(session, JOIN_EVENT_DRAINED), JOIN_NOTHING);
    }
    later(JOIN_PROGRESS_S * 1000);
    cr_assert_eq(ended(), 1, "nothing was taken for a minute");
    session = proven_from(1);
    cr_assert_eq(request(session, ADMISSION_MEMBER, false), JOIN_ADMIT);
    for (int64_t ms = 0; ms < JOIN_SENDING_S * 1000; ms += 30000) {
        later(30000);
        (void)tell(session, JOIN_EVENT_DRAINED);
    }
    cr_assert_eq(ended(), 1, "a byte now and then is not enough for ever");
}

/* A member's key has no effect before it is proven. */
Test(join_limits, what_the_log_says_is_heeded_only_of_those_who_wait)
{
    uint64_t session = accept_from(1);
    struct join_event event = {
        .kind = JOIN_EVENT_MEMBERSHIP, .session = session, .membership = ADMISSION_MEMBER};
    step(event);
    cr_assert_eq(update.act, JOIN_NOTHING);
    cr_assert_eq(tell(session, JOIN_EVENT_PROVEN), JOIN_NOTHING);
    step(event);
    cr_assert_eq(update.act, JOIN_NOTHING);
    cr_assert_eq(request(session, ADMISSION_STRANGER, true), JOIN_REDEEM);
    step(event);
    cr_assert_eq(update.act, JOIN_NOTHING);
}

static enum join_act ask_as_admin(uint64_t session, bool admin)
{
    cr_assert_eq(tell(session, JOIN_EVENT_MESSAGE), JOIN_NOTHING);
    step((struct join_event){.kind = JOIN_EVENT_ADMIN, .session = session, .admin = admin});
    return update.act;
}

static enum join_act says(uint64_t session, enum join_event_kind kind, bool admin)
{
    step((struct join_event){.kind = kind, .session = session, .admin = admin});
    return update.act;
}

Test(join_limits, a_few_admins_are_served_and_no_one_else)
{
    cr_assert_eq(ask_as_admin(proven_from(50), false), JOIN_DENY);
    cr_assert_eq(update.denial, JOIN_DENIED_NO_ADMIN);
    for (uint32_t i = 0; i < JOIN_ADMINS_MAX; i++)
        cr_assert_eq(ask_as_admin(proven_from(i), true), JOIN_SERVE);
    cr_assert_eq(ask_as_admin(proven_from(60), true), JOIN_DENY);
    cr_assert_eq(update.denial, JOIN_DENIED_ADMINS);
    for (uint32_t i = 0; i < JOIN_PENDING_MAX; i++)
        (void)waiting_from(100 + i);
    cr_assert_neq(accept_from(999), 0, "newcomers find a place");
}

Test(join_limits, who_waits_cannot_become_an_admin)
{
    uint64_t waits = waiting_from(1), serves = proven_from(2);
    cr_assert_eq(ask_as_admin(waits, true), JOIN_END);
    cr_assert_eq(ask_as_admin(serves, true), JOIN_SERVE);
    cr_assert_eq(says(serves, JOIN_EVENT_ADMIN, true), JOIN_END, "asked twice");
}

Test(join_limits, an_admin_that_is_none_any_more_is_out_at_once)
{
    uint64_t by_word = proven_from(1), by_log = proven_from(2);
    cr_assert_eq(ask_as_admin(by_word, true), JOIN_SERVE);
    cr_assert_eq(ask_as_admin(by_log, true), JOIN_SERVE);
    cr_assert_eq(says(by_word, JOIN_EVENT_MESSAGE, true), JOIN_NOTHING);
    cr_assert_eq(says(by_word, JOIN_EVENT_MESSAGE, false), JOIN_END);
    cr_assert_eq(says(by_log, JOIN_EVENT_MEMBERSHIP, true), JOIN_NOTHING);
    cr_assert_eq(says(by_log, JOIN_EVENT_MEMBERSHIP, false), JOIN_END);
}

Test(join_limits, an_admin_is_served_for_so_long)
{
    uint64_t silent = proven_from(1), busy = proven_from(2);
    cr_assert_eq(ask_as_admin(silent, true), JOIN_SERVE);
    cr_assert_eq(ask_as_admin(busy, true), JOIN_SERVE);
    for (int s = 0; s < JOIN_ADMIN_S - 1; s++) {
        later(1000);
        cr_assert_eq(says(busy, JOIN_EVENT_MESSAGE, true), JOIN_NOTHING);
        cr_assert_eq(ended(), s + 1 == JOIN_ADMIN_SILENCE_S ? 1 : 0);
    }
    later(1000);
    cr_assert_eq(ended(), 1, "however much it says");
    uint64_t slow = proven_from(4);
    cr_assert_eq(ask_as_admin(slow, true), JOIN_SERVE);
    for (int i = 0; i < 3; i++) {
        later(JOIN_ADMIN_SILENCE_S * 1000 - 1);
        cr_assert_eq(ended(), 0, "a person reads");
        cr_assert_eq(says(slow, JOIN_EVENT_MESSAGE, true), JOIN_NOTHING);
    }
    cr_assert_eq(says(slow, JOIN_EVENT_CLOSED, true), JOIN_NOTHING);
    uint64_t chatty = proven_from(3);
    cr_assert_eq(ask_as_admin(chatty, true), JOIN_SERVE);
    for (int i = 1; i < JOIN_ADMIN_MESSAGES_PER_MIN; i++)
        cr_assert_eq(says(chatty, JOIN_EVENT_MESSAGE, true), JOIN_NOTHING);
    cr_assert_eq(says(chatty, JOIN_EVENT_MESSAGE, true), JOIN_END);
}

static void check_shares(void)
{
    uint32_t sources[JOIN_SESSIONS_MAX] = {0};
    cr_assert_leq(join_limits_count(&limits, JOIN_PENDING), JOIN_PENDING_MAX);
    cr_assert_leq(join_limits_count(&limits, JOIN_ADMIN), JOIN_ADMINS_MAX);
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        uint32_t source;
        if (limits.sessions[i].state == JOIN_FREE)
            continue;
        memcpy(&source, limits.sessions[i].source, sizeof source);
        cr_assert_leq(++sources[source % JOIN_SESSIONS_MAX], JOIN_SESSIONS_PER_SOURCE);
        bool young =
            limits.sessions[i].state == JOIN_HANDSHAKE || limits.sessions[i].state == JOIN_REQUEST;
        cr_assert(!young || !ppn_before(ppn_after(now, ppn_seconds(JOIN_HANDSHAKE_S)),
                                        limits.sessions[i].deadline));
    }
}

/* The limits hold for any events in any order, and in the end no session is left. */
Test(join_limits, random_lives)
{
    struct ppn_random random;
    for (uint64_t seed = 0; seed < 200; seed++) {
        uint64_t known[32] = {0};
        start();
        ppn_random_init(&random, seed);
        for (int i = 0; i < 2000; i++) {
            uint32_t at = (uint32_t)ppn_random_below(&random, 32);
            struct join_event event = {.kind = (enum join_event_kind)ppn_random_below(&random, 10),
                                       .session = known[at],
                                       .membership =
                                           (enum admission_membership)ppn_random_below(&random, 6),
                                       .has_invite = ppn_random_below(&random, 2) == 0,
                                       .written = ppn_random_below(&random, 2) == 0,
                                       .admin = ppn_random_below(&random, 2) == 0};
            enum join_state state = join_limits_state(&limits, known[at]);
            event.source[0] = (uint8_t)ppn_random_below(&random, 20);
            if ((event.kind == JOIN_EVENT_PROVEN && state != JOIN_HANDSHAKE) ||
                (event.kind == JOIN_EVENT_MESSAGE && state == JOIN_HANDSHAKE))
                continue;
            step(event);
            if (update.act == JOIN_OPEN)
                known[at] = update.session;
            if (update.act == JOIN_END || update.act == JOIN_DENY)
                cr_assert_eq(join_limits_state(&limits, update.session), JOIN_FREE);
            check_shares();
            later((int64_t)ppn_random_below(&random, 3000));
        }
        for (int i = 0; i < 20 && taken() > 0; i++) {
            later(JOIN_SENDING_S * 100);
            (void)ended();
        }
        cr_assert_eq(taken(), 0);
    }
}

/* A machine can have any number of IPv6 addresses, but not of IPv4 addresses. */
Test(join_limits, one_ipv6_network_leaves_places_to_others)
{
    struct join_event event = {.kind = JOIN_EVENT_ACCEPT};
    uint32_t open = 0;
    memcpy(event.source, (const uint8_t[]){0x20, 0x01, 0x0d, 0xb8}, 4);
    for (uint32_t i = 0; i < 2 * JOIN_SESSIONS_MAX; i++) {
        memcpy(event.source + 12, &i, sizeof i);
        step(event);
        open += update.act == JOIN_OPEN;
    }
    cr_assert_eq(open, JOIN_SESSIONS_PER_NETWORK);
    memset(event.source, 0, sizeof event.source);
    event.source[10] = event.source[11] = 0xff;
    for (uint32_t i = 0; i < 2 * JOIN_SESSIONS_MAX; i++) {
        memcpy(event.source + 12, &i, sizeof i);
        step(event);
        open += update.act == JOIN_OPEN;
    }
    cr_assert_eq(open, JOIN_SESSIONS_MAX);
}

Test(join_limits, a_user_of_this_machine_is_one_source)
{
    struct join_event event = {.kind = JOIN_EVENT_ACCEPT,
                               .source = {[10] = 0xff, 0xff, 127, 0, 0, 1}};
    for (uint8_t i = 0; i < JOIN_SESSIONS_PER_SOURCE; i++) {
        event.source[14] = i;
        step(event);
        cr_assert_eq(update.act, JOIN_OPEN);
    }
    event.source[13] = 9;
    step(event);
    cr_expect_eq(update.act, JOIN_BUSY);
    event.source[12] = 128;
    step(event);
    cr_expect_eq(update.act, JOIN_OPEN, "another machine");
}
