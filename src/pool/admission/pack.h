// SPDX-License-Identifier: ISC
#pragma once

/* The strict subset of msgpack that the log uses: arrays, unsigned integers in their shortest form,
 * and bin. One description of a message works in both directions: if `out` is set, each call writes
 * the field, otherwise it reads the field and accepts only the canonical bytes. After the first
 * error all further calls do nothing. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"

struct admission_pack {
    struct ppn_writer *out; /* NULL: reading */
    struct ppn_slice in;
    size_t at;
    enum ppn_error error;
};

struct admission_pack admission_pack_reader(struct ppn_slice bytes);
struct admission_pack admission_pack_writer(struct ppn_writer *out);

/* The result: the first error, TOO_BIG if the writer was too small, or INVALID if bytes are
 * left. */
enum ppn_error admission_pack_end(const struct admission_pack *pack) PPN_CHECK;
void admission_pack_fail(struct admission_pack *pack, enum ppn_error error);

/* An array of exactly `count` items follows. */
void admission_pack_array(struct admission_pack *pack, uint32_t count);

/* An array of min .. max items follows. Writes *count, or reads it; it is 0 after an error. */
void admission_pack_count(struct admission_pack *pack, uint32_t *count, uint32_t min, uint32_t max);
void admission_pack_u64(struct admission_pack *pack, uint64_t *value, uint64_t min, uint64_t max);
void admission_pack_u32(struct admission_pack *pack, uint32_t *value, uint32_t min, uint32_t max);

/* Milliseconds since 1970; earlier times are invalid. */
void admission_pack_time(struct admission_pack *pack, int64_t *unix_ms);

/* Exactly `size` bytes. */
void admission_pack_fixed(struct admission_pack *pack, uint8_t *bytes, uint32_t size);

/* 0 .. max bytes of printable ASCII; text holds max + 1. */
void admission_pack_text(struct admission_pack *pack, char *text, uint32_t max);

/* Borrowed bytes, 0 .. max. */
void admission_pack_bytes(struct admission_pack *pack, struct ppn_slice *bytes, uint32_t max);
