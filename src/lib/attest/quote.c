// SPDX-License-Identifier: ISC

/* Reads a quote, as part 2 of the TPM 2.0 Library lays it out. libtss2-mu could do that, but its
 * package has different names in Debian 12 and 13, and one .deb serves both. */

#include <sodium.h>
#include <string.h>

#include "lib/attest/attest.h"

enum { CLOCK_SIZE = 17, FIRMWARE_VERSION_SIZE = 8 };

static const uint8_t ecdsa_with_sha256[] = {0x00, 0x18, 0x00, 0x0b};
/* A restricted key refuses to sign outside data that begins with the first four of these bytes. */
static const uint8_t generated_quote[] = {0xff, 'T', 'C', 'G', 0x80, 0x18};
/* One bank, SHA-256, and three bytes with a bit for each of ATTEST_PCRS. */
static const uint8_t selection[] = {0, 0, 0, 1, 0x00, 0x0b, 3, 0x15, 0xb0, 0x00};

struct reader {
    struct ppn_slice rest;
    bool failed;
};

static struct ppn_slice take(struct reader *reader, size_t size)
{
    struct ppn_slice taken = {reader->rest.data, 0};
    reader->failed |= size > reader->rest.size;
    if (reader->failed)
        return taken;
    taken.size = size;
    reader->rest = ppn_slice(taken.data + size, reader->rest.size - size);
    return taken;
}

static void expect(struct reader *reader, const uint8_t *bytes, size_t size)
{
    bool equal = ppn_slice_equal(take(reader, size), ppn_slice(bytes, size));
    reader->failed |= !equal;
}

/* A TPM2B. */
static struct ppn_slice take_sized(struct reader *reader)
{
    struct ppn_slice size = take(reader, 2);
    return take(reader, reader->failed ? 0 : (size_t)size.data[0] << 8 | size.data[1]);
}

/* A TPM may leave out the leading zeros of a number, but not those of a hash. */
static void take_32_bytes(struct reader *reader, size_t least, uint8_t to[static PPN_HASH_SIZE])
{
    struct ppn_slice bytes = take_sized(reader);
    reader->failed |= bytes.size < least || bytes.size > PPN_HASH_SIZE;
    if (!reader->failed)
        memcpy(to + PPN_HASH_SIZE - bytes.size, bytes.data, bytes.size);
}

bool attest_quote_parse(struct ppn_slice bytes, struct attest_quote *quote)
{
    struct reader reader = {.rest = bytes};
    memset(quote, 0, sizeof(*quote));
    expect(&reader, ecdsa_with_sha256, sizeof(ecdsa_with_sha256));
    take_32_bytes(&reader, 1, quote->signature.r);
    take_32_bytes(&reader, 1, quote->signature.s);
    quote->message = reader.rest;
    expect(&reader, generated_quote, sizeof(generated_quote));
    (void)take_sized(&reader); /* the name of the key */
    take_32_bytes(&reader, PPN_HASH_SIZE, quote->nonce.bytes);
    (void)take(&reader, CLOCK_SIZE + FIRMWARE_VERSION_SIZE);
    expect(&reader, selection, sizeof(selection));
    take_32_bytes(&reader, PPN_HASH_SIZE, quote->pcr_digest.bytes);
    return !reader.failed && reader.rest.size == 0;
}

struct ppn_hash attest_replay(const struct ppn_hash *events, uint32_t count)
{
    struct ppn_hash pcr = {0};
    for (uint32_t i = 0; i < count; i++) {
        const struct ppn_hash both[] = {pcr, events[i]};
        crypto_hash_sha256(pcr.bytes, (const uint8_t *)both, sizeof(both));
    }
    return pcr;
}

bool attest_is_locked(const struct attest_boot *boot)
{
    struct ppn_hash word;
    crypto_hash_sha256(word.bytes, (const uint8_t *)"locked", strlen("locked"));
    struct ppn_hash locked = attest_replay(&word, 1);
    return ppn_hash_equal(&boot->state, &locked);
}

bool attest_verify(const struct attest_evidence *evidence, attest_verify_fn *verify,
                   struct ppn_hash *nonce)
{
    const struct attest_boot *boot = &evidence->boot;
    const struct ppn_hash pcrs[] = {
        boot->firmware,     boot->option_roms, attest_replay(boot->events, boot->event_count),
        boot->command_line, boot->extensions,  boot->state};
    struct ppn_hash digest;
    struct attest_quote quote;
    crypto_hash_sha256(digest.bytes, (const uint8_t *)pcrs, sizeof(pcrs));
    if (!attest_quote_parse(ppn_slice(evidence->quote, evidence->quote_size), &quote) ||
        !ppn_hash_equal(&digest, &quote.pcr_digest) ||
        !verify(&boot->key, quote.message, &quote.signature))
        return false;
    *nonce = quote.nonce;
    return true;
}
