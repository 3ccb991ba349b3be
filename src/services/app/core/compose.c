// SPDX-License-Identifier: ISC
#include <stdio.h>

#include "lib/base/assert.h"
#include "lib/input/text.h"
#include "services/app/core/compose_reading.h"

/* ---- files ---- */

static void clean_path(const struct compose_reading *reading, const yaml_node_t *node,
                       const char *path, char clean[static APP_PATH_MAX + 1])
{
    const char *cause = app_path_clean(path, clean);
    if (cause != NULL)
        (void)app_yaml_fail(reading->yaml, node, "%.100s %s", path, cause);
}

static bool is_same_file(const struct app_compose_file *a, const struct app_compose_file *b)
{
    return strcmp(a->path, b->path) == 0 && strcmp(a->dockerfile, b->dockerfile) == 0 &&
           (a->use == b->use || (a->use < APP_COMPOSE_CONTEXT && b->use < APP_COMPOSE_CONTEXT));
}

static void add_file(const struct compose_reading *reading, const yaml_node_t *node,
                     const char *path, struct app_compose_file file)
{
    struct app_compose *compose = reading->compose;
    size_t at = 0;
    file.line = app_yaml_line(node);
    clean_path(reading, node, path, file.path);
    while (at < compose->file_count && !is_same_file(&compose->files[at], &file))
        at++;
    if (at == APP_FILES_MAX) {
        (void)app_yaml_fail(reading->yaml, node, "at most %d files and folders can be named",
                            APP_FILES_MAX);
    } else if (at == compose->file_count) {
        compose->files[compose->file_count++] = file;
    } else {
        bool must_exist = file.must_exist || compose->files[at].must_exist;
        if (compose->files[at].use < file.use)
            compose->files[at] = file;
        compose->files[at].must_exist = must_exist;
    }
}

static void name_file(const struct compose_reading *reading, const yaml_node_t *node,
                      const char *path, enum app_compose_use use, const char *dockerfile)
{
    struct app_compose_file file = {.use = use};
    clean_path(reading, node, path, file.path); /* its mistake comes before the Dockerfile's */
    if (dockerfile != NULL)
        clean_path(reading, node, dockerfile, file.dockerfile);
    add_file(reading, node, path, file);
}

struct mount {
    char source[COMPOSE_VALUE_MAX], target[COMPOSE_VALUE_MAX];
    bool bind, read_only;
    bool must_exist;   /* Docker does not create a missing source */
    bool never_create; /* the file says that nobody may */
};

static void parse_mount(const struct compose_reading *reading, const yaml_node_t *node,
                        struct mount *mount)
{
    char other[COMPOSE_VALUE_MAX], *source = mount->source;
    mount->must_exist = mount->never_create = false;
    if (app_yaml_is_mapping(node)) {
        struct ppn_slice create = compose_field(reading, app_yaml_get(reading->yaml, node, "bind"),
                                                "create_host_path", other);
        mount->must_exist = !input_is(create, "true");
        mount->never_create = input_is(create, "false");
        (void)compose_field(reading, node, "source", source);
        (void)compose_field(reading, node, "target", mount->target);
        mount->read_only = input_is(compose_field(reading, node, "read_only", other), "true");
        mount->bind = input_is(compose_field(reading, node, "type", other), "bind");
        if (!app_is_among(other, "bind volume tmpfs"))
            (void)app_yaml_fail(reading->yaml, node,
                                "give it a \"type:\" of bind, volume or tmpfs");
        return;
    }
    struct ppn_slice rest = input_string(compose_text(reading, node, "volumes", source));
    bool drive = source[0] != '\0' && source[0] != '.' && source[1] == ':' &&
                 (source[2] == '\\' || (source[2] == '/' && strstr(source + 2, ":/") != NULL));
    size_t colon = drive ? 2 + strcspn(source + 2, ":") : strcspn(source, ":");
    bool anonymous = colon == rest.size;
    /* Compose takes all of "d:/d" as the path in the container, which Docker then refuses. */
    if (!anonymous && colon == 1 && strchr(INPUT_LETTERS, source[0]) != NULL)
        (void)app_yaml_fail(reading->yaml, node,
                            "Compose reads one letter as a Windows drive; give the volume a longer "
                            "name");
    rest = input_after(rest, colon < rest.size ? colon + 1 : 0);
    struct ppn_slice options = input_after(rest, input_find(rest, ":"));
    (void)input_copy(mount->target, COMPOSE_VALUE_MAX,
                     ppn_slice(rest.data, rest.size - options.size));
    mount->read_only = input_find(options, "ro") < options.size;
    mount->bind = !anonymous && (strspn(source, "./~\\") > 0 || drive);
    source[anonymous ? 0 : colon] = '\0';
}

/* `folders` are separated by spaces. */
static bool is_in_one_of(const char *path, const char *folders)
{
    for (struct ppn_slice rest = input_string(folders); rest.size > 0;) {
        struct ppn_slice folder = input_word(&rest);
        if (strncmp(path, (const char *)folder.data, folder.size) == 0 &&
            strcspn(path + folder.size, "/") == 0)
            return true;
    }
    return false;
}

static bool is_on_any_system(const char *path)
{
    return is_in_one_of(path, "/dev /proc /sys /run /var/run /var/log /var/lib/docker /lib/modules "
                              "/etc/localtime /etc/timezone /etc/machine-id");
}

/* The guest creates folders before it installs Docker and the project, so a folder must not take
 * the place of one of their files, such as /usr/bin/docker. `path` is clean. */
static bool may_create_in_vm(const char *path)
{
    return !app_is_among(path, ". srv var var/lib var/log") &&
           !is_in_one_of(path, "bin boot dev etc lib lib64 proc run sbin sys usr srv/compose "
                               "var/run var/lib/containerd var/lib/docker var/lib/ppn-app");
}

/* A Compose file from a stranger must not be able to read this machine's files, so an absolute path
 * refers to the VM. `here` is how the key names the Compose file's folder. */
static void read_absolute(const struct compose_reading *reading, const yaml_node_t *node,
                          const struct mount *mount, const char *here)
{
    char from_root[COMPOSE_VALUE_MAX + sizeof("root/")], clean[APP_PATH_MAX + 1];
    const char *path = mount->source;
    (void)snprintf(from_root, sizeof(from_root), "%s/%s", path[0] == '~' ? "root" : ".", path + 1);
    bool creates = mount->must_exist && !mount->never_create &&
                   app_path_clean(from_root, clean) == NULL && may_create_in_vm(clean);
    if (creates)
        add_file(reading, node, from_root,
                 (struct app_compose_file){.use = APP_COMPOSE_IN_VM, .must_exist = true});

    struct ppn_slice rest = input_string(path), name = compose_take_last(&rest, '/');
    name = name.size > 0 ? name : compose_take_last(&rest, '/');
    if (name.size > 0 && !is_on_any_system(path))
        compose_warn(
            reading, node,
            "%.80s is not uploaded: it is a path in the VM, and %s. To upload your own "
            "folder, put it next to this file and write %s/%.*s",
            path, mount->must_exist && !creates ? "must exist there" : "starts as an empty folder",
            here, (int)name.size, (const char *)name.data);
}

static void read_bind(const struct compose_reading *reading, const yaml_node_t *node,
                      const struct mount *mount, const char *here)
{
    if (strspn(mount->source, "/~") > 0)
        read_absolute(reading, node, mount, here);
    else
        add_file(reading, node, mount->source,
                 (struct app_compose_file){.use = mount->read_only ? APP_COMPOSE_NEEDED
                                                                   : APP_COMPOSE_WRITABLE,
                                           .must_exist = mount->must_exist});
}

static bool is_absolute_in_guest(const char *path)
{
    return path[0] == '/' || (input_begins(input_string(path), APP_ENV_PWD) &&
                              strcspn(path + strlen(APP_ENV_PWD), "/") == 0);
}

/* Docker passes a volume's driver_opts to mount(2). Compose makes a relative device absolute only
 * if the volume has exactly "driver: local" and "o: bind". */
static void read_named_volume(const struct compose_reading *reading, const yaml_node_t *volume,
                              bool read_only)
{
    char type[COMPOSE_VALUE_MAX], flags[COMPOSE_VALUE_MAX], driver[COMPOSE_VALUE_MAX];
    const yaml_node_t *options = app_yaml_get(reading->yaml, volume, "driver_opts");
    const yaml_node_t *node = app_yaml_get(reading->yaml, options, "device");
    struct mount mount = {.must_exist = true};
    struct ppn_slice value;
    if (!compose_is_built_in(reading, volume, "driver", "local") || node == NULL)
        return;
    (void)compose_text(reading, node, "device", mount.source);
    (void)compose_field(reading, options, "type", type);
    (void)compose_field(reading, options, "o", flags);
    mount.read_only = read_only || compose_mount_option(flags, "ro", &value);
    mount.bind =
        compose_mount_option(flags, "bind", &value) || compose_mount_option(flags, "rbind", &value);
    bool is_resolved = compose_field(reading, volume, "driver", driver).size > 0 &&
                       strcmp(flags, "bind") == 0 && mount.source[0] != '\0';

    if (mount.bind && (is_resolved || is_absolute_in_guest(mount.source)))
        read_bind(reading, node, &mount, "${PWD}");
    else if (mount.bind)
        (void)app_yaml_fail(reading->yaml, node,
                            "Docker needs an absolute path here; for a folder next to this file, "
                            "write ${PWD}/NAME");
    else if (app_is_among(type, "cifs smb3 nfs nfs4"))
        compose_need_share(reading, node, type, flags, mount.source);
    else if (strcmp(type, "tmpfs") != 0)
        compose_warn(reading, node,
                     "nothing is uploaded for a volume of type \"%.30s\", and the VM does not have "
                     "your disks; mount a folder like ./NAME instead, or \"%.60s\" may not start",
                     type, reading->name);
}

static void read_volume(const struct compose_reading *reading, const yaml_node_t *volumes,
                        size_t index)
{
    struct mount mount, later;
    const yaml_node_t *node = app_yaml_item(reading->yaml, volumes, index, "volumes"), *item;
    parse_mount(reading, node, &mount);
    while ((item = app_yaml_item(reading->yaml, volumes, ++index, "volumes")) != NULL) {
        if (index == APP_FILES_MAX)
            (void)app_yaml_fail(reading->yaml, item, "a service can have at most %d volumes",
                                APP_FILES_MAX);
        parse_mount(reading, item, &later);
        if (strcmp(mount.target, later.target) == 0)
            return; /* If several mounts have the same target, the last one counts. */
    }
    if (mount.bind)
        read_bind(reading, node, &mount, ".");
    else if (mount.source[0] != '\0')
        read_named_volume(reading, compose_refer(reading, node, "volumes", mount.source),
                          mount.read_only);
    /* $PWD begins with a dot here. */
    if (mount.source[0] != '\0' && strspn(mount.target, "/.") == 0)
        (void)app_yaml_fail(reading->yaml, node,
                            "the path in the container must begin with /, like \"./data:/data\"");
}

static void read_env_file(const struct compose_reading *reading, const yaml_node_t *node)
{
    char path[COMPOSE_VALUE_MAX], required[COMPOSE_VALUE_MAX];
    const yaml_node_t *named =
        app_yaml_is_mapping(node) ? app_yaml_get(reading->yaml, node, "path") : node;
    bool optional = input_is(compose_field(reading, node, "required", required), "false");
    if (compose_text(reading, named, "env_file", path)[0] == '\0')
        (void)app_yaml_fail(reading->yaml, node, "name a file, like \"env_file: app.env\"");
    name_file(reading, node, path, optional ? APP_COMPOSE_OPTIONAL_ENV : APP_COMPOSE_ENV, NULL);
}

/* A URL, a Git address and "service:NAME" all have a colon, but later in the text than the colon of
 * a Windows drive. */
static bool is_remote(const char *context)
{
    return (strchr(context, ':') != NULL && context[1] != ':' && context[0] != '.') ||
           input_begins(input_string(context), "github.com/");
}

/* Visits a mapping, or a list of NAME=VALUE, for which the key is NULL. */
static void each_pair(struct compose_reading *reading, const yaml_node_t *pairs,
                      app_yaml_visit *visit)
{
    const yaml_node_t *item;
    if (app_yaml_is_mapping(pairs)) {
        app_yaml_each(reading->yaml, pairs, "", visit, reading);
        return;
    }
    for (size_t i = 0; (item = app_yaml_item(reading->yaml, pairs, i, "")) != NULL; i++)
        visit(reading, NULL, item);
}

static void read_additional_context(void *reading, const yaml_node_t *key, const yaml_node_t *node)
{
    char text[COMPOSE_VALUE_MAX];
    const char *sign = strchr(compose_text(reading, node, "context", text), '=');
    const char *path = key == NULL && sign != NULL ? sign + 1 : text;
    if (is_remote(path))
        compose_need_context(reading, node, path);
    else
        name_file(reading, node, path, APP_COMPOSE_CONTEXT, NULL);
}

/* A key is never uploaded, because it usually opens more than the project. */
static void warn_of_ssh(void *reading, const yaml_node_t *key, const yaml_node_t *node)
{
    compose_warn(reading, key != NULL ? key : node,
                 "your SSH keys and agent are not passed to the VM, so the build may fail; use "
                 "\"secrets:\" for a key that belongs to the project");
}

static void warn_of_cache(void *reading, const yaml_node_t *, const yaml_node_t *node)
{
    char text[COMPOSE_VALUE_MAX];
    struct ppn_slice type;
    if (compose_mount_option(compose_text(reading, node, "cache_from", text), "type", &type) &&
        input_is(type, "local"))
        compose_warn(reading, node, "a local build cache is not uploaded");
}

static void read_build(struct compose_reading *reading, const yaml_node_t *node)
{
    char context[COMPOSE_VALUE_MAX], dockerfile[COMPOSE_VALUE_MAX], path[2 * COMPOSE_VALUE_MAX + 1];
    each_pair(reading, app_yaml_get(reading->yaml, node, "additional_contexts"),
              read_additional_context);
    each_pair(reading, app_yaml_get(reading->yaml, node, "ssh"), warn_of_ssh);
    each_pair(reading, app_yaml_get(reading->yaml, node, "cache_from"), warn_of_cache);
    (void)compose_field(reading, node, "context", context);
    (void)compose_field(reading, node, "dockerfile", dockerfile);
    (void)snprintf(path, sizeof(path), "%s/%s", context[0] != '\0' ? context : ".",
                   dockerfile[0] != '\0' ? dockerfile : "Dockerfile");
    if (is_remote(context)) {
        compose_need_context(reading, app_yaml_get(reading->yaml, node, "context"), context);
        return;
    }
    name_file(reading, node, context, APP_COMPOSE_CONTEXT,
              app_yaml_has(reading->yaml, node, "dockerfile_inline") ? NULL : path);
    if (dockerfile[0] != '\0')
        name_file(reading, node, dockerfile[0] == '/' ? dockerfile : path, APP_COMPOSE_NEEDED,
                  NULL);
}

static void read_config(void *context, const yaml_node_t *, const yaml_node_t *config)
{
    const struct compose_reading *reading = context;
    char path[COMPOSE_VALUE_MAX];
    if (compose_field(reading, config, "file", path).size > 0)
        name_file(reading, app_yaml_get(reading->yaml, config, "file"), path, APP_COMPOSE_NEEDED,
                  NULL);
}

/* Compose reads a seccomp profile itself, from "seccomp=FILE" or "seccomp:FILE". */
static void read_security_option(void *context, const yaml_node_t *, const yaml_node_t *node)
{
    const struct compose_reading *reading = context;
    char text[COMPOSE_VALUE_MAX];
    struct ppn_slice option = input_string(compose_text(reading, node, "security_opt", text));
    const char *path = text + strlen("seccomp=");
    if (!input_begins(option, "seccomp=") && !input_begins(option, "seccomp:"))
        return;
    if (path[0] == '\0')
        (void)app_yaml_fail(reading->yaml, node, "name a profile, like \"seccomp=./profile.json\"");
    else if (strcmp(path, "unconfined") != 0)
        name_file(reading, node, path, APP_COMPOSE_NEEDED, NULL);
}

static void warn_of_unused_paths(const struct compose_reading *reading)
{
    static const char *const keys[][3] = {
        {"develop", "watch", "PPN does not run \"compose watch\", so it uploads nothing for it"},
        {"credential_spec", "file", "this file is for Windows containers, and is not uploaded"}};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const yaml_node_t *node = app_yaml_get(
            reading->yaml, app_yaml_get(reading->yaml, reading->service, keys[i][0]), keys[i][1]);
        if (node != NULL)
            compose_warn(reading, node, "%s", keys[i][2]);
    }
}

/* ---- services ---- */

static void refuse_other_file(struct app_yaml *yaml, const yaml_node_t *node)
{
    if (node != NULL)
        (void)app_yaml_fail(yaml, node,
                            "PPN reads only one Compose file and its overrides; copy the services "
                            "of the other one into this one");
}

static void read_service(void *context, const yaml_node_t *key, const yaml_node_t *service)
{
    struct compose_reading *reading = context;
    struct app_yaml *yaml = reading->yaml;
    const yaml_node_t *build = app_yaml_get(yaml, service, "build"), *item;
    const yaml_node_t *extends = app_yaml_get(yaml, service, "extends");
    const yaml_node_t *label_files = app_yaml_get(yaml, service, "label_file");
    const yaml_node_t *volumes = app_yaml_get(yaml, service, "volumes");
    const yaml_node_t *env_files = app_yaml_get(yaml, service, "env_file");
    refuse_other_file(yaml, app_yaml_get(yaml, extends, "file"));
    if (!compose_is_enabled(reading, service))
        return;
    if (build == NULL && app_yaml_get(yaml, service, "image") == NULL)
        (void)app_yaml_fail(yaml, key,
                            "the service \"%.60s\" has neither \"image:\" nor \"build:\"; check "
                            "the indentation",
                            app_yaml_text(yaml, key, ""));
    reading->name = app_yaml_text(yaml, key, "");
    reading->service = service;
    compose_check_service(reading);
    compose_read_ports(reading);
    compose_read_needs(reading);
    warn_of_unused_paths(reading);
    each_pair(reading, app_yaml_get(yaml, service, "security_opt"), read_security_option);
    for (size_t i = 0; app_yaml_item(yaml, volumes, i, "volumes") != NULL; i++)
        read_volume(reading, volumes, i);
    for (size_t i = 0; (item = app_yaml_item(yaml, label_files, i, "label_file")) != NULL; i++)
        read_env_file(reading, item);
    for (size_t i = 0; (item = app_yaml_item(yaml, env_files, i, "env_file")) != NULL; i++)
        read_env_file(reading, item);
    if (build != NULL)
        read_build(reading, build);
}

/* Compose expands the variables of each file before it merges them, so a value that is overridden
 * counts too. */
static void check_variables(const struct compose_reading *reading, const yaml_document_t *document)
{
    for (const yaml_node_t *node = document->nodes.start; node < document->nodes.top; node++) {
        char unset[APP_ENV_NAME_SHOWN] = "";
        if (node->type == YAML_SCALAR_NODE)
            compose_expand(reading, node, "", &(struct ppn_writer){.overflow = true}, unset);
        if (unset[0] != '\0')
            compose_warn(reading, node,
                         "%s is not in .env, so it is empty; to get a dollar sign, write $$",
                         unset);
    }
}

static void read_project(struct compose_reading *reading)
{
    char name[COMPOSE_VALUE_MAX];
    struct app_yaml *yaml = reading->yaml;
    const yaml_node_t *services = app_yaml_get(yaml, yaml->root, "services");
    refuse_other_file(yaml, app_yaml_get(yaml, yaml->root, "include"));
    compose_check_schema(reading);
    (void)input_copy(reading->compose->name, sizeof(reading->compose->name),
                     compose_field(reading, yaml->root, "name", name));
    app_yaml_each(yaml, services, "services", read_service, reading);
    app_yaml_each(yaml, app_yaml_get(yaml, yaml->root, "configs"), "configs", read_config, reading);
    app_yaml_each(yaml, app_yaml_get(yaml, yaml->root, "secrets"), "secrets", read_config, reading);
    if (reading->service == NULL)
        compose_warn(
            reading, services,
            "no service would run; name their profiles in .env, like COMPOSE_PROFILES=web");
    compose_choose_address(reading);
}

bool app_is_compose(const struct app_yaml *yaml)
{
    return app_yaml_get(yaml, yaml->root, "services") != NULL ||
           app_yaml_get(yaml, yaml->root, "include") != NULL;
}

/* A recipe may repeat the merge key in a mapping, but Compose rejects that like any other duplicate. */
static void check_merge_keys(struct app_yaml *merged, const yaml_document_t *document)
{
    for (const yaml_node_t *node = document->nodes.start; node < document->nodes.top; node++) {
        if (node->type != YAML_MAPPING_NODE)
            continue;

        unsigned count = 0;
        for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
             pair < node->data.mapping.pairs.top; pair++) {
            const yaml_node_t *key = document->nodes.start + pair->key - 1;
            if (strcmp((const char *)key->data.scalar.value, "<<") == 0 && ++count > 1)
                (void)app_yaml_fail(merged, key,
                                    "Compose allows only one \"<<\" in a mapping; "
                                    "combine them, as in \"<<: [*first, *second]\"");
        }
    }
}

bool app_compose_read(struct app_yaml *yaml, const struct app_env *env, struct app_compose *compose)
{
    struct app_yaml merged = {0};
    struct compose_reading reading = {.yaml = &merged, .env = env, .compose = compose};
    size_t offset = 0;
    PPN_ASSERT(yaml->root != NULL);
    memset(compose, 0, sizeof(*compose));
    for (struct app_yaml *one = yaml; one != NULL; one = one->override) {
        for (yaml_node_t *node = one->document.nodes.start; node < one->document.nodes.top; node++)
            node->start_mark.line += offset;
        offset += APP_COMPOSE_LINE_OFFSET;
    }
    compose_merge(yaml, &merged);
    read_project(&reading);
    for (const struct app_yaml *one = yaml; one != NULL; one = one->override) {
        check_merge_keys(&merged, &one->document);
        check_variables(&reading, &one->document);
    }
    yaml->mistake = merged.mistake;
    app_yaml_free(&merged);
    return app_yaml_ok(yaml);
}
