// SPDX-License-Identifier: ISC

/* The boot and the quote are the fuzzers' seeds. swtpm and tpm2_quote made them, after each of the
 * words "firmware", "card", "loader", "uki", "kernel" and "locked" was measured; the nonce is that of "nonce". */

#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/attest/ecdsa.h"
#include "lib/base/random.h"
#include "lib/host/boot.h"
#include "pool/wire/keys.h"

static const struct ppn_node_id ant = {{1}}, bee = {{2}};
static struct attest_evidence real;
static struct attest_policy policy;
static char boot_text[4096];

static size_t read_seed(const char *path, void *bytes, size_t capacity)
{
    FILE *file = fopen(path, "rb");
    cr_assert_not_null(file, "%s", path);
    size_t size = fread(bytes, 1, capacity, file);
    cr_assert(fclose(file) == 0 && size < capacity);
    return size;
}

static struct ppn_hash digest(const char *word)
{
    struct ppn_hash hash;
    crypto_hash_sha256(hash.bytes, (const uint8_t *)word, strlen(word));
    return hash;
}

static struct host_boot parse(const char *more)
{
    char text[2 * sizeof(boot_text)];
    struct host_boot boot;
    (void)snprintf(text, sizeof(text), "%s%s", boot_text, more);
    host_boot_parse(ppn_slice(text, strlen(text)), &boot);
    return boot;
}

static void setup(void)
{
    struct attest_release release = {digest("file"), digest("uki"), digest("kernel")};
    read_seed(CORPUS "/host_boot/swtpm", boot_text, sizeof(boot_text));
    real.boot = parse("").measured;
    real.quote_size =
        (uint32_t)read_seed(CORPUS "/attest_quote/swtpm", real.quote, sizeof(real.quote));
    cr_assert_eq(attest_approve(&policy, &release), PPN_OK);
    cr_assert_eq(attest_pin(&policy, &ant, &real.boot), PPN_OK);
}

TestSuite(attest, .init = setup);

static bool vouches(const struct attest_evidence *evidence)
{
    struct ppn_hash nonce;
    return attest_verify(evidence, attest_ecdsa_verify, &nonce);
}

Test(attest, a_real_quote_vouches_and_none_with_a_flipped_bit_or_another_length)
{
    struct ppn_hash nonce, expected = digest("nonce");
    cr_assert(attest_verify(&real, attest_ecdsa_verify, &nonce));
    cr_assert(ppn_hash_equal(&nonce, &expected));
    for (size_t bit = 0; bit < 8 * (size_t)real.quote_size; bit++) {
        struct attest_evidence changed = real;
        changed.quote[bit / 8] ^= (uint8_t)(1 << bit % 8);
        cr_assert_not(vouches(&changed), "bit %zu", bit);
    }
    for (struct attest_evidence cut = real; cut.quote_size > 0;) {
        cut.quote_size--;
        cr_assert_not(vouches(&cut));
    }
    real.quote_size++;
    cr_assert_not(vouches(&real));
}

Test(attest, it_vouches_for_no_other_key_pcr_or_event_log)
{
    size_t used = offsetof(struct attest_boot, events) + 3 * sizeof(struct ppn_hash);
    for (size_t at = 0; at < used; at++) {
        struct attest_evidence changed = real;
        ((uint8_t *)&changed.boot)[at] ^= (uint8_t)(1 << at % 8);
        cr_assert(changed.boot.event_count > ATTEST_EVENTS_MAX || !vouches(&changed), "%zu", at);
    }
}

Test(attest, only_a_boot_without_a_state_is_locked)
{
    cr_assert(attest_is_locked(&real.boot));
    real.boot.state = attest_replay((struct ppn_hash[]){digest("state"), digest("locked")}, 2);
    cr_assert_not(attest_is_locked(&real.boot));
}

Test(attest, the_verdict_names_what_has_changed)
{
    static const struct {
        size_t at;
        enum attest_verdict verdict;
    } changes[] = {{offsetof(struct attest_boot, option_roms), ATTEST_OTHER_OPTION_ROMS},
                   {offsetof(struct attest_boot, firmware), ATTEST_OTHER_FIRMWARE},
                   {offsetof(struct attest_boot, events[0]), ATTEST_OTHER_LOADER},
                   {offsetof(struct attest_boot, state), ATTEST_OTHER_STATE},
                   {offsetof(struct attest_boot, events[1]), ATTEST_OTHER_SYSTEM},
                   {offsetof(struct attest_boot, events[2]), ATTEST_OTHER_SYSTEM},
                   {offsetof(struct attest_boot, extensions), ATTEST_COMMAND_LINE},
                   {offsetof(struct attest_boot, command_line), ATTEST_COMMAND_LINE},
                   {offsetof(struct attest_boot, key), ATTEST_OTHER_TPM}};
    struct attest_boot all = real.boot;
    cr_assert_eq(attest_evaluate(&policy, &ant, &real.boot), ATTEST_GOOD);
    cr_assert_eq(attest_evaluate(&policy, &bee, &real.boot), ATTEST_UNPINNED);
    for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
        struct attest_boot one = real.boot;
        ((uint8_t *)&one)[changes[i].at] ^= 1;
        ((uint8_t *)&all)[changes[i].at] ^= 1;
        cr_assert_eq(attest_evaluate(&policy, &ant, &one), changes[i].verdict, "%zu", i);
        cr_assert_eq(attest_evaluate(&policy, &ant, &all), changes[i].verdict,
                     "the worst is named");
    }
}

Test(attest, nothing_may_run_before_between_or_after_the_programs_of_a_release)
{
    for (uint32_t at = 0; at <= real.boot.event_count; at++) {
        struct attest_boot boot = real.boot;
        memmove(&boot.events[at + 1], &boot.events[at], (3 - at) * sizeof(struct ppn_hash));
        boot.events[at] = digest("intruder");
        boot.event_count++;
        cr_assert_neq(attest_evaluate(&policy, &ant, &boot), ATTEST_GOOD);
    }
    for (uint32_t count = 0; count <= 2; count++) {
        real.boot.event_count = count; /* 2 is a boot with Secure Boot */
        cr_assert_eq(attest_evaluate(&policy, &ant, &real.boot) == ATTEST_GOOD, count == 2);
    }
}

Test(attest, a_tpm_has_one_pin_and_the_policy_has_limits)
{
    cr_assert_eq(attest_pin(&policy, &bee, &real.boot), PPN_OK);
    cr_assert(policy.pin_count == 1 && attest_pin_of(&policy, &ant) == NULL);
    for (int i = 1; i <= ATTEST_MACHINES_MAX; i++) {
        struct attest_release release = {.uki = {{(uint8_t)i}}};
        real.boot.key.bytes[0]++;
        cr_assert_eq(attest_pin(&policy, &(struct ppn_node_id){{0, (uint8_t)i}}, &real.boot),
                     i < ATTEST_MACHINES_MAX ? PPN_OK : PPN_ERROR_FULL);
        cr_assert_eq(attest_approve(&policy, &release),
                     i < ATTEST_RELEASES_MAX ? PPN_OK : PPN_ERROR_FULL);
    }
    real.boot.command_line = digest("init=/bin/sh");
    cr_assert_eq(attest_pin(&policy, &bee, &real.boot), PPN_ERROR_UNSUPPORTED);
}

Test(attest, an_incomplete_boot_file_counts_as_no_tpm)
{
    char events[ATTEST_EVENTS_MAX * 80] = "";
    cr_assert_str_eq(parse("").context, "0x81010042");
    cr_assert_eq(parse("obstacle=iommu\n").sealable, PPN_SEALABLE_NO_IOMMU);
    cr_assert_eq(parse("obstacle=new\n").sealable, PPN_SEALABLE_OTHER);
    cr_assert_eq(parse("event=00\n").sealable, PPN_SEALABLE_NO_TPM);
    cr_assert_eq(parse("no pair\n").sealable, PPN_SEALABLE_NO_TPM);
    for (uint32_t count = 4; count <= ATTEST_EVENTS_MAX + 1; count++) {
        (void)snprintf(events + strlen(events), 80, "event=%064x\n", count);
        cr_assert_eq(parse(events).measured.event_count, count <= ATTEST_EVENTS_MAX ? count : 0);
    }
}

/* The evidence takes its full path: from the file `boot`, through a message, to attest_evaluate. */
Test(attest, damage_on_the_way_never_proves_another_boot)
{
    static struct keys_message sent = {.attests = true, .attestation.has_evidence = true}, got;
    static uint8_t bytes[WIRE_KEYS_MAX];
    struct ppn_random random;
    uint32_t proven = 0, refused = 0;
    ppn_random_init(&random, 1);
    for (int i = 0; i < 3000; i++) {
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        char *position = &boot_text[ppn_random_below(&random, strlen(boot_text))], was = *position;
        if (i % 2 == 0)
            *position = "0a=\n x"[ppn_random_below(&random, 6)];
        sent.attestation.evidence = real;
        sent.attestation.evidence.boot = parse("").measured;
        *position = was;
        cr_assert_eq(wire_keys_encode(&sent, &writer), PPN_OK);
        if (i % 2 == 1)
            bytes[writer.size - 1 - ppn_random_below(&random, 700)] ^= (uint8_t)(1 << i / 2 % 8);
        bool good = wire_keys_decode(ppn_written(&writer), &got) == PPN_OK &&
                    vouches(&got.attestation.evidence);
        cr_assert(!good || memcmp(&got.attestation.evidence, &real, sizeof(real)) == 0);
        proven += good;
        refused += !good;
    }
    cr_assert(proven > 100 && refused > 1000, "%u and %u", proven, refused);
}

Test(attest, a_message_and_a_file_of_0_3_0_have_no_history_and_no_policy)
{
    static struct keys_message message;
    static struct keys_stored stored;
    uint8_t bytes[1024];
    size_t size = read_seed(CORPUS "/wire_keys/message-0.3.0", bytes, sizeof(bytes));
    cr_assert_eq(wire_keys_decode(ppn_slice(bytes, size), &message), PPN_OK);
    cr_assert(message.sent_count == 1 && message.history.count == 0 && !message.attests);
    size = read_seed(CORPUS "/wire_keys/stored-0.3.0", bytes, sizeof(bytes));
    cr_assert_eq(wire_keys_stored_decode(ppn_slice(bytes, size), &stored), PPN_OK);
    cr_assert(stored.count == 1 && stored.history.count == 0 && stored.policy.pin_count == 0 &&
              !stored.confirmed);
}
