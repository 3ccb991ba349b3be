// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "fixture.h"

static const struct ppn_request_id SHOP = {{7}};

/* Says that the VM of member 10 belongs to `to`; 0: to nobody. */
static struct admission_made give(struct fixture *f, uint8_t by, uint32_t attempt, uint8_t to)
{
    struct admission_keypair member = pair(by), *signer = &member;
    struct admission_entry entry = {
        .kind = ADMISSION_VM,
        .as.vm = {.id = SHOP, .home = node_id(10), .attempt = attempt, .number = 5}};
    if (to != 0)
        entry.as.vm.to = node_id(to);
    return make_by(f, &signer, 1, entry);
}

static void accept(struct fixture *f, const struct admission_made *made)
{
    cr_assert_eq(ingest(f, made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

static void set_rights(struct fixture *f, uint8_t node, uint32_t rights)
{
    struct admission_keypair *founder = &f->founder;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights = {node_id(node), rights}};
    struct admission_made made = make_by(f, &founder, 1, entry);
    accept(f, &made);
}

/* Who has the VM: a member's number, 0: nobody, 1: the log says nothing. */
static uint8_t owner(const struct fixture *f)
{
    struct admission_vm vm;
    if (!admission_vm_find(f->log, &SHOP, &vm))
        return 1;
    for (uint8_t i = 10; i < 20; i++) {
        struct ppn_node_id id = node_id(i);
        if (ppn_node_id_equal(&vm.to, &id))
            return i;
    }
    cr_assert(ppn_node_id_is_zero(&vm.to));
    return 0;
}

/* Two replicas with the members 10, 11 and 12, of which 10 may not operate. */
static void two_sides(struct fixture *a, struct fixture *b)
{
    *a = fixture_new();
    admit(a, &a->founder, 10, "attic");
    admit(a, &a->founder, 11, "desk");
    admit(a, &a->founder, 12, "shelf");
    set_rights(a, 10, PPN_RIGHT_HOST);
    set_rights(a, 11, PPN_RIGHTS_OWN);
    set_rights(a, 12, PPN_RIGHTS_OWN);
    *b = fixture_empty(a);
    copy_all(a, b);
}

static void heal(struct fixture *a, struct fixture *b)
{
    copy_all(a, b);
    copy_all(b, a);
    expect_same(a, b);
    cr_expect_eq(owner(a), owner(b));
}

static void free_both(struct fixture *a, struct fixture *b)
{
    fixture_free(a);
    fixture_free(b);
}

Test(vms, the_higher_attempt_counts_then_who_frees_it)
{
    struct fixture a, b;
    two_sides(&a, &b);
    cr_expect_eq(owner(&a), 1);
    struct admission_made moved = give(&a, 11, 1, 12), freed = give(&b, 12, 1, 0);
    accept(&a, &moved);
    accept(&b, &freed);
    cr_expect_eq(owner(&a), 12);
    heal(&a, &b);
    cr_expect_eq(owner(&a), 0);
    struct admission_made later = give(&a, 11, 2, 11);
    accept(&a, &later);
    cr_expect_eq(owner(&a), 11);
    free_both(&a, &b);
}

Test(vms, who_may_not_operate_or_is_rented_decides_nothing)
{
    struct fixture a, b;
    two_sides(&a, &b);
    struct admission_made one = give(&a, 10, 1, 0);
    accept(&a, &one);
    cr_expect_eq(owner(&a), 1);
    set_rights(&a, 11, PPN_RIGHTS_OWN | PPN_RIGHT_RENTED);
    struct admission_made two = give(&a, 11, 1, 0);
    accept(&a, &two);
    cr_expect_eq(owner(&a), 1);
    struct admission_keypair *founder = &a.founder;
    struct admission_entry entry = {.kind = ADMISSION_VM,
                                    .as.vm = {.id = SHOP, .home = node_id(10)}};
    struct admission_made by_admin = make_by(&a, &founder, 1, entry);
    cr_expect_eq(ingest(&a, &by_admin), ADMISSION_REFUSED, "an admin key is no member");
    free_both(&a, &b);
}

Test(vms, what_a_member_said_stays_when_it_may_no_more)
{
    struct fixture a, b;
    two_sides(&a, &b);
    struct admission_made known = give(&a, 11, 1, 0);
    accept(&a, &known);
    set_rights(&a, 11, PPN_RIGHT_HOST);
    struct admission_key key = pair(11).key;
    revoke(&a, &a.founder, &key);
    cr_expect_eq(owner(&a), 0);
    free_both(&a, &b);
}

/* Else the thief of a machine could free all VMs with entries that pretend to be older. */
Test(vms, what_the_revocation_did_not_know_is_void)
{
    struct fixture a, b;
    two_sides(&a, &b);
    struct admission_made thief = give(&b, 11, 1, 0), demoted = give(&b, 12, 1, 0);
    struct admission_key key = pair(11).key;
    revoke(&a, &a.founder, &key);
    set_rights(&a, 12, PPN_RIGHT_HOST);
    accept(&b, &thief);
    accept(&b, &demoted);
    cr_expect_eq(owner(&b), 0);
    heal(&a, &b);
    cr_expect_eq(owner(&a), 1);
    free_both(&a, &b);
}

/* The member that has the VM's addresses on loan; 0: nobody. They are those of `home`. */
static uint8_t borrower(const struct fixture *f, const struct admission_member *home)
{
    struct admission_loan *loans;
    uint8_t who = 0;
    uint32_t count = admission_loans(f->log, NULL, &loans);
    cr_assert_leq(count, 1);
    for (uint8_t i = 10; i < 20 && count == 1; i++) {
        struct ppn_node_id id = node_id(i);
        who = ppn_node_id_equal(&loans[0].to, &id) ? i : who;
    }
    if (count == 1) {
        cr_expect_eq(memcmp(loans[0].ipv4, home->guests4, 15), 0);
        cr_expect_eq(memcmp(loans[0].ipv6, home->guests6, 15), 0);
        cr_expect(loans[0].ipv4[15] == 5 && loans[0].ipv6[15] == 5);
        cr_expect_eq(memcmp(&loans[0].vm, &SHOP, sizeof(SHOP)), 0);
    }
    free(loans);
    return who;
}

Test(vms, addresses_go_with_the_vm_also_when_its_home_is_out)
{
    struct fixture a, b;
    two_sides(&a, &b);
    struct ppn_node_id id = node_id(10);
    struct admission_member home = *admission_member_by_id(a.log, &id);
    cr_expect_eq(borrower(&a, &home), 0);
    struct admission_made moved = give(&a, 12, 1, 12), back = give(&b, 12, 2, 10);
    accept(&a, &moved);
    cr_expect_eq(borrower(&a, &home), 12);
    struct admission_key key = pair(10).key;
    revoke(&a, &a.founder, &key);
    cr_expect_eq(borrower(&a, &home), 12);
    accept(&b, &back);
    cr_expect_eq(borrower(&b, &home), 0, "it is at home");
    heal(&a, &b);
    cr_expect_eq(borrower(&a, &home), 0, "its machine is out");
    free_both(&a, &b);
}

Test(vms, rented_machines_borrow_and_lend_no_address)
{
    struct fixture a, b;
    two_sides(&a, &b);
    struct ppn_node_id id = node_id(10);
    struct admission_member home = *admission_member_by_id(a.log, &id);
    struct admission_made moved = give(&a, 12, 1, 12);
    accept(&a, &moved);
    set_rights(&a, 10, PPN_RIGHTS_RENTED);
    cr_expect_eq(borrower(&a, &home), 0);
    set_rights(&a, 10, PPN_RIGHT_HOST);
    cr_expect_eq(borrower(&a, &home), 12);
    set_rights(&a, 12, PPN_RIGHTS_RENTED);
    cr_expect_eq(borrower(&a, &home), 0);
    set_rights(&a, 12, PPN_RIGHTS_OWN);
    set_rights(&a, 10, PPN_RIGHTS_RENTED);
    struct admission_key key = pair(10).key;
    revoke(&a, &a.founder, &key);
    cr_expect_eq(borrower(&a, &home), 0, "also when it is out");
    free_both(&a, &b);
}

/* Else a new VM gets the address, and loses it when the other machine has its rights back. */
Test(vms, a_number_stays_lent_while_there_is_no_loan)
{
    struct fixture a, b;
    bool lent[ADMISSION_VM_LAST + 1] = {false}, again[ADMISSION_VM_LAST + 1] = {false};
    struct ppn_node_id id = node_id(10);
    two_sides(&a, &b);
    struct admission_made moved = give(&a, 12, 1, 12), back = give(&b, 12, 2, 10);
    accept(&a, &moved);
    set_rights(&a, 12, PPN_RIGHTS_RENTED);
    admission_numbers_lent(a.log, NULL, &id, lent);
    cr_expect(lent[5] && !lent[4]);
    accept(&b, &back);
    admission_numbers_lent(b.log, NULL, &id, again);
    cr_expect_not(again[5]);
    free_both(&a, &b);
}

Test(vms, nobody_gives_addresses_to_another_member)
{
    struct fixture a, b;
    bool lent[ADMISSION_VM_LAST + 1] = {false};
    struct ppn_node_id id = node_id(10);
    two_sides(&a, &b);
    struct admission_member home = *admission_member_by_id(a.log, &id);
    struct admission_made lie = give(&a, 11, 1, 12), own = give(&b, 11, 1, 11);
    accept(&a, &lie);
    cr_expect_eq(borrower(&a, &home), 0, "it would stay when the liar is out");
    accept(&b, &own);
    cr_expect_eq(borrower(&b, &home), 11);
    struct admission_key key = pair(11).key;
    revoke(&b, &b.founder, &key);
    cr_expect_eq(borrower(&b, &home), 0);
    admission_numbers_lent(b.log, NULL, &id, lent);
    cr_expect_not(lent[5]);
    free_both(&a, &b);
}

Test(vms, addresses_follow_a_machine_to_its_new_identity)
{
    struct fixture a, b;
    two_sides(&a, &b);
    struct ppn_node_id id = node_id(10);
    struct admission_member home = *admission_member_by_id(a.log, &id);
    struct admission_made moved = give(&a, 12, 1, 12);
    accept(&a, &moved);
    for (uint8_t old = 10; old <= 12; old += 2) {
        struct admission_keypair *founder = &a.founder;
        struct admission_entry again = {.kind = ADMISSION_ADMIT};
        again.as.admit.node = node_id(old + 3);
        again.as.admit.replaces = node_id(old);
        again.as.admit.name[0] = (char)('a' + old);
        wg_key(&a, old + 3, &again.as.admit.node, again.as.admit.wg_key,
               &(struct admission_wg_proof){0});
        struct admission_made made = make_by(&a, &founder, 1, again);
        accept(&a, &made);
        cr_expect_eq(borrower(&a, &home), old == 10 ? 12 : 15);
    }
    free_both(&a, &b);
}
