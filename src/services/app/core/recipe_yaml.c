// SPDX-License-Identifier: ISC
#include "services/app/core/recipe_yaml.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/input/text.h"
#include "lib/input/yaml_error.h"

bool app_yaml_fail(struct app_yaml *yaml, const yaml_node_t *node, const char *format, ...)
{
    va_list arguments;
    if (!app_yaml_ok(yaml))
        return false;
    yaml->mistake = (struct app_mistake){app_yaml_line(node), {.code = PPN_ERROR_INVALID}};
    va_start(arguments, format);
    (void)vsnprintf(yaml->mistake.why.text, sizeof(yaml->mistake.why.text), format, arguments);
    va_end(arguments);
    return false;
}

static bool fail_at(struct app_yaml *yaml, size_t line, const char *text)
{
    return app_yaml_fail(yaml, &(yaml_node_t){.start_mark.line = line - 1}, "%s", text);
}

static const yaml_node_t *node_at(const struct app_yaml *yaml, int id)
{
    return &yaml->document.nodes.start[id - 1];
}

static const char *scalar(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

static const yaml_node_t *unless_null(const yaml_node_t *node)
{
    bool plain = node->type == YAML_SCALAR_NODE &&
                 node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
                 strcmp((const char *)node->tag, "!reset") != 0;
    const char *text = scalar(node);
    return plain && (text[0] == '\0' || strcmp(text, "~") == 0 || strcmp(text, "null") == 0) ? NULL
                                                                                             : node;
}

/* ---- loading ---- */

static bool check_size(struct app_yaml *yaml, size_t line, size_t depth, size_t count,
                       const char *fix)
{
    const yaml_node_t position = {.start_mark.line = line - 1};
    if (depth > APP_YAML_DEPTH_MAX)
        return app_yaml_fail(yaml, &position, "this is nested too deeply: more than %d levels%s",
                             APP_YAML_DEPTH_MAX, fix);
    return count <= APP_YAML_NODES_MAX ||
           app_yaml_fail(yaml, &position, "this file is too large: more than %d keys and values%s",
                         APP_YAML_NODES_MAX, fix);
}

/* libyaml's time grows with the square of the depth and of the number of anchors, so these are
 * counted before it builds a document. */
static bool check_events(struct app_yaml *yaml, yaml_parser_t *parser)
{
    size_t depth = 0, documents = 0;
    for (size_t count = 0;;) {
        yaml_event_t event;
        if (!yaml_parser_parse(parser, &event))
            return false;
        yaml_event_type_t type = event.type;
        size_t line = event.start_mark.line + 1;
        bool empty = type == YAML_SCALAR_EVENT && event.data.scalar.length == 0;
        yaml_event_delete(&event);
        documents += type == YAML_DOCUMENT_START_EVENT;
        if (type == YAML_STREAM_END_EVENT)
            return true;
        if (documents > 1 && !empty && type != YAML_DOCUMENT_START_EVENT &&
            type != YAML_DOCUMENT_END_EVENT)
            return fail_at(yaml, line, "a second YAML document begins; remove the --- before it");
        depth += type == YAML_MAPPING_START_EVENT || type == YAML_SEQUENCE_START_EVENT;
        depth -= type == YAML_MAPPING_END_EVENT || type == YAML_SEQUENCE_END_EVENT;
        count += type == YAML_MAPPING_START_EVENT || type == YAML_SEQUENCE_START_EVENT ||
                 type == YAML_SCALAR_EVENT || type == YAML_ALIAS_EVENT;
        if (!check_size(yaml, line, depth, count, "; split or simplify it"))
            return false;
    }
}

static bool load_document(struct app_yaml *yaml, yaml_parser_t *parser)
{
    yaml_document_t document;
    if (yaml_parser_load(parser, &document)) {
        yaml->document = document;
        return true;
    }
    if (parser->error != YAML_COMPOSER_ERROR)
        return false;
    return fail_at(yaml, parser->problem_mark.line + 1,
                   parser->context != NULL
                       ? "this anchor (&NAME) already exists; give it another name"
                       : "this alias (*NAME) has no anchor (&NAME) above it; if it is meant as "
                         "text, put it in quotes");
}

static bool parse(struct app_yaml *yaml, struct ppn_slice text,
                  bool (*pass)(struct app_yaml *, yaml_parser_t *))
{
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return app_yaml_fail(yaml, NULL, "out of memory");
    yaml_parser_set_input_string(&parser, text.data, text.size);
    if (!pass(yaml, &parser) && app_yaml_ok(yaml))
        (void)input_yaml_error(&parser, text, &yaml->mistake.line, &yaml->mistake.why);
    yaml_parser_delete(&parser);
    return app_yaml_ok(yaml);
}

static bool check_key(struct app_yaml *yaml, const yaml_node_pair_t *first,
                      const yaml_node_pair_t *pair)
{
    const yaml_node_t *key = node_at(yaml, pair->key);
    if (key->type != YAML_SCALAR_NODE)
        return app_yaml_fail(yaml, key, "a string that begins with { or [ needs quotes");
    if (input_begins(input_string(scalar(key)), "\xc2\xa0"))
        return app_yaml_fail(yaml, key, "a no-break space does not indent; use plain spaces");
    if (pair - first >= APP_YAML_KEYS_MAX)
        return app_yaml_fail(yaml, key, "a mapping can have at most %d keys", APP_YAML_KEYS_MAX);
    for (; first < pair && strcmp(scalar(key), "<<") != 0; first++) {
        const yaml_node_t *other = node_at(yaml, first->key);
        if (strcmp(scalar(key), scalar(other)) == 0)
            return app_yaml_fail(yaml, key, "\"%.60s\" is also in line %u; merge the two",
                                 scalar(key), app_yaml_line(other));
    }
    return true;
}

static bool check_node(struct app_yaml *yaml, int id, size_t depth, size_t *count)
{
    const yaml_node_t *node = node_at(yaml, id);
    bool ok = true;
    if (!check_size(
            yaml, app_yaml_line(node), depth, ++*count,
            ", with its aliases (*NAME) expanded; check that no alias is inside its own anchor"))
        return false;
    if (node->type == YAML_SCALAR_NODE)
        return strlen(scalar(node)) == node->data.scalar.length ||
               app_yaml_fail(yaml, node, "a string cannot contain \\0; use single quotes");
    if (node->type == YAML_SEQUENCE_NODE) {
        for (const int *item = node->data.sequence.items.start;
             ok && item < node->data.sequence.items.top; item++)
            ok = check_node(yaml, *item, depth + 1, count);
        return ok;
    }
    const yaml_node_pair_t *first = node->data.mapping.pairs.start;
    for (const yaml_node_pair_t *pair = first; ok && pair < node->data.mapping.pairs.top; pair++)
        ok = check_key(yaml, first, pair) && check_node(yaml, pair->key, depth + 1, count) &&
             check_node(yaml, pair->value, depth + 1, count);
    return ok;
}

static bool load_text(struct app_yaml *yaml, struct ppn_slice text)
{
    size_t count = 0;
    if (input_utf8_size(text) < text.size || memchr(text.data, '\0', text.size) != NULL)
        return fail_at(yaml, input_line_at(text, input_utf8_size(text) % text.size),
                       "this line is not UTF-8; save the file as UTF-8");
    if (!parse(yaml, text, check_events) || !parse(yaml, text, load_document))
        return false;
    const yaml_node_t *root = yaml_document_get_root_node(&yaml->document);
    yaml->is_empty = root == NULL;
    if (!app_yaml_is_mapping(root))
        return app_yaml_fail(yaml, root,
                             "this is neither a recipe nor a Compose file; they have lines like "
                             "\"name: wiki\" or \"services:\"");
    if (check_node(yaml, 1, 0, &count))
        yaml->root = root;
    return app_yaml_ok(yaml);
}

bool app_yaml_load(struct app_yaml *yaml, struct ppn_slice file)
{
    memset(yaml, 0, sizeof(*yaml));
    if (file.size > APP_YAML_FILE_MAX)
        return app_yaml_fail(yaml, NULL, "it is larger than %d KiB", APP_YAML_FILE_MAX / 1024);
    size_t capacity = INPUT_TEXT_GROWTH * file.size + 1;
    struct ppn_writer text = ppn_writer(malloc(capacity), capacity);
    if (text.data == NULL)
        return app_yaml_fail(yaml, NULL, "out of memory");
    struct ppn_failure why;
    bool loaded = input_text(file, &text, &why) == PPN_OK
                      ? load_text(yaml, ppn_written(&text))
                      : app_yaml_fail(yaml, NULL, "it %s", why.text);
    free(text.data);
    return loaded;
}

void app_yaml_free(struct app_yaml *yaml)
{
    yaml_document_delete(&yaml->document);
    yaml->root = NULL;
}

/* ---- reading ---- */

typedef bool pair_fn(void *context, const yaml_node_t *key, const yaml_node_t *value);

/* Iterates over the pairs of a mapping, or of a list of mappings, until `take` returns true. Merged
 * pairs come last, because the mapping's own pairs take precedence. */
static bool find_pair(const struct app_yaml *yaml, const yaml_node_t *node, pair_fn *take,
                      void *context)
{
    bool found = false;
    if (node->type == YAML_SEQUENCE_NODE) {
        for (const int *item = node->data.sequence.items.start;
             !found && item < node->data.sequence.items.top; item++)
            found = find_pair(yaml, node_at(yaml, *item), take, context);
    }
    for (int merged = 0; merged < 2 && node->type == YAML_MAPPING_NODE; merged++) {
        for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
             !found && pair < node->data.mapping.pairs.top; pair++) {
            const yaml_node_t *key = node_at(yaml, pair->key), *value = node_at(yaml, pair->value);
            if ((strcmp(scalar(key), "<<") == 0) == merged)
                found = merged ? find_pair(yaml, value, take, context) : take(context, key, value);
        }
    }
    return found;
}

struct search {
    const char *name;
    const yaml_node_t *key, *value;
};

static bool match(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    struct search *search = context;
    if (strcmp(scalar(key), search->name) == 0)
        *search = (struct search){search->name, key, unless_null(value)};
    return search->key != NULL;
}

const yaml_node_t *app_yaml_get(const struct app_yaml *yaml, const yaml_node_t *mapping,
                                const char *key)
{
    struct search search = {.name = key};
    if (app_yaml_is_mapping(mapping))
        (void)find_pair(yaml, mapping, match, &search);
    return search.value;
}

bool app_yaml_has(const struct app_yaml *yaml, const yaml_node_t *mapping, const char *key)
{
    return app_yaml_is_mapping(mapping) &&
           find_pair(yaml, mapping, match, &(struct search){.name = key});
}

struct walk {
    const struct app_yaml *yaml;
    const yaml_node_t *mapping;
    app_yaml_visit *visit;
    void *context;
    bool has_merges; /* only then can a key occur twice */
};

static bool visit_unless_overridden(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    const struct walk *walk = context;
    struct search search = {.name = scalar(key)};
    if (walk->has_merges)
        (void)find_pair(walk->yaml, walk->mapping, match, &search);
    if (!walk->has_merges || search.key == key)
        walk->visit(walk->context, key, unless_null(value));
    return !app_yaml_ok(walk->yaml);
}

void app_yaml_each(struct app_yaml *yaml, const yaml_node_t *mapping, const char *what,
                   app_yaml_visit *visit, void *context)
{
    struct walk walk = {yaml, mapping, visit, context, false};
    if (app_yaml_is_mapping(mapping)) {
        for (const yaml_node_pair_t *pair = mapping->data.mapping.pairs.start;
             pair < mapping->data.mapping.pairs.top; pair++)
            walk.has_merges |= strcmp(scalar(node_at(yaml, pair->key)), "<<") == 0;
    }
    if (app_yaml_is_mapping(mapping) && app_yaml_ok(yaml))
        (void)find_pair(yaml, mapping, visit_unless_overridden, &walk);
    else if (mapping != NULL)
        (void)app_yaml_fail(
            yaml, mapping,
            "below \"%.60s:\" write indented lines like \"NAME: ...\", with a space "
            "after the colon and no - before them",
            what);
}

const yaml_node_t *app_yaml_item(struct app_yaml *yaml, const yaml_node_t *list, size_t index,
                                 const char *what)
{
    if (app_yaml_is_mapping(list))
        (void)app_yaml_fail(yaml, list,
                            "\"%s\" must be a list; begin each of its lines with \"- \"", what);
    if (list == NULL || !app_yaml_ok(yaml))
        return NULL;
    if (list->type == YAML_SCALAR_NODE)
        return index == 0 ? list : NULL;
    const int *items = list->data.sequence.items.start;
    return index < (size_t)(list->data.sequence.items.top - items) ? node_at(yaml, items[index])
                                                                   : NULL;
}

const char *app_yaml_text(struct app_yaml *yaml, const yaml_node_t *node, const char *what)
{
    if (node != NULL && node->type != YAML_SCALAR_NODE)
        (void)app_yaml_fail(yaml, node,
                            "\"%.60s\" must be a string; put it in quotes, or after a |", what);
    return node != NULL ? scalar(node) : "";
}

bool app_yaml_flag(struct app_yaml *yaml, const yaml_node_t *node, const char *what)
{
    const char *text = node != NULL ? scalar(node) : "false";
    if (input_is(input_string(text), "true") || input_is(input_string(text), "yes"))
        return true;
    if (!input_is(input_string(text), "false") && !input_is(input_string(text), "no"))
        (void)app_yaml_fail(yaml, node, "\"%s\" must be true or false", what);
    return false;
}
