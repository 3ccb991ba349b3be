// SPDX-License-Identifier: ISC
/* The routes for clone, export and import. As with `ppn run`, the node that receives the request
 * claims the new VM's name and signs its assignment. The assigned node repeats all checks, and runs
 * the task. */

#include <inttypes.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/image/image_format.h"
#include "lib/model/disk_fit.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"
#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/api/sealed.h"
#include "node/keys/keys.h"
#include "node/keys/new_vms.h"
#include "node/reach/outbound.h"
#include "node/vms/app_counters.h"
#include "node/vms/directory.h"
#include "node/vms/ownership.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/spawn/spawn_encrypted.h"
#include "node/vms/spawn/spawn_origin.h"
#include "services/clone/clone.h"
#include "services/clone/clone_group.h"
#include "services/clone/clone_key.h"
#include "vm/core/vm.h"
#include "vm/core/vm_cpu.h"
#include "vm/host/operations/vm_snapshot.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/vm_host.h"
#include "vm/json/vm_import_defaults.h"
#include "vm/json/vm_json.h"

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct arguments {
    struct node_clone_order order;
    struct ppn_vm_change change;
    struct ppn_node_id node; /* the node of an import, once it is chosen */
    bool dry_run;
    bool settled;             /* the manifest no longer has the settings of the file */
    bool has_encrypted;       /* the field "disk" says whether to encrypt it */
    bool allow_unencrypted;   /* an unencrypted export is accepted in any pool */
    struct ppn_vm_spec named; /* for claiming the name */
};

static const struct node_flows *flows_of(const struct node_call *call)
{
    return call->flows;
}

/* ---- the body ---- */

static const struct api_field snapshot_fields[] = {
    {API_NAME(struct arguments, order.snapshot, "snapshot")},
    {API_BOOL(struct arguments, order.accept_damage, "accept_damage")},
    API_FIELDS_END};

static void read_new_vm(struct api_fields *fields, struct arguments *arguments)
{
    json_t *signature = api_field_take(fields, "assignment");
    const char *node = json_string_value(json_object_get(signature, "node"));
    if (signature != NULL &&
        (!node_clone_assignment_read(signature, &arguments->order.assignment) || node == NULL ||
         ppn_unhex(node, arguments->node.bytes, sizeof(arguments->node.bytes)) != PPN_OK))
        api_fields_fail(fields, "field \"assignment\" is for members only; leave it out");
    json_decref(signature);
    api_field_bool(fields, "stopped", &arguments->order.stopped);
    api_field_bool(fields, "allow_rented", &arguments->order.allow_rented);
    api_field_vm_change(fields, &arguments->change);
}

static void read_clone(struct api_fields *fields, void *context)
{
    if (!api_fields_has(fields, "name"))
        api_fields_fail(fields, "field \"name\" is missing");
    api_fields_read(fields, snapshot_fields, context);
    read_new_vm(fields, context);
}

/* The field "disk" has the size, and those fields of the VM that cannot be changed later. */
static void read_disk(struct api_fields *fields, struct arguments *arguments)
{
    static const char *const keys[] = {"firmware",  "windows",    "tpm",
                                       "encrypted", "data_disks", "data_disk_offsets"};
    struct vm_manifest *manifest = &arguments->order.manifest;
    struct ppn_vm_config *config = &manifest->config;
    struct ppn_failure failure;
    json_auto_t *disk = api_field_take(fields, "disk");
    uint64_t size = (uint64_t)json_integer_value(json_object_get(disk, "size_bytes"));
    size_t known = 1;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        json_t *value = json_object_get(disk, keys[i]);
        known += value != NULL;
        if (value != NULL && vm_json_read_value(ppn_field_by_key(&ppn_vm_config_fields, keys[i]),
                                                value, config, &failure) != PPN_OK)
            api_fields_fail(fields, "field \"disk\": %s", failure.text);
    }
    if (size == 0 || size > IMAGE_VIRTUAL_MAX || size % IMAGE_SECTOR != 0 ||
        json_object_size(disk) != known || !api_fields_has(fields, "name"))
        api_fields_fail(fields, "field \"disk\" needs \"size_bytes\", a multiple of 512 up to 4 "
                                "TiB, and no unknown field; the request also needs \"name\"");
    bool windows = config->demand.windows;
    config->demand.tpm |= windows && json_object_get(disk, "tpm") == NULL;
    config->demand.memory_bytes = vm_import_default_memory(windows);
    config->demand.vcpus = vm_import_default_cpus(windows);
    config->demand.disk_bytes = size;
    if (fields->error == PPN_OK && ppn_disks_check(&config->demand, &failure) != PPN_OK)
        api_fields_fail(fields, "field \"disk\": %s", failure.text);
    struct ppn_disk_layout layout = ppn_disks_layout(&config->demand);
    manifest->sizes[VM_MANIFEST_DISK] =
        layout.disks[layout.count - 1].offset + layout.disks[layout.count - 1].bytes;
    config->demand.isolation_min = PPN_ISOLATION_KVM;
    (void)ppn_text_copy(config->user, sizeof(config->user), "ppn");
    /* The list of VMs that members exchange needs the name of an image. */
    (void)ppn_text_copy(config->demand.image, sizeof(config->demand.image), "imported");
    ppn_vm_config_resolved(config);
    arguments->has_encrypted = json_object_get(disk, "encrypted") != NULL;
    arguments->order.raw = true;
}

static void read_manifest(struct api_fields *fields, struct arguments *arguments)
{
    struct ppn_failure failure;
    json_t *manifest = api_field_take(fields, "manifest");
    if (vm_manifest_from_json(manifest, &arguments->order.manifest, &failure) != PPN_OK)
        api_fields_fail(fields, "field \"manifest\": %s", failure.text);
    json_decref(manifest);
    api_field_bool(fields, "allow_unencrypted", &arguments->allow_unencrypted);
}

static void read_import(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;
    if (api_fields_has(fields, "disk"))
        read_disk(fields, arguments);
    else
        read_manifest(fields, arguments);
    api_field_bool(fields, "dry_run", &arguments->dry_run);
    read_new_vm(fields, arguments);
}

/* ---- the new VM ---- */

/* An imported disk is encrypted whenever ppn run would encrypt. The node that receives the request
 * decides. */
static enum ppn_error settle_encryption(const struct node_call *call, struct ppn_vm_config *config,
                                        struct ppn_failure *failure)
{
    static struct api_run asked;
    struct arguments *arguments = call->arguments;
    struct node_member asker = {0};
    enum node_pool_encrypts pool = NODE_ENCRYPTS_NEVER;
    if (node_keys_public(call->flows->keys, NULL))
        pool =
            node_new_vms_encrypted(call->flows) ? NODE_ENCRYPTS_BY_DEFAULT : NODE_ENCRYPTS_IF_ASKED;
    (void)node_member_by_id(call->flows->pool, &call->asker, &asker);
    asked.has_encrypted = arguments->has_encrypted;
    asked.has_copy = (arguments->change.fields & ppn_vm_field_bit("copy")) != 0;
    return node_run_encryption(&asked, pool, asker.rights, config, failure);
}

/* The files of an export are stored as they arrive. So where ppn run would encrypt, an unencrypted
 * export needs the owner's consent. */
static enum ppn_error check_export_encryption(const struct node_call *call,
                                              struct ppn_failure *failure)
{
    const struct arguments *arguments = call->arguments;
    struct ppn_vm_config new_vm = arguments->order.manifest.config;
    if (arguments->order.raw || new_vm.demand.encrypted || arguments->allow_unencrypted)
        return PPN_OK;

    enum ppn_error error = settle_encryption(call, &new_vm, failure);
    if (error != PPN_OK || !new_vm.demand.encrypted)
        return error;
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(ENCRYPT, new_vm.name),
                         "this pool encrypts new VMs, but this export would be stored unencrypted. "
                         "To accept that, import it without encryption (--no-encrypt), and then "
                         "use {next}");
}

/* The machine that stores a sealed VM's replica can add a LAN interface to its record. Only a start
 * checks the interface against the seed, and a clone gets a new seed. */
static bool lan_is_trusted(const struct ppn_vm_info *source)
{
    return !ppn_config_sealed(&source->config) ||
           (source->status.state == PPN_VM_RUNNING && vm_address_on_lan(&source->status.address));
}

static const char *inherited_group(const struct node_call *call, enum node_clone_kind kind)
{
    const struct arguments *arguments = call->arguments;
    return kind == NODE_IMPORT ? arguments->order.manifest.config.group
                               : call->vm.info.config.group;
}

/* The node that receives the request chooses the group, because it signs it. */
static enum ppn_error settle_group(struct node_call *call, enum node_clone_kind kind,
                                   struct ppn_failure *failure)
{
    struct arguments *arguments = call->arguments;
    if (node_clone_keep_isolated(inherited_group(call, kind), &call->task, &arguments->change,
                                 call->body))
        return PPN_OK;
    *failure = no_memory;
    return failure->code;
}

static enum ppn_error settle_config(const struct node_call *call, enum node_clone_kind kind,
                                    struct ppn_failure *failure)
{
    struct arguments *arguments = call->arguments;
    struct vm_manifest *manifest = &arguments->order.manifest;
    struct ppn_demand *demand = &manifest->config.demand;
    struct ppn_firewall filed = demand->firewall;
    uint16_t vlan = kind == NODE_IMPORT ? demand->vlan : call->vm.info.config.demand.vlan;
    if (kind != NODE_EXPORT &&
        node_clone_lacks_group(inherited_group(call, kind), &arguments->change))
        return ppn_fail_with(failure, PPN_ERROR_UNSUPPORTED, PPN_NEXT(UPGRADE),
                             "the original is isolated, and the machine that got this request is "
                             "too old to isolate the new VM. Choose a group, run the command on "
                             "%s, or upgrade: {next}",
                             call->flows->pool->name);
    if (kind == NODE_IMPORT) {
        vm_config_of_import(&manifest->config);
        arguments->order.data_bytes = arguments->order.raw ? 0 : manifest->sizes[VM_MANIFEST_DISK];
    } else {
        manifest->config = call->vm.info.config;
        manifest->no_cloud_init = call->vm.info.status.no_cloud_init;
        arguments->order.data_bytes =
            vm_host_data_bytes(flows_of(call)->host, &call->vm.info.id) + demand->image_bytes;
        ppn_vm_config_resolved(&manifest->config);
        vm_config_of_copy(&manifest->config);
        arguments->order.drops_lan = demand->lan && !lan_is_trusted(&call->vm.info) &&
                                     !ppn_vm_changes_lan(&arguments->change);
        demand->lan &= lan_is_trusted(&call->vm.info);
        demand->vlan = demand->lan ? vlan : 0;
        ppn_demand_default_tags(demand);
    }
    if (arguments->order.raw)
        ppn_vm_default_windows_devices(demand, arguments->change.fields);
    enum ppn_error error = ppn_vm_config_change(&manifest->config, &arguments->change, failure);
    manifest->config.revision = 0;
    if (error == PPN_OK)
        error = node_clone_check_vlan(vlan, &arguments->change, demand, failure);
    if (error == PPN_OK && !arguments->settled && api_request_asker(call->request).local)
        error = node_outbound_check(call->flows->pool, call->flows->directory,
                                    kind != NODE_IMPORT    ? &call->vm.info.config.demand.firewall
                                    : arguments->order.raw ? NULL
                                                           : &filed,
                                    &demand->firewall, failure);
    if (kind == NODE_IMPORT && !arguments->order.raw && !arguments->settled)
        node_clone_compare_firewall(&arguments->order, &filed, &arguments->change);
    arguments->settled = true;
    if (arguments->order.raw)
        demand->cpu_profile = vm_cpu_default_profile(demand);
    if (error == PPN_OK && (demand->memory_bytes < VM_MEMORY_MIN || demand->vcpus > VM_VCPUS_MAX))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a VM needs at least %" PRIu64
                        " MiB of memory, and can have at most %d CPUs",
                        VM_MEMORY_MIN >> 20, VM_VCPUS_MAX);
    return error == PPN_OK && arguments->order.raw
               ? settle_encryption(call, &manifest->config, failure)
               : error;
}

static void on_name(void *context, const struct ppn_failure *failure)
{
    struct node_call *call = context;
    struct arguments *arguments = call->arguments;
    const struct ppn_vm_config *config = &arguments->named.config;
    char node[2 * sizeof(arguments->node.bytes) + 1];
    struct ppn_vm_ownership first;
    struct ppn_failure taken;
    if (failure != NULL) {
        (void)node_name_taken(config->name, &taken);
        node_call_fail(call, failure->code == PPN_ERROR_EXISTS ? &taken : failure);
        return;
    }
    node_ownership_first(call->flows->pool, &call->task, config->name, config->group,
                         &arguments->node, &first);
    ppn_hex(arguments->node.bytes, sizeof(arguments->node.bytes), node);
    if (arguments->order.raw)
        (void)json_object_set_new(json_object_get(call->body, "disk"), "encrypted",
                                  json_boolean(config->demand.encrypted));
    /* The choices are made, and 0.6.0 would refuse these fields. */
    (void)json_object_del(call->body, "allow_rented");
    (void)json_object_del(call->body, "allow_unencrypted");
    json_t *signature = node_clone_assignment_json(&first.assignment);
    if (json_object_set_new(call->body, "assignment", signature) == 0 &&
        json_object_set_new(signature, "node", json_string(node)) == 0)
        node_call_proceed(call);
    else
        node_call_fail(call, &no_memory);
}

static void claim_name(struct node_call *call)
{
    struct arguments *arguments = call->arguments;
    arguments->named.id = call->task;
    arguments->named.config = arguments->order.manifest.config;
    node_name_claim(node_spawn_origin_names(call->flows->spawn_origin), &arguments->named,
                    arguments->change.to.name[0] != '\0', on_name, call);
}

/* A member's quota counts only existing VMs, so a member with a quota gets one clone task at a time. */
static enum ppn_error check_turn(const struct node_call *call, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    if (ppn_node_id_equal(&call->asker, &pool->identity.id) ||
        node_member_operates(pool, &call->asker) ||
        !node_clones_busy_for(call->flows->clones, &call->asker))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_NEXT(LIST_TASKS),
                         "%s is still copying another VM for this machine; see {next}", pool->name);
}

static enum ppn_error check_new_vm(const struct node_call *call, struct ppn_failure *failure)
{
    struct arguments *arguments = call->arguments;
    const struct ppn_vm_config *config = &arguments->order.manifest.config;
    struct ppn_vm_ownership first = {.node = call->flows->pool->identity.id,
                                     .assignment = arguments->order.assignment};
    struct node_vm other;
    arguments->named.id = call->task;
    arguments->named.config = *config;
    if (node_vm_by_id(call->flows->directory, &call->task, &other) == PPN_OK ||
        vm_host_find(flows_of(call)->host, &call->task, &other.info))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "a VM already has this id; choose a new UUID");
    if (!node_ownership_check_first(call->flows->pool, &call->task, config->name, config->group,
                                    &call->asker, &first))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "the request is not signed for this VM on this node; try again");
    if (node_name_check_listed(node_spawn_origin_names(call->flows->spawn_origin),
                               &arguments->named, &other, NULL) != PPN_OK)
        return node_name_taken(config->name, failure);
    enum ppn_error error = check_turn(call, failure);
    return error != PPN_OK
               ? error
               : node_clone_fit(flows_of(call), &call->task, &arguments->order, failure);
}

static void begin(const struct node_call *call, enum node_clone_kind kind)
{
    const struct arguments *arguments = call->arguments;
    bool imports = kind == NODE_IMPORT;
    struct node_task_request task = {.id = call->task,
                                     .vm = imports ? call->task : call->vm.info.id,
                                     .subject = imports ? arguments->order.manifest.config.name
                                                        : call->vm.info.config.name,
                                     .asker = call->asker};
    const struct ppn_request_id *original =
        imports ? &arguments->order.manifest.original_id : &call->vm.info.id;
    if (kind != NODE_EXPORT && !ppn_all_zero(original->bytes, sizeof(*original)))
        node_counters_inherit(call->flows, original, &call->task);
    node_clone_describe(kind, &arguments->order, &task);
    node_serve_begin_task(call->flows, call->request, &task);
}

/* ---- clone and export ---- */

static enum ppn_error check_source(const struct node_call *call, struct ppn_failure *failure)
{
    static struct vm_snapshots list;
    const char *name = ((struct arguments *)call->arguments)->order.snapshot;
    const struct ppn_vm_info *info = &call->vm.info;
    const struct vm_host *host = flows_of(call)->host;
    if (name[0] == '\0' && ppn_disks_check_image(info, failure) != PPN_OK)
        return failure->code;
    if (name[0] == '\0')
        return vm_host_snapshot_check(host, &info->id, VM_SNAPSHOT_TAKE_TEMPORARY, "", failure);
    if (vm_host_snapshots(host, &info->id, &list, failure) != PPN_OK)
        return failure->code;

    const struct vm_snapshot *snapshot = vm_snapshots_by_name(&list, name);
    if (snapshot == NULL)
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND,
                             PPN_NEXT(LIST_SNAPSHOTS, info->config.name),
                             "%s has no snapshot %s; see {next}", info->config.name, name);
    if (strcmp(info->status.damage.snapshot, name) == 0 &&
        !((struct arguments *)call->arguments)->order.accept_damage)
        return ppn_fail_with(failure, PPN_ERROR_CORRUPT,
                             PPN_NEXT(LIST_SNAPSHOTS, info->config.name),
                             "parts of the snapshot %s cannot be read or are damaged; see {next}. "
                             "To copy it anyway, accept the damage (--accept-damage)",
                             name);
    return vm_snapshot_check_fit(snapshot, &info->config, failure);
}

static void prepare_clone(struct node_call *call)
{
    struct arguments *arguments = call->arguments;
    struct ppn_failure failure;
    arguments->node = call->vm.node;
    if (settle_group(call, NODE_CLONE, &failure) != PPN_OK ||
        settle_config(call, NODE_CLONE, &failure) != PPN_OK ||
        node_clone_check_consent(call->flows, &arguments->order, &call->vm.node, &failure) !=
            PPN_OK)
        node_call_fail(call, &failure);
    else
        claim_name(call);
}

static void run_clone(const struct node_call *call)
{
    struct ppn_failure failure;
    if (settle_config(call, NODE_CLONE, &failure) != PPN_OK ||
        check_source(call, &failure) != PPN_OK || check_new_vm(call, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        begin(call, NODE_CLONE);
}

const struct node_action node_action_clone = {.task = true,
                                              .arguments_size = sizeof(struct arguments),
                                              .read = read_clone,
                                              .prepare = prepare_clone,
                                              .run = run_clone};

static void run_export(const struct node_call *call)
{
    struct ppn_failure failure;
    if (settle_config(call, NODE_EXPORT, &failure) != PPN_OK ||
        check_source(call, &failure) != PPN_OK || check_turn(call, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        begin(call, NODE_EXPORT);
}

const struct node_action node_action_export = {.task = true,
                                               .arguments_size = sizeof(struct arguments),
                                               .fields = snapshot_fields,
                                               .run = run_export};

/* ---- import ---- */

static void prepare_import(struct node_call *call)
{
    struct arguments *arguments = call->arguments;
    struct ppn_failure failure;
    if (call->flows->pool->phase != NODE_MEMBER)
        node_call_fail(call, PPN_ADVISED(PPN_ERROR_CONFLICT, PPN_NEXT(STATUS),
                                         "this machine is not a member of a pool yet; see {next}"));
    else if (settle_group(call, NODE_IMPORT, &failure) != PPN_OK ||
             settle_config(call, NODE_IMPORT, &failure) != PPN_OK ||
             check_export_encryption(call, &failure) != PPN_OK ||
             node_clone_choose_node(flows_of(call), &call->task, &arguments->order, NULL,
                                    &arguments->node, &failure) != PPN_OK)
        node_call_fail(call, &failure);
    else
        claim_name(call);
}

static void run_import(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure;
    if (api_request_asker(call->request).local &&
        !ppn_node_id_equal(&arguments->node, &pool->identity.id))
        node_remote_forward(call->flows->remote, call->request, &arguments->node);
    else if (settle_config(call, NODE_IMPORT, &failure) != PPN_OK ||
             node_sealed_check_copy(call->flows, call->request, &arguments->order.manifest.config,
                                    &failure) != PPN_OK ||
             check_new_vm(call, &failure) != PPN_OK ||
             node_clone_key_check(flows_of(call), &call->asker, &arguments->order.manifest.config,
                                  &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else if (arguments->dry_run)
        api_reply_json(call->request, json_pack("{s:s}", "node", pool->name));
    else
        begin(call, NODE_IMPORT);
}

const struct node_action node_action_import = {.task = true,
                                               .no_vm = true,
                                               .arguments_size = sizeof(struct arguments),
                                               .read = read_import,
                                               .prepare = prepare_import,
                                               .run = run_import};
