// SPDX-License-Identifier: ISC
#include "failover/core/lease_codec.h"

#include <string.h>

#include "wire/codec.h"

enum { LEASE_MAJOR = 1 };

static const struct wire_scan_limits limits = {
    .bytes_max = WIRE_LEASE_MAX, .items_max = 64, .depth_max = WIRE_DEPTH_MAX, .minimal = true};

static void lease_fields(struct wire_codec *c, struct lease *lease)
{
    wire_array(c, 6);
    wire_bytes(c, lease->vm.bytes, PPN_REQUEST_ID_SIZE);
    wire_u64(c, &lease->epoch);
    wire_u64(c, &lease->id);
    wire_bytes(c, lease->owner.bytes, PPN_ID_SIZE);
    wire_bytes(c, lease->holder.bytes, PPN_ID_SIZE);
    wire_bytes(c, lease->witness.bytes, PPN_ID_SIZE);
    wire_end(c);
    if (lease->id == 0 || lease->epoch == 0 || ppn_node_id_equal(&lease->owner, &lease->holder) ||
        ppn_node_id_equal(&lease->owner, &lease->witness) ||
        ppn_node_id_equal(&lease->holder, &lease->witness))
        wire_fail(c, PPN_ERROR_INVALID);
}

static enum ppn_error message_fields(struct wire_codec *c, struct lease_message *message)
{
    wire_message(c, LEASE_MAJOR, 7);
    wire_u32(c, &message->kind);
    if (message->kind > LEASE_VOTE)
        wire_fail(c, PPN_ERROR_UNSUPPORTED);
    lease_fields(c, &message->lease);
    wire_u64(c, &message->run);
    wire_i64(c, &message->asked.ns);
    wire_u64(c, &message->ticket);
    wire_bool(c, &message->willing);
    wire_end(c);
    return wire_finish(c);
}

enum ppn_error wire_lease_encode(const struct lease_message *message, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    return message_fields(&c, (struct lease_message *)message);
}

enum ppn_error wire_lease_decode(struct ppn_slice bytes, struct lease_message *message)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(message, 0, sizeof(*message));
    return message_fields(&c, message);
}

static enum ppn_error row_fields(struct wire_codec *c, struct lease_row *row)
{
    wire_message(c, LEASE_MAJOR, 4);
    lease_fields(c, &row->lease);
    wire_bool(c, &row->voted);
    wire_bool(c, &row->forced);
    wire_end(c);
    return wire_finish(c);
}

enum ppn_error wire_lease_row_encode(const struct lease_row *row, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    return row_fields(&c, (struct lease_row *)row);
}

enum ppn_error wire_lease_row_decode(struct ppn_slice bytes, struct lease_row *row)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(row, 0, sizeof(*row));
    return row_fields(&c, row);
}
