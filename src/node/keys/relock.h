// SPDX-License-Identifier: ISC
#pragma once

/* A VM from another pool needs that pool's recovery phrase after every power cut, until its key is
 * sealed to the key of this pool ("relocked"). */

#include "keys/vm_key.h"

struct vm_host;

/* Relocks each local VM whose key is in memory. Returns true if it should be called again, because
 * a VM is busy or its key may still come. */
bool node_keys_relock(struct vm_host *host, const struct keys_pool_public *pool);
