// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/random.h"
#include "services/scrub/replica_answer.h"
#include "vm/host/damage/vm_damage.h"

static const struct scrub_sum sum = {{1, 2, 3}};

static enum scrub_knowledge stored(int fd, uint64_t generation, uint32_t block)
{
    struct scrub_table table = {.fd = fd, .header.generation = generation};
    return scrub_table_get(&table, block).knowledge;
}

Test(table, finds_and_outdates_scattered_entries)
{
    enum { COUNT = 200 };
    struct scrub_table table = {.fd = memfd_create("table", 0)};
    uint32_t blocks[COUNT], at = 0;
    struct ppn_random random;
    ppn_random_init(&random, 2);

    for (uint32_t i = 0; i < COUNT; i++) {
        blocks[i] = at += 1 + (uint32_t)ppn_random_below(&random, i % 3 ? 170 : 100000);
        scrub_table_put(&table, at, &sum);
    }
    scrub_table_outdate(&table, blocks[50], blocks[150]);
    cr_assert(scrub_table_flush(&table));

    for (uint32_t i = 1; i < COUNT; i++) {
        cr_assert_eq(scrub_table_next(&table, blocks[i - 1] + 1, INT32_MAX), blocks[i]);
        cr_assert_eq(stored(table.fd, 0, blocks[i]),
                     i >= 50 && i < 150 ? SCRUB_WRITTEN : SCRUB_CURRENT);
        cr_assert_eq(stored(table.fd, 1, blocks[i]), SCRUB_UNTRACKED);
    }
    cr_expect_eq(scrub_table_next(&table, at + 1, INT32_MAX), INT32_MAX);
}

Test(table, finds_a_piece_only_for_the_same_blocks)
{
    static struct scrub_piece memory, piece;
    struct scrub_table table = {.fd = memfd_create("table", 0), .piece = &memory};
    struct scrub_sum found;
    struct ppn_random random;
    ppn_random_init(&random, 3);

    for (piece.first = 0; piece.first < 400; piece.first += SCRUB_PIECE_BLOCKS) {
        for (uint32_t i = 0; i < SCRUB_PIECE_BLOCKS; i++) {
            bool hole = i + 1 < SCRUB_PIECE_BLOCKS && ppn_random_below(&random, 3) == 0;
            memset(piece.data[i], hole ? 0 : 1 + (int)ppn_random_below(&random, 255),
                   SCRUB_BLOCK_BYTES);
            piece.sums[i] = scrub_sum_of(piece.data[i]);
            if (!hole)
                scrub_table_collect(&table, piece.first + i, piece.data[i], &piece.sums[i]);
        }

        struct scrub_sum expected = scrub_piece_sum(&piece);
        cr_assert(scrub_table_get_piece(&table, &piece, &found));
        cr_assert(scrub_sum_equal(&found, &expected));

        piece.sums[ppn_random_below(&random, SCRUB_PIECE_BLOCKS)].bytes[0] ^= 1;
        cr_assert(!scrub_table_get_piece(&table, &piece, &found));
    }
    cr_expect_eq(scrub_table_next(&table, 0, INT32_MAX), INT32_MAX, "a piece looks like a block");
}

Test(table, notices_every_flipped_bit)
{
    struct scrub_table table = {.fd = memfd_create("table", 0)};
    uint8_t bytes[SCRUB_TABLE_HEADER];

    for (uint32_t bit = 0; bit < 8 * SCRUB_TABLE_ENTRY; bit++) {
        scrub_table_put(&table, 0, &sum);
        table.page[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_assert(scrub_table_flush(&table) && stored(table.fd, 0, 0) == SCRUB_UNTRACKED);
    }

    for (uint32_t bit = 0; bit < 8 * SCRUB_TABLE_HEADER; bit++) {
        scrub_header_encode(&(struct scrub_header){7, 8, {{9}}}, bytes);
        cr_assert(scrub_header_parse(bytes, &table.header) && table.header.serial == 8);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_assert(!scrub_header_parse(bytes, &table.header));
    }
}

Test(record, the_largest_one_is_read_back)
{
    static struct vm_damage damage = {.snapshot = "monday", .scrub_block = 5, .pausing = true},
                            parsed;
    for (uint32_t i = 0; i <= SCRUB_RANGES_MAX; i++)
        scrub_ranges_suspect(&damage.ranges, INT32_MAX - (2 * i) - 1, INT32_MAX - (2 * i));

    char *text = vm_damage_text(&damage);
    cr_expect_lt(strlen(text), VM_DAMAGE_FILE_MAX);
    cr_expect_eq(vm_damage_parse(ppn_slice(text, strlen(text) - 1), &parsed), PPN_ERROR_INVALID);
    cr_assert_eq(vm_damage_parse(ppn_slice(text, strlen(text)), &parsed), PPN_OK);
    cr_expect(parsed.pausing && parsed.scrub_block == 5 && parsed.ranges.incomplete);
    cr_expect_arr_eq(parsed.ranges.at, damage.ranges.at, sizeof(damage.ranges.at));
    free(text);
}

Test(answer, must_fit_the_request)
{
    static struct scrub_shared shared;
    static struct vm_scrub_fetch fetch;
    struct ppn_request_id point = {{1}};
    struct scrub_answer result = {.count = SCRUB_LISTED_MAX, .next_block = SCRUB_LISTED_MAX};

    json_auto_t *list = scrub_answer_json(&point, &shared, &result, 0);
    fetch.listed = shared.listed;
    cr_expect(scrub_answer_parse(list, &fetch) == PPN_OK && fetch.listed_count == SCRUB_LISTED_MAX);
    fetch.first_block = SCRUB_LISTED_MAX - 1;
    cr_expect_eq(scrub_answer_parse(list, &fetch), PPN_ERROR_INVALID);

    shared.batch[0].data[7] = 7;
    shared.batch[1].unreadable = 1;
    json_auto_t *blocks = scrub_answer_json(&point, &shared, &result, 2);
    fetch.count = 2;
    cr_assert_eq(scrub_answer_parse(blocks, &fetch), PPN_OK);
    cr_expect(fetch.fetched[0].readable && fetch.fetched[0].data[7] == 7 &&
              !fetch.fetched[1].readable);
    fetch.count = 3;
    cr_expect_eq(scrub_answer_parse(blocks, &fetch), PPN_ERROR_INVALID);
}
