// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "node/reach/lan.h"
#include "node/vms/publication.h"

static const struct ppn_hash network = {{1}};

Test(publication, every_field_is_signed)
{
    uint8_t secret[crypto_sign_SECRETKEYBYTES];
    struct ppn_node_id signer;
    struct ppn_publication good = {.port = 8080, .vm_port = 80, .address_bits = 24};
    cr_assert_geq(sodium_init(), 0);
    crypto_sign_keypair(signer.bytes, secret);
    node_publication_sign(&network, &signer, secret, &good);
    cr_assert(node_publication_check(&network, &good));
    cr_expect_not(node_publication_check(&(struct ppn_hash){{2}}, &good));
    struct ppn_publication bad[12];
    for (uint32_t i = 0; i < 12; i++)
        bad[i] = good;
    bad[0].vm.bytes[3]++;
    bad[1].ipv4[15]++;
    bad[2].ipv6[15]++;
    bad[3].port++;
    bad[4].vm_port++;
    bad[5].udp = true;
    bad[6].node.bytes[0]++;
    bad[7].address[15]++;
    bad[8].address_bits++;
    bad[9].signer.bytes[0]++;
    bad[10].domain[0] = 'a';
    bad[11].signed_unix_ms++;
    for (uint32_t i = 0; i < 12; i++)
        cr_expect_not(node_publication_check(&network, &bad[i]), "field %u", i);
}

/* ---- addresses of a LAN ---- */

static struct node_lan lan(void)
{
    return (struct node_lan){.address = {[10] = 0xff, 0xff, 192, 168, 1, 5}, .bits = 24};
}

static struct ppn_profile machine(uint8_t last, uint8_t router)
{
    struct ppn_profile profile = {.candidate_count = 2};
    memcpy(profile.candidates[0].endpoint.address,
           (uint8_t[16]){[10] = 0xff, 0xff, 192, 168, 1, last}, 16);
    memcpy(profile.candidates[1].endpoint.address,
           (uint8_t[16]){[10] = 0xff, 0xff, 203, 0, 113, router}, 16);
    profile.candidates[1].kind = PPN_ENDPOINT_OBSERVED;
    return profile;
}

Test(lan, two_homes_with_one_prefix_are_two)
{
    const struct node_lan here = lan();
    struct ppn_profile host = machine(7, 1), same = machine(8, 1), other = machine(9, 2);
    struct ppn_profile unseen = machine(10, 1), far = machine(11, 1);
    unseen.candidate_count = 1;
    far.candidates[0].endpoint.address[14] = 2;
    cr_expect(node_lan_in(&here, &host, &host));
    cr_expect(node_lan_in(&here, &same, &host));
    cr_expect(node_lan_in(&here, &unseen, &host));
    cr_expect_not(node_lan_in(&here, &other, &host));
    cr_expect_not(node_lan_in(&here, &far, &host));
}

Test(lan, the_address_is_chosen_from_the_last_quarter_and_stays)
{
    const struct ppn_request_id vm = {{9}};
    struct node_lan first = lan(), again = lan(), small = lan();
    cr_assert(node_lan_choice(&first, &vm, 0) && node_lan_choice(&again, &vm, 0));
    cr_expect_arr_eq(first.address, again.address, 16);
    for (uint32_t tries = 0; tries < 200; tries++) {
        struct node_lan next = lan();
        cr_assert(node_lan_choice(&next, &vm, tries));
        cr_expect(node_lan_has(&first, next.address));
        cr_expect(next.address[15] >= 192 && next.address[15] < 255);
    }
    cr_assert(node_lan_choice(&again, &vm, 1));
    cr_expect(memcmp(first.address, again.address, 16) != 0);
    small.bits = 30;
    cr_expect_not(node_lan_choice(&small, &vm, 0));
}

Test(lan, the_turn_differs_from_address_to_address)
{
    uint32_t turns = 0;
    for (uint8_t last = 0; last < 100; last++) {
        struct node_lan one = lan();
        one.address[15] = last;
        turns += node_lan_rank(&one, &(struct ppn_node_id){{1}}) <
                 node_lan_rank(&one, &(struct ppn_node_id){{2}});
    }
    cr_expect(turns > 25 && turns < 75);
}
