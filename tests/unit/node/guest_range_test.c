// SPDX-License-Identifier: ISC
#include "node/pool/guest_range.h"

#include <criterion/criterion.h>
#include <string.h>

#include "node/mesh/guests.h"
#include "node/pool/pool.h"

#define IPV4(a, b, c, d) ((uint32_t)(a) << 24 | (uint32_t)(b) << 16 | (uint32_t)(c) << 8 | (d))

Test(guest_range, is_read_and_written)
{
    static const char *const good[] = {"198.18.0.0/15", "10.64.0.0/10", "192.168.0.0/16"};
    static const char *const bad[] = {"",           "10.0.0.0",      "10.0.0.0/",    "10.0.0.0/24",
                                      "10.0.0.1/8", "10.0.0.0/8 ",   "010.0.0.0/8",  "8.0.0.0/8",
                                      "10.0.0/8",   "10.0.0.256/16", "fd00::/8",     "0.0.0.0/0",
                                      "-1.0.0.0/8", "10.0.0.0/08",   "10.0.0.0/8/8", "office"};
    struct admission_range range;
    struct ppn_failure failure = {0};
    char text[NODE_RANGE_TEXT];
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        cr_assert_eq(node_guest_range_parse(good[i], &range, &failure), PPN_OK, "%s", good[i]);
        node_guest_range_text(&range, text);
        cr_expect_str_eq(text, good[i]);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        cr_expect_eq(node_guest_range_parse(bad[i], &range, &failure), PPN_ERROR_INVALID, "'%s'",
                     bad[i]);
    cr_expect_not_null(strstr(failure.text, "guest-range: 'office'"), "%s", failure.text);
}

Test(guest_range, fits_the_networks_of_this_machine)
{
    static const struct {
        struct os_net_network network;
        bool fits;
    } cases[] = {
        {{"eth0", IPV4(192, 168, 1, 0), 24, 0}, true},
        {{"eth0", IPV4(10, 63, 0, 0), 16, 0}, true},
        {{"eth0", IPV4(10, 64, 0, 0), 16, 0}, false},
        {{"eth0", IPV4(10, 127, 255, 255), 32, 0}, false},
        {{"tun0", IPV4(10, 0, 0, 0), 8, 0}, false},
        {{"eth0", 0, 0, 0}, true},                    /* the default route */
        {{"tun0", 0, 1, 0}, true},                    /* a VPN for all */
        {{"ppn0", IPV4(10, 64, 0, 0), 10, 0}, true},  /* the mesh itself */
        {{"ppnvm3", IPV4(10, 64, 9, 0), 30, 0}, true} /* a VM */
    };
    const struct admission_range range = {IPV4(10, 64, 0, 0), 10};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct os_net_networks networks = {
            2, {{"eth9", IPV4(172, 16, 0, 0), 12, 0}, cases[i].network}};
        struct ppn_failure failure = {0};
        enum ppn_error error = node_guest_range_fits(&range, &networks, "ppn0", &failure);
        cr_expect_eq(error, cases[i].fits ? PPN_OK : PPN_ERROR_CONFLICT, "case %zu", i);
        cr_expect(cases[i].fits || strstr(failure.text, cases[i].network.interface) != NULL);
    }
}

Test(guest_range, a_plain_mesh_has_no_addresses_of_guests)
{
    static const struct node_pool pool = {.options.mesh = NODE_MESH_PLAIN};
    static const struct wg_guests none;
    struct node_guests_problem problem;
    struct wg_guests guests = {.own4 = {1}};
    node_guests_read(&pool, &guests, &problem);
    cr_expect_eq(memcmp(&guests, &none, sizeof(none)), 0);
    cr_expect_str_empty(problem.text);
}

Test(guest_range, of_a_new_pool_is_private_and_free)
{
    struct os_net_networks networks = {1, {{"eth0", IPV4(10, 71, 3, 0), 24, 0}}};
    bool seen[256] = {false};
    uint32_t different = 0;
    for (uint64_t chance = 0; chance < 256; chance++) {
        struct admission_range range = node_guest_range_choose(&networks, "ppn0", chance);
        cr_assert(admission_range_valid(&range) && range.address >> 24 == 10 && range.bits == 15);
        different += !seen[range.address >> 16 & 255];
        seen[range.address >> 16 & 255] = true;
    }
    cr_expect_geq(different, 16);
    cr_expect_not(seen[70], "the machine's own network");
    cr_expect_not(seen[0] || seen[8] || seen[42] || seen[88] || seen[244], "popular ones");
    cr_expect_not(seen[54] || seen[96] || seen[98], "those of tools/lab");
    networks.list[0] = (struct os_net_network){"tun0", IPV4(10, 0, 0, 0), 8, 0};
    cr_expect_eq(node_guest_range_choose(&networks, "ppn0", 7).address, IPV4(198, 18, 0, 0));
}

Test(guest_range, wins_over_a_route_to_all_of_ten_unless_its_gateway_is_inside)
{
    const struct admission_range range = {IPV4(10, 68, 0, 0), 15};
    for (uint32_t second = 67; second <= 68; second++) {
        struct os_net_networks networks = {
            1, {{"tun0", IPV4(10, 0, 0, 0), 8, IPV4(10, second, 0, 1)}}};
        node_guest_range_narrow(&range, &networks);
        cr_expect_eq(node_guest_range_fits(&range, &networks, "ppn0", NULL),
                     second == 68 ? PPN_ERROR_CONFLICT : PPN_OK);
    }
}
