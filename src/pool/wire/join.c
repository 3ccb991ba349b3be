// SPDX-License-Identifier: ISC
#include "pool/wire/join.h"

#include <string.h>

#include "pool/wire/codec.h"
#include "pool/wire/log.h"

enum { HINTS_MAJOR = 1 };

_Static_assert(WIRE_LOG_BATCH_MAX + 16 <= WIRE_JOIN_MESSAGE_MAX, "a batch fits a message");
_Static_assert(16 + WIRE_JOIN_HINTS_MAX *
                           (2 + WIRE_SIZE_BIN32 + PPN_ENDPOINTS_MAX * WIRE_SIZE_ENDPOINT) <=
                   WIRE_JOIN_HINTS_BYTES_MAX,
               "full hints fit");

static const struct wire_scan_limits limits = {.bytes_max = WIRE_JOIN_MESSAGE_MAX,
                                               .items_max = 64,
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};
static const struct wire_scan_limits hint_limits = {.bytes_max = WIRE_JOIN_HINTS_BYTES_MAX,
                                                    .items_max = 4096,
                                                    .depth_max = WIRE_DEPTH_MAX,
                                                    .minimal = true};

/* The number of fields that a writer writes, including the major version and the kind. */
static uint32_t field_count(enum wire_join_kind kind)
{
    switch (kind) {
    case WIRE_JOIN_STATUS:
        return 8;
    case WIRE_JOIN_KEEPALIVE:
    case WIRE_JOIN_DONE:
    case WIRE_JOIN_ADMIN:
        return 2;
    case WIRE_JOIN_REQUEST:
    case WIRE_JOIN_LOG_BATCH:
    case WIRE_JOIN_PEER_HINTS:
    case WIRE_JOIN_DATA:
    case WIRE_JOIN_STATE_KEY:
        break;
    }
    return 3;
}

static void status_fields(struct wire_codec *c, struct wire_join_status *status)
{
    wire_range(c, &status->state, 0, WIRE_JOIN_ADMITTED);
    wire_name(c, status->network_name, true);
    wire_u32(c, &status->position);
    wire_enum(c, &status->error, PPN_ERROR_COUNT - 1, PPN_ERROR_REFUSED);
    wire_str(c, &status->reason, WIRE_JOIN_REASON_MAX);
    if (wire_more(c))
        wire_name(c, status->action, true);
}

static void message_fields(struct wire_codec *c, struct wire_join_message *message)
{
    wire_message(c, WIRE_JOIN_MAJOR, field_count(message->kind));
    wire_u32(c, &message->kind);
    if (message->kind < WIRE_JOIN_REQUEST || message->kind > WIRE_JOIN_STATE_KEY)
        wire_fail(c, PPN_ERROR_UNSUPPORTED);
    switch (message->kind) {
    case WIRE_JOIN_REQUEST:
        wire_bin(c, &message->request, 1, WIRE_JOIN_REQUEST_BYTES_MAX);
        break;
    case WIRE_JOIN_STATUS:
        status_fields(c, &message->status);
        break;
    case WIRE_JOIN_LOG_BATCH:
        wire_bin(c, &message->batch, 1, WIRE_LOG_BATCH_MAX);
        break;
    case WIRE_JOIN_PEER_HINTS:
        wire_bin(c, &message->hints, 1, WIRE_JOIN_HINTS_BYTES_MAX);
        break;
    case WIRE_JOIN_DATA:
    case WIRE_JOIN_STATE_KEY:
        wire_bin(c, &message->data, 1, WIRE_JOIN_DATA_MAX);
        break;
    case WIRE_JOIN_KEEPALIVE:
    case WIRE_JOIN_DONE:
    case WIRE_JOIN_ADMIN:
        break;
    }
    wire_end(c);
}

enum ppn_error wire_join_encode(const struct wire_join_message *message, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    message_fields(&c, (struct wire_join_message *)message);
    return wire_finish(&c);
}

enum ppn_error wire_join_decode(struct ppn_slice bytes, struct wire_join_message *message)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(message, 0, sizeof(*message));
    message_fields(&c, message);
    return wire_finish(&c);
}

static void hints_fields(struct wire_codec *c, struct wire_join_hint *hints, uint32_t *count,
                         uint32_t capacity)
{
    wire_message(c, HINTS_MAJOR, 2);
    wire_list(c, count, capacity);
    for (uint32_t i = 0; i < *count; i++) {
        wire_array(c, 2);
        wire_bytes(c, hints[i].node.bytes, PPN_ID_SIZE);
        wire_endpoints(c, hints[i].endpoints, &hints[i].endpoint_count, PPN_ENDPOINTS_MAX);
        wire_end(c);
    }
    wire_end(c);
    wire_end(c);
}

enum ppn_error wire_join_hints_encode(const struct wire_join_hint *hints, uint32_t count,
                                      struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    hints_fields(&c, (struct wire_join_hint *)hints, &count, WIRE_JOIN_HINTS_MAX);
    return wire_finish(&c);
}

enum ppn_error wire_join_hints_decode(struct ppn_slice bytes, struct wire_join_hint *hints,
                                      uint32_t capacity, uint32_t *count)
{
    struct wire_codec c = wire_reading(bytes, &hint_limits);
    memset(hints, 0, capacity * sizeof(*hints));
    hints_fields(&c, hints, count, capacity);
    return wire_finish(&c);
}
