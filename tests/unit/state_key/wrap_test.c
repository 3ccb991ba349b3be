// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "services/encryption/state_key/wrap/wrap.h"

enum { MACHINE, MEMBER, PHRASE, STRANGER, PAIRS };

static struct admission_keypair pairs[PAIRS];
static struct ppn_node_id ids[PAIRS];
static struct state_key key = {{1, 2, 3}}, opened;
static struct state_key_plan plan = {
    .name = "attic", .phrase_count = 1, .member_count = 1, .endpoint_count = 1};
static struct state_key_file file;

static void set_up(void)
{
    cr_assert_geq(sodium_init(), 0);
    for (int i = 0; i < PAIRS; i++) {
        admission_keypair_from_seed((uint8_t[ADMISSION_SEED_SIZE]){(uint8_t)i}, &pairs[i]);
        ids[i] = admission_key_node(&pairs[i].key);
    }
    for (int i = 0; i < STATE_KEY_MEMBERS_MAX; i++)
        plan.members[i] = pairs[MEMBER].key;
    for (int i = 0; i < STATE_KEY_PHRASES_MAX; i++)
        plan.phrases[i] = pairs[PHRASE].key;
    memset(plan.endpoints, 0xee, sizeof(plan.endpoints));
}

TestSuite(wrap, .init = set_up);

/* Fills `file`, and returns the digest. */
static struct ppn_hash store(void)
{
    static char text[STATE_KEY_FILE_MAX];
    struct ppn_hash digest;
    json_t *object = state_key_wrap(&key, &pairs[MACHINE], &plan);
    size_t size = json_dumpb(object, text, sizeof(text), JSON_COMPACT);
    cr_assert(size <= sizeof(text) && state_key_file_read(ppn_slice(text, size), &file));
    cr_assert(state_key_unhex(json_object_get(object, "for"), &digest, sizeof(digest)));
    json_decref(object);
    return digest;
}

Test(wrap, the_largest_object_opens_for_its_recipients_alone)
{
    struct state_key_box box;
    plan.member_count = STATE_KEY_MEMBERS_MAX;
    plan.phrase_count = STATE_KEY_PHRASES_MAX;
    plan.endpoint_count = STATE_KEY_ENDPOINTS_MAX;
    store();
    cr_expect_eq(file.endpoint_count, STATE_KEY_ENDPOINTS_MAX);
    cr_expect_not(state_key_box_of(&file.wrapped, &ids[STRANGER], &box));
    cr_assert(state_key_box_of(&file.wrapped, &ids[MEMBER], &box));
    for (int i = 0; i < PAIRS; i++) {
        cr_expect_eq(state_key_open(&box, &ids[MACHINE], &pairs[i], &opened), i == MEMBER);
        cr_expect_eq(state_key_open(&file.phrases[0], &ids[MACHINE], &pairs[i], &opened),
                     i == PHRASE);
    }
    cr_expect(memcmp(&opened, &key, sizeof(key)) == 0 && state_key_fits(&file.wrapped, &opened));
    opened.bytes[9]++;
    cr_expect_not(state_key_fits(&file.wrapped, &opened));
}

Test(wrap, a_box_opens_under_no_other_name_and_no_other_ciphertext_opens)
{
    struct state_key_box box;
    uint8_t public[32], other[STATE_KEY_BOX_SIZE - crypto_box_SEALBYTES] = "ppn-other-use-1";
    cr_assert(state_key_seal(&key, &ids[MACHINE], &pairs[MEMBER].key, &box));
    cr_expect_not(state_key_open(&box, &ids[STRANGER], &pairs[MEMBER], &opened));
    memcpy(other + 16, &ids[MACHINE], PPN_ID_SIZE);
    cr_assert_eq(crypto_sign_ed25519_pk_to_curve25519(public, pairs[MEMBER].key.bytes), 0);
    cr_assert_eq(crypto_box_seal(box.bytes, other, sizeof(other), public), 0);
    cr_expect_not(state_key_open(&box, &ids[MACHINE], &pairs[MEMBER], &opened));
}

Test(wrap, a_changed_or_cut_request_is_refused)
{
    struct state_key_wrapped wrapped;
    store();
    for (size_t i = 0; i < file.size; i++) {
        cr_expect_not(state_key_decode(ppn_slice(file.bytes, i), &wrapped));
        file.bytes[i] ^= (uint8_t)(1 << (i % 8));
        cr_expect_not(state_key_decode(ppn_slice(file.bytes, file.size), &wrapped));
        file.bytes[i] ^= (uint8_t)(1 << (i % 8));
    }
}

Test(wrap, the_largest_question_fits_and_a_cut_one_is_refused)
{
    uint8_t bytes[STATE_KEY_QUESTION_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct state_key_question read,
        sent = {ppn_slice(file.bytes, sizeof(file.bytes)), true, {.quote = {7}}, ""};
    sent.evidence.boot.event_count = ATTEST_EVENTS_MAX;
    sent.evidence.quote_size = ATTEST_QUOTE_MAX;
    state_key_question_encode(&sent, &writer);
    for (size_t i = 0; i < writer.size; i++)
        cr_expect_not(state_key_question_decode(ppn_slice(bytes, i), &read));
    cr_assert(state_key_question_decode(ppn_written(&writer), &read));
    cr_expect(ppn_slice_equal(read.wrapped, sent.wrapped));
    cr_expect_arr_eq(&read.evidence, &sent.evidence, sizeof(sent.evidence));
}

Test(wrap, a_quote_serves_one_asker_of_one_machine)
{
    struct state_key_wrapped wrapped = {0};
    struct ppn_node_id asker = {0};
    uint8_t *inputs[] = {wrapped.network.bytes, wrapped.machine.bytes, asker.bytes};
    for (size_t i = 0; i < sizeof(inputs) / sizeof(inputs[0]); i++) {
        struct ppn_hash before = state_key_nonce(&wrapped, &asker);
        (*inputs[i])++;
        struct ppn_hash after = state_key_nonce(&wrapped, &asker);
        cr_expect_not(ppn_hash_equal(&before, &after));
    }
}

Test(wrap, the_digest_changes_only_with_the_key_or_the_plan)
{
    uint8_t *inputs[] = {key.bytes, plan.network.bytes, plan.endpoints[0].address,
                         (uint8_t *)&plan.member_count, (uint8_t *)&plan.phrase_count};
    struct ppn_hash before = store(), after = store();
    cr_expect(ppn_hash_equal(&before, &after));
    for (size_t i = 0; i < sizeof(inputs) / sizeof(inputs[0]); i++, before = after) {
        (*inputs[i])++;
        after = store();
        cr_expect_not(ppn_hash_equal(&before, &after));
    }
}

Test(wrap, a_missing_disk_is_told_in_a_version_that_older_members_refuse)
{
    uint8_t bytes[STATE_KEY_QUESTION_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct state_key_question read,
        told = {.wrapped = ppn_slice("key", 3), .missing_disk = "Seagate\033"};
    state_key_question_encode(&told, &writer);
    cr_expect_eq(bytes[1], 2);
    cr_assert(state_key_question_decode(ppn_written(&writer), &read));
    cr_expect_str_eq(read.missing_disk, "Seagate?");
    for (size_t size = 0; size < writer.size; size++)
        cr_expect_not(state_key_question_decode(ppn_slice(bytes, size), &read));
}
