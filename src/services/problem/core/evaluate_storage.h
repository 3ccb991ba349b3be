// SPDX-License-Identifier: ISC
#pragma once

#include "lib/host/storage.h"
#include "services/problem/core/list.h"

/* Evaluates the file system that stores this machine's VMs, and the tools that take snapshots of
 * it. */
void problem_evaluate_storage(struct problem_list *list, const struct problem_subject *self,
                              const struct host_storage *storage);
