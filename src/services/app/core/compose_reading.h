// SPDX-License-Identifier: ISC
#pragma once

/* The state that the files behind app_compose_read share. Mistakes are recorded in the merged
 * document. */

#include <string.h>

#include "lib/input/text.h"
#include "services/app/core/compose.h"

enum { COMPOSE_VALUE_MAX = 1024, COMPOSE_BINDINGS_MAX = 1024, COMPOSE_ADDRESS_TEXT = 16 };

struct compose_binding {
    const char *service;
    char address[COMPOSE_ADDRESS_TEXT];
    uint16_t first, last, target;
    bool udp;
};

struct compose_reading {
    struct app_yaml *yaml; /* the merged document */
    const struct app_env *env;
    struct app_compose *compose;
    const char *name; /* the name of the current service */
    const yaml_node_t *service;
    const yaml_node_t *host_network; /* a line "network_mode: host" */
    const yaml_node_t *web_node;     /* the port that compose->web was guessed from */
    unsigned web_rank;               /* how likely it is that people open that port */
    uint16_t other_web;              /* another port that may speak HTTP */
    uint16_t https_port;             /* where a container has its own HTTPS */
    size_t binding_count;
    struct compose_binding bindings[COMPOSE_BINDINGS_MAX];
    uint8_t visits[APP_YAML_NODES_MAX]; /* for each node, in the search for a dependency cycle */
};

/* Removes the part after the last separator from *text, and returns it. Without a separator, that
 * is the entire text. */
struct ppn_slice compose_take_last(struct ppn_slice *text, uint8_t separator);

void compose_warn(const struct compose_reading *reading, const yaml_node_t *node,
                  const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Writes the text of a node with its variables replaced. `unset` names one that has no value. */
void compose_expand(const struct compose_reading *reading, const yaml_node_t *node,
                    const char *what, struct ppn_writer *out,
                    char unset[static APP_ENV_NAME_SHOWN]);

/* Returns the text of a node, or of a mapping's value, with its variables expanded. In ports and
 * paths, every variable must have a value. */
char *compose_text(const struct compose_reading *reading, const yaml_node_t *node, const char *what,
                   char text[static COMPOSE_VALUE_MAX]);
struct ppn_slice compose_field(const struct compose_reading *reading, const yaml_node_t *mapping,
                               const char *key, char text[static COMPOSE_VALUE_MAX]);

bool compose_is_enabled(const struct compose_reading *reading, const yaml_node_t *service);

/* Fills an empty document from a chain of them, with `extends` and merge keys resolved. */
void compose_merge(struct app_yaml *first, struct app_yaml *merged);

/* Checks the keys of the whole document, and the types of their values. */
void compose_check_schema(const struct compose_reading *reading);

/* Checks that a name is defined under a top-level key such as "volumes", and records it if it is
 * external. */
const yaml_node_t *compose_refer(const struct compose_reading *reading, const yaml_node_t *node,
                                 const char *section, const char *name);

/* Finds NAME or NAME=VALUE among a mount's options, which are separated by commas. */
bool compose_mount_option(const char *options, const char *name, struct ppn_slice *value);

/* These two record the server of an SMB or NFS volume, and of a remote build context. */
void compose_need_share(const struct compose_reading *reading, const yaml_node_t *node,
                        const char *type, const char *options, char *device);
void compose_need_context(const struct compose_reading *reading, const yaml_node_t *node,
                          const char *context);

/* Warns and returns false if the key names a plugin, which is any word outside `built_in`. */
bool compose_is_built_in(const struct compose_reading *reading, const yaml_node_t *mapping,
                         const char *key, const char *built_in);

/* These three work on the current service. */
void compose_read_needs(const struct compose_reading *reading);
void compose_check_service(struct compose_reading *reading);
void compose_read_ports(struct compose_reading *reading);

void compose_choose_address(const struct compose_reading *reading);
