// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_codec.h"

#include <string.h>

#include "pool/wire/codec.h"

enum { REPLICA_MAJOR = 1, SMALL_FIELDS_MAX = 256, GENERATION_SIZE = 16 };

_Static_assert(WIRE_REPLICA_VM_MAX + WIRE_REPLICA_TIMELINE_MAX + SMALL_FIELDS_MAX <=
                   WIRE_REPLICA_MAX,
               "an order always fits");
_Static_assert((REPLICA_BRANCHES_MAX * GENERATION_SIZE) + SMALL_FIELDS_MAX <=
                   WIRE_REPLICA_TIMELINE_MAX,
               "a timeline always fits");
_Static_assert(PPN_FAILURE_TEXT_MAX + WIRE_SIZE_ADVICE + SMALL_FIELDS_MAX <= WIRE_REPLICA_MAX,
               "a state always fits");
_Static_assert(REPLICA_PEERS_MAX *WIRE_SIZE_BIN32 + SMALL_FIELDS_MAX <= WIRE_REPLICA_ROW_MAX,
               "a row always fits");

static const struct wire_scan_limits limits = {
    .bytes_max = WIRE_REPLICA_MAX, .items_max = 128, .depth_max = WIRE_DEPTH_MAX, .minimal = true};

static void time_ms(struct wire_codec *c, int64_t *ms)
{
    wire_i64(c, ms);
    if (*ms < 0 || *ms > REPLICA_TIME_MAX_MS)
        wire_fail(c, PPN_ERROR_INVALID);
}

static struct ppn_slice pack_generations(const struct replica_timeline *timeline,
                                         struct ppn_writer writer)
{
    for (uint32_t i = 0; i < timeline->count; i++) {
        ppn_write_u64(&writer, timeline->ends[i].branch);
        ppn_write_u64(&writer, timeline->ends[i].number);
    }
    return ppn_written(&writer);
}

static bool unpack_generations(struct ppn_slice bytes, struct replica_timeline *timeline)
{
    uint64_t before = timeline->forgotten;
    for (size_t at = 0; at < bytes.size; at += GENERATION_SIZE) {
        struct replica_generation end = {ppn_read_u64(bytes.data + at),
                                         ppn_read_u64(bytes.data + at + 8)};
        if (end.branch > INT64_MAX || end.number > INT64_MAX || end.number <= before)
            return false;
        timeline->ends[timeline->count++] = end;
        before = end.number;
    }
    return true;
}

static void timeline_fields(struct wire_codec *c, struct replica_timeline *timeline)
{
    uint8_t bytes[REPLICA_BRANCHES_MAX * GENERATION_SIZE];
    struct ppn_slice ends = pack_generations(timeline, ppn_writer(bytes, sizeof(bytes)));

    wire_array(c, 4);
    wire_u64(c, &timeline->epoch);
    wire_u64(c, &timeline->moves);
    wire_u64(c, &timeline->forgotten);
    wire_packed(c, &ends, GENERATION_SIZE, REPLICA_BRANCHES_MAX);
    wire_end(c);
    if (timeline->epoch == 0 || (wire_reads(c) && !unpack_generations(ends, timeline)))
        wire_fail(c, PPN_ERROR_INVALID);
}

/* Every increment is a stream, but a peer with 0.6.0 uses one only if this flag is set. */
static void stream_flag(struct wire_codec *c)
{
    wire_bool(c, &(bool){true});
}

static void order_fields(struct wire_codec *c, struct wire_replica *message)
{
    struct replica_order *order = &message->order;
    bool has_timeline = message->timeline.epoch != 0;
    wire_array(c, has_timeline ? 14 : message->write_log != 0 ? 13 : 12);
    wire_known(c, &order->kind, REPLICA_PROBE);
    wire_u64(c, &order->epoch);
    wire_u64(c, &order->round);
    wire_u64(c, &order->ticket);
    wire_bytes(c, order->base.bytes, REPLICA_POINT_SIZE);
    wire_bytes(c, order->point.bytes, REPLICA_POINT_SIZE);
    time_ms(c, &order->before_ms);
    wire_bool(c, &message->resync);
    wire_bool(c, &message->has_pack);
    wire_bin(c, &message->listed, 0, WIRE_REPLICA_VM_MAX);
    wire_u64(c, &message->image_bytes);
    if (wire_more(c))
        stream_flag(c);
    if (wire_reads(c) ? wire_more(c) : message->write_log != 0 || has_timeline)
        wire_u64(c, &message->write_log);
    if (wire_reads(c) ? wire_more(c) : has_timeline)
        timeline_fields(c, &message->timeline);
    wire_end(c);
    if (order->epoch == 0 || order->round == 0)
        wire_fail(c, PPN_ERROR_INVALID);
}

static void state_fields(struct wire_codec *c, struct wire_replica *message)
{
    struct replica_state *state = &message->state;
    wire_array(c, 12);
    wire_known(c, &state->answer, REPLICA_ABSENT);
    wire_u64(c, &state->round);
    wire_u64(c, &state->ticket);
    wire_bytes(c, state->point.bytes, REPLICA_POINT_SIZE);
    wire_bool(c, &state->complete);
    wire_enum(c, &state->failure.code, PPN_ERROR_COUNT - 1, PPN_ERROR_REFUSED);
    wire_text(c, state->failure.text, PPN_FAILURE_TEXT_MAX - 1);
    if (wire_more(c)) {
        stream_flag(c);
        wire_u64(c, &state->filled_bytes);
    }
    if (wire_more(c))
        wire_advice(c, &state->failure.advice);
    if (wire_more(c)) {
        time_ms(c, &state->age_ms);
        wire_text(c, message->name, PPN_NAME_MAX);
    }
    wire_end(c);
}

static void snapshots_fields(struct wire_codec *c, struct wire_replica *message)
{
    struct wire_replica_snapshots *snapshots = &message->snapshots;
    bool has_timeline = message->timeline.epoch != 0;
    wire_array(c, has_timeline ? 12 : 11);
    wire_packed(c, &snapshots->ids, PPN_REQUEST_ID_SIZE, WIRE_REPLICA_SNAPSHOTS_MAX);
    wire_bytes(c, snapshots->request.bytes, PPN_REQUEST_ID_SIZE);
    wire_u64(c, &snapshots->block);
    wire_bytes(c, snapshots->key_id, PPN_KEY_ID_SIZE);
    wire_bytes(c, snapshots->slice.bytes, PPN_REQUEST_ID_SIZE);
    wire_u32(c, &snapshots->firmware);
    wire_bin(c, &snapshots->entry, 0, WIRE_REPLICA_ENTRY_MAX);
    wire_bytes(c, snapshots->snapshot.bytes, PPN_REQUEST_ID_SIZE);
    wire_bool(c, &snapshots->settled);
    wire_text(c, snapshots->problem, PPN_REASON_MAX);
    if (wire_more(c))
        wire_bytes(c, snapshots->origin.bytes, PPN_REQUEST_ID_SIZE);
    if (wire_reads(c) ? wire_more(c) : has_timeline)
        timeline_fields(c, &message->timeline);
    wire_end(c);
    if (snapshots->block > INT64_MAX)
        wire_fail(c, PPN_ERROR_INVALID);
}

static enum ppn_error message_fields(struct wire_codec *c, struct wire_replica *message)
{
    wire_message(c, REPLICA_MAJOR, message->has_snapshots ? 5 : 4);
    wire_bytes(c, message->vm.bytes, PPN_REQUEST_ID_SIZE);
    wire_bool(c, &message->is_order);
    bool has_snapshots = !wire_present(c, !message->has_snapshots);
    if (wire_reads(c))
        message->has_snapshots = has_snapshots;
    if (has_snapshots)
        snapshots_fields(c, message);
    else if (message->is_order)
        order_fields(c, message);
    else
        state_fields(c, message);
    wire_end(c);
    return wire_finish(c);
}

enum ppn_error wire_replica_encode(const struct wire_replica *message, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    return message_fields(&c, (struct wire_replica *)message);
}

enum ppn_error wire_replica_decode(struct ppn_slice bytes, struct wire_replica *message)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(message, 0, sizeof(*message));
    return message_fields(&c, message);
}

static enum ppn_error timeline_file_fields(struct wire_codec *c, struct replica_timeline *timeline)
{
    wire_message(c, REPLICA_MAJOR, 2);
    timeline_fields(c, timeline);
    wire_end(c);
    return wire_finish(c);
}

enum ppn_error wire_replica_timeline_encode(const struct replica_timeline *timeline,
                                            struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    return timeline_file_fields(&c, (struct replica_timeline *)timeline);
}

enum ppn_error wire_replica_timeline_decode(struct ppn_slice bytes,
                                            struct replica_timeline *timeline)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(timeline, 0, sizeof(*timeline));
    return timeline_file_fields(&c, timeline);
}

static enum ppn_error row_fields(struct wire_codec *c, struct wire_replica_row *row)
{
    wire_message(c, REPLICA_MAJOR, 7);
    wire_u64(c, &row->epoch);
    wire_list(c, &row->peer_count, REPLICA_PEERS_MAX);
    for (uint32_t i = 0; i < row->peer_count; i++)
        wire_bytes(c, row->peers[i].bytes, PPN_ID_SIZE);
    wire_end(c);
    wire_bytes(c, row->target.bytes, PPN_ID_SIZE);
    wire_bytes(c, row->good.bytes, PPN_ID_SIZE);
    time_ms(c, &row->data_unix_ms);
    wire_bool(c, &row->removed);
    wire_end(c);
    return wire_finish(c);
}

enum ppn_error wire_replica_row_encode(const struct wire_replica_row *row,
                                       struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    return row_fields(&c, (struct wire_replica_row *)row);
}

enum ppn_error wire_replica_row_decode(struct ppn_slice bytes, struct wire_replica_row *row)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(row, 0, sizeof(*row));
    return row_fields(&c, row);
}
