// SPDX-License-Identifier: ISC
#include "cli/apply/apply_file.h"

#include <stdarg.h>
#include <strings.h>

#include "cli/apply/apply_ports.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/input/name.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_path.h"
#include "services/app/core/recipe_yaml.h"
#include "vm/json/vm_json.h"

struct reader {
    struct apply_file *file;
    struct app_yaml yaml;
    struct cli_rows rows;
    bool printed; /* an option has already printed the error */

    struct apply_vm *vm;
    uint32_t row_lines[CLI_OPTIONS_MAX]; /* the line on which this VM uses each option, or 0 */
    const struct cli_row *row;           /* the option's row for the current key */
};

static const struct cli_option file_options[] = {
    {"--image IMAGE", .key = "image"},
    {"--no-backup", .key = "no_backup", .json = "true"},
    {.include = run_request_options},
    {0}};

/* The options that take a list, and their plural names. */
static const char *const lists[][2] = {{"data-disk", "data-disks"}, {"label", "labels"},
                                       {"outbound", "outbound"},    {"publish", "ports"},
                                       {"ssh-key", "ssh-keys"},     {"tag", "tags"}};

/* ---- mistakes ---- */

uint32_t apply_line(const struct apply_vm *vm, const char *key)
{
    return (uint32_t)cli_number(vm->lines, key, vm->line);
}

void apply_locate(struct apply_file *file, uint32_t line)
{
    const char *name = strcmp(file->path, "-") == 0 ? "standard input" : file->path;

    (void)snprintf(file->location, sizeof(file->location), line > 0 ? "%s:%u" : "%s", name, line);
    file->cli->location = file->location;
}

bool apply_error(struct apply_file *file, uint32_t line, const char *format, ...)
{
    char text[CLI_ADVISED_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);

    apply_locate(file, line);
    (void)cli_usage(file->cli, "%s", text);
    return false;
}

/* ---- from keys to options ---- */

static bool is_option(const struct cli_row *row, const char *name)
{
    return strcmp(row->name, name) == 0;
}

static const char *plural_of(const struct cli_row *row)
{
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
        if (is_option(row, lists[i][0]))
            return lists[i][1];
    return NULL;
}

static bool negates(const char *name, const char *other)
{
    return strncmp(name, "no-", strlen("no-")) == 0 && strcmp(name + strlen("no-"), other) == 0;
}

/* A switch also accepts its opposite name: "replica: false" means "no-replica: true". */
static bool is_opposite(const struct cli_row *row, const char *name)
{
    return row->value == NULL && (negates(name, row->name) || negates(row->name, name));
}

static const struct cli_row *find_row(const struct cli_rows *rows, const char *key, bool *inverted)
{
    const struct cli_row *opposite = NULL;
    char name[CLI_OPTION_NAME];

    (void)ppn_text_copy(name, sizeof(name), key);
    for (char *c = name; (c = strchr(c, '_')) != NULL;)
        *c = '-';

    for (const struct cli_row *row = rows->list; row < rows->list + rows->own; row++) {
        const char *plural = plural_of(row);
        if (is_option(row, name) || (plural != NULL && strcmp(plural, name) == 0))
            return row;
        if (is_opposite(row, name))
            opposite = row;
    }

    *inverted = true;
    return opposite;
}

/* ---- from options to fields ---- */

/* The row of the field table for a key of the request, or NULL. */
static const struct ppn_field *field_of(const char *key)
{
    if (key == NULL)
        return NULL;
    if (strcmp(key, "node") == 0)
        key = "required_node";
    if (strcmp(key, "network") == 0)
        key = "no_network";
    return ppn_field_by_key(&ppn_vm_config_fields, key);
}

static void set_field(struct reader *reader, const yaml_node_t *node, const char *key,
                      json_t *value)
{
    (void)json_object_set(reader->vm->fields, key, value);
    if (json_object_get(reader->vm->lines, key) == NULL)
        (void)ppn_json_put(reader->vm->lines, key, json_integer(app_yaml_line(node)));
}

/* Images and ISOs are checked later, because they can be short names and files. */
static bool names_image(const struct ppn_field *field)
{
    return field->valid == ppn_image_name_valid;
}

/* An existing VM is never moved, so for it the consent concerns only the replica. */
static void record_rented(struct reader *reader, const yaml_node_t *node)
{
    json_auto_t *any = json_string("any");

    if (json_object_get(reader->vm->fields, "copy") == NULL)
        set_field(reader, node, "copy", any);
}

/* Records the field that the current option has put into the request. */
static void record_field(struct reader *reader, const yaml_node_t *node)
{
    static struct ppn_vm_config scratch;
    const json_t *body = reader->file->cli->body;
    const char *key = reader->row->option.key, *name = reader->row->name;
    const struct ppn_field *field = field_of(key);
    json_t *value = json_object_get(body, key);
    struct ppn_failure why;

    if (strcmp(key, "allow_rented") == 0)
        record_rented(reader, node);
    else if (field == NULL)
        (void)app_yaml_fail(&reader->yaml, node, "\"%s\" works only with ppn run", name);
    else if (strcmp(key, "network") == 0)
        set_field(reader, node, field->key, json_true());
    else if (strcmp(key, "isolation_min") == 0 && ppn_json_is(body, key, "sealed"))
        set_field(reader, node, "sealed", json_true());
    else if (names_image(field) || vm_json_read_value(field, value, &scratch, &why) == PPN_OK)
        set_field(reader, node, field->key, value);
    else
        (void)app_yaml_fail(&reader->yaml, node, "%s: %s", name, why.text);
}

/* Uses the current option once. `text` is "" for a switch. */
static void use_option(struct reader *reader, const yaml_node_t *node, const char *text)
{
    const struct cli_row *row = reader->row;
    char value[PATH_MAX];
    struct cli_arg arg = {reader->file->cli, &row->option, row->name, row->value ? value : NULL};

    if (!ppn_text_copy(value, sizeof(value), text))
        (void)app_yaml_fail(&reader->yaml, node, "the value of \"%s\" is too long", row->name);
    if (!app_yaml_ok(&reader->yaml))
        return;

    apply_locate(reader->file, app_yaml_line(node));
    reader->printed = cli_take_option(&arg) != CLI_OK;
    if (reader->printed)
        (void)app_yaml_fail(&reader->yaml, node, "invalid value");
    else if (row->option.key != NULL)
        record_field(reader, node);
}

/* The other switch for the same field, such as --bios for --uefi, or NULL. */
static const struct cli_row *counterpart(const struct cli_rows *rows, const struct cli_row *row)
{
    for (const struct cli_row *other = rows->list; other < rows->list + rows->own; other++)
        if (other != row && other->value == NULL && other->option.key != NULL &&
            strcmp(other->option.key, row->option.key) == 0)
            return other;
    return NULL;
}

static void switch_off(struct reader *reader, const yaml_node_t *node)
{
    const struct cli_row *row = reader->row;
    const struct ppn_field *field = field_of(row->option.key);

    reader->vm->not_alone |= is_option(row, "alone");
    reader->vm->needs_replica |= is_option(row, "no-replica");
    reader->vm->not_rented |= is_option(row, "allow-rented");
    if (field == NULL || strcmp(field->key, "copy") == 0)
        return;

    reader->row = counterpart(&reader->rows, row);
    if (reader->row != NULL)
        use_option(reader, node, "");
    else
        set_field(reader, node, field->key, json_false());
}

static bool is_empty(const yaml_node_t *node)
{
    if (node->type == YAML_SEQUENCE_NODE)
        return node->data.sequence.items.start == node->data.sequence.items.top;
    if (node->type == YAML_MAPPING_NODE)
        return node->data.mapping.pairs.start == node->data.mapping.pairs.top;
    return node->data.scalar.length == 0;
}

static bool can_be_cleared(const struct cli_row *row)
{
    const struct ppn_field *field = field_of(row->option.key);

    return plural_of(row) != NULL || (field != NULL && field->change != PPN_CHANGE_NEVER &&
                                      (field->flags & PPN_FIELD_EMPTY) != 0);
}

/* An empty value removes the setting from an existing VM, and is left out for a new one. */
static void clear_field(struct reader *reader, const yaml_node_t *node)
{
    static const struct ppn_vm_config zero;
    const struct ppn_field *field = field_of(reader->row->option.key);

    if (!can_be_cleared(reader->row)) {
        (void)app_yaml_fail(&reader->yaml, node, "\"%s\" cannot be empty", reader->row->name);
    } else if (field != NULL) {
        json_auto_t *empty = vm_json_value(field, &zero);
        set_field(reader, node, field->key, empty);
    }
}

/* A relative path starts at the folder of the YAML file. */
static json_t *resolve_path(const struct apply_file *file, const char *path)
{
    const char *slash = strrchr(file->path, '/'), *home = getenv("HOME");
    char full[PATH_MAX + 1]; /* a path that is cut off here is still refused as too long */

    if (path[0] == '/')
        return json_string(path);
    if (strncmp(path, "~/", 2) == 0 && home != NULL)
        (void)snprintf(full, sizeof(full), "%s%s", home, path + 1);
    else if (slash == NULL)
        (void)snprintf(full, sizeof(full), "./%s", path);
    else
        (void)snprintf(full, sizeof(full), "%.*s/%s", (int)(slash - file->path), file->path, path);
    return json_string_nocheck(full);
}

static bool is_plain(const yaml_node_t *node, const char *text, const char *word)
{
    return strcasecmp(text, word) == 0 && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

/* Without this check, "group: false" would put the VM into a group of that name. "group: true"
 * still selects a group named "true", because files that were written for 0.5.0 may rely on
 * that. */
static void refuse_boolean(struct reader *reader, const yaml_node_t *node, const char *text)
{
    const struct cli_row *row = reader->row;
    bool on = is_option(row, "restart") && is_plain(node, text, "true");
    const char *instead = NULL;
    if (!on && !is_plain(node, text, "false"))
        return;

    if (is_option(row, "restart"))
        instead = on ? "always" : "never";
    else if (can_be_cleared(row))
        instead = plural_of(row) != NULL ? "[]" : "\"\"";

    if (instead != NULL)
        (void)app_yaml_fail(
            &reader->yaml, node, "\"%s\" is not a switch; use %s instead of %s%s", row->name,
            instead, text, is_option(row, "restart") ? "" : " to remove it, or put text in quotes");
    else
        (void)app_yaml_fail(&reader->yaml, node,
                            "\"%s\" is not a switch; write its %s instead of %s, and put text in "
                            "quotes",
                            row->name, row->value, text);
}

static void read_value(struct reader *reader, const yaml_node_t *node)
{
    const struct cli_row *row = reader->row;
    bool is_file = strcmp(row->value, "FILE") == 0, is_iso = strcmp(row->value, "ISO") == 0;

    if (node->type != YAML_SCALAR_NODE)
        (void)app_yaml_fail(&reader->yaml, node, "expected a single %s for \"%s\"", row->value,
                            row->name);
    const char *text = app_yaml_text(&reader->yaml, node, row->name);
    refuse_boolean(reader, node, text);
    if (is_file && strchr(text, '\n') != NULL)
        (void)app_yaml_fail(&reader->yaml, node,
                            "\"%s\" must be the name of a file, not its contents", row->name);

    json_auto_t *path = is_file || is_iso ? resolve_path(reader->file, text) : NULL;
    if (is_iso && strstr(text, "://") == NULL &&
        (!ppn_image_name_valid(text) || os_file_exists(json_string_value(path))))
        text = json_string_value(path);

    if (is_file)
        (void)json_array_append_new(reader->vm->files,
                                    json_pack("{s:s, s:O, s:i}", "option", row->name, "path", path,
                                              "line", (int)app_yaml_line(node)));
    else
        use_option(reader, node, text);
}

static void read_label(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    struct reader *reader = context;
    const char *name = app_yaml_text(&reader->yaml, key, "label");
    char pair[PATH_MAX + 1];

    (void)snprintf(pair, sizeof(pair), "%s=%s", name, app_yaml_text(&reader->yaml, value, name));
    use_option(reader, key, pair);
}

static void read_values(struct reader *reader, const yaml_node_t *value)
{
    const struct cli_row *row = reader->row;
    struct app_yaml *yaml = &reader->yaml;
    const yaml_node_t *item;

    if (is_option(row, "publish"))
        reader->vm->ports = apply_ports_read(yaml, value);
    else if (is_empty(value))
        clear_field(reader, value);
    else if (is_option(row, "label") && app_yaml_is_mapping(value))
        app_yaml_each(yaml, value, row->name, read_label, reader);
    else if (plural_of(row) == NULL)
        read_value(reader, value);
    else
        for (size_t i = 0; (item = app_yaml_item(yaml, value, i, row->name)) != NULL; i++)
            read_value(reader, item);
}

static void read_option(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    struct reader *reader = context;
    struct app_yaml *yaml = &reader->yaml;
    const char *name = app_yaml_text(yaml, key, "option");
    bool inverted = false;

    reader->row = find_row(&reader->rows, name, &inverted);
    if (reader->row == NULL) {
        (void)app_yaml_fail(yaml, key,
                            "unknown option \"%.60s\"; a VM takes image, ports, backup, and the "
                            "long options of ppn run without their leading dashes",
                            name);
        return;
    }

    uint32_t *earlier = &reader->row_lines[reader->row - reader->rows.list];
    if (*earlier != 0)
        (void)app_yaml_fail(yaml, key, "\"%s\" is already set in line %u", name, *earlier);
    else if (value == NULL)
        (void)app_yaml_fail(yaml, key, "\"%s\" has no value; add one, or remove the line", name);
    else if (reader->row->value != NULL)
        read_values(reader, value);
    else if (app_yaml_flag(yaml, value, name) != inverted)
        use_option(reader, key, "");
    else
        switch_off(reader, key);
    *earlier = app_yaml_line(key);
}

/* ---- the VMs ---- */

static struct apply_vm *add_vm(struct apply_file *file, const char *name, uint32_t line)
{
    struct apply_vm *vms = reallocarray(file->vms, file->count + 1, sizeof(*vms));
    PPN_ASSERT(vms != NULL);
    file->vms = vms;

    struct apply_vm *vm = &vms[file->count++];
    *vm = (struct apply_vm){
        .line = line, .fields = json_object(), .lines = json_object(), .files = json_array()};
    (void)ppn_text_copy(vm->name, sizeof(vm->name), name);
    return vm;
}

static void read_vm(void *context, const yaml_node_t *key, const yaml_node_t *options)
{
    struct reader *reader = context;
    struct app_yaml *yaml = &reader->yaml;
    struct cli *cli = reader->file->cli;
    const char *name = app_yaml_text(yaml, key, "vms");
    struct ppn_failure why;

    if (input_new_name(name, &why) != PPN_OK) {
        (void)app_yaml_fail(yaml, key, "%s", why.text);
        return;
    }
    reader->vm = add_vm(reader->file, name, app_yaml_line(key));
    memset(reader->row_lines, 0, sizeof(reader->row_lines));

    /* Options write to cli->body, so each VM gets its own. */
    json_t *outer = cli->body;
    json_auto_t *body = json_pack("{s:s}", "name", name);
    cli->body = body;
    app_yaml_each(yaml, options, name, read_option, reader);
    run_request_begin(cli, &reader->vm->request);
    reader->vm->only_shown = reader->vm->request.dry_run;
    cli->body = outer;

    if (!ppn_json_is(body, "name", name))
        (void)app_yaml_fail(yaml, app_yaml_get(yaml, options, "name"),
                            "this VM is already named %s; to rename it, use ppn rename", name);
    if (reader->vm->request.alone && json_object_get(reader->vm->fields, "group") != NULL)
        (void)app_yaml_fail(yaml, app_yaml_get(yaml, options, "group"),
                            "use either \"group\" or \"alone\", not both");
}

/* As in Compose, a key that starts with "x-" is ignored, so that it can hold YAML anchors. */
static void read_section(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    struct reader *reader = context;
    const char *name = app_yaml_text(&reader->yaml, key, "vms");

    if (strcmp(name, "vms") == 0)
        app_yaml_each(&reader->yaml, value, name, read_vm, reader);
    else if (strncmp(name, "x-", strlen("x-")) != 0)
        (void)app_yaml_fail(&reader->yaml, key,
                            "unknown key \"%.60s\"; list the VMs, indented, below \"vms:\"", name);
}

bool apply_file_read(struct apply_file *file, struct ppn_slice text)
{
    struct reader reader = {.file = file};
    struct app_yaml *yaml = &reader.yaml;

    cli_list_rows(file->cli, &(struct cli_command){.options = file_options}, &reader.rows);
    if (app_yaml_load(yaml, text))
        app_yaml_each(yaml, yaml->root, "vms", read_section, &reader);

    const yaml_node_t *root = yaml_document_get_root_node(&yaml->document);
    bool ok = app_yaml_ok(yaml);
    bool not_a_map = yaml->is_empty || (root != NULL && !app_yaml_is_mapping(root));
    if (not_a_map || (ok && !app_yaml_has(yaml, root, "vms")))
        ok = apply_error(file, app_yaml_line(root),
                         "expected a line \"vms:\", followed by the VMs; see ppn help apply");
    else if (!ok && !reader.printed)
        (void)apply_error(file, yaml->mistake.line, "%s", yaml->mistake.why.text);

    app_yaml_free(yaml);
    file->cli->location = NULL;
    return ok;
}

void apply_file_free(struct apply_file *file)
{
    for (size_t i = 0; i < file->count; i++) {
        struct apply_vm *vm = &file->vms[i];
        run_request_free(&vm->request);
        json_decref(vm->fields);
        json_decref(vm->lines);
        json_decref(vm->files);
        json_decref(vm->ports);
    }

    free(file->vms);
    file->cli->location = NULL;
}
