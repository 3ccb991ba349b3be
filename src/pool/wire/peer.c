// SPDX-License-Identifier: ISC
#include "pool/wire/peer.h"

#include <string.h>

#include "lib/base/assert.h"
#include "pool/wire/codec.h"
#include "pool/wire/log.h"
#include "pool/wire/publication.h"
#include "pool/wire/vm.h"

enum { IMAGE_LIST_MAJOR = 1, HTTP_STATUS_MIN = 100, HTTP_STATUS_MAX = 599 };

_Static_assert(WIRE_API_BODY_MAX + WIRE_API_PATH_MAX + WIRE_API_QUERY_MAX + 64 <= WIRE_OPAQUE_MAX,
               "a request fits a frame");
_Static_assert(WIRE_IMAGE_CHUNK_MAX + 64 <= WIRE_OPAQUE_MAX, "a chunk fits a frame");
_Static_assert(WIRE_VM_LIST_MAX + 0 <= WIRE_OPAQUE_MAX, "a VM list fits a frame");
_Static_assert(WIRE_LOG_BATCH_MAX + 0 <= WIRE_OPAQUE_MAX, "a batch fits a frame");
_Static_assert(16 + PPN_IMAGES_MAX * (3 + WIRE_SIZE_NAME + WIRE_SIZE_BIN32 + 2 * WIRE_SIZE_UINT) <=
                   WIRE_IMAGE_LIST_MAX,
               "a full image list fits");

static const struct wire_scan_limits limits = {
    .bytes_max = PPN_FRAME_MAX, .items_max = 256, .depth_max = WIRE_DEPTH_MAX, .minimal = true};
static const struct wire_scan_limits image_limits = {.bytes_max = WIRE_IMAGE_LIST_MAX,
                                                     .items_max = PPN_IMAGES_MAX * 16,
                                                     .depth_max = WIRE_DEPTH_MAX,
                                                     .minimal = true};

struct ppn_hash wire_hashes_at(struct wire_hashes hashes, uint32_t index)
{
    struct ppn_hash hash;
    PPN_ASSERT(index < wire_hashes_count(hashes));
    memcpy(hash.bytes, hashes.bytes.data + (size_t)index * PPN_HASH_SIZE, PPN_HASH_SIZE);
    return hash;
}

static bool kind_known(uint64_t number)
{
#define X(name, value, rule, fields)                                                               \
    if (number == (value))                                                                         \
        return true;
    WIRE_PEER_KINDS(X)
#undef X
    return false;
}

enum wire_peer_rule wire_peer_rule(enum wire_peer_kind kind)
{
    switch (kind) {
#define X(name, value, rule, fields)                                                               \
    case WIRE_PEER_##name:                                                                         \
        return WIRE_RULE_##rule;
        WIRE_PEER_KINDS(X)
#undef X
    }
    return WIRE_RULE_CONNECTION;
}

static uint32_t payload_fields(enum wire_peer_kind kind)
{
    switch (kind) {
#define X(name, value, rule, fields)                                                               \
    case WIRE_PEER_##name:                                                                         \
        return (fields);
        WIRE_PEER_KINDS(X)
#undef X
    }
    return 0;
}

static void hello_fields(struct wire_codec *c, struct wire_hello *hello)
{
    wire_u32(c, &hello->major_min);
    wire_u32(c, &hello->major_max);
    wire_name(c, hello->name, true);
    wire_text(c, hello->software, WIRE_SOFTWARE_MAX);
    wire_u64(c, &hello->boot);
    wire_bytes(c, hello->nonce, WIRE_NONCE_SIZE);
}

static void image_data_fields(struct wire_codec *c, struct wire_image_data *data)
{
    wire_bytes(c, data->hash.bytes, PPN_HASH_SIZE);
    wire_u64(c, &data->offset);
    wire_u64(c, &data->size_bytes);
    wire_bin(c, &data->bytes, 0, WIRE_IMAGE_CHUNK_MAX);
}

static void api_request_fields(struct wire_codec *c, struct wire_api_request *request)
{
    /* wire_str cuts a long text, and that would change the request. */
    PPN_ASSERT(request->path.size <= WIRE_API_PATH_MAX);
    PPN_ASSERT(request->query.size <= WIRE_API_QUERY_MAX);
    wire_range(c, &request->method, 0, WIRE_API_DELETE);
    wire_str(c, &request->path, WIRE_API_PATH_MAX);
    wire_str(c, &request->query, WIRE_API_QUERY_MAX);
    wire_bin(c, &request->body, 0, WIRE_API_BODY_MAX);
    wire_u64(c, &request->content_length);
    wire_bool(c, &request->streaming);
    if (wire_more(c))
        wire_bool(c, &request->authority);
}

static void reason(struct wire_codec *c, enum ppn_error *reason)
{
    wire_enum(c, reason, PPN_ERROR_COUNT - 1, PPN_ERROR_REFUSED);
}

/* The payloads of the frames that belong to a stream. */
static void exchange_fields(struct wire_codec *c, struct wire_peer_frame *frame)
{
    switch ((int)frame->kind) {
    case WIRE_PEER_VM_LIST_WANT:
        wire_u64(c, &frame->known_digest);
        return;
    case WIRE_PEER_VM_LIST:
    case WIRE_PEER_VM_VANISHED:
        wire_bin(c, &frame->vm_list, 0, WIRE_VM_LIST_MAX);
        return;
    case WIRE_PEER_IMAGE_LIST:
        wire_bin(c, &frame->images, 1, WIRE_IMAGE_LIST_MAX);
        return;
    case WIRE_PEER_METRICS:
        wire_bin(c, &frame->metrics, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_IMAGE_WANT:
        wire_bytes(c, frame->image_want.hash.bytes, PPN_HASH_SIZE);
        wire_u64(c, &frame->image_want.offset);
        wire_range(c, &frame->image_want.length, 1, WIRE_IMAGE_CHUNK_MAX);
        return;
    case WIRE_PEER_IMAGE_DATA:
        image_data_fields(c, &frame->image_data);
        return;
    case WIRE_PEER_IMAGE_NONE:
        wire_bytes(c, frame->image_none.hash.bytes, PPN_HASH_SIZE);
        reason(c, &frame->image_none.reason);
        return;
    case WIRE_PEER_PUBLISH:
        wire_publication(c, &frame->publication);
        if (wire_more(c))
            wire_bool(c, &frame->makes_public);
        return;
    case WIRE_PEER_PUBLISHED:
        wire_publication(c, &frame->publication);
        return;
    case WIRE_PEER_NAME_CLAIM:
    case WIRE_PEER_NAME_HOLDER:
        wire_name(c, frame->name_use.name, false);
        wire_bytes(c, frame->name_use.request.bytes, PPN_REQUEST_ID_SIZE);
        return;
    case WIRE_PEER_API_REQUEST:
        api_request_fields(c, &frame->api_request);
        return;
    case WIRE_PEER_API_HEAD:
        wire_range(c, &frame->api_head.status, HTTP_STATUS_MIN, HTTP_STATUS_MAX);
        wire_str(c, &frame->api_head.content_type, WIRE_API_CONTENT_TYPE_MAX);
        return;
    case WIRE_PEER_API_DATA:
        wire_bin(c, &frame->api_data, 1, WIRE_API_DATA_MAX);
        return;
    case WIRE_PEER_API_WINDOW:
        wire_range(c, &frame->window, 1, WIRE_API_WINDOW);
        return;
    case WIRE_PEER_CLOSE:
        reason(c, &frame->close.reason);
        wire_str(c, &frame->close.text, WIRE_CLOSE_TEXT_MAX);
        if (wire_more(c))
            wire_text(c, frame->close.advice.text, PPN_PACKED_ADVICE_MAX);
        return;
    default:
        PPN_ASSERT(payload_fields(frame->kind) == 0);
    }
}

static void payload(struct wire_codec *c, struct wire_peer_frame *frame)
{
    switch ((int)frame->kind) {
    case WIRE_PEER_HELLO:
        hello_fields(c, &frame->hello);
        return;
    case WIRE_PEER_PROOF:
        wire_bytes(c, frame->proof, WIRE_PROOF_SIZE);
        return;
    case WIRE_PEER_PING:
        wire_u64(c, &frame->token);
        return;
    case WIRE_PEER_PONG:
        wire_u64(c, &frame->pong.token);
        wire_u64(c, &frame->pong.unix_ms);
        if (wire_more(c))
            wire_u32(c, &frame->pong.source);
        return;
    case WIRE_PEER_LOG_HEADS:
        wire_packed(c, &frame->heads.bytes, PPN_HASH_SIZE, WIRE_LOG_HASHES_MAX);
        return;
    case WIRE_PEER_LOG_WANT:
        wire_packed(c, &frame->want.has.bytes, PPN_HASH_SIZE, WIRE_LOG_HASHES_MAX);
        wire_bytes(c, frame->want.after.bytes, PPN_HASH_SIZE);
        return;
    case WIRE_PEER_LOG_ENTRIES:
    case WIRE_PEER_LOG_PUSH:
        wire_bin(c, &frame->batch, 1, WIRE_LOG_BATCH_MAX);
        return;
    case WIRE_PEER_REPLICA:
        wire_bin(c, &frame->replica, 1, WIRE_OPAQUE_MAX);
        break;
    case WIRE_PEER_MOVE:
    case WIRE_PEER_MOVE_ASK:
    case WIRE_PEER_MOVE_ANSWER:
        wire_bin(c, &frame->move, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_SHARED:
    case WIRE_PEER_SHARED_SUMMARY:
        wire_bin(c, &frame->shared, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_ALERTS:
        wire_bin(c, &frame->alerts, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_KEYS:
    case WIRE_PEER_SEALING:
        wire_bin(c, &frame->keys, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_LEASE:
        wire_bin(c, &frame->lease, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_FLEET:
        wire_bin(c, &frame->fleet, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_OWNERS_PUSH:
    case WIRE_PEER_OWNERS_WANT:
    case WIRE_PEER_OWNERS:
        wire_bin(c, &frame->owners, 1, WIRE_OPAQUE_MAX);
        return;
    case WIRE_PEER_VM_CHANGED:
        wire_u64(c, &frame->known_digest);
        return;
    case WIRE_PEER_VM_TIMES:
        wire_u64(c, &frame->vm_times.digest);
        wire_u64(c, &frame->vm_times.unix_ms);
        wire_packed(c, &frame->vm_times.times, WIRE_VM_TIME_SIZE, PPN_VMS_MAX);
        return;
    case WIRE_PEER_TRANSFER:
        wire_bytes(c, frame->transfer.key.bytes, PPN_HASH_SIZE);
        wire_bool(c, &frame->transfer.tunnel);
        return;
    case WIRE_PEER_JOIN:
        wire_bin(c, &frame->join.request, 1, WIRE_JOIN_NOTE_MAX);
        wire_endpoint(c, &frame->join.from);
        return;
    default:
        exchange_fields(c, frame);
    }
}

static void frame_fields(struct wire_codec *c, struct wire_peer_frame *frame)
{
    wire_message(c, WIRE_PEER_MAJOR, 4);
    wire_range(c, &frame->kind, 0, UINT8_MAX);
    wire_u32(c, &frame->stream);
    if (!kind_known(frame->kind))
        wire_fail(c, PPN_ERROR_UNSUPPORTED);
    wire_array(c, payload_fields(frame->kind));
    payload(c, frame);
    wire_end(c);
    wire_end(c);
}

enum ppn_error wire_peer_encode(const struct wire_peer_frame *frame, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    size_t start = writer->size;
    PPN_ASSERT(frame->kind != WIRE_PEER_PONG || frame->pong.unix_ms <= INT64_MAX);
    ppn_write_u32(writer, 0);
    frame_fields(&c, (struct wire_peer_frame *)frame);
    enum ppn_error error = wire_finish(&c);
    if (error)
        return error;
    size_t size = writer->size - start - WIRE_FRAME_PREFIX;
    if (size > PPN_FRAME_MAX)
        return PPN_ERROR_TOO_BIG;
    struct ppn_writer prefix = ppn_writer(writer->data + start, WIRE_FRAME_PREFIX);
    ppn_write_u32(&prefix, (uint32_t)size);
    return PPN_OK;
}

static bool is_sound_request(const struct wire_api_request *request)
{
    if (request->path.size == 0 || request->path.data[0] != '/')
        return false;
    for (size_t i = 0; i < request->path.size; i++)
        if (memchr(" ?#", request->path.data[i], 3))
            return false;
    return request->streaming || request->content_length == request->body.size;
}

/* Checks the rules that the codec does not check for each field. */
static bool is_sound(const struct wire_peer_frame *frame)
{
    const struct wire_image_data *data = &frame->image_data;
    switch ((int)frame->kind) {
    case WIRE_PEER_HELLO:
        return frame->hello.major_min <= frame->hello.major_max;
    case WIRE_PEER_PONG:
        return frame->pong.unix_ms <= INT64_MAX;
    case WIRE_PEER_VM_TIMES:
        return frame->vm_times.unix_ms <= INT64_MAX;
    case WIRE_PEER_IMAGE_DATA:
        return data->offset <= data->size_bytes &&
               data->bytes.size <= data->size_bytes - data->offset;
    case WIRE_PEER_API_REQUEST:
        return is_sound_request(&frame->api_request);
    default:
        return true;
    }
}

enum ppn_error wire_peer_decode(struct ppn_slice bytes, struct wire_peer_frame *frame)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(frame, 0, sizeof(*frame));
    frame_fields(&c, frame);
    if (!is_sound(frame))
        wire_fail(&c, PPN_ERROR_INVALID);
    return wire_finish(&c);
}

enum ppn_error wire_peer_check(const struct wire_peer_frame *frame, bool peer_dialled,
                               bool stream_open)
{
    bool connection = frame->stream == 0;
    bool peers_stream = (frame->stream % 2 == 1) == peer_dialled;
    bool allowed = false;
    switch (wire_peer_rule(frame->kind)) {
    case WIRE_RULE_CONNECTION:
        allowed = connection;
        break;
    case WIRE_RULE_OPENER:
        allowed = !connection && peers_stream && !stream_open;
        break;
    case WIRE_RULE_ANSWERER:
        allowed = !connection && !peers_stream && stream_open;
        break;
    case WIRE_RULE_EITHER:
        allowed = connection ? frame->kind == WIRE_PEER_CLOSE : stream_open;
        break;
    }
    return allowed ? PPN_OK : PPN_ERROR_INVALID;
}

static void image_list_fields(struct wire_codec *c, struct wire_image_item *items, uint32_t *count,
                              uint32_t capacity)
{
    wire_message(c, IMAGE_LIST_MAJOR, 2);
    wire_list(c, count, capacity);
    for (uint32_t i = 0; i < *count; i++) {
        wire_array(c, 6);
        wire_image_name(c, items[i].name, false);
        wire_bytes(c, items[i].hash.bytes, PPN_HASH_SIZE);
        wire_u64(c, &items[i].size_bytes);
        wire_u64(c, &items[i].virtual_bytes);
        if (wire_reads(c))
            items[i].firmware = PPN_FIRMWARE_BIOS;
        bool said = wire_more(c) && wire_present(c, items[i].has_firmware);
        if (said)
            wire_enum(c, &items[i].firmware, PPN_FIRMWARE_UEFI, PPN_FIRMWARE_BIOS);
        if (wire_reads(c))
            items[i].has_firmware = said;
        if (wire_reads(c))
            items[i].cd = 0;
        if (wire_more(c))
            wire_u8(c, &items[i].cd, UINT8_MAX);
        wire_end(c);
    }
    wire_end(c);
    wire_end(c);
}

enum ppn_error wire_image_list_encode(const struct wire_image_item *items, uint32_t count,
                                      struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    image_list_fields(&c, (struct wire_image_item *)items, &count, PPN_IMAGES_MAX);
    return wire_finish(&c);
}

enum ppn_error wire_image_list_decode(struct ppn_slice bytes, struct wire_image_item *items,
                                      uint32_t capacity, uint32_t *count)
{
    struct wire_codec c = wire_reading(bytes, &image_limits);
    image_list_fields(&c, items, count, capacity);
    return wire_finish(&c);
}
