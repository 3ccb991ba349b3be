// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the unfinished disk of a restore that ran into damage, so that the next restore of that backup,
 * with --accept-damage or after a repair, does not download everything again.
 *
 *   the restore's folder --put--> STATE/backup/unfinished/BACKUP --take--> the next restore's folder
 *
 * Each node publishes what it has, so that the next restore is placed there, and retention keeps the
 * backup. Losing a file costs only time, so nothing here reports errors. A file is deleted after
 * NODE_RESTORE_CACHE_S, or as soon as a VM, a replica or another restore needs its space. */

#include <stdint.h>

#include "lib/base/id.h"

enum { NODE_RESTORE_CACHE_S = 3 * 24 * 3600 };

struct node_backups;
struct node_restore_cache;

/* Both functions move the disk in `folder`, and return whether they did. A small disk is not worth
 * keeping. */
bool node_restore_cache_put(struct node_restore_cache *cache, const char *backup,
                            const char *folder);
bool node_restore_cache_take(struct node_restore_cache *cache, const char *backup,
                             const char *folder);
/* Returns false if the cache was empty. */
bool node_restore_cache_clear(struct node_restore_cache *cache);

/* The space that a node uses for a backup. NULL stands for all nodes, or for all backups. */
uint64_t node_restore_cache_bytes(const struct node_backups *backups,
                                  const struct ppn_node_id *node, const char *backup);

/* Returns NULL if memory runs out. */
struct node_restore_cache *node_restore_cache_open(const struct node_backups *backups);
/* NULL is allowed. */
void node_restore_cache_close(struct node_restore_cache *cache);
