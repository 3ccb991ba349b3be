// SPDX-License-Identifier: ISC
#include "pool/admission/newcomer.h"

#include "fixture.h"

static void sign(struct fixture *f, struct admission_entry entry)
{
    struct admission_keypair *by = &f->founder;
    struct admission_made made = make_by(f, &by, 1, entry);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED);
}

static enum ppn_error try_admit(struct fixture *f, struct admission_admit *terms)
{
    struct admission_made made;
    struct admission_signer founder = admission_keypair_signer(&f->founder);
    return admission_make_admit(f->log, &founder, f->now, terms, &made, &f->why);
}

Test(newcomer, the_reserved_name_is_refused_but_an_existing_entry_stays_valid)
{
    struct fixture f = fixture_new();
    struct admission_made made;
    struct admission_keypair member = pair(10);
    struct admission_signer witness = admission_keypair_signer(&member);
    struct admission_admit old = {.node = node_id(11), .wg_key = {11}, .name = "pool"};
    struct admission_admit new = {.node = node_id(12), .wg_key = {12}, .name = "pool"};
    admit(&f, &f.founder, 10, "laptop");
    invite(&f, &f.founder, 50, 1, 0);
    struct admission_request asked = request(&f, 13, "pool", 50);

    cr_expect_eq(admission_make_redeem(f.log, &witness, f.now, &asked, &made, &f.why),
                 PPN_ERROR_INVALID);
    cr_expect_eq(try_admit(&f, &old), PPN_ERROR_INVALID);

    sign(&f, (struct admission_entry){.kind = ADMISSION_ADMIT, .as.admit = old});
    cr_expect_not_null(admission_member_by_name(f.log, "pool"));
    cr_expect_eq(try_admit(&f, &old), PPN_OK);
    cr_expect_eq(try_admit(&f, &new), PPN_ERROR_INVALID);
    fixture_free(&f);
}

Test(newcomer, only_an_invite_without_a_choice_is_limited_to_the_office)
{
    struct fixture f = fixture_new();
    struct admission_invite plain = {.key = pair(50).key, .uses = 2, .rights = PPN_RIGHTS_OWN};
    struct admission_invite rented = {.key = pair(51).key, .uses = 1, .rights = PPN_RIGHTS_RENTED};
    struct admission_invite own = {.key = pair(52).key,
                                   .uses = 1,
                                   .rights = PPN_RIGHTS_OWN,
                                   .labels = {2, {{"floor", "2"}, {"site", "home"}}}};
    cr_expect_eq(admission_invite_mark_own(&rented, &f.why), PPN_ERROR_INVALID);
    cr_assert_eq(admission_invite_mark_own(&own, &f.why), PPN_OK);

    const struct admission_invite *invites[] = {&plain, &rented, &own};
    for (uint8_t i = 0; i < 3; i++) {
        sign(&f, (struct admission_entry){.kind = ADMISSION_INVITE, .as.invite = *invites[i]});
        struct admission_request asked = request(&f, 10, "far", (uint8_t)(50 + i));
        cr_expect_eq(admission_invite_is_for_office(f.log, f.now, &asked), invites[i] == &plain);
    }

    cr_expect_not(admission_invite_is_spent(f.log, &plain.key, PPN_RIGHTS_OWN));
    cr_expect(admission_invite_is_spent(f.log, &plain.key, PPN_RIGHTS_RENTED));
    cr_expect(admission_invite_is_spent(f.log, &own.key, PPN_RIGHTS_OWN));

    own.labels = (struct admission_labels){.count = PPN_LABELS_MAX};
    cr_expect_eq(admission_invite_mark_own(&own, &f.why), PPN_ERROR_FULL);
    fixture_free(&f);
}
