// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "vm/replica/core/replica_codec.h"

static struct ppn_slice ask(uint64_t write_log, uint8_t bytes[static WIRE_REPLICA_MAX])
{
    struct ppn_writer writer = ppn_writer(bytes, WIRE_REPLICA_MAX);
    struct wire_replica message = {.is_order = true,
                                   .order = {.kind = REPLICA_ASK, .epoch = 1, .round = 2},
                                   .image_bytes = 3,
                                   .write_log = write_log};
    cr_assert_eq(wire_replica_encode(&message, &writer), PPN_OK);
    return ppn_written(&writer);
}

Test(codec, an_ask_names_its_write_log_or_none)
{
    static const uint64_t logs[] = {UINT64_MAX, 1, 0};
    uint8_t bytes[WIRE_REPLICA_MAX];
    struct wire_replica message;
    for (size_t i = 0; i < sizeof(logs) / sizeof(*logs); i++) {
        struct ppn_slice encoded = ask(logs[i], bytes);
        cr_assert_neq(wire_replica_decode(ppn_slice(bytes, encoded.size - 1), &message), PPN_OK);
        cr_assert_eq(wire_replica_decode(encoded, &message), PPN_OK);
        cr_assert(message.write_log == logs[i] && message.image_bytes == 3);
    }
}

Test(codec, the_write_log_follows_the_twelve_fields_that_older_nodes_read)
{
    enum { ARRAY_OF_12 = 0x9c, ARRAY_OF_13 };
    uint8_t plain[WIRE_REPLICA_MAX], with_log[WIRE_REPLICA_MAX];
    size_t size = ask(0, plain).size;
    uint8_t *order = memchr(plain, ARRAY_OF_12, size);
    cr_assert_not_null(order);
    *order = ARRAY_OF_13;
    plain[size] = 7;
    cr_assert_eq(ask(7, with_log).size, size + 1);
    cr_assert_eq(memcmp(plain, with_log, size + 1), 0);
}
