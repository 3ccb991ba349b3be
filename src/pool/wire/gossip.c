// SPDX-License-Identifier: ISC
#include "pool/wire/gossip.h"

#include <string.h>

#include "pool/wire/codec.h"

enum { GOSSIP_MAJOR = 1, WANT_KINDS_MAX = 0x7f, HEADER_SIZE_MAX = 36 };

_Static_assert(1 + 1 + 1 + WIRE_SIZE_U32 + 2 * WIRE_SIZE_UINT + WIRE_SIZE_U8 + 1 + 2 * 3 <=
                   HEADER_SIZE_MAX,
               "fields of every packet, the array headers of items and of a part");
_Static_assert(HEADER_SIZE_MAX + 0 <= GOSSIP_ENCODED_HEADER_MAX, "the core's bound holds");
_Static_assert(1 + WIRE_SIZE_UINT + 2 * WIRE_SIZE_U32 + 1 <= GOSSIP_ENCODED_CHECK_MAX, "CHECK");
_Static_assert(WIRE_SIZE_U32 + 0 <= GOSSIP_ENCODED_BUCKET_MAX, "DIGEST");
_Static_assert(2 * WIRE_SIZE_UINT + 1 <= GOSSIP_ENCODED_RANGE_MAX, "RANGE");
_Static_assert(1 + WIRE_SIZE_UINT + 4 * WIRE_SIZE_U32 + 1 <= GOSSIP_ENCODED_ROW_MAX, "row");
_Static_assert(1 + WIRE_SIZE_UINT + 1 <= GOSSIP_ENCODED_WANT_MAX, "WANT");
_Static_assert(GOSSIP_ITEMS_MAX <= 15, "the items' array header is one byte");

static const struct wire_scan_limits limits = {
    .bytes_max = PPN_DATAGRAM_MAX, .items_max = 512, .depth_max = WIRE_DEPTH_MAX, .minimal = true};

static void check(struct wire_codec *c, struct gossip_packet *packet)
{
    wire_array(c, 4);
    wire_u64(c, &packet->of.check.subject);
    wire_u32(c, &packet->of.check.epoch);
    wire_u32(c, &packet->of.check.incarnation);
    wire_range(c, &packet->of.check.outcome, GOSSIP_OUTCOME_REACHED, GOSSIP_OUTCOME_END - 1);
    wire_end(c);
}

static void digest(struct wire_codec *c, struct gossip_packet *packet)
{
    wire_tuple(c, GOSSIP_BUCKETS);
    for (uint32_t i = 0; i < GOSSIP_BUCKETS; i++)
        wire_u32(c, &packet->of.digest.buckets[i]);
    wire_end(c);
}

static void range(struct wire_codec *c, struct gossip_packet *packet)
{
    wire_array(c, 3);
    wire_u64(c, &packet->of.range.first);
    wire_u64(c, &packet->of.range.last);
    wire_list(c, &packet->of.range.count, GOSSIP_ROWS_MAX);
    for (uint32_t i = 0; i < packet->of.range.count; i++) {
        struct gossip_row *row = &packet->of.range.rows[i];
        wire_array(c, 6);
        wire_u64(c, &row->tag);
        wire_u32(c, &row->epoch);
        wire_u32(c, &row->incarnation);
        wire_u32(c, &row->profile_sequence);
        wire_u32(c, &row->load_sequence);
        wire_u8(c, &row->standing, GOSSIP_ROW_STANDING_END - 1);
        wire_end(c);
    }
    wire_end(c);
    wire_end(c);
}

static void want(struct wire_codec *c, struct gossip_packet *packet)
{
    wire_list(c, &packet->of.want.count, GOSSIP_WANTS_MAX);
    for (uint32_t i = 0; i < packet->of.want.count; i++) {
        wire_array(c, 2);
        wire_u64(c, &packet->of.want.wants[i].tag);
        wire_u8(c, &packet->of.want.wants[i].kinds, WANT_KINDS_MAX);
        wire_end(c);
    }
    wire_end(c);
}

static void part(struct wire_codec *c, struct gossip_packet *packet)
{
    switch (packet->kind) {
    case GOSSIP_CHECK:
    case GOSSIP_CHECKED:
        check(c, packet);
        return;
    case GOSSIP_DIGEST:
        digest(c, packet);
        return;
    case GOSSIP_RANGE:
        range(c, packet);
        return;
    case GOSSIP_WANT:
        want(c, packet);
        return;
    case GOSSIP_PING:
    case GOSSIP_ACK:
    case GOSSIP_NEWS:
    case GOSSIP_PACKET_KIND_END:
        if (wire_present(c, false))
            wire_fail(c, PPN_ERROR_INVALID);
    }
}

static void packet_fields(struct wire_codec *c, struct gossip_packet *packet)
{
    wire_message(c, GOSSIP_MAJOR, 8);
    wire_range(c, &packet->kind, GOSSIP_PING, GOSSIP_PACKET_KIND_END - 1);
    wire_u32(c, &packet->probe);
    wire_u64(c, &packet->view_digest);
    wire_u64(c, &packet->load_digest);
    wire_u8(c, &packet->health, UINT8_MAX);
    wire_list(c, &packet->item_count, GOSSIP_ITEMS_MAX);
    for (uint32_t i = 0; i < packet->item_count; i++)
        wire_bin(c, &packet->items[i], 1, GOSSIP_ITEM_SIZE_MAX);
    wire_end(c);
    part(c, packet);
    wire_end(c);
}

enum ppn_error wire_gossip_encode(const struct gossip_packet *packet, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    packet_fields(&c, (struct gossip_packet *)packet);
    return wire_finish(&c);
}

enum ppn_error wire_gossip_decode(struct ppn_slice bytes, struct gossip_packet *packet)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(packet, 0, sizeof(*packet));
    packet_fields(&c, packet);
    return wire_finish(&c);
}
