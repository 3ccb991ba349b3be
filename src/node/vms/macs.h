// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the MAC addresses on the LAN unique. A VM outside the trash reserves both its current
 * address and the one that it gets at its next start, even while it or its machine is off.
 *
 *   two requests at once             they claim the address (name_claims.h), and one fails
 *   a clone or an import             gets a new address
 *   a restore, or the trash          keeps the address if it is free, and else gets a new one
 *   both sides of a partition        may give it out; the problem duplicate-mac then reports that */

#include "lib/model/mac.h"

struct node_directory;
struct node_pool;

/* Fails with CONFLICT if another VM, or one of the machines, has the address that this VM would
 * get. */
enum ppn_error node_mac_check(const struct node_pool *pool, const struct node_directory *directory,
                              const struct ppn_request_id *vm, const struct ppn_demand *demand,
                              struct ppn_failure *failure) PPN_CHECK;
