// SPDX-License-Identifier: ISC
#pragma once

#include "vm/host/vm_host.h"

/* Finds the arrivals of an earlier daemon and resumes its merges. Call it once, right after
 * vm_host_restore and before any departure or arrival. vm_host_close ends all of them. */
enum ppn_error vm_moves_open(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;
