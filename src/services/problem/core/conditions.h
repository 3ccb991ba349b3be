// SPDX-License-Identifier: ISC
#pragma once

/* Derives the alert conditions from a list of problems. */

#include "services/monitor/core/notifier.h"
#include "services/problem/core/list.h"

/* Every problem may become a condition. A silent machine is sorted after the failed backups of all
 * VMs, so a lower limit could drop it from the list. The ledger reserves space for machines. */
enum { PROBLEM_CONDITIONS_MAX = PROBLEMS_MAX };

/* Fills at most `capacity` conditions from a sorted list, the most urgent first, and returns their
 * number. A machine without `operate` sees too little of the pool, so it reports only silent
 * machines and their disks, and leaves the rest to other senders. */
uint32_t problem_conditions(const struct problem_list *list, bool operates, enum ppn_reader reader,
                            struct alert_condition *conditions, uint32_t capacity);

/* For alert_view.is_well; the context is the list. */
bool problem_is_over(const void *context, const struct alert_key *key);
