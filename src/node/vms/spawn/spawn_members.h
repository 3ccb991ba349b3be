// SPDX-License-Identifier: ISC
#pragma once

/* Tells the fleet core which members may already have a request. */

struct fleet_action;
struct node_directory;
struct node_pool;
struct node_spawn;

/* Answers FLEET_DO_NEED_MEMBERS. */
void node_spawn_members(struct node_pool *pool, struct node_directory *directory,
                        struct node_spawn *spawn, const struct fleet_action *action);
