// SPDX-License-Identifier: ISC
#pragma once

/* The conditions of the alerts, as they follow from a list of problems. */

#include "monitor/core/notifier.h"
#include "problem/core/list.h"

/* Every problem may become one. A silent machine is sorted after the failed backups of all VMs, and
 * it is the ledger that keeps room for it. */
enum { PROBLEM_CONDITIONS_MAX = PROBLEMS_MAX };

/* Fills at most `capacity` conditions, the most urgent of a sorted list first, and returns their
 * number. A machine that does not operate sees too little, and leaves all to others but the
 * machines' silence and their disks. */
uint32_t problem_conditions(const struct problem_list *list, bool operates, enum ppn_reader reader,
                            struct alert_condition *conditions, uint32_t capacity);

/* For alert_view.is_well; the context is the list. */
bool problem_is_over(const void *context, const struct alert_key *key);
