// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "world.h"

static struct world *world;

static void end(void)
{
    world_free(world);
}

TestSuite(stories, .fini = end);

/* The rented machines come after the owner's own. */
static void begin(uint32_t own, uint32_t rented)
{
    world = world_new(1, own);
    for (uint32_t i = 0; i < rented; i++)
        world_join(world, CLOUD, true, 0);
    world_run(world, 3000);
    cr_assert_eq(world_switch_on(world, 0), PPN_OK);
    world_run(world, 15000);
}

static void cut_all(void)
{
    for (uint32_t m = 0; m < MACHINES; m++)
        world_cut_power(world, m);
    world_run(world, 60000);
}

static void expect_refusal(uint32_t m, enum keys_why why)
{
    cr_assert_not(world_opens(world, m));
    cr_assert_eq(world->machines[m].why, why, "%d", world->machines[m].why);
}

static enum keys_location location(uint32_t at, uint32_t m)
{
    struct ppn_node_id id = world_id(world, m);
    return keys_location(world->machines[at].core, &id);
}

/* What an honest machine would say after a start, for a thief to change. */
static struct keys_message *draft(uint32_t from, uint64_t session)
{
    static struct keys_message message;
    memset(&message, 0, sizeof(message));
    message.status.settings = world_disk(world, from).settings;
    message.status.session = session;
    return &message;
}

static void tell(uint32_t from, uint32_t to, const struct keys_message *message)
{
    struct ppn_node_id id = world_id(world, from);
    keys_receive(world->machines[to].core, &id, message, world->now);
    world_turn(world, to);
}

Test(stories, after_a_power_cut_one_other_member_and_one_round_trip_are_enough)
{
    begin(3, 0);
    cut_all();
    world_start(world, 0);
    expect_refusal(0, KEYS_WHY_SILENCE);
    world_start(world, 2);
    world_run(world, 50);
    struct ppn_instant asked = world->now;
    cr_assert(world_opens(world, 0));
    cr_assert_leq(ppn_to_ms(ppn_between(asked, world->now)), 100);
}

Test(stories, a_new_session_needs_a_new_ping)
{
    begin(2, 0);
    struct ppn_node_id id = world_id(world, 1);
    cr_assert_not(keys_observation_outdated(world->machines[0].core, &id));

    tell(1, 0, draft(1, 77));
    cr_assert(keys_observation_outdated(world->machines[0].core, &id));
    world_run(world, 15000);
    cr_assert_not(keys_observation_outdated(world->machines[0].core, &id));
}

Test(stories, an_idle_pool_says_little_and_nothing_while_encryption_is_off)
{
    world = world_new(1, 3);
    world_run(world, 60000);
    cr_assert_eq(world->sent, 0);
    cr_assert_eq(world->machines[0].disk_size, 0);
    cr_assert_eq(world_switch_on(world, 0), PPN_OK);
    world_run(world, 5000);
    world->sent = 0;
    world_run(world, 60000);
    cr_assert_leq(world->sent, 3 * 2 * 60 / KEYS_HEARTBEAT_S);
}

Test(stories, another_network_waits_for_the_owner_and_is_home_from_then_on)
{
    begin(2, 1);
    cr_assert_eq(world_name_helper(world, 0, 2), PPN_OK);
    world_carry(world, 1, ANNEX);
    expect_refusal(1, KEYS_WHY_AWAY);
    cr_assert_eq(world_unlock(world, 1, 1), PPN_ERROR_INVALID);
    cr_assert_eq(world_unlock(world, 1, 0), PPN_ERROR_UNAUTHORIZED);
    cr_assert_eq(world_unlock(world, 0, 1), PPN_OK);
    cr_assert(world_opens(world, 1));
    cut_all();
    world_start(world, 1);
    world_start(world, 2);
    cr_assert(world_opens(world, 1));
}

Test(stories, a_new_address_or_a_new_router_is_no_other_network_but_both_are)
{
    begin(1, 1);
    for (uint32_t i = 1; i <= 3; i++) {
        cut_all();
        world->addresses[OFFICE] += (i & 1) != 0 ? SITES : 0;
        world->routers[OFFICE] += (i & 2) != 0 ? SITES : 0;
        world_start(world, 0);
        world_start(world, 1);
        cr_assert_eq(world_opens(world, 0), i != 3);
        world_run(world, 15000);
    }
    world_enter_phrase(world, 0);
    world_run(world, 1000);
    cr_assert_eq(location(1, 0), KEYS_HOME);
}

Test(stories, a_lan_without_a_router_is_a_home)
{
    world = world_new(1, 2);
    world->routers[OFFICE] = 0;
    cr_assert_eq(world_switch_on(world, 0), PPN_OK);
    cut_all();
    world_start(world, 0);
    world_start(world, 1);
    cr_assert(world_opens(world, 1));
    world_carry(world, 1, THIEF);
    world_run(world, 15000);
    expect_refusal(1, KEYS_WHY_AWAY);
}

Test(stories, all_laptops_at_the_thiefs_open_nothing_with_a_helper_elsewhere)
{
    begin(2, 1);
    cr_assert(world_has_way(world, 0, 1));
    cr_assert_eq(world_name_helper(world, 0, 2), PPN_OK);
    cr_assert_not(world_has_way(world, 0, 1) || world_has_way(world, 1, 0));
    world_carry(world, 0, THIEF);
    world_carry(world, 1, THIEF);
    uint32_t own = world_join(world, THIEF, false, 0);
    world->machines[1].log = world->log;
    world_run(world, 30000);
    cr_assert_eq(world_unlock(world, own, 0), PPN_ERROR_UNAUTHORIZED);
    cr_assert_eq(world_name_helper(world, 0, MACHINES), PPN_ERROR_UNAUTHORIZED);
    expect_refusal(0, KEYS_WHY_AWAY);
    cr_assert_not(world_opens(world, own));
    cr_assert_eq(location(2, own), KEYS_AWAY);
}

Test(stories, guesses_are_counted_on_the_disk)
{
    begin(2, 0);
    uint32_t right = world_disk(world, 0).members[1].fingerprint;
    cut_all();
    world_start(world, 0);
    for (uint32_t i = 1; i <= KEYS_GUESSES_MAX; i++) {
        struct keys_message *message = draft(1, i);
        message->fingerprint = (right + i) % KEYS_FINGERPRINT_MAX + 1;
        tell(1, 0, message);
        world_run(world, 500);
        world_cut_power(world, 0);
        world_start(world, 0);
    }
    struct keys_message *message = draft(1, 99);
    message->fingerprint = right;
    tell(1, 0, message);
    cr_assert_neq(location(0, 1), KEYS_HOME);
    world_start(world, 1);
    cr_assert(world_opens(world, 1), "on the LAN it is at home all the same");
}

Test(stories, an_away_or_rented_member_cannot_vouch_sign_or_give)
{
    begin(3, 1);
    struct keys_stored before = world_disk(world, 0);
    struct keys_pool_secret wrong = {{9}};
    struct ppn_node_id other = world_id(world, 2);
    world_cut_power(world, 1);
    world_cut_power(world, 2);
    world_run(world, 60000);
    tell(2, 0, draft(2, 7));
    for (uint32_t from = 1; from <= 3; from += 2) {
        struct keys_message *message = draft(from, 5);
        message->fingerprint = from == 3 ? before.members[3].fingerprint : 0;
        message->status.verdicts[message->status.verdict_count++] =
            (struct keys_verdict){other, 7, true};
        message->status.pass = keys_pass_make(&before.network, &wrong, &other, 5);
        message->status.settings.revision++;
        message->status.settings.named_count = 1;
        message->sent_shares[message->sent_count++] =
            (struct keys_sent_share){other, before.members[3].share};
        tell(from, 0, message);
    }
    cr_assert_eq(location(0, 3), KEYS_HOME);
    cr_assert_neq(location(0, 1), KEYS_HOME);
    cr_assert_neq(location(0, 2), KEYS_HOME);
    struct keys_message *message = draft(1, 5);
    message->status.settings.revision++;
    keys_settings_sign(&before.network, &wrong, &message->status.settings, NULL);
    tell(1, 0, message);
    world_run(world, 1000);
    cr_assert_eq(world_disk(world, 0).settings.revision, before.settings.revision);
    cr_assert(world_has_way(world, 0, 2));
    cr_assert_not_null(keys_rival(world->machines[0].core));
}

Test(stories, a_revoked_machine_forgets_and_gets_no_help_but_may_come_back)
{
    begin(2, 0);
    uint32_t old = world->machines[1].identity;
    world_set_standing(world, old, REVOKED);
    world_run(world, 5000);
    cr_assert_eq(world->machines[1].forgot, 1);
    expect_refusal(1, KEYS_WHY_OUTSIDE);
    expect_refusal(0, KEYS_WHY_NO_SHARE);
    cr_assert_not(world_has_way(world, 0, 1));
    world_enter_phrase(world, 1);
    cr_assert_not_null(keys_phrase(world->machines[1].core));
    world_rejoin(world, 1);
    world_admit(world, 1, false, old, 0);
    world_start(world, 1);
    world_run(world, 15000);
    cr_assert(world_opens(world, 0) && world_opens(world, 1));
}

Test(stories, a_helper_keeps_its_earlier_key_for_a_member_that_is_off)
{
    begin(3, 1);
    cr_assert_eq(world_name_helper(world, 0, 3), PPN_OK);
    world_cut_power(world, 1);
    world_carry(world, 2, THIEF);
    world_set_standing(world, world->machines[2].identity, REVOKED);
    world_run(world, 60000);
    cr_assert(world_has_way(world, 1, 3));
    world_cut_power(world, 0);
    world_start(world, 1);
    world_run(world, 15000);
    cr_assert(world_opens(world, 1));
    cr_assert_not(world_has_way(world, 2, 3), "the stolen share is worthless now");
}

Test(stories, the_first_machine_keeps_the_key_only_until_the_second_has_joined)
{
    begin(1, 0);
    world_run(world, 3600000);
    world_join(world, CLOUD, true, 0);
    world_run(world, 5000);
    cr_assert(world_has_way(world, 0, 1));
    expect_refusal(1, KEYS_WHY_RENTED);
    cr_assert_eq(keys_hold(world->machines[1].core, &world->phrase, world->now),
                 PPN_ERROR_UNSUPPORTED);
    cr_assert_null(memmem(world->machines[0].core, keys_size(), &world->phrase, KEYS_SIZE));
    cr_assert(world_opens(world, 0));
    cr_assert_null(memmem(world->machines[0].core, keys_size(), &world->phrase, KEYS_SIZE));
}

Test(stories, after_a_fire_the_phrase_recovers_the_settings_from_the_rented_machine)
{
    begin(1, 1);
    world_cut_power(world, 0);
    world_set_standing(world, 0, REVOKED);
    uint32_t new = world_join(world, ANNEX, false, MACHINES);
    world_run(world, 15000);
    expect_refusal(new, KEYS_WHY_OFF);
    world_enter_phrase(world, new);
    world_run(world, 15000);
    cr_assert_not(world_has_way(world, new, 1), "a thief could have admitted that helper");
    cr_assert_eq(world_unlock(world, new, 1), PPN_OK);
    cr_assert(world_has_way(world, new, 1));
    world_run(world, ppn_to_ms(ppn_seconds(KEYS_PHRASE_S)));
    cr_assert_null(memmem(world->machines[new].core, keys_size(), &world->phrase, KEYS_SIZE));
    cr_assert(world_opens(world, new));
}

Test(stories, a_full_disk_refuses_an_order_and_changes_nothing)
{
    world = world_new(1, 3);
    world->machines[0].full = true;
    cr_assert_eq(world_switch_on(world, 0), PPN_ERROR_NO_SPACE);
    cr_assert_null(keys_settings(world->machines[0].core));
    cr_assert_eq(world->sent, 0);
    world->machines[0].full = false;
    cr_assert_eq(world_switch_on(world, 0), PPN_OK);
    world->machines[0].full = true;
    cr_assert_eq(world_name_helper(world, 0, 2), PPN_ERROR_NO_SPACE);
    world_cut_power(world, 2);
    cr_assert(world_opens(world, 0) && world_opens(world, 1));
    cr_assert_eq(world_name_helper(world, 1, 2), PPN_ERROR_INVALID);
}

Test(stories, a_damaged_share_or_a_lost_file_is_made_anew)
{
    begin(3, 0);
    struct machine *machine = &world->machines[0];
    struct keys_stored stored = world_disk(world, 0);
    struct ppn_writer writer = ppn_writer(machine->disk, sizeof(machine->disk));
    world_cut_power(world, 0);
    stored.members[1].share.box[0] ^= 1;
    cr_assert_eq(wire_keys_stored_encode(&stored, &writer), PPN_OK);
    world_start(world, 0);
    cr_assert(world_opens(world, 0));
    world_run(world, 5000);
    cr_assert(world_has_way(world, 0, 1));
    world_cut_power(world, 0);
    machine->disk_size = 0;
    world_start(world, 0);
    world_run(world, 15000);
    cr_assert(world_has_way(world, 0, 1) && world_has_way(world, 1, 0));
}

Test(stories, a_member_that_sends_no_messages_gets_no_share_and_is_no_helper)
{
    static struct keys_view view;
    world = world_new(1, 3);
    world->machines[2].old = true;
    cr_assert_eq(world_switch_on(world, 0), PPN_OK);
    keys_view(world->machines[0].core, world->now, &view);
    cr_assert(view.on && view.by_default && view.member_count == 3);
    cr_assert(!view.members[2].helper && view.members[2].shares == 0);
    cr_assert(view.members[0].shares == 2 && view.members[0].helped == 2);
    cr_assert(view.members[1].shares == 1 && !keys_view_opens(&view, 1, 1));
    cr_assert_eq(world_name_helper(world, 0, 2), PPN_ERROR_INVALID);
}

Test(stories, a_cloned_disk_gets_no_share_for_the_release_key_that_it_has)
{
    begin(3, 0);
    uint32_t clone = world_plug(world, OFFICE);
    memcpy(world->machines[clone].disk, world->machines[1].disk, WIRE_KEYS_MAX);
    world->machines[clone].disk_size = world->machines[1].disk_size;
    world_cut_power(world, 2); /* so the clone keeps that key beside its new one */
    world_admit(world, clone, false, IDENTITIES, 0);
    world_start(world, clone);
    world_run(world, 15000);
    cr_assert(world_opens(world, clone));
    cr_assert_not(world_has_way(world, clone, clone));
}
