// SPDX-License-Identifier: ISC

/* Compose's rules for overrides and `extends`: mappings are merged, lists are appended, and other
 * values are replaced. The tag !override replaces any value, and !reset removes it. */

#include "services/app/core/compose_reading.h"

enum { LAYERS_MAX = 4 * APP_COMPOSE_DOCUMENTS_MAX, TEXT_MIB_MAX = 16 };
enum { DEPTH_SERVICES = 1, DEPTH_SERVICE = 2 };

/* The values of one key, in rising order of precedence. */
struct layers {
    size_t count;
    bool reset;
    struct layer {
        struct app_yaml *yaml;
        const yaml_node_t *node;
    } at[LAYERS_MAX];
};

struct merge {
    struct app_yaml *out;
    size_t *bytes; /* total size of all strings so far; aliases multiply it */
    struct layers layers;
    const char *key;
    int depth, id;
};

static void push(struct app_yaml *out, struct layers *layers, struct layer layer)
{
    if (layer.node == NULL)
        return;
    layers->reset = strcmp((const char *)layer.node->tag, "!reset") == 0;
    if (layers->reset || strcmp((const char *)layer.node->tag, "!override") == 0)
        layers->count = 0;
    if (layers->count == LAYERS_MAX)
        (void)app_yaml_fail(out, layer.node, "a service can be merged from at most %d parts",
                            LAYERS_MAX);
    else if (!layers->reset)
        layers->at[layers->count++] = layer;
}

static void push_extended(struct app_yaml *out, struct layers *layers, struct layer services,
                          const yaml_node_t *service, size_t depth)
{
    const yaml_node_t *extends = app_yaml_get(services.yaml, service, "extends");
    if (extends == NULL || app_yaml_get(services.yaml, extends, "file") != NULL)
        return;
    const yaml_node_t *name =
        app_yaml_is_mapping(extends) ? app_yaml_get(services.yaml, extends, "service") : extends;
    const yaml_node_t *base =
        app_yaml_get(services.yaml, services.node, app_yaml_text(out, name, "extends"));
    if (base == NULL || depth == LAYERS_MAX) {
        (void)app_yaml_fail(
            out, extends,
            "\"extends\" must name another service of this file, and must not form a cycle");
        return;
    }
    push_extended(out, layers, services, base, depth + 1);
    push(out, layers, (struct layer){services.yaml, base});
}

/* Returns the id of a new node without children, or 0 after a mistake. */
static int add_node(const struct merge *merge, const yaml_node_t *like)
{
    yaml_document_t *document = &merge->out->document;
    int id = 0;
    *merge->bytes += like->type == YAML_SCALAR_NODE ? like->data.scalar.length : 0;
    if (like->type == YAML_MAPPING_NODE)
        id = yaml_document_add_mapping(document, NULL, YAML_ANY_MAPPING_STYLE);
    else if (like->type == YAML_SEQUENCE_NODE)
        id = yaml_document_add_sequence(document, NULL, YAML_ANY_SEQUENCE_STYLE);
    else if (*merge->bytes <= (size_t)TEXT_MIB_MAX << 20)
        id = yaml_document_add_scalar(document, NULL, like->data.scalar.value, -1,
                                      like->data.scalar.style);
    if (id == 0 || id > APP_YAML_NODES_MAX)
        return app_yaml_fail(
            merge->out, like,
            "once merged, the project has more than %d keys and values, or %d MiB; "
            "split it",
            APP_YAML_NODES_MAX, TEXT_MIB_MAX);
    document->nodes.start[id - 1].start_mark = like->start_mark;
    return id;
}

#define WORD(text, beside)                                                                         \
    (&(yaml_node_t){.type = YAML_SCALAR_NODE,                                                      \
                    .start_mark = (beside)->start_mark,                                            \
                    .data.scalar = {(yaml_char_t *)(text), 0, YAML_PLAIN_SCALAR_STYLE}})

/* Without a key, it appends to a list. */
static void append(const struct merge *merge, int key, int value)
{
    yaml_document_t *document = &merge->out->document;
    if (app_yaml_ok(merge->out) &&
        !(key != 0 ? yaml_document_append_mapping_pair(document, merge->id, key, value)
                   : yaml_document_append_sequence_item(document, merge->id, value)))
        (void)app_yaml_fail(merge->out, NULL, "out of memory");
}

static bool has_key(const struct merge *merge, const char *name)
{
    return app_yaml_has(merge->out, &merge->out->document.nodes.start[merge->id - 1], name);
}

static int add_merged(struct merge *merge);

static void add_pair(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    const struct merge *parent = context;
    struct merge child = {parent->out, parent->bytes, .key = app_yaml_text(parent->out, key, ""),
                          .depth = parent->depth + 1};
    if (!app_yaml_ok(parent->out) || has_key(parent, child.key))
        return;
    for (size_t i = 0; i < parent->layers.count; i++) {
        struct layer layer = parent->layers.at[i];
        /* "build: ./app" is short for its context. */
        bool is_short = layer.node->type == YAML_SCALAR_NODE && strcmp(child.key, "context") == 0;
        value = is_short ? layer.node : app_yaml_get(layer.yaml, layer.node, child.key);
        if (parent->depth == DEPTH_SERVICES && strcmp(parent->key, "services") == 0)
            push_extended(child.out, &child.layers, layer, value, 0);
        push(child.out, &child.layers, (struct layer){layer.yaml, value});
    }
    /* A key that is reset also counts towards the limit, which bounds the work. */
    int id = add_node(parent, key);
    if (child.layers.reset)
        return;
    append(parent, id,
           child.layers.count > 0 ? add_merged(&child) : add_node(parent, WORD("", key)));
}

static void add_items(const struct merge *parent, struct layer list)
{
    for (size_t i = 0; app_yaml_ok(parent->out); i++) {
        struct merge child = {parent->out, parent->bytes, .key = "", .depth = parent->depth + 1};
        const yaml_node_t *item = app_yaml_item(list.yaml, list.node, i, parent->key);
        if (item == NULL)
            return;
        push(child.out, &child.layers, (struct layer){list.yaml, item});
        if (child.layers.count > 0)
            append(parent, 0, add_merged(&child));
    }
}

static int add_merged(struct merge *merge)
{
    yaml_node_t like = *merge->layers.at[merge->layers.count - 1].node;
    bool is_short = merge->depth == DEPTH_SERVICE + 1 && like.type == YAML_SCALAR_NODE;
    bool is_build = strcmp(merge->key, "build") == 0;
    if (is_short && is_build)
        like.type = YAML_MAPPING_NODE;
    else if (is_short && app_is_among(merge->key, "env_file label_file"))
        like.type = YAML_SEQUENCE_NODE;
    merge->id = add_node(merge, &like);
    for (size_t i = 0; i < merge->layers.count; i++) {
        struct layer layer = merge->layers.at[i];
        if (like.type == YAML_SEQUENCE_NODE && !app_yaml_is_mapping(layer.node))
            add_items(merge, layer);
        else if (like.type == YAML_MAPPING_NODE && app_yaml_is_mapping(layer.node))
            app_yaml_each(layer.yaml, layer.node, merge->key, add_pair, merge);
        else if (like.type == YAML_MAPPING_NODE && is_build)
            add_pair(merge, WORD("context", layer.node), NULL);
    }
    return merge->id;
}

void compose_merge(struct app_yaml *first, struct app_yaml *merged)
{
    size_t bytes = 0;
    struct merge merge = {merged, &bytes, .layers = {1, .at = {{first, first->root}}}, .key = ""};
    for (struct app_yaml *yaml = first->override; yaml != NULL; yaml = yaml->override)
        if (yaml->root != NULL)
            merge.layers.at[merge.layers.count++] = (struct layer){yaml, yaml->root};
    if (!yaml_document_initialize(&merged->document, NULL, NULL, NULL, 1, 1))
        (void)app_yaml_fail(merged, NULL, "out of memory");
    else if (add_merged(&merge) != 0 && app_yaml_ok(merged))
        merged->root = merged->document.nodes.start;
}
