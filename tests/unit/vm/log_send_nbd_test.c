// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <endian.h>
#include <string.h>

#include "lib/base/random.h"
#include "vm/write_log/send/log_send_nbd.h"

#define SECTOR UINT64_C(512)

static struct log_nbd nbd;

static struct log_nbd_message parse(const void *bytes, size_t size)
{
    uint8_t replies[256];
    struct ppn_writer out = ppn_writer(replies, sizeof(replies));
    for (size_t cut = 1; cut <= size; cut *= 2)
        if (log_nbd_parse(&nbd, ppn_slice(bytes, size - cut), &out).kind != LOG_NBD_INCOMPLETE)
            cr_assert_fail("a part of a message was taken");
    return log_nbd_parse(&nbd, ppn_slice(bytes, size), &out);
}

static void negotiate(void)
{
    static const char go[] = "\0\0\0\1IHAVEOPT\0\0\0\7\0\0\0\6\0\0\0\0\0";
    cr_assert_eq(parse(go, sizeof(go)).consumed, sizeof(go));
}

TestSuite(log_nbd, .init = negotiate);

/* Each sector of the request looks like the header of a write to `sector`. */
static struct log_nbd_message request(uint64_t log_sector, uint64_t count, uint64_t sector,
                                      uint64_t sectors)
{
    static uint8_t bytes[LOG_NBD_MESSAGE_MAX];
    uint64_t header[SECTOR / sizeof(uint64_t)] = {htole64(sector), htole64(sectors)};
    struct ppn_writer out = ppn_writer(bytes, sizeof(bytes));
    ppn_write_u32(&out, 0x25609513);
    ppn_write_u32(&out, VM_NBD_WRITE);
    ppn_write_u64(&out, 7);
    ppn_write_u64(&out, log_sector * SECTOR);
    ppn_write_u32(&out, (uint32_t)(count * SECTOR));
    for (uint64_t i = 0; i < count; i++)
        ppn_write(&out, ppn_slice(header, sizeof(header)));
    return parse(bytes, out.size);
}

Test(log_nbd, interleaved_parts_find_their_offsets_whatever_they_contain)
{
    struct {
        uint64_t log_sector, sector, left;
    } writes[40] = {0};
    struct ppn_random random;
    uint64_t end = 1;
    ppn_random_init(&random, 1);
    for (int turn = 0; turn < 50000; turn++) {
        uint64_t i = ppn_random_below(&random, 40), header = writes[i].left == 0;
        if (header) {
            writes[i].log_sector = end;
            writes[i].sector = ppn_random_below(&random, UINT64_C(1) << 40);
            writes[i].left = 1 + ppn_random_below(&random, 12);
            end += 1 + writes[i].left;
        }
        uint64_t count = 1 + ppn_random_below(&random, writes[i].left);
        struct log_nbd_message got = request(writes[i].log_sector, header + count,
                                             header ? writes[i].sector : 0, writes[i].left);
        if (got.kind != LOG_NBD_WRITE || got.offset != writes[i].sector * SECTOR ||
            got.size != count * SECTOR)
            cr_assert_fail("turn %d", turn);
        writes[i].log_sector += header + count;
        writes[i].sector += count;
        writes[i].left -= count;
    }
}

Test(log_nbd, a_filter_that_has_written_before_yields_no_record)
{
    cr_assert_eq(request(513, 9, 0, 8).kind, LOG_NBD_ANSWERED);
    cr_assert_eq(request(1, 9, 0, 8).kind, LOG_NBD_ANSWERED);
    cr_assert_eq(nbd.phase, LOG_NBD_UNFRAMED);
}

Test(log_nbd, more_data_than_announced_ends_the_records)
{
    cr_assert_eq(request(1, 1, 0, 8).kind, LOG_NBD_ZERO);
    cr_assert_eq(request(10, 10, 0, 8).kind, LOG_NBD_ANSWERED);
    cr_assert_eq(nbd.phase, LOG_NBD_UNFRAMED);
}

Test(log_nbd, too_many_long_writes_end_the_records)
{
    nbd.split_count = LOG_NBD_SPLITS_MAX - 1;
    cr_assert_eq(request(1, 2, 0, 8).kind, LOG_NBD_WRITE);
    cr_assert_eq(request(10, 2, 0, 8).kind, LOG_NBD_ANSWERED);
    cr_assert_eq(nbd.phase, LOG_NBD_UNFRAMED);
}
