// SPDX-License-Identifier: ISC
#include "pool/wire/codec.h"

#include <string.h>

#include <msgpack/pack.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/name.h"

/* No msgpack item begins with this byte. */
enum { NO_TAG = 0xc1 };

static bool printable(uint8_t byte)
{
    return byte >= 0x20 && byte <= 0x7e;
}

void wire_fail(struct wire_codec *c, enum ppn_error error)
{
    PPN_ASSERT(error != PPN_OK);
    if (c->error == PPN_OK)
        c->error = error;
}

struct wire_codec wire_reading(struct ppn_slice bytes, const struct wire_scan_limits *limits)
{
    return (struct wire_codec){.bytes = bytes, .error = wire_scan_all(bytes, limits), .left = 1};
}

enum ppn_error wire_finish(const struct wire_codec *c)
{
    PPN_ASSERT(c->depth == 0);
    if (c->error)
        return c->error;
    if (c->writer)
        return c->writer->overflow ? PPN_ERROR_TOO_BIG : PPN_OK;
    return c->at == c->bytes.size ? PPN_OK : PPN_ERROR_INVALID;
}

/* ---- writing ---- */

/* Never reports a failure to msgpack-c: the writer remembers it. */
static int sink(void *writer, const char *bytes, size_t size)
{
    ppn_write(writer, ppn_slice(bytes, size));
    return 0;
}

static msgpack_packer packer(const struct wire_codec *c)
{
    msgpack_packer packer;
    msgpack_packer_init(&packer, c->writer, sink);
    return packer;
}

static void pack_uint(struct wire_codec *c, uint64_t value)
{
    msgpack_packer to = packer(c);
    msgpack_pack_uint64(&to, value);
}

static void pack_printable(struct wire_codec *c, const uint8_t *text, size_t size)
{
    msgpack_packer to = packer(c);
    msgpack_pack_str(&to, size);
    ppn_write(c->writer, ppn_slice(text, size));
    if (c->writer->overflow)
        return;
    uint8_t *end = c->writer->data + c->writer->size;
    for (uint8_t *byte = end - size; byte < end; byte++)
        if (!printable(*byte))
            *byte = '?';
}

/* ---- reading ---- */

static inline uint8_t peek(struct wire_codec *c)
{
    if (c->error || c->left == 0 || c->at >= c->bytes.size) {
        wire_fail(c, PPN_ERROR_INVALID);
        return NO_TAG;
    }
    return c->bytes.data[c->at];
}

static inline uint8_t take_tag(struct wire_codec *c)
{
    uint8_t tag = peek(c);
    if (c->error == PPN_OK) {
        c->left--;
        c->at++;
    }
    return tag;
}

static inline struct ppn_slice take(struct wire_codec *c, uint64_t size)
{
    if (size > c->bytes.size - c->at)
        wire_fail(c, PPN_ERROR_INVALID);
    if (c->error)
        return (struct ppn_slice){0};
    c->at += (size_t)size;
    return ppn_slice(c->bytes.data + c->at - size, (size_t)size);
}

/* Big-endian. */
static inline uint64_t take_number(struct wire_codec *c, size_t width)
{
    struct ppn_slice bytes = take(c, width);
    return bytes.size > 0 ? wire_scan_number(bytes.data, width) : 0;
}

static inline uint64_t take_unsigned(struct wire_codec *c, uint8_t tag, uint64_t max)
{
    uint64_t value = 0;
    if (tag <= 0x7f)
        value = tag;
    else if (tag >= 0xcc && tag <= 0xcf)
        value = take_number(c, 1u << (tag - 0xcc));
    else
        wire_fail(c, PPN_ERROR_INVALID);
    if (value > max)
        wire_fail(c, PPN_ERROR_INVALID);
    return c->error ? 0 : value;
}

static uint64_t read_uint(struct wire_codec *c, uint64_t max)
{
    return take_unsigned(c, take_tag(c), max);
}

static uint32_t read_count(struct wire_codec *c)
{
    uint8_t tag = take_tag(c);
    if (tag >= 0x90 && tag <= 0x9f)
        return tag & 0x0f;
    if (tag == 0xdc || tag == 0xdd)
        return (uint32_t)take_number(c, tag == 0xdc ? 2 : 4);
    wire_fail(c, PPN_ERROR_INVALID);
    return 0;
}

static struct ppn_slice read_bin(struct wire_codec *c, size_t min, size_t max)
{
    uint8_t tag = take_tag(c);
    struct ppn_slice bytes = {0};
    if (tag >= 0xc4 && tag <= 0xc6)
        bytes = take(c, take_number(c, 1u << (tag - 0xc4)));
    else
        wire_fail(c, PPN_ERROR_INVALID);
    if (bytes.size > max)
        wire_fail(c, PPN_ERROR_TOO_BIG);
    if (bytes.size < min)
        wire_fail(c, PPN_ERROR_INVALID);
    return c->error ? (struct ppn_slice){0} : bytes;
}

static struct ppn_slice read_printable(struct wire_codec *c, size_t max)
{
    uint8_t tag = take_tag(c);
    struct ppn_slice text = {0};
    if (tag >= 0xa0 && tag <= 0xbf)
        text = take(c, tag & 0x1f);
    else if (tag >= 0xd9 && tag <= 0xdb)
        text = take(c, take_number(c, 1u << (tag - 0xd9)));
    else
        wire_fail(c, PPN_ERROR_INVALID);
    if (text.size > max)
        wire_fail(c, PPN_ERROR_TOO_BIG);
    for (size_t i = 0; i < text.size && c->error == PPN_OK; i++)
        if (!printable(text.data[i]))
            wire_fail(c, PPN_ERROR_INVALID);
    return c->error ? (struct ppn_slice){0} : text;
}

/* Skips the rest of an array: fields of a newer version. */
static void skip(struct wire_codec *c)
{
    static const struct wire_scan_limits passed = {
        .bytes_max = SIZE_MAX, .items_max = WIRE_ITEMS_MAX, .depth_max = WIRE_DEPTH_MAX};
    size_t length = 0;
    for (; c->left > 0 && c->error == PPN_OK; c->left--) {
        struct ppn_slice rest = ppn_slice(c->bytes.data + c->at, c->bytes.size - c->at);
        enum ppn_error error = wire_scan(rest, &passed, &length);
        if (error)
            wire_fail(c, error);
        else
            c->at += length;
    }
}

/* ---- arrays ---- */

static void pack_array(const struct wire_codec *c, uint32_t items)
{
    msgpack_packer to = packer(c);
    msgpack_pack_array(&to, items);
}

static void open_array(struct wire_codec *c, uint32_t items)
{
    PPN_ASSERT(c->depth < WIRE_DEPTH_MAX);
    c->outer[c->depth++] = c->left;
    c->left = items;
}

void wire_array(struct wire_codec *c, uint32_t fields)
{
    if (c->writer)
        pack_array(c, fields);
    else
        open_array(c, read_count(c));
}

void wire_end(struct wire_codec *c)
{
    if (c->writer)
        return;
    PPN_ASSERT(c->depth > 0);
    skip(c);
    c->left = c->outer[--c->depth];
}

void wire_message(struct wire_codec *c, uint32_t major, uint32_t fields)
{
    uint32_t found = major;
    wire_array(c, fields);
    wire_u32(c, &found);
    if (found != major)
        wire_fail(c, PPN_ERROR_VERSION);
}

bool wire_more(const struct wire_codec *c)
{
    return c->writer || (c->error == PPN_OK && c->left > 0);
}

void wire_tuple(struct wire_codec *c, uint32_t n)
{
    wire_array(c, n);
    if (wire_reads(c) && c->left != n)
        wire_fail(c, PPN_ERROR_INVALID);
}

void wire_list(struct wire_codec *c, uint32_t *count, uint32_t max)
{
    if (c->writer) {
        PPN_ASSERT(*count <= max);
        pack_array(c, *count);
        return;
    }
    uint32_t found = read_count(c);
    if (found > max)
        wire_fail(c, PPN_ERROR_TOO_BIG);
    *count = c->error ? 0 : found;
    open_array(c, *count);
}

/* ---- single values ---- */

bool wire_present(struct wire_codec *c, bool present)
{
    if (c->writer && !present) {
        msgpack_packer to = packer(c);
        msgpack_pack_nil(&to);
    }
    if (c->writer)
        return present;
    if (peek(c) != 0xc0)
        return true;
    (void)take_tag(c);
    return false;
}

void wire_u64(struct wire_codec *c, uint64_t *value)
{
    if (c->writer)
        pack_uint(c, *value);
    else
        *value = read_uint(c, UINT64_MAX);
}

void wire_u32(struct wire_codec *c, uint32_t *value)
{
    if (c->writer)
        pack_uint(c, *value);
    else
        *value = (uint32_t)read_uint(c, UINT32_MAX);
}

void wire_u16(struct wire_codec *c, uint16_t *value)
{
    if (c->writer)
        pack_uint(c, *value);
    else
        *value = (uint16_t)read_uint(c, UINT16_MAX);
}

void wire_u8(struct wire_codec *c, uint8_t *value, uint8_t max)
{
    PPN_ASSERT(wire_reads(c) || *value <= max);
    if (c->writer)
        pack_uint(c, *value);
    else
        *value = (uint8_t)read_uint(c, max);
}

void wire_i64(struct wire_codec *c, int64_t *value)
{
    if (c->writer) {
        msgpack_packer to = packer(c);
        msgpack_pack_int64(&to, *value);
        return;
    }
    uint8_t tag = take_tag(c);
    if (tag >= 0xe0) {
        *value = (int8_t)tag;
    } else if (tag >= 0xd0 && tag <= 0xd3) {
        unsigned unused = 64 - (8u << (tag - 0xd0));
        *value = (int64_t)(take_number(c, 1u << (tag - 0xd0)) << unused) >> unused;
    } else {
        *value = (int64_t)take_unsigned(c, tag, INT64_MAX);
    }
}

void wire_bool(struct wire_codec *c, bool *value)
{
    if (c->writer) {
        msgpack_packer to = packer(c);
        if (*value)
            msgpack_pack_true(&to);
        else
            msgpack_pack_false(&to);
        return;
    }
    uint8_t tag = take_tag(c);
    if (tag != 0xc2 && tag != 0xc3)
        wire_fail(c, PPN_ERROR_INVALID);
    *value = tag == 0xc3;
}

void wire_range(struct wire_codec *c, uint32_t *value, uint32_t min, uint32_t max)
{
    PPN_ASSERT(wire_reads(c) || (*value >= min && *value <= max));
    if (c->writer)
        pack_uint(c, *value);
    else
        *value = (uint32_t)read_uint(c, max);
    if (*value < min)
        wire_fail(c, PPN_ERROR_INVALID);
}

void wire_known(struct wire_codec *c, uint32_t *value, uint32_t last)
{
    wire_u32(c, value);
    if (*value <= last)
        return;
    wire_fail(c, PPN_ERROR_UNSUPPORTED);
    *value = 0;
}

void wire_enum(struct wire_codec *c, uint32_t *value, uint32_t last, uint32_t unknown)
{
    wire_u32(c, value);
    if (*value <= last)
        return;
    if (c->writer)
        wire_fail(c, PPN_ERROR_INVALID);
    else
        *value = unknown;
}

/* ---- bytes and texts ---- */

void wire_bin(struct wire_codec *c, struct ppn_slice *bytes, size_t min, size_t max)
{
    if (c->writer) {
        msgpack_packer to = packer(c);
        PPN_ASSERT(bytes->size <= max && max <= UINT32_MAX);
        msgpack_pack_bin(&to, bytes->size);
        ppn_write(c->writer, *bytes);
    } else {
        *bytes = read_bin(c, min, max);
    }
}

void wire_bytes(struct wire_codec *c, uint8_t *bytes, size_t size)
{
    struct ppn_slice slice = ppn_slice(bytes, size);
    wire_bin(c, &slice, size, size);
    if (c->writer)
        return;
    if (c->error)
        memset(bytes, 0, size);
    else
        memcpy(bytes, slice.data, size);
}

void wire_packed(struct wire_codec *c, struct ppn_slice *bytes, size_t size, size_t max)
{
    wire_bin(c, bytes, 0, size * max);
    bool whole = bytes->size % size == 0;
    PPN_ASSERT(whole || wire_reads(c));
    if (!whole) {
        wire_fail(c, PPN_ERROR_INVALID);
        *bytes = (struct ppn_slice){0};
    }
}

void wire_str(struct wire_codec *c, struct ppn_slice *text, size_t max)
{
    if (c->writer)
        pack_printable(c, text->data, text->size < max ? text->size : max);
    else
        *text = read_printable(c, max);
}

void wire_text(struct wire_codec *c, char *text, size_t max)
{
    if (c->writer) {
        pack_printable(c, (const uint8_t *)text, strnlen(text, max));
        return;
    }
    struct ppn_slice found = read_printable(c, max);
    if (found.size > 0)
        memcpy(text, found.data, found.size);
    text[found.size] = '\0';
}

void wire_advice(struct wire_codec *c, struct ppn_advice *advice)
{
    struct ppn_packed_advice packed = {""};
    if (!wire_reads(c))
        packed = ppn_advice_pack(*advice);
    wire_text(c, packed.text, PPN_PACKED_ADVICE_MAX);
    if (wire_reads(c))
        *advice = ppn_advice_unpack(&packed);
}

void wire_name(struct wire_codec *c, char name[static PPN_NAME_MAX + 1], bool empty)
{
    wire_text(c, name, PPN_NAME_MAX);
    if (!(empty && name[0] == '\0') && !ppn_name_valid(name))
        wire_fail(c, PPN_ERROR_INVALID);
}

void wire_image_name(struct wire_codec *c, char name[static PPN_NAME_MAX + 1], bool empty)
{
    wire_text(c, name, PPN_NAME_MAX);
    if (!(empty && name[0] == '\0') && !ppn_image_name_valid(name))
        wire_fail(c, PPN_ERROR_INVALID);
}

/* ---- values that many messages have ---- */

void wire_labels(struct wire_codec *c, struct ppn_label *labels, uint32_t *count)
{
    wire_list(c, count, PPN_LABELS_MAX);
    for (uint32_t i = 0; i < *count; i++) {
        wire_tuple(c, 2);
        wire_name(c, labels[i].key, false);
        wire_text(c, labels[i].value, PPN_LABEL_VALUE_MAX);
        if (!ppn_label_value_valid(labels[i].value))
            wire_fail(c, PPN_ERROR_INVALID);
        wire_end(c);
    }
    wire_end(c);
}

/* ::ffff:0:0/96, under which IPv4 addresses are kept (RFC 4291, 2.5.5.2). */
static const uint8_t mapped_prefix[12] = {[10] = 0xff, [11] = 0xff};

static void take_address(struct wire_codec *c, struct ppn_slice address,
                         struct ppn_endpoint *endpoint)
{
    if (address.size == sizeof(endpoint->address)) {
        memcpy(endpoint->address, address.data, address.size);
        if (ppn_address_is_ipv4(endpoint->address))
            wire_fail(c, PPN_ERROR_INVALID); /* an IPv4 address must be sent as 4 bytes */
    } else if (address.size == sizeof(endpoint->address) - sizeof(mapped_prefix)) {
        memcpy(endpoint->address, mapped_prefix, sizeof(mapped_prefix));
        memcpy(endpoint->address + sizeof(mapped_prefix), address.data, address.size);
    } else {
        wire_fail(c, PPN_ERROR_INVALID);
    }
}

void wire_endpoint(struct wire_codec *c, struct ppn_endpoint *endpoint)
{
    size_t prefix =
        !wire_reads(c) && ppn_address_is_ipv4(endpoint->address) ? sizeof(mapped_prefix) : 0;
    struct ppn_slice address =
        ppn_slice(endpoint->address + prefix, sizeof(endpoint->address) - prefix);
    wire_tuple(c, 2);
    wire_bin(c, &address, 4, 16);
    if (wire_reads(c))
        take_address(c, address, endpoint);
    wire_u16(c, &endpoint->port);
    wire_end(c);
}

void wire_endpoints(struct wire_codec *c, struct ppn_endpoint *endpoints, uint32_t *count,
                    uint32_t max)
{
    wire_list(c, count, max);
    for (uint32_t i = 0; i < *count; i++)
        wire_endpoint(c, &endpoints[i]);
    wire_end(c);
}
