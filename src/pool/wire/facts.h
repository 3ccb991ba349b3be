// SPDX-License-Identifier: ISC
#pragma once

/* Encodes and decodes a node's profile and load. Gossip signs and sends them as opaque bodies
 * (docs/internals/PROTOCOL.md, "Profile and load").
 *
 * The first field is the major version: another one is PPN_ERROR_VERSION. Fields appended by a
 * newer minor version are ignored; everything else is strict, names and labels are validated.
 *
 * A profile must fit one gossip record. All candidates always fit. The labels may take
 * WIRE_LABELS_BYTES_MAX together, and more is PPN_ERROR_TOO_BIG. So check with wire_labels_fit when
 * a label is set. Image tags fill the remaining space in the profile's order. The other tags are
 * dropped, because a tag only saves a transfer. */

#include "lib/model/facts.h"
#include "lib/base/slice.h"

enum {
    WIRE_PROFILE_MAX = 640,
    WIRE_LOAD_MAX = 96,
    WIRE_LABELS_BYTES_MAX = 288 /* total; a label takes 5 + the lengths of key and value */
};

bool wire_labels_fit(const struct ppn_label *labels, uint32_t count);

/* Appends to the writer. PPN_ERROR_TOO_BIG: the labels are too large, or the writer is too small.
 * PPN_ERROR_INVALID: an invalid label. Counts over their limits are bugs. */
enum ppn_error wire_profile_encode(const struct ppn_profile *profile,
                                   struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_profile_decode(struct ppn_slice bytes, struct ppn_profile *profile) PPN_CHECK;

enum ppn_error wire_load_encode(const struct ppn_load *load, struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_load_decode(struct ppn_slice bytes, struct ppn_load *load) PPN_CHECK;
