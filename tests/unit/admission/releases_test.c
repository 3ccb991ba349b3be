// SPDX-License-Identifier: ISC
#include "fixture.h"
#include "pool/admission/releases.h"

static struct admission_made approval(struct fixture *f, struct admission_keypair *by, uint8_t name)
{
    struct ppn_node_id mark = admission_release_mark(&(struct ppn_hash){{name}});
    return make_by(f, &by, 1,
                   (struct admission_entry){.kind = ADMISSION_RIGHTS, .as.rights.node = mark});
}

static uint64_t approve(struct fixture *f, struct admission_keypair *by, uint8_t name)
{
    struct admission_made made = approval(f, by, name);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
    return admission_release_approved(f->log).approval;
}

static bool is_approved(const struct fixture *f, uint8_t name)
{
    struct admission_release release = admission_release_approved(f->log);
    return admission_release_is(&release, &(struct ppn_hash){{name}});
}

Test(releases, the_last_approval_counts_and_each_has_its_own_name)
{
    struct fixture f = fixture_new();
    cr_assert(!is_approved(&f, 0));
    uint64_t first = approve(&f, &f.founder, 1);
    cr_assert(is_approved(&f, 1) && !is_approved(&f, 2));
    cr_assert_neq(approve(&f, &f.founder, 1), first);
    approve(&f, &f.founder, 2);
    cr_assert(!is_approved(&f, 1) && is_approved(&f, 2));
    cr_assert_eq(approve(&f, &f.founder, 0), 0);
    fixture_free(&f);
}

Test(releases, a_void_approval_neither_counts_nor_revives_an_earlier_one)
{
    struct fixture f = fixture_new();
    struct admission_keypair admin = pair(60);
    add_admin(&f, &f.founder, 60, ADMISSION_POWERS_ALL);
    approve(&f, &f.founder, 1);
    struct admission_made late = approval(&f, &admin, 2);
    remove_admin(&f, &admin, 60, -1);
    cr_assert(is_approved(&f, 1));
    cr_assert_eq(ingest(&f, &late), ADMISSION_ACCEPTED, "%s", f.why.text);
    cr_assert_eq(admission_release_approved(f.log).approval, 0);
    fixture_free(&f);
}

Test(releases, a_key_without_the_power_root_approves_nothing)
{
    struct fixture f = fixture_new();
    struct admission_keypair admin = pair(60);
    struct admission_signer signer = admission_keypair_signer(&admin);
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights.node = node_id(1)};
    uint8_t bytes[ADMISSION_BODY_MAX], transcript[ADMISSION_SIGN_TRANSCRIPT];
    struct ppn_writer body = ppn_writer(bytes, sizeof(bytes));
    add_admin(&f, &f.founder, 60, ADMISSION_POWERS_ADMIN);
    approve(&f, &f.founder, 1);
    cr_assert_eq(admission_make_body(f.log, &admin.key, NULL, 0, f.now, &entry, &body, &f.why),
                 PPN_OK);
    entry.as.rights.node = admission_release_mark(&(struct ppn_hash){{2}});
    body.size = 0;
    cr_assert_eq(admission_make_body(f.log, &admin.key, NULL, 0, f.now, &entry, &body, &f.why),
                 PPN_ERROR_UNAUTHORIZED);

    /* Another program may sign it anyway. */
    cr_assert_eq(admission_body_encode(&entry, &body), PPN_OK);
    struct admission_envelope envelope = {.body = ppn_written(&body), .signature_count = 1};
    struct admission_made made;
    struct ppn_writer out = ppn_writer(made.bytes, sizeof(made.bytes));
    made.id = admission_body_id(admission_crypto_sodium(), envelope.body);
    cr_assert(signer.sign(signer.ctx, admission_sign_transcript(&made.id, transcript),
                          &envelope.signatures[0]));
    cr_assert_eq(admission_envelope_encode(&envelope, &out), PPN_OK);
    made.size = (uint32_t)out.size;
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED, "%s", f.why.text);
    cr_assert(is_approved(&f, 1));
    fixture_free(&f);
}
