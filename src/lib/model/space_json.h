// SPDX-License-Identifier: ISC
#pragma once

#include <jansson.h>

#include "lib/model/space.h"

/* Returns the API's DiskSpace object, or NULL if memory runs out. */
json_t *ppn_space_json(const struct ppn_space *space);
