// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/slice.h"
#include "fuzz.h"
#include "wg/bridge/frame.h"
#include "wg/bridge/tcp_limits.h"

/* The input is a stream from an unknown sender. Cut into pieces or read as a whole, it must give the
 * same frames. The same bytes then say which calls tcp_limits gets. */

static size_t read_all(const uint8_t *data, size_t size, size_t piece, uint64_t *sum)
{
    struct bridge_reader reader = {0};
    struct bridge_frame frame;
    size_t count = 0;
    *sum = 0;
    for (size_t at = 0; at < size;) {
        size_t take = size - at < piece ? size - at : piece;
        struct ppn_slice input = ppn_slice(data + at, take);
        enum bridge_read got;
        at += take;
        while ((got = bridge_reader_next(&reader, &input, &frame)) == BRIDGE_READ_FRAME) {
            PPN_ASSERT(frame.datagram.size > 0 && frame.datagram.size <= BRIDGE_DATAGRAM_MAX);
            for (size_t i = 0; i < frame.datagram.size; i++)
                *sum = *sum * 31 + frame.datagram.data[i];
            *sum = *sum * 31 + frame.port;
            count++;
        }
        if (got == BRIDGE_READ_BAD)
            return count;
        PPN_ASSERT(input.size == 0);
    }
    return count;
}

static void live(const uint8_t *data, size_t size)
{
    static struct tcp_limits limits;
    static const struct tcp_limits_config config = {51820, 51821, 51830};
    int64_t now_ms = 0;
    bool open[TCP_LIMITS_SLOTS] = {false};
    tcp_limits_init(&limits, &config);
    for (size_t i = 0; i + 4 <= size; i += 4) {
        uint32_t slot = (uint32_t)(data[i + 1] << 8 | data[i + 2]) % TCP_LIMITS_SLOTS;
        struct ppn_instant now = {now_ms * 1000000};
        struct ppn_endpoint from = {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1},
                                    51821};
        uint16_t port;
        bool reserved;
        from.address[15] = data[i + 3];
        if (data[i] % 4 == 0) {
            slot = tcp_limits_open(&limits, now, &from);
            if (slot != TCP_LIMITS_NONE)
                open[slot] = true;
        } else if (data[i] % 4 == 1 && open[slot]) {
            if (tcp_limits_up(&limits, slot, (uint16_t)(51818 + data[i + 3] % 16), 1452, &port) ==
                TCP_LIMITS_CLOSE) {
                (void)tcp_limits_close(&limits, now, slot);
                open[slot] = false;
            }
        } else if (data[i] % 4 == 2) {
            (void)tcp_limits_down(&limits, now, slot, &from, 80, &port);
        } else {
            now_ms += data[i + 3] * 16;
            while ((slot = tcp_limits_expired(&limits, (struct ppn_instant){now_ms * 1000000},
                                              &reserved)) != TCP_LIMITS_NONE) {
                PPN_ASSERT(open[slot] != reserved);
                if (!reserved)
                    (void)tcp_limits_close(&limits, (struct ppn_instant){now_ms * 1000000}, slot);
                open[slot] = false;
            }
        }
        uint32_t count = 0;
        for (size_t k = 0; k < TCP_LIMITS_SLOTS; k++)
            count += open[k];
        PPN_ASSERT(count == limits.stats.open && count <= TCP_LIMITS_OPEN_MAX);
        PPN_ASSERT(limits.stats.unanswered <= TCP_LIMITS_UNANSWERED_MAX);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint64_t whole, pieces;
    size_t count = read_all(data, size, size > 0 ? size : 1, &whole);
    PPN_ASSERT(read_all(data, size, size > 0 ? 1 + data[0] : 1, &pieces) == count);
    PPN_ASSERT(whole == pieces);
    live(data, size);
    return 0;
}
