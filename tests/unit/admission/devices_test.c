// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/demotions.h"
#include "pool/admission/passkeys.h"
#include "lib/model/endpoint.h"
#include "fixture.h"

static struct admission_made add(struct fixture *f, struct admission_keypair *by, uint8_t key,
                                 uint32_t number)
{
    struct admission_entry entry = {
        .kind = ADMISSION_DEVICE,
        .as.device = {.name = "phone", .node = node_id(10), .number = number}};
    memset(entry.as.device.wg_key, key, sizeof(entry.as.device.wg_key));
    return make_by(f, &by, 1, entry);
}

static void accept(struct fixture *f, const struct admission_made *made)
{
    cr_assert_eq(ingest(f, made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

static struct admission_device_state state(const struct fixture *f, const struct ppn_hash *id)
{
    struct admission_device_state one = {.live = false};
    uint32_t index = 0;
    while (admission_device_at(f->log, index, &one) && !ppn_hash_equal(&one.id, id))
        index++;
    cr_assert(admission_device_at(f->log, index, &one));
    return one;
}

static struct admission_key subject(const struct admission_made *made)
{
    struct admission_key key;
    memcpy(key.bytes, made->id.bytes, sizeof(key.bytes));
    return key;
}

Test(devices, it_has_addresses_of_its_member_until_it_is_revoked)
{
    struct fixture f = fixture_new();
    uint8_t ipv4[16], ipv6[16];
    struct ppn_node_id node = node_id(10);
    admit(&f, &f.founder, 10, "home");
    cr_expect_eq(admission_device_free_number(f.log, &node), ADMISSION_DEVICE_LAST);
    struct admission_made made = add(&f, &f.founder, 77, ADMISSION_DEVICE_LAST);
    accept(&f, &made);
    struct admission_device_state one = state(&f, &made.id);
    const struct admission_member *member = admission_member_by_id(f.log, &node);
    cr_assert(one.live && !one.revoked);
    admission_device_addresses(f.log, &one.device, ipv4, ipv6);
    cr_expect_eq(memcmp(ipv4, member->guests4, 15), 0);
    cr_expect_eq(memcmp(ipv6, member->guests6, 15), 0);
    cr_expect(ipv4[15] == 254 && ipv6[15] == 254);
    cr_expect_eq(admission_device_free_number(f.log, &node), ADMISSION_DEVICE_LAST - 1);
    cr_expect_eq(admission_member_count(f.log), 1, "it is no member");
    struct admission_key key = subject(&made);
    revoke(&f, &f.founder, &key);
    one = state(&f, &made.id);
    cr_expect(!one.live && one.revoked);
    cr_expect_eq(admission_device_free_number(f.log, &node), ADMISSION_DEVICE_LAST);
    fixture_free(&f);
}

Test(devices, who_may_not_admit_adds_none)
{
    struct fixture f = fixture_new();
    struct admission_keypair second = pair(2);
    add_admin(&f, &f.founder, 2, ADMISSION_POWER_REVOKE);
    admit(&f, &f.founder, 10, "home");
    struct admission_made made = add(&f, &second, 77, ADMISSION_DEVICE_LAST);
    cr_assert_eq(ingest(&f, &made), ADMISSION_REFUSED);
    cr_assert_eq(f.why.code, PPN_ERROR_UNAUTHORIZED);
    fixture_free(&f);
}

/* Two replicas of a network with admin 2 and node 10. */
static void two_sides(struct fixture *a, struct fixture *b)
{
    *a = fixture_new();
    add_admin(a, &a->founder, 2, ADMISSION_POWERS_ADMIN);
    admit(a, &a->founder, 10, "home");
    *b = fixture_empty(a);
    copy_all(a, b);
}

static void heal(struct fixture *a, struct fixture *b)
{
    copy_all(a, b);
    copy_all(b, a);
    expect_same(a, b);
}

Test(devices, of_two_with_one_number_the_lower_id_has_it_until_it_is_revoked)
{
    struct fixture a, b;
    struct admission_keypair second = pair(2);
    two_sides(&a, &b);
    struct admission_made one = add(&a, &a.founder, 77, 200), two = add(&b, &second, 78, 200);
    accept(&a, &one);
    accept(&b, &two);
    heal(&a, &b);
    bool first = ppn_hash_compare(&one.id, &two.id) < 0;
    cr_expect_eq(state(&a, &one.id).live, first);
    cr_expect_eq(state(&a, &two.id).live, !first);
    struct admission_key key = subject(first ? &one : &two);
    revoke(&a, &a.founder, &key);
    cr_expect(state(&a, first ? &two.id : &one.id).live);
    heal(&a, &b);
    fixture_free(&a);
    fixture_free(&b);
}

Test(devices, what_a_removed_admin_added_unseen_is_void)
{
    struct fixture a, b;
    struct admission_keypair second = pair(2);
    two_sides(&a, &b);
    struct admission_made made = add(&b, &second, 77, 200);
    accept(&b, &made);
    remove_admin(&a, &a.founder, 2, -1);
    heal(&a, &b);
    cr_expect_not(state(&a, &made.id).live);
    fixture_free(&a);
    fixture_free(&b);
}

/* Else it would cut the member off, there where its tunnel ends. */
Test(devices, none_has_the_wireguard_key_of_a_node)
{
    struct fixture f = fixture_new();
    struct admission_keypair *by = &f.founder;
    struct ppn_node_id node = node_id(11);
    struct admission_wg_proof proof;
    struct admission_entry entry = {.kind = ADMISSION_DEVICE,
                                    .as.device = {.name = "phone", .number = 200}};
    admit(&f, &f.founder, 10, "home");
    entry.as.device.node = node_id(10);
    wg_key(&f, 11, &node, entry.as.device.wg_key, &proof);
    struct admission_made made = make_by(&f, &by, 1, entry);
    accept(&f, &made);
    cr_expect(state(&f, &made.id).live);
    entry = (struct admission_entry){.kind = ADMISSION_ADMIT,
                                     .as.admit = {.node = node, .name = "late"}};
    wg_key(&f, 11, &node, entry.as.admit.wg_key, &proof);
    struct admission_made late = make_by(&f, &by, 1, entry);
    accept(&f, &late);
    cr_expect(is_member(&f, 11));
    cr_expect_not(state(&f, &made.id).live, "the node has it, also if it came later");
    fixture_free(&f);
}

static struct admission_made right(struct fixture *f, const struct admission_made *device,
                                   enum admission_may may)
{
    struct admission_keypair *by = &f->founder;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights.rights = may};
    memcpy(entry.as.rights.node.bytes, device->id.bytes, sizeof(device->id.bytes));
    return make_by(f, &by, 1, entry);
}

Test(devices, its_right_is_the_last_one_given_and_changes_no_member)
{
    static const enum admission_may steps[] = {ADMISSION_MAY_LOOK, ADMISSION_MAY_OPERATE,
                                               ADMISSION_MAY_NOTHING, ADMISSION_MAY_OPERATE};
    struct fixture f = fixture_new();
    admit(&f, &f.founder, 10, "home");
    struct admission_made made = add(&f, &f.founder, 77, ADMISSION_DEVICE_LAST);
    accept(&f, &made);
    struct ppn_hash members = admission_members_digest(f.log);
    cr_expect_eq(state(&f, &made.id).may, ADMISSION_MAY_NOTHING);
    for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
        struct admission_made given = right(&f, &made, steps[i]);
        accept(&f, &given);
        cr_expect_eq(state(&f, &made.id).may, steps[i]);
        cr_expect_eq(admission_device_demotions(f.log, &made.id), 1 + i / 2);
        struct ppn_hash now = admission_members_digest(f.log);
        cr_expect(ppn_hash_equal(&members, &now), "release 0.2.0 must fold the same");
    }
    struct admission_key key = subject(&made);
    revoke(&f, &f.founder, &key);
    cr_expect_eq(state(&f, &made.id).may, ADMISSION_MAY_NOTHING);
    fixture_free(&f);
}

Test(devices, a_passkey_counts_only_if_it_knows_every_right_of_its_device)
{
    struct fixture f = fixture_new();
    struct admission_keypair *by = &f.founder;
    struct ppn_node_id id, other = {{1}};
    admit(&f, by, 10, "home");
    struct admission_made device = add(&f, by, 77, ADMISSION_DEVICE_LAST);
    accept(&f, &device);
    memcpy(id.bytes, device.id.bytes, sizeof(id.bytes));
    for (int round = 0; round < 2; round++) {
        struct admission_made given = right(&f, &device, ADMISSION_MAY_OWNER);
        accept(&f, &given);
        cr_expect_eq(state(&f, &device.id).may, ADMISSION_MAY_OWNER);
        cr_expect_not(admission_passkey_of(f.log, &id).exists);
        struct admission_entry entry = {
            .kind = ADMISSION_RIGHTS,
            .as.rights.node = admission_passkey_mark(&id, ppn_slice(round ? "b" : "a", 1))};
        struct admission_made named = make_by(&f, &by, 1, entry);
        accept(&f, &named);
        struct admission_passkey passkey = admission_passkey_of(f.log, &id);
        cr_expect(passkey.exists && ppn_node_id_equal(&passkey.mark, &entry.as.rights.node));
        cr_expect_not(admission_passkey_of(f.log, &other).exists);
        cr_expect_eq(state(&f, &device.id).may, ADMISSION_MAY_OWNER);
    }
    cr_expect_eq(admission_device_demotions(f.log, &device.id), 0);
    fixture_free(&f);
}

static struct admission_entry entry_for(const struct fixture *f, uint8_t key, uint64_t person)
{
    struct admission_entry entry = {.kind = ADMISSION_DEVICE,
                                    .as.device = {.name = "phone", .node = node_id(10)}};
    memset(entry.as.device.wg_key, key, sizeof(entry.as.device.wg_key));
    admission_device_for(f->log, &entry.as.device, person);
    return entry;
}

Test(devices, that_of_a_person_names_no_member_and_shares_no_address)
{
    struct fixture f = fixture_new();
    struct admission_keypair *by = &f.founder;
    struct ppn_node_id node = node_id(10);
    admit(&f, &f.founder, 10, "home");
    struct admission_entry first = entry_for(&f, 77, 0x0102030405060708), twin = entry_for(&f, 78, 9);
    cr_expect_null(admission_member_by_id(f.log, &first.as.device.node), "as 0.3.0 looks it up");
    struct admission_made hers = make_by(&f, &by, 1, first);
    accept(&f, &hers);
    struct admission_made later = make_by(&f, &by, 1, twin);
    accept(&f, &later);
    struct admission_device_state one = state(&f, &hers.id);
    cr_expect(one.live && one.person == 0x0102030405060708);
    cr_expect(ppn_node_id_equal(&one.device.node, &node));
    cr_expect_not(state(&f, &later.id).live, "it has the same number");

    struct admission_made plain = add(&f, &f.founder, 79, ADMISSION_DEVICE_FIRST);
    accept(&f, &plain);
    cr_expect(state(&f, &plain.id).live && state(&f, &plain.id).person == 0);
    cr_expect_not(state(&f, &hers.id).live, "0.3.0 lets that address reach all VMs");
    struct admission_key key = subject(&plain);
    revoke(&f, &f.founder, &key);
    key = subject(&hers);
    revoke(&f, &f.founder, &key);
    key = subject(&later);
    revoke(&f, &f.founder, &key);
    cr_expect_eq(entry_for(&f, 80, 9).as.device.number, ADMISSION_DEVICE_FIRST + 1);
    fixture_free(&f);
}

Test(devices, that_of_the_vpn_has_addresses_in_no_members_block)
{
    struct fixture f = fixture_new();
    struct admission_keypair *by = &f.founder;
    admit(&f, &f.founder, 10, "home");
    for (uint8_t person = 0; person < 2; person++) {
        uint8_t ipv4[16], ipv6[16], first[16];
        struct admission_entry entry = {
            .kind = ADMISSION_DEVICE,
            .as.device = {.name = "phone", .node = admission_vpn_node(), .wg_key = {77, person}}};
        admission_device_for(f.log, &entry.as.device, person);
        struct admission_made made = make_by(&f, &by, 1, entry);
        accept(&f, &made);
        struct admission_device_state one = state(&f, &made.id);
        cr_expect(one.live && one.person == person && admission_device_is_vpn(&one.device));
        admission_device_addresses(f.log, &one.device, ipv4, ipv6);
        ppn_address_from_ipv4(
            admission_guest_range(f.log).address + ADMISSION_DEVICE_FIRST + person, first);
        cr_expect_arr_eq(ipv4, first, sizeof(first));
        cr_expect_eq(ipv6[15], first[15]);
    }
    fixture_free(&f);
}
