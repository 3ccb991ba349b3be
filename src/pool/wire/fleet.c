// SPDX-License-Identifier: ISC
#include "pool/wire/fleet.h"

#include <string.h>

#include "pool/wire/codec.h"

enum {
    FLEET_MAJOR = 1,
    MESSAGE_SIZE_MAX = 2 + 1 + WIRE_SIZE_BIN16 + WIRE_SIZE_U32 + WIRE_SIZE_UINT + 1 +
                       WIRE_SIZE_BIN32 + 1 + WIRE_SIZE_U8 + WIRE_SIZE_BOOL + WIRE_SIZE_U8 + 2 +
                       PPN_REASON_MAX + 5 + FLEET_SPEC_MAX + WIRE_SIZE_ADVICE,
    ROW_SIZE_MAX = 2 + 1 + WIRE_SIZE_BIN16 + 2 * WIRE_SIZE_BIN32 + 2 * WIRE_SIZE_U32 +
                   2 * WIRE_SIZE_UINT + 1 + WIRE_SIZE_U8 + 2 + PPN_REASON_MAX +
                   (1 + 2 * WIRE_SIZE_UINT + WIRE_SIZE_U32) + 3 +
                   FLEET_ATTEMPTS_MAX * (1 + WIRE_SIZE_U32 + WIRE_SIZE_BIN32) + 5 + FLEET_SPEC_MAX
};

_Static_assert(MESSAGE_SIZE_MAX + 0 <= WIRE_FLEET_MAX, "a message always fits");
_Static_assert(ROW_SIZE_MAX + 0 <= WIRE_FLEET_ROW_MAX, "a row always fits");

static const struct wire_scan_limits limits = {.bytes_max = WIRE_FLEET_ROW_MAX,
                                               .items_max = 256,
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};

static void node_or_nil(struct wire_codec *c, struct ppn_node_id *node)
{
    if (wire_present(c, !ppn_node_id_is_zero(node)))
        wire_bytes(c, node->bytes, PPN_ID_SIZE);
}

static void spec_or_nil(struct wire_codec *c, struct ppn_slice *spec)
{
    if (wire_present(c, spec->size > 0))
        wire_bin(c, spec, 1, FLEET_SPEC_MAX);
}

static bool kind_known(uint64_t kind)
{
#define X(name, number, word)                                                                      \
    if (kind == (number))                                                                          \
        return true;
    FLEET_MSG_KINDS(X)
#undef X
    return false;
}

static void message_fields(struct wire_codec *c, struct fleet_msg *message)
{
    wire_message(c, FLEET_MAJOR, 14);
    wire_u32(c, &message->kind);
    if (!kind_known(message->kind))
        wire_fail(c, PPN_ERROR_UNSUPPORTED);
    wire_bytes(c, message->request.bytes, PPN_REQUEST_ID_SIZE);
    wire_u32(c, &message->attempt);
    wire_u64(c, &message->round);
    wire_range(c, &message->phase, 0, FLEET_PHASE_COUNT - 1);
    node_or_nil(c, &message->node);
    wire_range(c, &message->step, 0, FLEET_STEP_COUNT - 1);
    wire_range(c, &message->percent, 0, 100);
    wire_bool(c, &message->removed);
    wire_enum(c, &message->code, PPN_ERROR_COUNT - 1, PPN_ERROR_REFUSED);
    wire_text(c, message->reason, PPN_REASON_MAX);
    spec_or_nil(c, &message->spec);
    if ((message->kind == FLEET_MSG_PREPARE) != (message->spec.size > 0))
        wire_fail(c, PPN_ERROR_INVALID);
    if (wire_more(c))
        wire_text(c, message->advice.text, PPN_PACKED_ADVICE_MAX);
    wire_end(c);
}

enum ppn_error wire_fleet_encode(const struct fleet_msg *message, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    struct fleet_msg copy = *message;
    if (copy.percent > 100) /* more bytes were fetched than the peer announced */
        copy.percent = 100;
    message_fields(&c, &copy);
    return wire_finish(&c);
}

enum ppn_error wire_fleet_decode(struct ppn_slice bytes, struct fleet_msg *message)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(message, 0, sizeof(*message));
    message_fields(&c, message);
    return wire_finish(&c);
}

void wire_fleet_key_encode(const struct fleet_key *key, struct ppn_writer *writer)
{
    ppn_write(writer, ppn_slice(key->request.bytes, PPN_REQUEST_ID_SIZE));
    if (key->kind == FLEET_ROW_HOLD)
        ppn_write(writer, ppn_slice(key->origin.bytes, PPN_ID_SIZE));
}

static void row_fields(struct wire_codec *c, struct fleet_row *row)
{
    wire_message(c, FLEET_MAJOR, 15);
    wire_range(c, &row->key.kind, FLEET_ROW_REQUEST, FLEET_ROW_HOLD);
    wire_bytes(c, row->key.request.bytes, PPN_REQUEST_ID_SIZE);
    node_or_nil(c, &row->key.origin);
    wire_u32(c, &row->state);
    wire_u32(c, &row->attempt);
    node_or_nil(c, &row->node);
    wire_i64(c, &row->created_unix_ms);
    wire_i64(c, &row->changed_unix_ms);
    wire_range(c, &row->tomb, 0, FLEET_TOMB_REMOVED);
    wire_enum(c, &row->code, PPN_ERROR_COUNT - 1, PPN_ERROR_REFUSED);
    wire_text(c, row->reason, PPN_REASON_MAX);
    wire_tuple(c, 3);
    wire_u64(c, &row->reserve.memory_bytes);
    wire_u64(c, &row->reserve.disk_bytes);
    wire_u32(c, &row->reserve.vcpus);
    wire_end(c);
    wire_list(c, &row->abandoned_count, FLEET_ATTEMPTS_MAX);
    for (uint32_t i = 0; i < row->abandoned_count; i++) {
        wire_tuple(c, 2);
        wire_u32(c, &row->abandoned[i].attempt);
        wire_bytes(c, row->abandoned[i].node.bytes, PPN_ID_SIZE);
        wire_end(c);
    }
    wire_end(c);
    spec_or_nil(c, &row->spec);
    wire_end(c);
}

enum ppn_error wire_fleet_row_encode(const struct fleet_row *row, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    row_fields(&c, (struct fleet_row *)row);
    return wire_finish(&c);
}

enum ppn_error wire_fleet_row_decode(struct ppn_slice bytes, struct fleet_row *row)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(row, 0, sizeof(*row));
    row_fields(&c, row);
    if ((row->key.kind == FLEET_ROW_HOLD) == ppn_node_id_is_zero(&row->key.origin))
        wire_fail(&c, PPN_ERROR_INVALID);
    return wire_finish(&c);
}
