// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "pool/admission/admin/admin_log.h"
#include "pool/admission/admin/partly_signed.h"

/* Three keys of which two must sign, in two places. */

static struct admission_keypair keys[3];
static struct admission *log_copy;
static struct ppn_failure why;
static struct ppn_wall now = {1000};

static void begin(void)
{
    cr_assert(sodium_init() >= 0);
    for (uint8_t i = 0; i < 3; i++) {
        uint8_t seed[ADMISSION_SEED_SIZE] = {(uint8_t)(i + 1)};
        admission_keypair_from_seed(seed, &keys[i]);
    }
    struct admission_signer signer = admission_keypair_signer(&keys[0]);
    struct admission_genesis genesis = {.network = "office", .root_count = 1};
    struct admission_config config = {.seed = 1};
    struct admission_made made;
    genesis.roots[0] = keys[0].key;
    cr_assert(admission_make_genesis(NULL, (struct admission_authors){&signer, 1}, now, &genesis,
                                     &made, &why) == PPN_OK);
    log_copy = admission_new(&config);
    cr_assert(admin_log_add(log_copy, now, admission_made_slice(&made), &why) == PPN_OK);
    for (int i = 1; i < 3; i++) {
        struct admission_entry entry = {.kind = ADMISSION_ADMIN_ADD};
        entry.as.admin_add.key = keys[i].key;
        entry.as.admin_add.powers = ADMISSION_POWERS_ADMIN;
        snprintf(entry.as.admin_add.name, sizeof entry.as.admin_add.name, "admin-%d", i);
        cr_assert(admission_make(log_copy, (struct admission_authors){&signer, 1}, now, &entry,
                                 &made, &why) == PPN_OK);
        cr_assert(admin_log_add(log_copy, now, admission_made_slice(&made), &why) == PPN_OK);
    }
    struct admission_entry policy = {.kind = ADMISSION_POLICY,
                                     .as.policy = {ADMISSION_VERSION, 1, 2, 1, 1}};
    cr_assert(admission_make(log_copy, (struct admission_authors){&signer, 1}, now, &policy, &made,
                             &why) == PPN_OK);
    cr_assert(admin_log_add(log_copy, now, admission_made_slice(&made), &why) == PPN_OK);
}

static void end(void)
{
    admission_free(log_copy);
}

TestSuite(partly_signed, .init = begin, .fini = end);

/* A revocation by 1, with 2 as its cosigner. */
static void prepare(struct partly_signed *partly)
{
    uint8_t bytes[ADMISSION_BODY_MAX];
    struct ppn_writer body = ppn_writer(bytes, sizeof bytes);
    struct admission_entry entry = {.kind = ADMISSION_REVOKE};
    memset(entry.as.revoke.subject.bytes, 9, sizeof entry.as.revoke.subject.bytes);
    cr_assert(admission_make_body(log_copy, &keys[1].key, &keys[2].key, 1, now, &entry, &body,
                                  &why) == PPN_OK);
    cr_assert(partly_signed_begin(partly, ppn_written(&body)) == PPN_OK);
}

static void through_text(struct partly_signed *partly)
{
    static char text[PARTLY_SIGNED_TEXT_MAX];
    size_t size = partly_signed_write(partly, text);
    struct partly_signed back;
    cr_assert(partly_signed_read(ppn_slice(text, size), &back, &why) == PPN_OK, "%s", why.text);
    cr_assert_eq(back.count, partly->count);
    *partly = back;
}

Test(partly_signed, two_places_sign_one_entry)
{
    struct partly_signed partly;
    struct admission_made made;
    struct admission_key next;
    prepare(&partly);
    through_text(&partly);
    cr_assert(partly_signed_next(&partly, &next) && admission_key_equal(&next, &keys[2].key));
    cr_assert(partly_signed_sign(&partly, &keys[1], &why) == PPN_ERROR_CONFLICT);
    cr_assert(strstr(why.text, "last") != NULL);
    cr_assert(partly_signed_sign(&partly, &keys[0], &why) == PPN_ERROR_UNAUTHORIZED);
    cr_assert(partly_signed_sign(&partly, &keys[2], &why) == PPN_OK);
    cr_assert(partly_signed_sign(&partly, &keys[2], &why) == PPN_ERROR_CONFLICT);
    through_text(&partly);
    cr_assert(partly_signed_next(&partly, &next) && admission_key_equal(&next, &keys[1].key));
    cr_assert(partly_signed_sign(&partly, &keys[1], &why) == PPN_OK);
    through_text(&partly);
    cr_assert_not(partly_signed_next(&partly, &next));
    partly_signed_made(&partly, &made);
    cr_assert(admin_log_add(log_copy, now, admission_made_slice(&made), &why) == PPN_OK, "%s",
              why.text);
}

/* Every byte of the file that is changed is noticed, or changes nothing. */
Test(partly_signed, a_changed_file_is_refused)
{
    static char text[PARTLY_SIGNED_TEXT_MAX];
    struct partly_signed partly, back;
    prepare(&partly);
    cr_assert(partly_signed_sign(&partly, &keys[2], &why) == PPN_OK);
    size_t size = partly_signed_write(&partly, text);
    for (size_t i = 0; i < size; i++) {
        char kept = text[i];
        text[i] = kept == '0' ? '1' : '0';
        bool same = partly_signed_read(ppn_slice(text, size), &back, &why) == PPN_OK &&
                    back.body_size == partly.body_size &&
                    memcmp(back.body, partly.body, partly.body_size) == 0 &&
                    back.count == partly.count;
        cr_assert_not(same, "byte %zu", i);
        text[i] = kept;
    }
    for (size_t cut = 0; cut < size; cut++) {
        if (partly_signed_read(ppn_slice(text, cut), &back, &why) == PPN_OK)
            cr_assert(back.count == 0 || cut + 1 == size, "cut at %zu", cut);
    }
    cr_assert(partly_signed_read(ppn_slice(NULL, 0), &back, &why) == PPN_ERROR_INVALID);
}
