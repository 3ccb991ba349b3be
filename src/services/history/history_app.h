// SPDX-License-Identifier: ISC
#pragma once

/* Says in the history what an app's action applied to, such as "Payroll, Anna: write". */

#include <jansson.h>

#include "services/history/json/history_entry.h"

struct node_shared;

/* Fills the entry's note and item. Only the fields that name an entry or its permissions are used,
 * because any other may hold a password or the path of a file. */
void history_describe_app_action(const struct node_shared *shared, const json_t *fields,
                                 struct history_entry *entry);
