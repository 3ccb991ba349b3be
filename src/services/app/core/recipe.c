// SPDX-License-Identifier: ISC
#include "services/app/core/recipe.h"

#include <string.h>

#include "lib/input/name.h"
#include "lib/input/size.h"
#include "lib/input/text.h"
#include "lib/model/app.h"
#include "lib/model/vm_fields.h"

#define KEYS                                                                                       \
    "name title description system cpus memory disk lan ports web address packages files "         \
    "settings data preflight setup fetch update check people status action report grow restore "   \
    "download counters min-memory"

const char *const app_script_names[APP_SCRIPTS] = {
    "setup",  "update", "check",   "people",    "fetch",    "status",  "action",
    "report", "grow",   "restore", "preflight", "download", "counters"};

struct reading {
    struct app_yaml *yaml;
    struct app_recipe *recipe;
    const char *keys; /* the keys that the current mapping may have */
};

bool app_is_among(const char *word, const char *words)
{
    for (struct ppn_slice rest = input_string(words); rest.size > 0;) {
        if (ppn_slice_equal(input_word(&rest), input_string(word)))
            return true;
    }
    return false;
}

const char *app_path_clean(const char *path, char clean[static APP_PATH_MAX + 1])
{
    static const char outside[] =
        "is outside the folder of this file; move it there, and write ./NAME";
    _Static_assert(APP_PATH_MAX == 240, "a message names it");
    size_t size = 0;
    if (strchr(path, '\\') != NULL || (path[0] != '\0' && path[1] == ':'))
        return "is a Windows path; move it into the folder of this file, and write ./NAME";
    if (path[0] == '/' || path[0] == '~')
        return outside;
    for (const char *at = path; *at != '\0'; at++) {
        if ((uint8_t)*at < ' ')
            return "has a control character; rename it";
    }
    for (size_t part; *path != '\0'; path += part + (path[part] == '/')) {
        part = strcspn(path, "/");
        if (part == 2 && strncmp(path, "..", part) == 0) {
            if (size == 0)
                return outside;
            do
                size--;
            while (size > 0 && clean[size] != '/');
        } else if (part > 1 || (part == 1 && path[0] != '.')) {
            if (size + 1 + part > APP_PATH_MAX)
                return "is longer than 240 bytes; shorten it";
            if (size > 0)
                clean[size++] = '/';
            memcpy(clean + size, path, part);
            size += part;
        }
    }
    if (size == 0)
        clean[size++] = '.';
    clean[size] = '\0';
    return NULL;
}

static void check_key(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    const struct reading *reading = context;
    const char *name = app_yaml_text(reading->yaml, key, "");
    if (app_is_among(name, reading->keys) || strncmp(name, "x-", 2) == 0)
        return;
    if (app_is_among(name, "version services") ||
        app_yaml_get(reading->yaml, value, "image") != NULL)
        (void)app_yaml_fail(reading->yaml, key,
                            "a recipe has no key \"%.40s\"; in a Compose file, the containers are "
                            "indented under a line \"services:\"",
                            name);
    (void)app_yaml_fail(reading->yaml, key, "\"%.40s\" is unknown here; write one of: %s", name,
                        reading->keys);
}

static void check_keys(struct app_yaml *yaml, const yaml_node_t *mapping, const char *what,
                       const char *keys)
{
    app_yaml_each(yaml, mapping, what, check_key, &(struct reading){.yaml = yaml, .keys = keys});
}

static const yaml_node_t *top(const struct app_yaml *yaml, const char *key)
{
    return app_yaml_get(yaml, yaml->root, key);
}

static const char *top_text(struct app_yaml *yaml, const char *key)
{
    return app_yaml_text(yaml, top(yaml, key), key);
}

/* Without a |, YAML joins the lines, and each command would become arguments of the first. */
static const char *read_lines(struct app_yaml *yaml, const yaml_node_t *node, const char *what)
{
    if (node != NULL && node->type == YAML_SCALAR_NODE &&
        node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
        node->end_mark.line > node->start_mark.line)
        (void)app_yaml_fail(yaml, node, "these lines would be joined; begin with \"%.60s: |\"",
                            what);
    return app_yaml_text(yaml, node, what);
}

static bool has_capacity(struct app_yaml *yaml, const yaml_node_t *node, size_t count, size_t max,
                         const char *what)
{
    if (count >= max)
        (void)app_yaml_fail(yaml, node, "a recipe can have at most %zu %s", max, what);
    return count < max;
}

static uint16_t read_number(struct app_yaml *yaml, const char *key, uint16_t max)
{
    uint16_t number = input_number(input_string(top_text(yaml, key)), max);
    if (number == 0 && top(yaml, key) != NULL)
        (void)app_yaml_fail(yaml, top(yaml, key), "\"%s\" must be a number from 1 to %u", key, max);
    return number;
}

static const struct ppn_field *vm_field(const char *key)
{
    return ppn_field_by_key(&ppn_vm_config_fields, key);
}

static uint64_t read_size(struct app_yaml *yaml, const char *field_key, enum input_size_use use)
{
    const struct ppn_field *field = vm_field(field_key);
    const yaml_node_t *node = top(yaml, field->option);
    const char *text = top_text(yaml, field->option);
    struct ppn_failure why;
    uint64_t bytes = 0;
    if (node == NULL)
        return 0;
    if (input_size(text, &bytes, &why) != PPN_OK ||
        input_size_plausible(text, bytes, use, &why) != PPN_OK)
        (void)app_yaml_fail(yaml, node, "%s: %s", field->option, why.text);
    else if (bytes < field->min || bytes > field->max)
        (void)app_yaml_fail(yaml, node,
                            "this is too much or too little %s for a VM; write it like 2G",
                            field->option);
    return bytes;
}

static void read_machine(struct app_yaml *yaml, struct app_recipe *recipe)
{
    struct ppn_failure why;
    recipe->name = top_text(yaml, "name");
    recipe->system = top_text(yaml, "system");
    if (recipe->name[0] == '\0')
        (void)app_yaml_fail(yaml, yaml->root, "the recipe needs a line like \"name: wiki\"");
    else if (input_new_name(recipe->name, &why) != PPN_OK)
        (void)app_yaml_fail(yaml, top(yaml, "name"), "%s", why.text);
    if (!ppn_image_name_valid(recipe->system))
        (void)app_yaml_fail(yaml, recipe->system[0] != '\0' ? top(yaml, "system") : yaml->root,
                            "the recipe needs the name of an image, like \"system: debian-13\"");
    recipe->cpus = read_number(yaml, "cpus", (uint16_t)vm_field("vcpus")->max);
    recipe->memory_bytes = read_size(yaml, "memory_bytes", INPUT_SIZE_MEMORY);
    recipe->min_memory_bytes = read_size(yaml, "min_memory_bytes", INPUT_SIZE_MEMORY);
    if (recipe->min_memory_bytes > recipe->memory_bytes)
        (void)app_yaml_fail(yaml, top(yaml, "min-memory"),
                            "min-memory needs a line \"memory:\" with at least the same size");
    recipe->disk_bytes = read_size(yaml, "disk_bytes", INPUT_SIZE_DISK);
}

static void read_network(struct app_yaml *yaml, struct app_recipe *recipe)
{
    const yaml_node_t *item;
    recipe->lan = app_yaml_flag(yaml, top(yaml, "lan"), "lan");
    recipe->web = read_number(yaml, "web", UINT16_MAX);
    recipe->address = top_text(yaml, "address");
    if (recipe->address[0] == '\0' && recipe->web != 0)
        recipe->address = "https";
    if (recipe->address[0] != '\0' && !ppn_app_address_valid(recipe->address))
        (void)app_yaml_fail(yaml, top(yaml, "address"), "\"address\" is %s",
                            vm_field("app_address")->rule);
    for (size_t i = 0; (item = app_yaml_item(yaml, top(yaml, "ports"), i, "ports")) != NULL &&
                       has_capacity(yaml, item, i, APP_PORTS_MAX, "ports");
         i++) {
        struct input_port *port = &recipe->ports[recipe->port_count++];
        if (item->type != YAML_SCALAR_NODE ||
            !input_published_port(input_string(app_yaml_text(yaml, item, "ports")), port))
            (void)app_yaml_fail(yaml, item, INPUT_PORT_RULE);
        for (const struct input_port *other = recipe->ports; other < port; other++) {
            if (other->port == port->port && other->udp == port->udp)
                (void)app_yaml_fail(yaml, item, "port %u is listed twice; remove one", port->port);
        }
    }
}

/* apt would read a name that ends in '-' as a request to remove that package. */
static void read_packages(struct app_yaml *yaml, struct app_recipe *recipe)
{
    const yaml_node_t *item;
    for (size_t i = 0; (item = app_yaml_item(yaml, top(yaml, "packages"), i, "packages")) != NULL &&
                       has_capacity(yaml, item, i, APP_PACKAGES_MAX, "packages");
         i++) {
        const char *name = app_yaml_text(yaml, item, "packages");
        size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz" INPUT_DIGITS "+-.");
        if (size == 0 || name[size] != '\0' || strchr("+-.", name[0]) != NULL ||
            name[size - 1] == '-')
            (void)app_yaml_fail(yaml, item,
                                "\"%.60s\" is not a package name; write a list like [nginx, git]",
                                name);
        recipe->packages[recipe->package_count++] = name;
    }
}

static bool is_inside(const char *path, const char *folder)
{
    return strncmp(path, folder, strlen(folder)) == 0 && path[strlen(folder)] == '/';
}

static bool is_absolute_path(const char *path)
{
    char clean[APP_PATH_MAX + 1];
    return path[0] == '/' && app_path_clean(path + 1, clean) == NULL &&
           strcmp(clean, path + 1) == 0 && strcmp(clean, ".") != 0;
}

static void read_file(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    struct app_yaml *yaml = ((struct reading *)context)->yaml;
    struct app_recipe *recipe = ((struct reading *)context)->recipe;
    if (!has_capacity(yaml, key, recipe->file_count, APP_FILES_MAX, "files"))
        return;
    struct app_file *file = &recipe->files[recipe->file_count++];
    *file = (struct app_file){.path = app_yaml_text(yaml, key, ""), .line = app_yaml_line(key)};
    if (!is_absolute_path(file->path))
        (void)app_yaml_fail(yaml, key, "write the file's full path in the VM, like /etc/wiki.conf");
    for (const struct app_file *other = recipe->files; other < file; other++) {
        if (is_inside(file->path, other->path) || is_inside(other->path, file->path))
            (void)app_yaml_fail(yaml, key, "this path and the one in line %u overlap; rename one",
                                other->line);
    }
    if (!app_yaml_is_mapping(value)) {
        file->text = read_lines(yaml, value, file->path);
        return;
    }
    check_keys(yaml, value, file->path, "from");
    const char *from = app_yaml_text(yaml, app_yaml_get(yaml, value, "from"), "from");
    const char *cause = from[0] != '\0' ? app_path_clean(from, file->from) : "names no file";
    if (cause != NULL)
        (void)app_yaml_fail(yaml, value, "\"from: %.80s\" %s", from, cause);
}

/* A setting becomes an environment variable of scripts that run as root. */
static void check_setting_name(struct app_yaml *yaml, const yaml_node_t *key, const char *name)
{
    if (name[0] == '\0' || strchr(INPUT_LETTERS, name[0]) == NULL || strlen(name) > PPN_NAME_MAX ||
        !input_only(input_string(name), INPUT_LETTERS INPUT_DIGITS "_"))
        (void)app_yaml_fail(
            yaml, key, "a setting's name may contain only letters, digits and _, like SITE_TITLE");
    if (app_is_among(name, "PATH IFS HOME ENV BASH_ENV PWD PS4 OPTIND LC_ALL") ||
        strncmp(name, "LD_", 3) == 0 || strncmp(name, "PPN_", 4) == 0)
        (void)app_yaml_fail(yaml, key, "the system uses the variable %.64s; choose another name",
                            name);
}

static void read_setting(void *context, const yaml_node_t *key, const yaml_node_t *value)
{
    struct app_yaml *yaml = ((struct reading *)context)->yaml;
    struct app_recipe *recipe = ((struct reading *)context)->recipe;
    const char *name = app_yaml_text(yaml, key, "");
    const yaml_node_t *given = app_yaml_get(yaml, value, "default");
    if (!has_capacity(yaml, key, recipe->setting_count, APP_SETTINGS_MAX, "settings"))
        return;
    check_setting_name(yaml, key, name);
    if (!app_yaml_is_mapping(value))
        (void)app_yaml_fail(yaml, key, "give %.64s an \"ask:\", a \"default:\" or \"secret: true\"",
                            name);
    check_keys(yaml, value, name, "ask default secret");
    struct app_setting *setting = &recipe->settings[recipe->setting_count++];
    setting->name = name;
    setting->ask = app_yaml_text(yaml, app_yaml_get(yaml, value, "ask"), "ask");
    setting->default_value = given != NULL ? app_yaml_text(yaml, given, "default") : NULL;
    setting->secret = app_yaml_flag(yaml, app_yaml_get(yaml, value, "secret"), "secret");
    if (setting->secret && (given != NULL || setting->ask[0] != '\0'))
        (void)app_yaml_fail(yaml, key,
                            "a secret is generated in the VM; remove its ask and default");
}

bool app_recipe_read(struct app_yaml *yaml, struct app_recipe *recipe)
{
    struct reading reading = {.yaml = yaml, .recipe = recipe};
    memset(recipe, 0, sizeof(*recipe));
    check_keys(yaml, yaml->root, "", KEYS);
    read_machine(yaml, recipe);
    recipe->title = top_text(yaml, "title");
    recipe->description = top_text(yaml, "description");
    recipe->data = top_text(yaml, "data");
    if (recipe->data[0] != '\0' && !is_absolute_path(recipe->data))
        (void)app_yaml_fail(yaml, top(yaml, "data"),
                            "\"data\" must be the full path of a folder in the VM, like /srv/wiki");
    read_network(yaml, recipe);
    read_packages(yaml, recipe);
    app_yaml_each(yaml, top(yaml, "files"), "files", read_file, &reading);
    app_yaml_each(yaml, top(yaml, "settings"), "settings", read_setting, &reading);
    for (size_t i = 0; i < APP_SCRIPTS; i++)
        recipe->scripts[i] = read_lines(yaml, top(yaml, app_script_names[i]), app_script_names[i]);
    return app_yaml_ok(yaml);
}
