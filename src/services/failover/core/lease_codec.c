// SPDX-License-Identifier: ISC
#include "services/failover/core/lease_codec.h"

#include <string.h>

#include "pool/wire/codec.h"

/* A lease that names a log has a major version of its own. An older release would skip appended
 * fields, and mistake a manual lease for an automatic one. */
enum { LEASE_MAJOR = 1, LEASE_MAJOR_LOG = 2 };

static const struct wire_scan_limits limits = {
    .bytes_max = WIRE_LEASE_MAX, .items_max = 64, .depth_max = WIRE_DEPTH_MAX, .minimal = true};

/* Returns whether the lease names a log. */
static bool major_field(struct wire_codec *c, const struct lease *lease)
{
    uint32_t major = lease->write_log != 0 || lease->manual ? LEASE_MAJOR_LOG : LEASE_MAJOR;
    wire_u32(c, &major);
    if (major != LEASE_MAJOR && major != LEASE_MAJOR_LOG)
        wire_fail(c, PPN_ERROR_VERSION);
    return major == LEASE_MAJOR_LOG;
}

static void lease_fields(struct wire_codec *c, struct lease *lease, bool has_log)
{
    wire_array(c, has_log ? 8 : 6);
    wire_bytes(c, lease->vm.bytes, PPN_REQUEST_ID_SIZE);
    wire_u64(c, &lease->epoch);
    wire_u64(c, &lease->id);
    wire_bytes(c, lease->owner.bytes, PPN_ID_SIZE);
    wire_bytes(c, lease->target.bytes, PPN_ID_SIZE);
    wire_bytes(c, lease->witness.bytes, PPN_ID_SIZE);
    if (has_log) {
        wire_u64(c, &lease->write_log);
        wire_bool(c, &lease->manual);
    }
    wire_end(c);
    if (lease->id == 0 || lease->epoch == 0 || ppn_node_id_equal(&lease->owner, &lease->target) ||
        ppn_node_id_equal(&lease->owner, &lease->witness) ||
        ppn_node_id_equal(&lease->target, &lease->witness) || (has_log && lease->write_log == 0))
        wire_fail(c, PPN_ERROR_INVALID);
}

static enum ppn_error message_fields(struct wire_codec *c, struct lease_message *message)
{
    wire_array(c, message->lease.write_log != 0 ? 9 : 7);
    bool has_log = major_field(c, &message->lease);
    wire_u32(c, &message->kind);
    if (message->kind > (has_log ? LEASE_CONFIRMED : LEASE_VOTE))
        wire_fail(c, PPN_ERROR_UNSUPPORTED);
    lease_fields(c, &message->lease, has_log);
    wire_u64(c, &message->run);
    wire_i64(c, &message->asked.ns);
    wire_u64(c, &message->ticket);
    wire_bool(c, &message->willing);
    if (has_log) {
        wire_bool(c, &message->unable);
        wire_bool(c, &message->awake);
    }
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
    wire_array(c, 4);
    lease_fields(c, &row->lease, major_field(c, &row->lease));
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
