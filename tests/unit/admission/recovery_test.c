// SPDX-License-Identifier: ISC
#include <string.h>

#include "fixture.h"
#include "pool/admission/recovery.h"

static bool is_recovery_key(const struct fixture *f, uint8_t number)
{
    struct admission_key key = pair(number).key;
    return admission_is_recovery_key(f->log, &key);
}

/* The fixture's recovery key names pair(201) and pair(202) as its successors. */
static void replace_keys(struct fixture *f, uint32_t needed)
{
    struct admission_keypair old = pair(200), *by = &old, first = pair(201), second = pair(202);
    struct ppn_hash hashes[] = {admission_recovery_hash(admission_crypto_sodium(), &first.key),
                                admission_recovery_hash(admission_crypto_sodium(), &second.key)};
    bool swapped = memcmp(&hashes[0], &hashes[1], sizeof(hashes[0])) > 0;
    struct admission_entry entry = {
        .kind = ADMISSION_RECOVER,
        .as.recover = {.base = admission_network(f->log),
                       .root_needed = 1,
                       .root_count = 1,
                       .roots = {pair(50).key},
                       .recovery_needed = needed,
                       .recovery_count = 2,
                       .recovery = {hashes[swapped], hashes[!swapped]}}};
    struct admission_made made = make_by(f, &by, 1, entry);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

Test(recovery_keys, only_the_current_keys_count)
{
    struct fixture f = fixture_new();
    struct fixture empty = fixture_empty(&f);
    cr_expect_not(is_recovery_key(&empty, 200));
    cr_expect(is_recovery_key(&f, 200));
    cr_expect_not(is_recovery_key(&f, 1), "a root key");
    cr_expect_not(is_recovery_key(&f, 201));

    replace_keys(&f, 1);
    cr_expect_not(is_recovery_key(&f, 200));
    cr_expect(is_recovery_key(&f, 201) && is_recovery_key(&f, 202));
    fixture_free(&empty);
    fixture_free(&f);
}

Test(recovery_keys, a_key_that_cannot_recover_alone_does_not_count)
{
    struct fixture f = fixture_new();
    replace_keys(&f, 2);
    cr_expect_not(is_recovery_key(&f, 201) || is_recovery_key(&f, 202));
    fixture_free(&f);
}
