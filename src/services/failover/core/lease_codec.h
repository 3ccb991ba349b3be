// SPDX-License-Identifier: ISC
#pragma once

/* Encodes the payload of a LEASE frame, and the row that each voter stores
 * (docs/internals/failover.md). The decoders refuse a lease unless it has an id, an epoch and three
 * different voters. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "services/failover/core/lease.h"

enum { WIRE_LEASE_MAX = 512 };

enum ppn_error wire_lease_encode(const struct lease_message *message,
                                 struct ppn_writer *writer) PPN_CHECK;
/* Returns UNSUPPORTED if the message is of a kind that only a newer version knows. */
enum ppn_error wire_lease_decode(struct ppn_slice bytes, struct lease_message *message) PPN_CHECK;

enum ppn_error wire_lease_row_encode(const struct lease_row *row,
                                     struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_lease_row_decode(struct ppn_slice bytes, struct lease_row *row) PPN_CHECK;
