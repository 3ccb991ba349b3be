// SPDX-License-Identifier: ISC
#include "pool/wire/shared.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "pool/wire/codec.h"

static const char domain[] = "ppn-shared-setting-1", history_domain[] = "ppn-shared-history-1";
static const char blanks_by_digit[] = {' ', '\t', '\n', '\r'};

enum {
    SHARED_MAJOR = 1,
    PART_SIZE = 8,
    TRANSCRIPT_MAX = sizeof(domain) + PPN_HASH_SIZE + sizeof(struct wire_shared)
};

_Static_assert(sizeof(domain) == sizeof(history_domain), "both fit a transcript");
_Static_assert(WIRE_SHARED_RECORD_MAX + 64 <= PPN_FRAME_MAX, "a record fits a frame");
_Static_assert(WIRE_SHARED_SUMMARY_MAX <= WIRE_SHARED_RECORD_MAX,
               "the scan limit covers a summary");
_Static_assert(WIRE_SHARED_SIGNATURE_SIZE == crypto_sign_BYTES, "an Ed25519 signature");

static const struct wire_scan_limits limits = {.bytes_max = WIRE_SHARED_RECORD_MAX,
                                               .items_max = 64,
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};

bool wire_shared_name_valid(const char *name)
{
    size_t size = strlen(name);
    for (size_t i = 0; i < size; i++) {
        if ((name[i] < 'a' || name[i] > 'z') && (name[i] < '-' || name[i] > '9'))
            return false;
    }
    return size > 0 && size <= WIRE_SHARED_NAME_MAX;
}

bool wire_shared_removed(const struct wire_shared *record)
{
    return ppn_all_zero(record->hash.bytes, PPN_HASH_SIZE);
}

void wire_shared_history_write(struct ppn_slice history, uint8_t *blanks)
{
    for (size_t i = 0; i < history.size; i++) {
        for (int shift = 6; shift >= 0; shift -= 2)
            *blanks++ = (uint8_t)blanks_by_digit[(history.data[i] >> shift) & 3];
    }
}

static const char *find_blank(uint8_t byte)
{
    return memchr(blanks_by_digit, byte, sizeof(blanks_by_digit));
}

size_t wire_shared_history_read(struct ppn_slice body, uint8_t *history)
{
    size_t start = body.size;
    while (start > WIRE_SHARED_SALT_SIZE && find_blank(body.data[start - 1]) != NULL)
        start--;

    size_t size = (body.size - start) / WIRE_SHARED_BLANKS_PER_BYTE;
    for (size_t i = 0; history != NULL && i < size; i++) {
        history[i] = 0;
        for (int digit = 0; digit < WIRE_SHARED_BLANKS_PER_BYTE; digit++)
            history[i] =
                (uint8_t)(history[i] << 2 | (find_blank(body.data[start++]) - blanks_by_digit));
    }
    return size;
}

static struct ppn_hash hash_of(struct ppn_slice bytes)
{
    struct ppn_hash hash = {0};
    if (bytes.size > 0)
        crypto_hash_sha256(hash.bytes, bytes.data, bytes.size);
    return hash;
}

/* With `of_history`, this is what the signature of a removal's history covers. */
static struct ppn_slice transcript(const struct ppn_hash *network, const struct wire_shared *record,
                                   bool of_history, uint8_t to[static TRANSCRIPT_MAX])
{
    struct ppn_writer writer = ppn_writer(to, TRANSCRIPT_MAX);
    struct ppn_hash hash = of_history ? hash_of(record->removal_history) : record->hash;
    ppn_write(&writer, ppn_slice(of_history ? history_domain : domain, sizeof(domain)));
    ppn_write(&writer, ppn_slice(network->bytes, PPN_HASH_SIZE));
    ppn_write(&writer, ppn_slice(record->name, strlen(record->name) + 1));
    ppn_write_u64(&writer, record->revision);
    ppn_write_u8(&writer, record->for_all);
    ppn_write(&writer, ppn_slice(record->signer.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(hash.bytes, PPN_HASH_SIZE));
    PPN_ASSERT(!writer.overflow);
    return ppn_written(&writer);
}

void wire_shared_sign(const struct ppn_hash *network, struct wire_shared *record,
                      const uint8_t *secret_key)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    record->hash = hash_of(record->body);
    struct ppn_slice bytes = transcript(network, record, false, buffer);
    crypto_sign_detached(record->signature, NULL, bytes.data, bytes.size, secret_key);
    if (record->removal_history.size > 0) {
        bytes = transcript(network, record, true, buffer);
        crypto_sign_detached(record->history_signature, NULL, bytes.data, bytes.size, secret_key);
    }
}

bool wire_shared_signed(const struct ppn_hash *network, const struct wire_shared *record)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    struct ppn_slice bytes = transcript(network, record, false, buffer);
    if (crypto_sign_verify_detached(record->signature, bytes.data, bytes.size,
                                    record->signer.bytes) != 0)
        return false;
    bytes = transcript(network, record, true, buffer);
    if (record->removal_history.size > 0 &&
        crypto_sign_verify_detached(record->history_signature, bytes.data, bytes.size,
                                    record->signer.bytes) != 0)
        return false;
    struct ppn_hash hash = hash_of(record->body);
    return record->body.size == 0 || memcmp(hash.bytes, record->hash.bytes, PPN_HASH_SIZE) == 0;
}

static void record_fields(struct wire_codec *c, struct wire_shared *record)
{
    wire_message(c, SHARED_MAJOR, record->removal_history.size > 0 ? 10 : 8);
    wire_text(c, record->name, WIRE_SHARED_NAME_MAX);
    wire_u64(c, &record->revision);
    wire_bool(c, &record->for_all);
    wire_bytes(c, record->signer.bytes, PPN_ID_SIZE);
    wire_bytes(c, record->hash.bytes, PPN_HASH_SIZE);
    wire_bytes(c, record->signature, sizeof(record->signature));
    wire_bin(c, &record->body, 0, WIRE_SHARED_BODY_MAX);
    if (wire_reads(c) ? wire_more(c) && wire_shared_removed(record) && record->body.size == 0
                      : record->removal_history.size > 0) {
        wire_bin(c, &record->removal_history, 1, WIRE_SHARED_REMOVAL_HISTORY_MAX);
        wire_bytes(c, record->history_signature, sizeof(record->history_signature));
    }
    wire_end(c);
}

enum ppn_error wire_shared_encode(const struct wire_shared *record, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    record_fields(&c, (struct wire_shared *)record);
    return wire_finish(&c);
}

enum ppn_error wire_shared_decode(struct ppn_slice bytes, struct wire_shared *record)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(record, 0, sizeof(*record));
    record_fields(&c, record);
    if (!wire_shared_name_valid(record->name) ||
        (record->body.size > 0 && record->body.size <= WIRE_SHARED_SALT_SIZE))
        wire_fail(&c, PPN_ERROR_INVALID);
    return wire_finish(&c);
}

struct wire_shared_mark wire_shared_mark(const struct wire_shared *record)
{
    struct wire_shared_mark mark;
    struct ppn_hash name = hash_of(ppn_slice(record->name, strlen(record->name)));
    struct ppn_writer writer = ppn_writer(mark.bytes, sizeof(mark.bytes));
    ppn_write(&writer, ppn_slice(name.bytes, PART_SIZE));
    ppn_write_u64(&writer, record->revision);
    ppn_write(&writer, ppn_slice(record->signature, PART_SIZE));
    ppn_write_u8(&writer, record->body.size > 0);
    PPN_ASSERT(writer.size == sizeof(mark.bytes));
    return mark;
}

const uint8_t *wire_shared_find(const struct wire_shared_mark *mark, struct ppn_slice marks)
{
    for (size_t at = 0; at < marks.size; at += WIRE_SHARED_MARK_SIZE) {
        if (memcmp(mark->bytes, marks.data + at, PART_SIZE) == 0)
            return marks.data + at;
    }
    return NULL;
}

bool wire_shared_is_newer(const struct wire_shared_mark *mark, struct ppn_slice marks)
{
    const uint8_t *found = wire_shared_find(mark, marks);
    return found == NULL || memcmp(mark->bytes, found, WIRE_SHARED_MARK_SIZE) > 0;
}

static void summary_fields(struct wire_codec *c, struct wire_shared_summary *summary)
{
    wire_message(c, SHARED_MAJOR, 4);
    wire_packed(c, &summary->marks, WIRE_SHARED_MARK_SIZE, WIRE_SHARED_FIRST_MARKS_MAX);
    wire_bool(c, &summary->answer);
    if (wire_more(c))
        wire_packed(c, &summary->more, WIRE_SHARED_MARK_SIZE,
                    WIRE_SHARED_NAMES_MAX - WIRE_SHARED_FIRST_MARKS_MAX);
    wire_end(c);
}

enum ppn_error wire_shared_summary_encode(const struct wire_shared_summary *summary,
                                          struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    summary_fields(&c, (struct wire_shared_summary *)summary);
    return wire_finish(&c);
}

enum ppn_error wire_shared_summary_decode(struct ppn_slice bytes,
                                          struct wire_shared_summary *summary)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(summary, 0, sizeof(*summary));
    summary_fields(&c, summary);
    return wire_finish(&c);
}
