// SPDX-License-Identifier: ISC
#pragma once

#include "vm/host/vm_host.h"

/* Once, right after vm_host_restore, and before any departure or arrival. It finds the arrivals of
 * an earlier daemon and goes on with its merges. vm_host_close ends all that. */
enum ppn_error vm_moves_open(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;
