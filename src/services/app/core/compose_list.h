// SPDX-License-Identifier: ISC
#pragma once

/* The Compose files that COMPOSE_FILE in .env lists. */

#include "services/app/core/compose.h"

enum app_compose_listed {
    APP_COMPOSE_NO_LIST,
    APP_COMPOSE_LISTED,  /* the user's file comes first, and `overrides` has the others */
    APP_COMPOSE_UNLISTED /* the list is another project's, and is not used */
};

struct app_compose_list {
    enum app_compose_listed listed;
    size_t count;
    char overrides[APP_COMPOSE_DOCUMENTS_MAX - 1][APP_PATH_MAX + 1]; /* clean */
};

/* `name` is the user's file without its folder, or NULL if it was piped in or uploaded. Returns
 * false if the list cannot be followed, so that a part of the project would be left out. */
bool app_compose_list_read(const struct app_env *env, const char *name,
                           struct app_compose_list *list, struct ppn_failure *failure);
