// SPDX-License-Identifier: ISC
#pragma once

/* People and teams as the API shows them. The functions that return JSON return a new reference. */

#include "services/devices/people/people.h"

struct node_device;
struct pc;

/* Finds a VM of a person's list, even in the trash. */
bool people_find_listed(const struct node_flows *flows, const json_t *list, size_t index,
                        struct node_vm *vm);

/* Lists the person's teams that have this VM, or all of their teams if `vm` is NULL. */
json_t *people_view_teams(const struct node_flows *flows, const struct person *person,
                          const struct ppn_request_id *vm);

/* Lists the person's teams that have this office PC. */
json_t *people_view_pc_teams(const struct node_flows *flows, const struct person *person,
                             const struct pc *pc);
/* Returns the name of the machine where the device's tunnel ends, if that machine is running but has
 * not found the PC. Otherwise it returns NULL. Call it for a PC that is online. */
const char *people_tunnel_misses(const struct node_flows *flows, const struct node_device *device,
                                 const struct pc *pc);

/* Describes a person or a team. */
json_t *people_view(const struct node_flows *flows, const struct person *person);
/* The answer to GET /v1/people. */
json_t *people_view_all(const struct node_flows *flows);

/* Lists what the person or team can no longer reach, or no longer operate. */
json_t *people_view_removed(const struct node_flows *flows, const struct person *old,
                            const struct person *person);
