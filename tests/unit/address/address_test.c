// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "pool/wire/facts.h"
#include "services/address/core/ports.h"
#include "services/address/core/search.h"

#define AT(n) {{[10] = 0xff, 0xff, 203, 0, 113, (n)}, 51820}

static struct ppn_profile profile = {.candidate_count = 1,
                                     .candidates = {{AT(1), PPN_ENDPOINT_PUBLIC}},
                                     .relay_port = 51821,
                                     .relay_port_last = 52077,
                                     .relay_tcp_port = 443};
static struct address_search search;
static struct ppn_instant now;

static void hint(enum search_hint kind, uint8_t host)
{
    address_search_hint(&search, kind, &(struct ppn_endpoint)AT(host), 1);
}

/* Hosts are the last byte of an address, and 0 is none. */
static uint8_t lead_after(int64_t seconds, uint8_t reached_at)
{
    now = ppn_after(now, ppn_seconds(seconds));
    address_search_step(&search, now, &profile,
                        &(struct search_contact){reached_at != 0, AT(reached_at)});
    return search.lead.address[15];
}

Test(search, a_temporary_ipv6_address_stands_for_its_network)
{
    const struct ppn_endpoint *own = &profile.candidates[0].endpoint;
    cr_expect_eq(address_seen_as(&profile, ((struct ppn_endpoint)AT(1)).address), own);
    cr_expect_null(address_seen_as(&profile, ((struct ppn_endpoint)AT(2)).address));
    cr_expect_null(address_seen_as(&profile, (uint8_t[16]){0}));

    profile.candidates[0].endpoint = (struct ppn_endpoint){{0xfd, [7] = 1, [15] = 1}, 51820};
    cr_expect_eq(address_seen_as(&profile, (uint8_t[16]){0xfd, [7] = 1, 9, [15] = 9}), own);
    cr_expect_null(address_seen_as(&profile, (uint8_t[16]){0xfd, [7] = 2, [15] = 1}));
}

Test(search, a_wrong_clue_does_not_disturb_a_member_that_answers)
{
    hint(SEARCH_ASSIGNED, 7);
    cr_expect_eq(lead_after(1, 1), 0);
    cr_expect_eq(lead_after(1, 0), 7);
    cr_expect_eq(lead_after(1, 1), 0);
}

Test(search, a_lan_clue_is_not_a_public_address_and_ends_with_the_new_profile)
{
    hint(SEARCH_LAN, 7);
    cr_expect_eq(lead_after(1, 0), 7);
    cr_expect_eq(lead_after(1, 7), 7);
    cr_expect_eq(address_search_public_lead(&search).port, 0);

    profile.candidates[profile.candidate_count++] = (struct ppn_candidate){AT(7), PPN_ENDPOINT_LAN};
    cr_expect_eq(lead_after(1, 7), 0);

    profile.candidate_count--;
    cr_expect_eq(lead_after(SEARCH_TURN_S, 0), 0);
    cr_expect_eq(lead_after(SEARCH_TURN_S, 0), 0);
}

Test(search, every_clue_and_the_profile_get_a_turn)
{
    hint(SEARCH_ASSIGNED, 7);
    cr_expect_eq(lead_after(1, 0), 7);
    hint(SEARCH_DNS, 8);
    cr_expect_eq(lead_after(1, 0), 8);
    cr_expect_eq(lead_after(SEARCH_TURN_S - 1, 0), 8);

    hint(SEARCH_DNS, 8);
    cr_expect_eq(lead_after(1, 0), 0);
    cr_expect_eq(lead_after(SEARCH_TURN_S, 0), 7);
}

Test(search, every_record_of_a_name_gets_a_turn_however_they_are_ordered)
{
    const struct ppn_endpoint records[] = {AT(7), AT(1), AT(8), AT(7)};
    address_search_hint(&search, SEARCH_DNS, records, 3);
    cr_expect_eq(lead_after(1, 0), 7);

    address_search_hint(&search, SEARCH_DNS, records + 1, 3);
    cr_expect_eq(lead_after(1, 0), 7);
    cr_expect_eq(lead_after(SEARCH_TURN_S, 0), 8);
    cr_expect_eq(lead_after(SEARCH_TURN_S, 0), 0);

    hint(SEARCH_DNS, 8);
    cr_expect_eq(lead_after(SEARCH_TURN_S, 0), 8);
}

Test(search, a_lead_that_works_stays_until_it_is_advertised)
{
    hint(SEARCH_LOCAL, 7);
    cr_expect_eq(lead_after(1, 7), 7);
    cr_expect_eq(lead_after(3600, 7), 7);

    profile.candidates[0].endpoint = search.lead;
    cr_expect_eq(lead_after(1, 7), 0);
}

static const char *rule(uint32_t set)
{
    static char text[ADDRESS_RULE_TEXT];
    struct address_ports ports = address_ports_of(&profile, 51820);
    address_rule(&ports, set, text);
    return text;
}

Test(ports, a_rule_joins_adjacent_udp_ports)
{
    cr_expect_str_eq(rule(ADDRESS_ALL), "udp:51820-52077,tcp:51820,tcp:443");
    cr_expect_str_eq(rule(1 << ADDRESS_MESH | 1 << ADDRESS_MAILBOXES), "udp:51820,udp:51822-52077");
    cr_expect_str_eq(rule(0), "");

    profile.relay_port = 4000;
    profile.relay_port_last = 4008;
    profile.relay_tcp_port = 0;
    cr_expect_str_eq(rule(ADDRESS_ALL), "udp:51820,udp:4000-4008,tcp:51820");

    profile.relay_port = 0;
    cr_expect_str_eq(rule(ADDRESS_ALL), "udp:51820,tcp:51820");
}

Test(ports, a_report_is_about_one_relay)
{
    const struct ppn_node_id relay = {{0}}, other = {{0, 0, 1}};
    uint32_t closed = 0;
    cr_expect(address_report_read(address_report(&relay, ADDRESS_UDP), &relay, &closed));
    cr_expect_eq(closed, ADDRESS_UDP);
    cr_expect_not(address_report_read(address_report(&other, 0), &relay, &closed));
    cr_expect_not(address_report_read(0, &relay, &closed));
}

Test(profile, a_dns_name_displaces_image_tags_but_never_overflows)
{
    profile.image_count = PPN_IMAGE_TAGS_MAX;
    profile.candidate_count = PPN_ENDPOINTS_MAX;
    for (uint32_t i = 0; i < PPN_ENDPOINTS_MAX; i++)
        profile.candidates[i] = profile.candidates[0];

    for (; wire_labels_fit(profile.labels, profile.label_count); profile.label_count++) {
        for (size_t size = 0; size <= PPN_DNS_NAME_MAX; size++) {
            uint8_t bytes[WIRE_PROFILE_MAX];
            struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
            struct ppn_profile read;
            memset(profile.dns_name, 'a', size);
            profile.dns_name[size] = '\0';

            cr_assert_eq(wire_profile_encode(&profile, &writer), PPN_OK);
            cr_assert_eq(wire_profile_decode(ppn_written(&writer), &read), PPN_OK);
            cr_assert(strlen(read.dns_name) == size ||
                      (read.dns_name[0] == '\0' && profile.label_count > 0));
        }

        struct ppn_label *label = &profile.labels[profile.label_count];
        label->key[0] = (char)('a' + profile.label_count);
        memset(label->value, 'v', PPN_LABEL_VALUE_MAX);
    }
}
