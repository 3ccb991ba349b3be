// SPDX-License-Identifier: ISC
#pragma once

/* The fields of a table (lib/model/field.h) that have a tag, as [[tag, value]...]. Those that are zero
 * are left out, and a reader skips unknown tags. So a new field needs no code here. */

#include "lib/model/field.h"
#include "pool/wire/codec.h"

/* The list is one field of the enclosing array. Rows with a flag of `except` are left out. A reader's `owner` must be zero in these fields. */
void wire_tagged(struct wire_codec *c, const struct ppn_fields *fields, void *owner,
                 uint32_t except);
