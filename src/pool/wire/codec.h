// SPDX-License-Identifier: ISC
#pragma once

/* One description of a message serves both directions. It is a function that names the fields in
 * their order:
 *
 *     static void reached_fields(struct wire_codec *c, struct wire_reached *reached)
 *     {
 *         wire_message(c, STORED_MAJOR, 3);
 *         wire_endpoints(c, reached->endpoints, &reached->count, PPN_ENDPOINTS_MAX);
 *         wire_i64(c, &reached->unix_ms);
 *         wire_end(c);
 *     }
 *
 * A codec that writes packs each field and changes none, so an encoder may cast its const away. A
 * codec that reads fills each field from the bytes, within the bounds of the call. The codec
 * remembers its first error; every later call does nothing and gives zero. So the caller checks the
 * error only once, at the end. Nothing is allocated: slices are borrowed.
 *
 * A reader refuses a value that is out of bounds. In a writer such a value is a bug, unless the
 * function says otherwise. msgpack's shortest form is written, so equal structs give equal bytes.
 *
 * Versions: every struct is an array whose first fields never change meaning. A newer minor version
 * appends fields. A reader skips unknown fields. It calls wire_more before a field that an older
 * writer may leave out; any other missing field is an error. */

#include "lib/base/advice_packed.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"
#include "pool/wire/scan.h"

struct wire_codec {
    struct ppn_writer *writer; /* NULL: it reads */
    enum ppn_error error;
    struct ppn_slice bytes; /* read up to `at` */
    size_t at;
    uint32_t left; /* items that the array being read still has */
    uint32_t depth;
    uint32_t outer[WIRE_DEPTH_MAX]; /* `left` of the arrays around it */
};

/* The largest packed sizes. Static assertions add them up to prove that a message fits. */
enum {
    WIRE_SIZE_UINT = 9,
    WIRE_SIZE_U32 = 5,
    WIRE_SIZE_U16 = 3,
    WIRE_SIZE_U8 = 2,
    WIRE_SIZE_BOOL = 1,
    WIRE_SIZE_BIN16 = 2 + 16,
    WIRE_SIZE_BIN32 = 2 + 32,
    WIRE_SIZE_SIGNATURE = 2 + 64,
    WIRE_SIZE_NAME = 2 + PPN_NAME_MAX,
    WIRE_SIZE_ENDPOINT = 1 + WIRE_SIZE_BIN16 + WIRE_SIZE_U16,
    WIRE_SIZE_LABELS = 3 + PPN_LABELS_MAX * (1 + 2 * WIRE_SIZE_NAME)
};

/* A codec writes or reads one item, usually an array. A reader first scans all bytes
 * (wire_scan_all). */
static inline struct wire_codec wire_writing(struct ppn_writer *writer)
{
    return (struct wire_codec){.writer = writer};
}

struct wire_codec wire_reading(struct ppn_slice bytes, const struct wire_scan_limits *limits);

/* PPN_OK or the first failure. PPN_ERROR_TOO_BIG: the writer is full; PPN_ERROR_INVALID: bytes are
 * left over. */
enum ppn_error wire_finish(const struct wire_codec *c) PPN_CHECK;

static inline bool wire_reads(const struct wire_codec *c)
{
    return c->writer == NULL;
}

void wire_fail(struct wire_codec *c, enum ppn_error error);

/* Begins an array; each call until wire_end is one field of it. `fields` is the number that this
 * version writes. A reader takes the number from the bytes. tests/unit/wire finds a wrong number,
 * because the sample then does not decode. */
void wire_array(struct wire_codec *c, uint32_t fields);
void wire_end(struct wire_codec *c);

/* The same for a whole message. Its first field is the major version, and `fields` includes it. A
 * different major version is always PPN_ERROR_VERSION. */
void wire_message(struct wire_codec *c, uint32_t major, uint32_t fields);

/* Whether another field follows. Call it before a field that older writers leave out. */
bool wire_more(const struct wire_codec *c);

/* An array of exactly n items; nothing is ever appended to it. */
void wire_tuple(struct wire_codec *c, uint32_t n);

/* An array of 0..max items. With more, a reader fails with PPN_ERROR_TOO_BIG and sets *count to
 * 0. */
void wire_list(struct wire_codec *c, uint32_t *count, uint32_t max);

/* Call it before a field that may be nil. Returns whether there is a value. Only a writer uses
 * `present`. */
bool wire_present(struct wire_codec *c, bool present);

void wire_u64(struct wire_codec *c, uint64_t *value);
void wire_u32(struct wire_codec *c, uint32_t *value);
void wire_u16(struct wire_codec *c, uint16_t *value);
void wire_u8(struct wire_codec *c, uint8_t *value, uint8_t max);
void wire_i64(struct wire_codec *c, int64_t *value);
void wire_bool(struct wire_codec *c, bool *value);

/* A number in min..max. It also takes enums, which the compilers store as unsigned int. */
void wire_range(struct wire_codec *c, uint32_t *value, uint32_t min, uint32_t max);

/* An enum that newer versions extend. A reader turns a value above `last` into `unknown`; a writer
 * fails with PPN_ERROR_INVALID. */
void wire_enum(struct wire_codec *c, uint32_t *value, uint32_t last, uint32_t unknown);
/* An enum that a reader must understand. A value above `last` is PPN_ERROR_UNSUPPORTED. */
void wire_known(struct wire_codec *c, uint32_t *value, uint32_t last);

/* Exactly `size` bytes. */
void wire_bytes(struct wire_codec *c, uint8_t *bytes, size_t size);

/* min..max bytes, borrowed. A writer does not check min. Above max, a reader fails with
 * PPN_ERROR_TOO_BIG. */
void wire_bin(struct wire_codec *c, struct ppn_slice *bytes, size_t min, size_t max);

/* 0..max items of `size` bytes each, in one bin without gaps; borrowed. */
void wire_packed(struct wire_codec *c, struct ppn_slice *bytes, size_t size, size_t max);

/* Printable ASCII (0x20..0x7e), because texts appear in terminals and in JSON. A writer cuts the
 * text at max bytes and replaces other characters by '?'; a reader refuses both. wire_text takes a
 * char[max + 1] with a NUL; wire_str borrows. */
void wire_text(struct wire_codec *c, char *text, size_t max);
void wire_str(struct wire_codec *c, struct ppn_slice *text, size_t max);

/* One text in the form of lib/base/advice_packed.h. A reader drops what it does not know. */
enum { WIRE_SIZE_ADVICE = 2 + PPN_PACKED_ADVICE_MAX };
void wire_advice(struct wire_codec *c, struct ppn_advice *advice);

/* The name must pass ppn_name_valid or ppn_image_name_valid; `empty` also allows "". Otherwise
 * PPN_ERROR_INVALID, also for a writer. */
void wire_name(struct wire_codec *c, char name[static PPN_NAME_MAX + 1], bool empty);
void wire_image_name(struct wire_codec *c, char name[static PPN_NAME_MAX + 1], bool empty);

/* An invalid label is PPN_ERROR_INVALID, also for a writer. */
void wire_labels(struct wire_codec *c, struct ppn_label *labels, uint32_t *count);

/* [address, port]; IPv4-mapped addresses are sent as 4 bytes, others as 16. */
void wire_endpoint(struct wire_codec *c, struct ppn_endpoint *endpoint);
void wire_endpoints(struct wire_codec *c, struct ppn_endpoint *endpoints, uint32_t *count,
                    uint32_t max);
