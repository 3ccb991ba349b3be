// SPDX-License-Identifier: ISC
#pragma once

/* What PPN must know of a Compose file: its ports, and the files that it names. The rest is left to
 * the engine in the guest. */

#include "app/core/compose_env.h"
#include "app/core/recipe.h"
#include "base/app.h"

/* If a path is named twice, the later of these counts. */
enum app_compose_use {
    APP_COMPOSE_NEEDED,   /* a read-only bind mount, a build's files, a config or a secret */
    APP_COMPOSE_WRITABLE, /* any other bind mount; it may hold data, and may be missing */
    APP_COMPOSE_OPTIONAL_ENV,
    APP_COMPOSE_ENV
};

struct app_compose_file {
    char path[APP_PATH_MAX + 1]; /* clean, and relative to the Compose file's folder */
    enum app_compose_use use;
    uint32_t line;
};

struct app_compose {
    char name[PPN_NAME_MAX + 1]; /* of the project, as written; "" if absent */
    uint16_t web;                /* the port that speaks HTTP in the guest; 0: none */
    char address[PPN_APP_ADDRESS_MAX + 1];
    size_t port_count, file_count;
    struct input_port ports[APP_PORTS_MAX]; /* none that is bound to localhost */
    struct app_compose_file files[APP_FILES_MAX];
    struct app_mistake warning; /* the first thing that is taken, but may not be meant */
};

bool app_is_compose(const struct app_yaml *yaml);

/* After false, the document has the mistake. */
bool app_compose_read(struct app_yaml *yaml, const struct app_env *env,
                      struct app_compose *compose);
