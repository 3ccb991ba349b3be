// SPDX-License-Identifier: ISC
/* tests/system/backup/damage checks the same formats against restic itself. */

#include <criterion/criterion.h>
#include <sodium.h>
#include <zstd.h>

#include "lib/base/json.h"
#include "lib/input/text.h"
#include "services/backup/restic/restic_gaps.h"
#include "services/backup/restic/restic_objects.h"

#define ID  "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define SUM "0123456789abcdef0123456789abcdef"

static const struct restic_secret secret = {{1}, {2}, {3}};

Test(restic_format, a_flipped_bit_costs_exactly_the_blob_that_has_it)
{
    enum { BLOBS = 4 };
    struct restic_blob blobs[BLOBS];
    struct restic_pack pack = {0};
    struct restic_bytes plain = {0};
    uint64_t expected = RESTIC_PACK_TRAILER_BYTES;

    for (size_t i = 0; i < BLOBS; i++) {
        uint8_t seed[randombytes_SEEDBYTES] = {(uint8_t)i}, text[40], packed[128];
        randombytes_buf_deterministic(text, sizeof(text), seed);
        struct ppn_slice stored = ppn_slice(text, 1 + 13 * i);
        blobs[i] =
            (struct restic_blob){.id = restic_hash(stored), .offset = (uint32_t)pack.file.size};
        if (i % 2 == 1) {
            blobs[i].plain_size = (uint32_t)stored.size;
            stored = ppn_slice(packed, ZSTD_compress(packed, sizeof(packed), text, stored.size, 1));
        }
        blobs[i].size = (uint32_t)stored.size + RESTIC_SEAL_BYTES;
        restic_seal(&secret, stored,
                    memcpy(restic_pack_add(&pack, &blobs[i]), seed, RESTIC_NONCE_BYTES));
        expected += restic_blob_cost(&blobs[i]);
    }
    restic_pack_finish(&pack, &secret);
    cr_assert_eq(pack.file.size, expected);

    for (size_t at = 0; at < pack.file.size; at++) {
        pack.file.data[at] ^= (uint8_t)(1U << at % 8);
        for (const struct restic_blob *blob = blobs; blob < blobs + BLOBS; blob++) {
            bool before = at >= blob->offset + blob->size, spared = before || at < blob->offset;
            struct ppn_slice cut = restic_blob_in(blob, ppn_slice(pack.file.data, at));
            struct ppn_slice intact = restic_blob_in(blob, restic_slice(&pack.file));
            if (restic_blob_open(&secret, blob, intact, &plain) != spared ||
                restic_blob_open(&secret, blob, cut, &plain) != before)
                cr_assert_fail("byte %zu", at);
        }
        pack.file.data[at] ^= (uint8_t)(1U << at % 8);
    }

    blobs->id.bytes[0] ^= 1;
    cr_expect_not(
        restic_blob_open(&secret, blobs, restic_blob_in(blobs, restic_slice(&pack.file)), &plain));
    free(plain.data);
    free(pack.file.data);
}

Test(restic_format, one_bit_is_corrected_and_two_are_left_alone)
{
    uint8_t text[] = "a small file";
    struct restic_bytes file = {text, sizeof(text), sizeof(text)};
    struct ppn_hash id = restic_hash(restic_slice(&file));

    text[sizeof(text) - 1] ^= 0x80;
    cr_assert(restic_correct_bit(&file, &id));
    text[0] = 'b';
    cr_expect_not(restic_correct_bit(&file, &id));
    cr_expect_str_eq((char *)text, "b small file");
}

Test(restic_format, listings_name_only_finished_files)
{
    struct restic_object object;

    cr_expect(restic_object_parse(input_string("17 01/" ID), 0, &object) && object.size == 17);
    cr_expect(restic_object_parse(input_string("-r--------  ? 12 12   99 Jan  2 11:00 index/" ID),
                                  4, &object) &&
              object.size == 99);
    cr_expect_not(restic_object_parse(input_string("17 " ID "-tmp-1"), 0, &object));
    cr_expect_not(restic_object_parse(input_string("17 ._" ID), 0, &object));
    cr_expect_not(restic_object_parse(input_string("-1 " ID), 0, &object));
}

Test(restic_format, gaps_are_merged_and_cover_all_that_is_lost)
{
    static struct restic_gaps gaps;

    restic_gaps_add(&gaps, "disk/0/1023." SUM);
    restic_gaps_add(&gaps, "disk/1");
    restic_gaps_add(&gaps, "disk/99999");
    restic_gaps_add(&gaps, "tpm-state." SUM);
    json_auto_t *few = restic_gaps_json(&gaps, (UINT64_C(1024) << 20) + 512);
    json_auto_t *expected =
        json_pack("{s:i, s:[{s:i, s:i}], s:[s]}", "lost_bytes", (1 << 20) + 512, "gaps", "offset",
                  1023 << 20, "bytes", (1 << 20) + 512, "lost_files", "tpm-state");
    cr_expect(json_equal(few, expected));

    for (size_t i = 0; i <= 9000; i += 2)
        gaps.lost[i] = true;
    json_auto_t *many = restic_gaps_json(&gaps, UINT64_C(10000) << 20);
    const json_t *last = json_array_get(json_object_get(many, "gaps"), RESTIC_GAPS_MAX - 1);
    cr_expect_eq(ppn_json_count(last, "offset") + ppn_json_count(last, "bytes"), UINT64_C(9001)
                                                                                     << 20);
}
