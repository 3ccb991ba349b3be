// SPDX-License-Identifier: ISC
#pragma once

/* The list of the backups that one node has expired (loss_record.h), oldest first. Pure. */

#include <jansson.h>

#include "services/backup/core/backup_inventory.h"

enum { LOSS_ID_DIGITS = 8, LOSS_EXPIRED_MAX = 2 * BACKUP_INVENTORY_MAX };

/* Adds the snapshot IDs among `words` to `expired`. `inventories` has the stored entries of each
 * destination. All three are arrays of strings. */
void loss_expired_add(json_t *expired, const json_t *words, const json_t *inventories);
