// SPDX-License-Identifier: ISC
#include "pool/admission/explain.h"
#include "fixture.h"

/* Quorums that change, and what seals say. */

static struct admission_made policy(struct fixture *f, struct admission_keypair *by,
                                    uint32_t revoke)
{
    struct admission_entry entry = {.kind = ADMISSION_POLICY,
                                    .as.policy = {ADMISSION_VERSION, 1, revoke, 1, 1}};
    struct admission_made made = make_by(f, &by, 1, entry);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
    return made;
}

static uint32_t revokers(const struct fixture *f)
{
    return admission_policy_now(f->log).revoke;
}

/* A thief of the root key weakens the policy; the drawer's key undoes it. */
Test(policy, recovery_keys_undo_it)
{
    struct fixture f = fixture_new();
    struct admission_keypair recovery = pair(200), *by = &recovery;
    policy(&f, &f.founder, 2);
    uint64_t trusted = admission_record_at(f.log, admission_entry_count(f.log) - 1).seq;
    policy(&f, &f.founder, 1);
    cr_assert_eq(revokers(&f), 1);
    struct admission_entry entry = {.kind = ADMISSION_RECOVER};
    entry.as.recover.base = admission_network(f.log);
    entry.as.recover.root_needed = entry.as.recover.root_count = 1;
    entry.as.recover.roots[0] = pair(50).key;
    entry.as.recover.recovery_needed = entry.as.recover.recovery_count = 1;
    entry.as.recover.recovery[0] =
        admission_recovery_hash(admission_crypto_sodium(), &recovery.key);
    entry.as.recover.trust_until_count = 1;
    entry.as.recover.trust_until[0] = (struct admission_trust_until){f.founder.key, trusted};
    struct admission_made made = make_by(&f, &by, 1, entry);
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED, "%s", f.why.text);
    cr_assert_eq(revokers(&f), 2);
    fixture_free(&f);
}

/* A thief of the root key allows a version that no program can read. So nobody can write to the log
 * but the recovery keys, and these make the policy void. */
Test(policy, recovery_is_possible_whatever_version_it_says)
{
    struct fixture f = fixture_new(), other;
    struct admission_keypair recovery = pair(200), fresh = pair(50), *by = &f.founder;
    struct admission_entry entry = {.kind = ADMISSION_POLICY, .as.policy = {60000, 1, 1, 1, 1}};
    struct admission_made made = make_by(&f, &by, 1, entry), unused;
    struct admission_signer founder = admission_keypair_signer(&f.founder);
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED);
    entry = (struct admission_entry){.kind = ADMISSION_INVITE};
    cr_assert_eq(admission_make(f.log, (struct admission_authors){&founder, 1}, f.now, &entry,
                                &unused, &f.why),
                 PPN_ERROR_VERSION);
    entry = (struct admission_entry){.kind = ADMISSION_RECOVER};
    entry.as.recover.base = admission_network(f.log);
    entry.as.recover.root_needed = entry.as.recover.root_count = 1;
    entry.as.recover.roots[0] = fresh.key;
    by = &recovery;
    made = make_by(&f, &by, 1, entry);
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED, "%s", f.why.text);
    cr_assert_eq(admission_policy_now(f.log).version, ADMISSION_VERSION);
    admit(&f, &fresh, 10, "laptop");
    cr_assert(is_member(&f, 10));
    other = fixture_empty(&f);
    copy_all(&f, &other);
    expect_same(&f, &other);
    fixture_free(&other);
    fixture_free(&f);
}

Test(policy, a_seal_that_names_other_members_is_refused)
{
    struct fixture f = fixture_new(), other;
    struct admission_keypair *by = &f.founder;
    admit(&f, &f.founder, 10, "one");
    other = fixture_empty(&f);
    copy_all(&f, &other);
    struct admission_entry entry = {.kind = ADMISSION_SEAL};
    struct admission_made good = make_by(&f, &by, 1, entry);
    struct admission_envelope envelope;
    struct admission_entry wrong;
    cr_assert_eq(admission_envelope_decode(admission_made_slice(&good), &envelope), PPN_OK);
    cr_assert_eq(admission_body_decode(envelope.body, &wrong), PPN_OK);
    wrong.as.seal_of.members.bytes[0] ^= 1;
    uint8_t bytes[ADMISSION_BODY_MAX];
    struct ppn_writer body = ppn_writer(bytes, sizeof bytes);
    cr_assert_eq(admission_body_encode(&wrong, &body), PPN_OK);
    uint8_t transcript[ADMISSION_SIGN_TRANSCRIPT];
    struct admission_signer signer = admission_keypair_signer(by);
    struct admission_made bad = {
        .id = admission_body_id(admission_crypto_sodium(), ppn_written(&body))};
    envelope.body = ppn_written(&body);
    cr_assert(signer.sign(signer.ctx, admission_sign_transcript(&bad.id, transcript),
                          &envelope.signatures[0]));
    struct ppn_writer writer = ppn_writer(bad.bytes, sizeof bad.bytes);
    cr_assert_eq(admission_envelope_encode(&envelope, &writer), PPN_OK);
    bad.size = (uint32_t)writer.size;
    cr_assert_eq(ingest(&f, &bad), ADMISSION_REFUSED);
    cr_assert(strstr(f.why.text, "wrong members") != NULL, "%s", f.why.text);
    cr_assert_eq(ingest(&f, &good), ADMISSION_ACCEPTED);
    fixture_free(&other);
    fixture_free(&f);
}

/* Made before others' entries were known, it is checked against what it knew. */
Test(policy, a_seal_is_checked_at_its_own_place)
{
    struct fixture f = fixture_new();
    admit(&f, &f.founder, 10, "one");
    add_admin(&f, &f.founder, 5, ADMISSION_POWER_SEAL);
    struct fixture other = fixture_empty(&f);
    copy_all(&f, &other);
    struct admission_keypair sealer = pair(5);
    seal(&other, &sealer);
    admit(&f, &f.founder, 11, "two");
    struct admission_key gone = pair(10).key;
    revoke(&f, &f.founder, &gone);
    copy_all(&other, &f);
    copy_all(&f, &other);
    expect_same(&f, &other);
    fixture_free(&other);
    fixture_free(&f);
}
