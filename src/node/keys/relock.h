// SPDX-License-Identifier: ISC
#pragma once

/* A VM from another pool needs that pool's paper after every power cut, until its key is locked with
 * the key of this pool. */

#include "keys/vm_key.h"

struct vm_host;

/* Does that for each VM here whose key is here. True: it should be called again, because a VM is
 * busy, or its key may still come. */
bool node_keys_relock(struct vm_host *host, const struct keys_pool_public *pool);
