// SPDX-License-Identifier: ISC
#pragma once

/* What PPN must know of a Compose project: its ports, the files, CPUs and servers that it needs, and
 * whether Debian 13's Compose would refuse it. The engine in the guest gets the files as they were written. */

#include "lib/input/address.h"
#include "lib/model/app.h"
#include "services/app/core/compose_env.h"
#include "services/app/core/recipe.h"

enum {
    APP_COMPOSE_DOCUMENTS_MAX = 8, /* the Compose file, and those that override it */
    /* Line numbers here also identify the document: this offset is added once for each earlier
     * document. */
    APP_COMPOSE_LINE_OFFSET = 2 * APP_YAML_FILE_MAX,
    APP_COMPOSE_WARNINGS_MAX = 32,
    APP_COMPOSE_CPUS_MAX = 256,
    APP_COMPOSE_SERVERS_MAX = 64,
    APP_COMPOSE_EXTERNAL_MAX = 4096 /* in bytes */
};

/* If a path is named twice, the use that comes later in this list counts. Only the last two are
 * listed separately. */
enum app_compose_use {
    APP_COMPOSE_NEEDED,   /* a read-only bind mount, a Dockerfile, a config or a secret */
    APP_COMPOSE_WRITABLE, /* any other bind mount; it may hold data, and may be missing */
    APP_COMPOSE_OPTIONAL_ENV,
    APP_COMPOSE_ENV, /* an env_file or a label_file */
    APP_COMPOSE_CONTEXT,
    APP_COMPOSE_IN_VM /* a folder that is not uploaded; its path is relative to the guest's root */
};

struct app_compose_file {
    char path[APP_PATH_MAX + 1];       /* clean, and relative to the Compose file's folder */
    char dockerfile[APP_PATH_MAX + 1]; /* for a build context, in the same form; "" if none */
    enum app_compose_use use;
    bool must_exist; /* Docker does not create it, so the VM gets an empty folder if it has none */
    uint32_t line;
};

/* A server without which a container cannot start. */
struct app_compose_server {
    char host[INPUT_HOST_MAX + 1]; /* as written, but without a login */
    uint16_t port;                 /* 0 if it needs several */
    bool is_share;                 /* SMB or NFS */
    uint32_t line;
};

struct app_compose {
    char name[PPN_NAME_MAX + 1]; /* the project's name as written; "" if absent */
    uint16_t web;                /* the guest's HTTP port; 0 if there is none */
    char address[PPN_APP_ADDRESS_MAX + 1];
    uint16_t cpus; /* the fewest with which Docker starts every service; 0 if none has a limit */
    uint32_t cpus_line;
    size_t port_count, file_count, server_count, warning_count;
    struct app_compose_server servers[APP_COMPOSE_SERVERS_MAX];
    struct input_port ports[APP_PORTS_MAX]; /* without those that are bound to localhost */
    struct app_compose_file files[APP_FILES_MAX];
    char external[APP_COMPOSE_EXTERNAL_MAX]; /* lines "network NAME" and "volume NAME" */
    /* The first few settings that are accepted, but may be unintended. */
    struct app_mistake warnings[APP_COMPOSE_WARNINGS_MAX];
};

bool app_is_compose(const struct app_yaml *yaml);

/* Reads a document together with those that override it. Call it only once. If it returns false,
 * the first document holds the mistake. */
bool app_compose_read(struct app_yaml *yaml, const struct app_env *env,
                      struct app_compose *compose);
