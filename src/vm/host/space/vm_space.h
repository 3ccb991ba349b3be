// SPDX-License-Identifier: ISC
#pragma once

#include "lib/model/space.h"

struct vm_host;

/* Adds the space that this machine's VMs use, including those in the trash. It reads no files. */
void vm_space_add(const struct vm_host *host, struct ppn_space *space);
