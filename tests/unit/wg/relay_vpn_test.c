// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "wg/relay/mac1.h"
#include "wg/relay/relay_vpn.h"

/* Each party is one number: the last byte of its address, and for members also their tag. */
enum { NOBODY, OFFICE, SPARE, RENTED, PHONE, TABLET, STRANGER };
enum { INITIATION = 1, RESPONSE, COOKIE, DATA };
static const uint16_t sizes[] = {40, 148, 92, 64, 200};

static struct relay *relay;
static struct ppn_instant now;
static uint64_t counter;
static const uint8_t mac1_key[WG_MAC1_KEY_SIZE] = {1}, wrong_key[WG_MAC1_KEY_SIZE];

static struct ppn_endpoint address_of(int party)
{
    return (struct ppn_endpoint){{[10] = 0xff, 0xff, 192, 0, 2, (uint8_t)party}, 4000};
}

static void wait_s(int64_t seconds)
{
    now = ppn_after(now, ppn_seconds(seconds));
}

static void set_members(bool office_admitted, bool office_trusted)
{
    const struct relay_member list[] = {
        {OFFICE, .trusted = office_trusted}, {SPARE, .trusted = true}, {.tag = RENTED}};
    struct relay_event event = {RELAY_EVENT_MEMBERS,
                                .members = {office_admitted ? 3 : 2, list + !office_admitted}};
    struct relay_answer answer;
    cr_assert(relay_step(relay, now, &event, &answer) == PPN_OK);
}

static bool binds(int member, int from)
{
    struct relay_event event = {RELAY_EVENT_REQUEST,
                                .request = {.kind = RELAY_BIND,
                                            .member = relay_find(relay, (uint64_t)member),
                                            .mailbox = RELAY_NONE,
                                            .counter = ++counter,
                                            .node = RELAY_VPN_TAG,
                                            .source = address_of(from)}};
    struct relay_answer answer;
    memcpy(event.request.mac1_key, mac1_key, sizeof(mac1_key));
    cr_assert(relay_step(relay, now, &event, &answer) == PPN_OK);
    return answer.kind == RELAY_BOUND;
}

/* Returns who receives the message. */
static int sends(int from, int type, uint32_t first_index, uint32_t second_index)
{
    uint8_t bytes[200] = {(uint8_t)type};
    struct relay_datagrams datagrams = {
        address_of(from), {0}, ppn_slice(bytes, sizes[type]), sizes[type]};
    struct relay_route route;
    size_t size;
    memcpy(bytes + 4, &first_index, 4);
    memcpy(bytes + 8, &second_index, 4);
    if (type == INITIATION)
        wg_mac1_write(mac1_key, bytes);

    return relay_vpn_forward(relay, now, &datagrams, &size, &route) == RELAY_FORWARD
               ? route.to.address[15]
               : NOBODY;
}

/* The server's index is the device's plus one. */
static void connects(int device, uint32_t index, int server)
{
    cr_assert_eq(sends(device, INITIATION, index, 0), server);
    cr_assert_eq(sends(server, RESPONSE, index + 1, index), device);
    cr_assert_eq(sends(server, DATA, index, 0), NOBODY, "the address is not confirmed yet");
    cr_assert_eq(sends(device, DATA, index + 1, 0), server);
    cr_assert_eq(sends(server, DATA, index, 0), device);
}

static void setup(void)
{
    relay = relay_new(&(struct relay_config){.mailbox_count = 4, .rate_bytes_s = 1000000}, now, 7);
    set_members(true, true);
    cr_assert_eq(sends(PHONE, INITIATION, 1, 0), NOBODY);
    cr_assert(binds(OFFICE, OFFICE));
}

static void teardown(void)
{
    relay_free(relay);
}

TestSuite(relay_vpn, .init = setup, .fini = teardown);

Test(relay_vpn, only_a_trusted_member_replaces_a_silent_server)
{
    wait_s(RELAY_VPN_HOLD_S - 1);
    cr_assert(!binds(SPARE, SPARE));
    wait_s(1);
    cr_assert(!binds(RENTED, RENTED));
    connects(PHONE, 10, OFFICE);

    cr_assert(binds(SPARE, SPARE) && !binds(OFFICE, OFFICE));
    cr_assert_eq(sends(OFFICE, DATA, 10, 0), NOBODY);
    connects(PHONE, 20, SPARE);

    wait_s(RELAY_LIFETIME_S);
    cr_assert_eq(sends(PHONE, DATA, 21, 0), NOBODY);
}

Test(relay_vpn, a_demoted_or_revoked_server_loses_its_bind)
{
    set_members(true, false);
    cr_assert_eq(sends(PHONE, INITIATION, 1, 0), NOBODY);

    set_members(true, true);
    cr_assert(binds(OFFICE, OFFICE));
    set_members(false, true);
    cr_assert_eq(sends(PHONE, INITIATION, 1, 0), NOBODY);
}

Test(relay_vpn, the_server_moves_only_with_a_fresh_bind)
{
    connects(PHONE, 10, OFFICE);
    counter--;
    cr_assert(!binds(OFFICE, STRANGER));
    cr_assert(binds(OFFICE, 99));
    cr_assert_eq(sends(PHONE, DATA, 11, 0), 99);
}

Test(relay_vpn, a_session_keeps_its_address_until_it_expires)
{
    connects(PHONE, 10, OFFICE);
    cr_assert_eq(sends(STRANGER, DATA, 11, 0), NOBODY);
    cr_assert_eq(sends(TABLET, INITIATION, 10, 0), OFFICE);
    cr_assert_eq(sends(OFFICE, RESPONSE, 50, 10), TABLET);
    cr_assert_eq(sends(TABLET, DATA, 50, 0), OFFICE);
    cr_assert_eq(sends(OFFICE, DATA, 10, 0), PHONE);

    wait_s(RELAY_VPN_SESSION_S);
    cr_assert(binds(OFFICE, OFFICE));
    cr_assert_eq(sends(OFFICE, DATA, 10, 0), NOBODY);
}

Test(relay_vpn, an_initiation_gets_one_answer)
{
    cr_assert_eq(sends(PHONE, INITIATION, 10, 0), OFFICE);
    cr_assert_eq(sends(STRANGER, RESPONSE, 11, 10), NOBODY);
    cr_assert_eq(sends(OFFICE, COOKIE, 10, 0), PHONE);
    cr_assert_eq(sends(OFFICE, RESPONSE, 11, 10), NOBODY);
}

Test(relay_vpn, initiations_and_data_are_limited_separately)
{
    int passed = 0;
    connects(PHONE, 10, OFFICE);
    for (uint32_t i = 0; i < 1000; i++)
        passed += sends(STRANGER, INITIATION, 100 + i, 0) == OFFICE;
    cr_assert_eq(passed, RELAY_VPN_INITIATIONS_BURST);
    connects(TABLET, 20, OFFICE);

    for (uint32_t i = 0; i < 50000; i++)
        (void)sends(10 + (int)(i % 240), INITIATION, 2000 + i, 0);
    for (passed = 0; passed < 10000 && sends(OFFICE, DATA, 10, 0) == PHONE;)
        passed++;
    cr_assert_eq(passed, RELAY_BURST_MIN / sizes[DATA] - 4);
}

static int flood_from_many_addresses(const uint8_t *key)
{
    int passed = 0;
    for (uint32_t i = 0; i < 3000; i++) {
        uint8_t bytes[WG_INITIATION_SIZE] = {INITIATION, [5] = 1, (uint8_t)i, (uint8_t)(i >> 8)};
        struct relay_datagrams datagrams = {
            address_of((int)(i % 16)), {0}, ppn_slice(bytes, sizeof(bytes)), sizeof(bytes)};
        struct relay_route route;
        size_t size;

        wg_mac1_write(key, bytes);
        datagrams.source.port++; /* the phone's own address is among them, but not its port */
        passed += relay_vpn_forward(relay, now, &datagrams, &size, &route) == RELAY_FORWARD;
    }
    return passed;
}

Test(relay_vpn, mac1_matches_another_implementation)
{
    /* Computed with Python's hashlib, for this public key and the index 10. */
    static const uint8_t public_key[32] = {9};
    static const uint8_t valid[] = {0xd9, 0xfb, 0xa1, 0x1c, 0xb2, 0x47, 0xa2, 0x0d,
                                    0xc5, 0x94, 0x01, 0xd8, 0x4c, 0xcc, 0x84, 0xc4};
    uint8_t key[WG_MAC1_KEY_SIZE], bytes[WG_INITIATION_SIZE] = {INITIATION, [4] = 10};
    wg_mac1_key(public_key, key);
    memcpy(bytes + 116, valid, sizeof(valid));

    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] ^= 0x80;
        cr_assert_eq(wg_mac1_is_valid(key, bytes), i >= 132, "only mac2 may change");
        bytes[i] ^= 0x80;
    }
}

Test(relay_vpn, strangers_cannot_keep_a_device_from_connecting)
{
    cr_assert_eq(flood_from_many_addresses(wrong_key), 0);
    connects(PHONE, 10, OFFICE);
}

Test(relay_vpn, a_connected_device_renews_its_session_during_a_flood)
{
    connects(PHONE, 10, OFFICE);

    for (uint32_t index = 20; index < 50; index += 10) {
        wait_s(120);
        cr_assert(binds(OFFICE, OFFICE));
        cr_assert_gt(flood_from_many_addresses(mac1_key), 0);
        cr_assert_eq(sends(TABLET, INITIATION, 1, 0), NOBODY);
        connects(PHONE, index, OFFICE);
    }
}

Test(relay_vpn, all_devices_renew_their_sessions_for_hours_behind_one_router)
{
    for (uint32_t round = 0; round < 100; round++) {
        wait_s(120);
        cr_assert(binds(OFFICE, OFFICE));
        for (uint32_t i = 0; i < 64; i++)
            connects(PHONE, round * 128 + 2 * i, OFFICE);
        for (uint32_t i = 0; i < 64; i++)
            cr_assert_eq(sends(OFFICE, DATA, round * 128 + 2 * i, 0), PHONE);
    }
}

Test(relay_vpn, merged_packets_are_split_by_device)
{
    uint8_t bytes[3][32] = {{DATA, [4] = 10}, {DATA, [4] = 10}, {DATA, [4] = 20}};
    struct relay_datagrams datagrams = {
        address_of(OFFICE), {0}, ppn_slice(bytes, sizeof(bytes)), 32};
    struct relay_route route;
    size_t size;
    connects(PHONE, 10, OFFICE);
    connects(TABLET, 20, OFFICE);

    cr_assert_eq(relay_vpn_forward(relay, now, &datagrams, &size, &route), RELAY_FORWARD);
    cr_assert(size == 64 && route.to.address[15] == PHONE);
}

Test(relay_vpn, random_traffic_is_never_amplified_or_passed_between_outsiders)
{
    struct ppn_random random;
    int64_t credit = 0, answers = 0;
    ppn_random_init(&random, 1);

    for (int i = 0; i < 100000; i++) {
        int from = OFFICE + (int)ppn_random_below(&random, STRANGER);
        int type = (int)ppn_random_below(&random, DATA + 1);
        uint32_t index = (uint32_t)ppn_random_below(&random, 8);
        if (from == STRANGER && type == DATA)
            continue; /* it never confirms its address */

        int to = sends(from, type, index, (uint32_t)ppn_random_below(&random, 8));
        credit += (int64_t)sizes[type] * ((from == STRANGER && to == OFFICE) - (to == STRANGER));
        answers += to == STRANGER;
        cr_assert(to == NOBODY || (from == OFFICE) != (to == OFFICE));
        cr_assert(credit >= 0 && (to != STRANGER || type != DATA));

        wait_s(i % 10 == 0);
        cr_assert(binds(OFFICE, OFFICE));
    }
    cr_assert(answers > 0);
}
