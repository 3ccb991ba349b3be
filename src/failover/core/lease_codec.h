// SPDX-License-Identifier: ISC
#pragma once

/* The payload of a LEASE frame, and the row that each voter stores (docs/internals/failover.md). A
 * decoder refuses a lease that lacks an id, an epoch or three different voters. */

#include "base/error.h"
#include "base/slice.h"
#include "failover/core/lease.h"

enum { WIRE_LEASE_MAX = 512 };

enum ppn_error wire_lease_encode(const struct lease_message *message,
                                 struct ppn_writer *writer) PPN_CHECK;
/* UNSUPPORTED: a kind of a newer version. */
enum ppn_error wire_lease_decode(struct ppn_slice bytes, struct lease_message *message) PPN_CHECK;

enum ppn_error wire_lease_row_encode(const struct lease_row *row,
                                     struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_lease_row_decode(struct ppn_slice bytes, struct lease_row *row) PPN_CHECK;
