// SPDX-License-Identifier: ISC
#include "pool/admission/blocks.h"

#include <string.h>

#include "fixture.h"

#define IPV4(a, b, c, d) ((uint32_t)(a) << 24 | (uint32_t)(b) << 16 | (uint32_t)(c) << 8 | (d))

/* With one block for members: the second of two. */
static const struct admission_range SMALLEST = {IPV4(10, 9, 8, 0), 23};

static const struct admission_member *member(const struct fixture *f, uint8_t number)
{
    struct ppn_node_id node = node_id(number);
    const struct admission_member *found = admission_member_by_id(f->log, &node);
    cr_assert_not_null(found, "node %u is no member", number);
    return found;
}

static uint32_t block(const struct fixture *f, uint8_t number)
{
    const uint8_t *address = member(f, number)->guests4;
    return IPV4(address[12], address[13], address[14], address[15]);
}

static void replace(struct fixture *f, uint8_t number, uint8_t old)
{
    struct admission_keypair *by = &f->founder;
    struct admission_entry entry = {.kind = ADMISSION_ADMIT,
                                    .as.admit = {.name = "new", .replaces = node_id(old)}};
    struct admission_wg_proof proof;
    entry.as.admit.node = node_id(number);
    wg_key(f, number, &entry.as.admit.node, entry.as.admit.wg_key, &proof);
    struct admission_made made = make_by(f, &by, 1, entry);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

Test(guests, ranges)
{
    static const struct {
        struct admission_range range;
        bool valid;
    } cases[] = {
        {{IPV4(198, 18, 0, 0), 15}, true},   {{IPV4(10, 0, 0, 0), 8}, true},
        {{IPV4(10, 9, 8, 0), 23}, true},     {{IPV4(100, 64, 0, 0), 10}, true},
        {{IPV4(172, 16, 0, 0), 12}, true},   {{IPV4(192, 168, 0, 0), 16}, true},
        {{IPV4(10, 9, 8, 0), 24}, false},    {{IPV4(10, 9, 8, 0), 20}, false},
        {{IPV4(0, 0, 0, 0), 0}, false},      {{IPV4(8, 0, 0, 0), 8}, false},
        {{IPV4(192, 0, 0, 0), 8}, false},    {{IPV4(172, 32, 0, 0), 16}, false},
        {{IPV4(198, 20, 0, 0), 16}, false},  {{IPV4(127, 0, 0, 0), 16}, false},
        {{IPV4(169, 254, 0, 0), 16}, false}, {{IPV4(224, 0, 0, 0), 8}, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        cr_expect_eq(admission_range_valid(&cases[i].range), cases[i].valid, "case %zu", i);
    const struct admission_range usual = admission_range_usual();
    cr_assert(admission_range_valid(&usual));
    cr_assert_eq(admission_range_blocks(&usual), 512);
    cr_assert_eq(admission_block_address(&usual, 300), IPV4(198, 19, 44, 0));
}

Test(guests, a_node_tries_each_block_once)
{
    static const struct admission_block_order orders[] = {{0, 0}, {7, 2}, {65535, 65535}};
    const struct admission_range range = admission_range_usual();
    for (size_t i = 0; i < sizeof orders / sizeof orders[0]; i++) {
        bool tried[512] = {false};
        for (uint32_t k = 0; k < 512; k++) {
            uint32_t next = admission_block_try(&orders[i], &range, k);
            cr_assert(next < 512 && !tried[next]);
            tried[next] = true;
        }
    }
}

Test(guests, blocks_that_no_member_gets)
{
    const struct admission_range usual = admission_range_usual(), own = {IPV4(10, 0, 0, 0), 8};
    for (uint32_t i = 0; i < 512; i++) {
        cr_expect_eq(admission_block_reserved(&usual, i), i == 0 || (i >= 256 && i < 260));
        cr_expect_eq(admission_block_reserved(&own, i), i == 0);
    }
}

Test(guests, a_genesis_names_the_range)
{
    struct fixture usual = fixture_new(), own = fixture_with_guests(SMALLEST);
    cr_expect_eq(admission_guest_range(usual.log).address, IPV4(198, 18, 0, 0));
    cr_expect_eq(admission_guest_range(own.log).address, SMALLEST.address);
    cr_expect_eq(admission_guest_range(own.log).bits, SMALLEST.bits);
    struct fixture same = fixture_with_guests(admission_range_usual());
    cr_expect_eq(admission_record_at(same.log, 0).envelope.size,
                 admission_record_at(usual.log, 0).envelope.size, "the usual one is not written");
    fixture_free(&usual);
    fixture_free(&own);
    fixture_free(&same);
}

Test(guests, addresses_of_a_member)
{
    struct fixture f = fixture_new();
    admit(&f, &f.founder, 10, "one");
    const struct admission_member *one = member(&f, 10);
    uint8_t guests[16];
    memcpy(guests, one->address, sizeof guests);
    guests[1] ^= 1;
    guests[15] = 0;
    cr_expect_eq(memcmp(one->guests6, guests, sizeof guests), 0);
    cr_expect_eq(block(&f, 10) & ~0x1ffffu, IPV4(198, 18, 0, 0));
    cr_expect(one->guests4[10] == 0xff && one->guests4[11] == 0xff && one->guests4[15] == 0);
    fixture_free(&f);
}

Test(guests, only_who_knows_the_revocation_gets_the_block)
{
    struct fixture f = fixture_with_guests(SMALLEST);
    admit(&f, &f.founder, 10, "one");
    admit(&f, &f.founder, 11, "two");
    cr_expect_eq(block(&f, 10), IPV4(10, 9, 9, 0));
    cr_expect_eq(block(&f, 11), 0, "there is none left");
    cr_expect_neq(member(&f, 11)->guests6[0], 0, "but it has IPv6 addresses");
    struct admission_keypair gone = pair(10);
    revoke(&f, &f.founder, &gone.key);
    cr_expect_eq(block(&f, 11), 0, "a revocation changes nobody else's addresses");
    admit(&f, &f.founder, 11, "two");
    cr_expect_eq(block(&f, 11), IPV4(10, 9, 9, 0), "who is admitted again gets it");
    fixture_free(&f);
}

/* The incremental fold takes all of these entries. */
Test(guests, a_revocation_makes_room_in_a_full_range)
{
    struct fixture f = fixture_with_guests(SMALLEST);
    struct admission_keypair gone = pair(10);
    admit(&f, &f.founder, 10, "one");
    admit(&f, &f.founder, 11, "two");
    revoke(&f, &f.founder, &gone.key);
    admit(&f, &f.founder, 12, "three");
    cr_expect_eq(block(&f, 12), IPV4(10, 9, 9, 0));
    fixture_free(&f);
}

Test(guests, of_two_concurrent_admissions_the_lower_id_keeps_the_block)
{
    struct fixture a = fixture_with_guests(SMALLEST);
    struct admission_keypair second = pair(2);
    add_admin(&a, &a.founder, 2, ADMISSION_POWERS_ADMIN);
    struct fixture b = fixture_empty(&a);
    copy_all(&a, &b);
    struct admission_made one = admit(&a, &a.founder, 10, "one");
    struct admission_made two = admit(&b, &second, 11, "two");
    cr_assert_eq(block(&a, 10), block(&b, 11));
    copy_all(&a, &b);
    copy_all(&b, &a);
    expect_same(&a, &b);
    bool first = ppn_hash_compare(&one.id, &two.id) < 0;
    cr_expect_eq(block(&a, first ? 10 : 11), IPV4(10, 9, 9, 0));
    cr_expect_eq(block(&a, first ? 11 : 10), 0);
    fixture_free(&a);
    fixture_free(&b);
}

Test(guests, a_machine_that_comes_back_has_its_old_addresses)
{
    struct fixture f = fixture_new();
    admit(&f, &f.founder, 10, "one");
    admit(&f, &f.founder, 11, "two");
    const struct admission_member old = *member(&f, 10), other = *member(&f, 11);
    replace(&f, 12, 10);
    cr_expect_eq(memcmp(member(&f, 12)->guests4, old.guests4, 16), 0);
    cr_expect_eq(memcmp(member(&f, 12)->guests6, old.guests6, 16), 0);
    cr_expect_eq(block(&f, 10), 0, "the old identity has none");
    struct admission_keypair gone = pair(11);
    revoke(&f, &f.founder, &gone.key);
    replace(&f, 13, 11);
    cr_expect_eq(memcmp(member(&f, 13)->guests4, other.guests4, 16), 0, "revoked or not");
    replace(&f, 14, 13);
    cr_expect_eq(memcmp(member(&f, 14)->guests6, other.guests6, 16), 0, "and once more");
    fixture_free(&f);
}
