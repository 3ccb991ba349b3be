// SPDX-License-Identifier: ISC
#pragma once

/* The YAML of a recipe or a Compose file. A loaded document is small even with its aliases
 * expanded, and has no cycle, no NUL and no duplicate key, so its readers need not check for those.
 *
 * The document keeps the first mistake, and drops later ones. The functions that read a node accept
 * NULL for an absent one, and return an empty result if it has the wrong type. So a reader needs no
 * error check between fields. All nodes and strings belong to the document. */

#include <yaml.h>

#include "lib/base/slice.h"

enum {
    APP_YAML_FILE_MAX = 256 * 1024,
    APP_YAML_NODES_MAX = 20000, /* an alias counts as all the nodes that it expands to */
    APP_YAML_DEPTH_MAX = 32,
    APP_YAML_KEYS_MAX = 1000 /* in one mapping */
};

struct app_mistake {
    uint32_t line;          /* counted from 1; 0 means the whole file */
    struct ppn_failure why; /* cause and fix; the code is PPN_OK if there is no mistake */
};

struct app_yaml {
    yaml_document_t document;
    const yaml_node_t *root; /* a mapping; NULL if the file was refused */
    bool is_empty;           /* the file was refused because it has only comments */
    struct app_mistake mistake;
    struct app_yaml *override; /* the next file of a Compose project; the caller sets and owns it */
};

/* Accepts UTF-8 or UTF-16, with any line endings. Always call app_yaml_free afterwards. */
bool app_yaml_load(struct app_yaml *yaml, struct ppn_slice file);
void app_yaml_free(struct app_yaml *yaml);

/* Records a mistake at the line of this node, which may be NULL. Returns false. */
bool app_yaml_fail(struct app_yaml *yaml, const yaml_node_t *node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static inline bool app_yaml_ok(const struct app_yaml *yaml)
{
    return yaml->mistake.why.code == PPN_OK;
}

static inline uint32_t app_yaml_line(const yaml_node_t *node)
{
    return node != NULL ? (uint32_t)node->start_mark.line + 1 : 0;
}

static inline bool app_yaml_is_mapping(const yaml_node_t *node)
{
    return node != NULL && node->type == YAML_MAPPING_NODE;
}

/* Returns the value of a key, which may come from a merge key (<<). Returns NULL if the value is
 * absent or null, or if `mapping` is not a mapping. */
const yaml_node_t *app_yaml_get(const struct app_yaml *yaml, const yaml_node_t *mapping,
                                const char *key);

/* Whether the key is present, even with a null value. */
bool app_yaml_has(const struct app_yaml *yaml, const yaml_node_t *mapping, const char *key);

/* Calls `visit` for each key of a mapping, including merged keys, and stops at the first mistake. A
 * null value is passed as NULL. Here and below, `what` names the node in error messages. */
typedef void app_yaml_visit(void *context, const yaml_node_t *key, const yaml_node_t *value);
void app_yaml_each(struct app_yaml *yaml, const yaml_node_t *mapping, const char *what,
                   app_yaml_visit *visit, void *context);

/* Returns an item of a list, or NULL after the last one and after any mistake. A single string
 * counts as a list of one item. */
const yaml_node_t *app_yaml_item(struct app_yaml *yaml, const yaml_node_t *list, size_t index,
                                 const char *what);

/* Returns a scalar as it is written, or "" for NULL. */
const char *app_yaml_text(struct app_yaml *yaml, const yaml_node_t *node, const char *what);
/* Reads true, false, yes or no. Returns false for NULL. */
bool app_yaml_flag(struct app_yaml *yaml, const yaml_node_t *node, const char *what);
