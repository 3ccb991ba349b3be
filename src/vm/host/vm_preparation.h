// SPDX-License-Identifier: ISC
#pragma once

#include "base/id.h"

struct vm_host;

/* How much of its image has been copied into an encrypted VM that is being prepared. An image with
 * holes ends below 100. 0 for any other VM. */
uint32_t vm_preparation_percent(const struct vm_host *host, const struct ppn_request_id *id);
