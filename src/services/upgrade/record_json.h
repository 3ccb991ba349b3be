// SPDX-License-Identifier: ISC
#pragma once

/* A member's record as it is stored and sent. Unknown fields are ignored, so that the old release
 * still reads it after a rollback. */

#include <jansson.h>

#include "services/upgrade/core/upgrade.h"

json_t *upgrade_record_json(const struct upgrade_record *record);
/* Returns false, and leaves *record unchanged, if the JSON is not a record. */
bool upgrade_record_read(json_t *json, struct upgrade_record *record);

/* Copies text from another program, with '?' for all but printable ASCII. */
void upgrade_text_copy(char text[static UPGRADE_CAUSE_MAX + 1], const char *from);
