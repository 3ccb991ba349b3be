// SPDX-License-Identifier: ISC
#include "cli/apply/apply_check.h"

#include <errno.h>
#include <strings.h>
#include <unistd.h>

#include "cli/apply/apply_ports.h"
#include "cli/apply/apply_preview.h"
#include "cli/common/cli_print.h"
#include "cli/image/pull.h"
#include "cli/vm/cli_guest_files.h"
#include "cli/vm/cli_iso.h"
#include "cli/vm/run_explain.h"
#include "lib/base/json.h"

struct checker {
    struct apply_file *file;
    const struct apply_pool *pool;
    json_t *nodes, *images; /* the pool's lists, fetched when the first VM differs */
    json_t *full_names;     /* the images' full names, keyed by the name in the file */
    int request_code;       /* the exit code of a request that has failed */
};

/* ---- names ---- */

/* Replaces short image names and ISO files with the names that the pool knows them by. */
static bool resolve_names(struct checker *c, struct apply_vm *vm)
{
    const char *image = cli_text(vm->fields, "image");
    const json_t *listed = ppn_json_item(c->pool->vms, "name", vm->name);
    char full[PPN_NAME_MAX + 1];

    if (strchr(image, '/') != NULL)
        return apply_error(c->file, apply_line(vm, "image"),
                           "expected the name of an image; add a file or URL with ppn image add");

    if (image[0] != '\0' && !ppn_json_is(listed, "image", image)) {
        if (json_object_get(c->full_names, image) == NULL)
            (void)ppn_json_put(c->full_names, image,
                               json_string(cli_image_full_name(c->file->cli, image, full)));
        (void)json_object_set(vm->fields, "image", json_object_get(c->full_names, image));
    }

    apply_locate(c->file, apply_line(vm, "iso"));
    return cli_iso_add_files(c->file->cli, vm->fields, true) == CLI_OK;
}

static bool fetch_lists(struct checker *c)
{
    struct cli *cli = c->file->cli;

    cli->location = NULL;
    if (c->nodes == NULL)
        c->nodes = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &c->request_code);
    if (c->nodes != NULL && c->images == NULL)
        c->images = cli_call(cli, API_GET, "/v1/images", NULL, NULL, &c->request_code);
    return c->images != NULL;
}

/* The text that the plan gives this field, or "" if it does not set it. */
static const char *new_text(const struct apply_vm *vm, const struct apply_plan *plan,
                            const char *key)
{
    bool sets = plan->listed == NULL || json_object_get(plan->change, key) != NULL ||
                json_object_get(plan->protect, key) != NULL;

    return sets ? cli_text(vm->fields, key) : "";
}

static bool check_image(struct checker *c, const struct apply_vm *vm, const struct apply_plan *plan,
                        const char *key)
{
    const char *name = new_text(vm, plan, key), *typed = cli_text(vm->request.body, key);
    uint32_t line = apply_line(vm, key);

    if (name[0] == '\0')
        return true;
    if (strchr(typed, '/') != NULL)
        return access(typed, R_OK) == 0 ||
               apply_error(c->file, line, "cannot read %s: %s", typed, strerror(errno));

    return run_find_image(json_object_get(c->images, "images"), name) != NULL ||
           (strcmp(key, "image") == 0 && cli_image_can_pull(name)) ||
           apply_error(c->file, line, "the pool has no image %s; see ppn image ls", name);
}

static bool check_node(struct checker *c, const char *name, uint32_t line)
{
    return name[0] == '\0' ||
           ppn_json_item(json_object_get(c->nodes, "nodes"), "name", name) != NULL ||
           apply_error(c->file, line, "the pool has no machine %s; see ppn nodes", name);
}

static bool check_nodes(struct checker *c, const struct apply_vm *vm, const struct apply_plan *plan)
{
    const char *required = new_text(vm, plan, "required_node");
    const char *replica_node = new_text(vm, plan, "copy_on");
    const char *host = plan->listed != NULL ? cli_text(plan->listed, "node") : required;

    if (replica_node[0] != '\0' && strcmp(replica_node, host) == 0)
        return apply_error(c->file, apply_line(vm, "copy_on"),
                           "%s runs on %s, so its replica needs another machine", vm->name, host);

    return check_node(c, required, apply_line(vm, "required_node")) &&
           check_node(c, replica_node, apply_line(vm, "copy_on"));
}

/* ---- what two VMs cannot share ---- */

/* Returns the port, including the machine that the pool has chosen for it if that is known. */
static const json_t *port_of(const json_t *item)
{
    const json_t *resolved = json_object_get(item, "resolved");

    return resolved != NULL ? resolved : json_object_get(item, "request");
}

static bool check_conflicts(struct checker *c, const struct apply_vm *vm, const json_t *item)
{
    for (const struct apply_vm *other = c->file->vms; other < c->file->vms + c->file->count;
         other++) {
        for (size_t i = 0; i < json_array_size(other->ports); i++) {
            const json_t *rival = json_array_get(other->ports, i);
            if (rival == item || !apply_ports_collide(port_of(item), port_of(rival), other == vm))
                continue;

            if (other == vm &&
                cli_flag(port_of(item), "internal") != cli_flag(port_of(rival), "internal"))
                return apply_error(c->file, (uint32_t)cli_number(item, "line", 0),
                                   "this conflicts with line %d, because a VM with an internal "
                                   "domain cannot have a public web server",
                                   (int)cli_number(rival, "line", 0));

            bool alike = (json_object_get(port_of(item), "domain") == NULL) ==
                         (json_object_get(port_of(rival), "domain") == NULL);
            return apply_error(c->file, (uint32_t)cli_number(item, "line", 0),
                               alike ? "%s also publishes this, in line %d"
                                     : "this conflicts with %s in line %d, because a domain "
                                       "needs TCP ports 80 and 443 of its machine",
                               other->name, (int)cli_number(rival, "line", 0));
        }
    }
    return true;
}

static bool check_port(struct checker *c, const struct apply_vm *vm, const json_t *item)
{
    return check_conflicts(c, vm, item) &&
           check_node(c, cli_text(port_of(item), "node"), (uint32_t)cli_number(item, "line", 0));
}

static bool check_resolved_ports(struct checker *c)
{
    for (const struct apply_vm *vm = c->file->vms; vm < c->file->vms + c->file->count; vm++) {
        for (size_t i = 0; i < json_array_size(vm->ports); i++) {
            const json_t *item = json_array_get(vm->ports, i);
            if (json_object_get(item, "resolved") != NULL && !check_conflicts(c, vm, item))
                return false;
        }
    }
    return true;
}

static bool check_mac(struct checker *c, const struct apply_vm *vm, const struct apply_plan *plan)
{
    const char *mac = new_text(vm, plan, "mac");
    if (mac[0] == '\0')
        return true;

    const char *owner = cli_text(ppn_json_item(c->pool->vms, "lan_mac", mac), "name");
    for (const struct apply_vm *other = c->file->vms; other < vm; other++)
        if (ppn_json_is(other->fields, "mac", mac))
            owner = other->name;

    return owner[0] == '\0' || strcmp(owner, vm->name) == 0 ||
           apply_error(c->file, apply_line(vm, "mac"), "%s already has this MAC address", owner);
}

static bool check_request_id(struct checker *c, const struct apply_vm *vm)
{
    for (const struct apply_vm *other = c->file->vms; other < vm; other++)
        if (vm->request.id_given && other->request.id_given &&
            strcasecmp(vm->request.id, other->request.id) == 0)
            return apply_error(c->file, vm->line, "%s has the same request-id as %s", vm->name,
                               other->name);
    return true;
}

/* ---- new VMs ---- */

static bool read_guest_files(struct checker *c, struct apply_vm *vm)
{
    struct run_request *request = &vm->request;

    for (size_t i = 0; i < json_array_size(vm->files); i++) {
        const json_t *file = json_array_get(vm->files, i);
        const char *option = cli_text(file, "option"), *path = cli_text(file, "path");
        int code = strcmp(option, "ssh-key") == 0
                       ? cli_keys_of_file(path, request->keys)
                       : cli_user_data(path, &request->user_data, request->body);
        if (code != CLI_OK)
            return apply_error(c->file, (uint32_t)cli_number(file, "line", 0),
                               "cannot use the file of \"%s\"", option);
    }
    return true;
}

static bool check_new(struct checker *c, struct apply_vm *vm)
{
    struct run_request *request = &vm->request;
    const char *image = json_string_value(json_object_get(vm->fields, "image"));

    if (image == NULL && json_object_get(request->body, "iso") == NULL)
        return apply_error(c->file, vm->line,
                           "%s does not exist yet, so it needs \"image\" or \"iso\"", vm->name);
    if (!check_request_id(c, vm) || !read_guest_files(c, vm))
        return false;

    /* By default, the replica of an encrypted VM may go to a rented machine. */
    if (vm->not_rented && json_object_get(request->body, "copy") == NULL)
        run_request_set(request, "copy", json_string("own"));

    if (request->password && !request->dry_run)
        (void)fprintf(stderr, "Choose a password for %s.\n", vm->name);
    apply_locate(c->file, vm->line);
    return run_request_finish(c->file->cli, request, image);
}

static bool check_vm(struct checker *c, struct apply_vm *vm, struct apply_plan *plan)
{
    if (!resolve_names(c, vm))
        return false;
    if (!apply_plan_make(vm, c->pool, plan))
        return apply_error(c->file, plan->line, "%s: %s", vm->name, plan->mistake.text);
    if (apply_plan_is_empty(plan))
        return true;

    bool ok = fetch_lists(c) && check_image(c, vm, plan, "image") &&
              check_image(c, vm, plan, "iso") && check_image(c, vm, plan, "iso2") &&
              check_nodes(c, vm, plan) && check_mac(c, vm, plan);
    for (size_t i = 0; ok && i < json_array_size(vm->ports); i++)
        ok = check_port(c, vm, json_array_get(vm->ports, i));

    return ok && (plan->listed != NULL || check_new(c, vm));
}

int apply_check(struct apply_file *file, const struct apply_pool *pool, struct apply_plan *plans)
{
    struct checker c = {.file = file, .pool = pool, .full_names = json_object()};
    int code = CLI_OK;

    for (size_t i = 0; i < file->count && c.request_code == CLI_OK; i++)
        if (!check_vm(&c, &file->vms[i], &plans[i]))
            code = c.request_code != CLI_OK ? c.request_code : CLI_USAGE;

    if (code == CLI_OK)
        code = apply_preview(file, pool, plans);
    if (code == CLI_OK && !check_resolved_ports(&c))
        code = CLI_USAGE;

    file->cli->location = NULL;
    json_decref(c.nodes);
    json_decref(c.images);
    json_decref(c.full_names);
    return code;
}
