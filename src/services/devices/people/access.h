// SPDX-License-Identifier: ISC
#pragma once

/* What a person can use: their own grants, and those of their teams. Code that enforces or shows
 * access asks here, and does not read a person's lists. A grant is only an id, which may name a VM
 * or an office PC that no longer exists. */

#include "services/devices/people/people.h"

bool people_is_member(const struct person *person, uint64_t team);
/* Iterates over the person's teams that exist. Start with *cursor = 0. Returns false at the end. */
bool people_next_team_of(const struct node_shared *shared, const struct person *person,
                         uint32_t *cursor, struct person *team);

bool people_may_reach(const struct node_shared *shared, const struct person *person,
                      const struct ppn_request_id *vm);
bool people_may_operate(const struct node_shared *shared, const struct person *person,
                        const struct ppn_request_id *vm);
bool people_may_operate_any(const struct node_shared *shared, const struct person *person);
/* These return a new list with the id of each VM, or each office PC, that the person may reach. */
json_t *people_reachable(const struct node_shared *shared, const struct person *person);
json_t *people_reachable_pcs(const struct node_shared *shared, const struct person *person);

/* A number that changes whenever the person or one of their teams does. */
uint64_t people_access_revision(const struct node_shared *shared, const struct person *person);
