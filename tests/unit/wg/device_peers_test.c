// SPDX-License-Identifier: ISC
#include "wg/device_peers.h"

#include <criterion/criterion.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"

#define KEY(byte)                                                                                  \
    "public_key=" byte "00000000000000000000000000000000000000000000000000000000000000\n"
#define DEVICE "private_key=00\nlisten_port=51820\n"
#define END    "errno=0\n\n"

static const struct ppn_wall now = {1700000100 * INT64_C(1000)};
static const char two_peers[] =
    DEVICE KEY("01") "protocol_version=1\nendpoint=192.0.2.7:40000\n"
                     "last_handshake_time_sec=1700000000\ntx_bytes=34\nrx_bytes=12\n"
                     "persistent_keepalive_interval=25\nallowed_ip=198.18.7.0/24\n"
                     "allowed_ip=fd00::/96\nallowed_ip=198.18.7.5/32\n" KEY(
                         "02") "last_handshake_time_sec=0\n" END;

static struct wg_peer_list parse(const char *text)
{
    struct wg_peer_list list = {.now = now};
    (void)wg_peer_list_add_text(&list, ppn_slice(text, strlen(text)));
    return list;
}

static void expect_two_peers(struct wg_peer_list list)
{
    struct wg_allowed single = {0};
    wg_allow_single(&single, (const uint8_t[16]){[10] = 0xff, 0xff, 198, 18, 7, 5});
    cr_assert(list.ended && list.error == PPN_OK && list.count == 2);

    const struct wg_observed *peer = &list.peers[0];
    cr_expect(peer->key.bytes[0] == 1 && peer->has_endpoint);
    cr_expect(peer->endpoint.port == 40000 && peer->endpoint.address[15] == 7);
    cr_expect(peer->allowed.count == 2 && peer->allowed.list[1].address[0] == 0xfd);
    cr_expect(peer->allowed.list[0].bits == 120 && peer->allowed.list[1].bits == 96);
    cr_expect(peer->allowed.single_count == 1 && peer->allowed.singles == single.singles);
    cr_expect(peer->has_handshake && ppn_to_ms(peer->handshake_age) == 100000);
    cr_expect(peer->rx_bytes == 12 && peer->tx_bytes == 34 && peer->keepalive_s == 25);

    peer = &list.peers[1];
    cr_expect(peer->key.bytes[0] == 2 && peer->allowed.count == 0);
    cr_expect(!peer->has_endpoint && !peer->has_handshake && peer->keepalive_s == 0);
    free(list.peers);
}

Test(wg_peers, text_may_arrive_in_any_pieces)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (int run = 0; run < 100; run++) {
        struct wg_peer_list list = {.now = now};
        for (size_t used = 0, arrived = 0; !list.ended;) {
            cr_assert_lt(arrived, strlen(two_peers));
            arrived += 1 + ppn_random_below(&random, strlen(two_peers) - arrived);
            used += wg_peer_list_add_text(&list, ppn_slice(two_peers + used, arrived - used));
        }
        expect_two_peers(list);
    }
}

Test(wg_peers, a_handshake_from_before_the_clock_was_put_back_is_not_new)
{
    struct wg_peer_list list = parse(KEY("01") "last_handshake_time_sec=1700007300\n" END);
    cr_assert_gt(ppn_to_ms(list.peers[0].handshake_age), 180000);
    free(list.peers);
}

Test(wg_peers, a_link_local_endpoint_does_not_spoil_the_list)
{
    struct wg_peer_list list = parse(KEY("01") "endpoint=[fe80::7%eth0]:40000\n" KEY("02") END);
    cr_assert(list.error == PPN_OK && list.count == 2);
    cr_expect(list.peers[0].endpoint.port == 40000 && list.peers[0].endpoint.address[15] == 7);
    free(list.peers);
}

Test(wg_peers, too_many_prefixes_are_counted)
{
    struct wg_peer_list list = parse(KEY("01") "allowed_ip=10.0.0.0/8\nallowed_ip=fd00::/96\n"
                                               "allowed_ip=fd01::/96\nallowed_ip=fd02::/96\n" END);
    cr_assert_gt(list.peers[0].allowed.count, WG_ALLOWED_MAX);
    free(list.peers);
}

Test(wg_peers, malformed_text_is_an_error)
{
    static const char *const bad[] = {"no value\n",
                                      "public_key=01\n",
                                      KEY("zz"),
                                      KEY("01") "rx_bytes=-1\n",
                                      KEY("01") "tx_bytes=99999999999999999999\n",
                                      KEY("01") "persistent_keepalive_interval=65536\n",
                                      KEY("01") "endpoint=host.example:1\n",
                                      KEY("01") "allowed_ip=fd00::1\n",
                                      KEY("01") "allowed_ip=10.0.0.0/33\n"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct wg_peer_list list = parse(bad[i]);
        cr_expect(list.ended && list.error == PPN_ERROR_CORRUPT, "case %zu", i);
        free(list.peers);
    }

    cr_expect_eq(parse("errno=-5\n\n").error, PPN_ERROR_IO);
    cr_expect_not(parse(DEVICE).ended);
    cr_expect(parse("\n" DEVICE END).ended);
}

/* ---- the kernel ---- */

static uint8_t datagram[1024];
static size_t size;

static size_t put(uint16_t type, const void *value, size_t value_size)
{
    size_t at = size;
    memcpy(datagram + at, &(struct nlattr){(uint16_t)(4 + value_size), type}, 4);
    memcpy(datagram + at + 4, value, value_size);
    size += 4 + ((value_size + 3) / 4 * 4);
    return at;
}

static size_t open_nested(uint16_t type)
{
    return put(type | NLA_F_NESTED, "", 0);
}

/* The lengths of a message and of an attribute both come first, and the tests are little-endian. */
static void close_at(size_t at)
{
    memcpy(datagram + at, &(uint16_t){(uint16_t)(size - at)}, 2);
}

static size_t open_message(uint16_t type, uint16_t flags, int32_t head)
{
    size_t at = size;
    memcpy(datagram + at, &(struct nlmsghdr){.nlmsg_type = type, .nlmsg_flags = flags}, 16);
    memcpy(datagram + at + 16, &head, 4);
    size += 20;
    return at;
}

static size_t open_peer(uint8_t key)
{
    size_t at = open_nested(0);
    put(WGPEER_A_PUBLIC_KEY, (const uint8_t[32]){key}, 32);
    return at;
}

static void put_prefix(const uint8_t *address, size_t address_size, uint8_t bits)
{
    size_t at = open_nested(0);
    put(WGALLOWEDIP_A_CIDR_MASK, &bits, 1);
    put(WGALLOWEDIP_A_IPADDR, address, address_size);
    close_at(at);
}

static struct wg_peer_list parse_datagram(void)
{
    struct wg_peer_list list = {.now = now};
    wg_peer_list_add_netlink(&list, ppn_slice(datagram, size));
    size = 0;
    return list;
}

Test(wg_peers, the_kernel_continues_a_peer_in_its_next_message)
{
    struct sockaddr_in endpoint = {
        .sin_family = AF_INET, .sin_port = htons(40000), .sin_addr.s_addr = htonl(0xc0000207)};
    size_t message = open_message(33, 0, 0), peers = open_nested(WGDEVICE_A_PEERS);
    size_t peer = open_peer(1);
    put(WGPEER_A_LAST_HANDSHAKE_TIME, (const uint64_t[2]){1700000000, 5}, 16);
    put(WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, &(uint16_t){25}, 2);
    put(WGPEER_A_TX_BYTES, &(uint64_t){34}, 8);
    put(WGPEER_A_RX_BYTES, &(uint64_t){12}, 8);
    put(WGPEER_A_ENDPOINT, &endpoint, sizeof(endpoint));
    size_t prefixes = open_nested(WGPEER_A_ALLOWEDIPS);
    put_prefix((const uint8_t[4]){198, 18, 7, 0}, 4, 24);
    close_at(prefixes), close_at(peer), close_at(peers), close_at(message);

    message = open_message(33, 0, 0), peers = open_nested(WGDEVICE_A_PEERS), peer = open_peer(1);
    prefixes = open_nested(WGPEER_A_ALLOWEDIPS);
    put_prefix((const uint8_t[16]){0xfd}, 16, 96);
    put_prefix((const uint8_t[4]){198, 18, 7, 5}, 4, 32);
    close_at(prefixes), close_at(peer);
    close_at(open_peer(2)), close_at(peers), close_at(message);

    close_at(open_message(NLMSG_DONE, 0, 0));
    expect_two_peers(parse_datagram());
}

Test(wg_peers, a_failed_or_interrupted_list_of_the_kernel_is_an_error)
{
    close_at(open_message(NLMSG_ERROR, 0, -19));
    cr_expect_eq(parse_datagram().error, PPN_ERROR_IO);
    close_at(open_message(NLMSG_DONE, 0, -19));
    cr_expect_eq(parse_datagram().error, PPN_ERROR_IO);
    close_at(open_message(33, NLM_F_DUMP_INTR, 0));
    cr_expect_eq(parse_datagram().error, PPN_ERROR_IO);

    close_at(open_message(33, 0, 0));
    size--;
    cr_expect_eq(parse_datagram().error, PPN_ERROR_CORRUPT);
}
