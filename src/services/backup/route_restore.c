// SPDX-License-Identifier: ISC
/* POST /v1/restores. The machine that is asked reads the backup's config and chooses a machine that
 * may read the repository. The chosen machine reads the config again, claims the name, signs for
 * the VM and runs the task. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/model/mac.h"
#include "lib/model/vm_fields.h"
#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/api/sealed.h"
#include "node/pool/too_old.h"
#include "node/reach/outbound.h"
#include "node/vms/app_counters.h"
#include "node/vms/directory.h"
#include "node/vms/macs.h"
#include "node/vms/ownership.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/spawn/spawn_origin.h"
#include "services/backup/create/timeline.h"
#include "services/backup/restic/restic_pieces.h"
#include "services/backup/restore/restore.h"
#include "services/backup/restore/restore_cache.h"
#include "services/backup/retention/deletion.h"
#include "services/backup/secrets/phrase.h"
#include "services/backup/secrets/secrets.h"
#include "services/clone/clone_group.h"
#include "services/clone/clone_key.h"
#include "vm/core/vm.h"
#include "vm/host/vm_host.h"

enum { NAME_TRIES = 99, NAME_STEM_MAX = PPN_NAME_MAX - (int)sizeof("-restored-99") + 1 };

struct arguments {
    char repo[RESTIC_LOCATION_MAX + 1], backup[RESTIC_ID_TEXT];
    bool stopped, as_it_was;
    bool unique;
    struct ppn_vm_change change;
    bool accept_damage;
};

struct restore {
    const struct node_flows *flows;
    struct api_request *request; /* NULL if the client has disconnected */
    struct ppn_node_id asker;
    struct arguments arguments;
    struct restic_repository repo;
    struct node_restic *job;
    struct node_clone_order order;
    struct ppn_vm_spec named;
    struct ppn_request_id hardware_id; /* the original VM's hardware id */
    struct ppn_request_id original;    /* its id, or zero if that is not needed */
    struct timeline_ancestors ancestors;
};

static const struct api_field restore_fields[] = {
    {API_TEXT(struct arguments, repo, "place")},
    {API_CHECKED(struct arguments, backup, "backup", restic_id_valid, RESTIC_ID_RULE),
     .required = true},
    {API_BOOL(struct arguments, accept_damage, "accept_damage")},
    {API_BOOL(struct arguments, unique, "unique")},
    {API_BOOL(struct arguments, stopped, "stopped")},
    {API_BOOL(struct arguments, as_it_was, "as_it_was")},
    API_FIELDS_END};

static void read_restore(struct api_fields *fields, void *arguments)
{
    api_field_vm_change(fields, &((struct arguments *)arguments)->change);
}

static void on_gone(void *context, struct api_request *)
{
    struct restore *restore = context;
    restore->request = NULL;
    if (restore->job == NULL) /* on_name frees it */
        return;
    node_restic_cancel(restore->job);
    free(restore);
}

/* Returns the request, which is no longer watched. */
static struct api_request *release(const struct restore *restore)
{
    api_request_watch(restore->request, &(struct api_watch){.context = NULL});
    return restore->request;
}

static void refuse(struct restore *restore, const struct ppn_failure *failure)
{
    if (restore->request != NULL)
        api_reply_failure(release(restore), failure);
    free(restore);
}

static uint64_t reclaimable_on(void *context, const struct ppn_node_id *node)
{
    const struct restore *restore = context;
    return node_restore_cache_bytes(restore->flows->backups, node, NULL);
}

/* If the name is in use but no listed VM has it, it usually belongs to an earlier run of the same
 * command. */
static void explain_name(const struct node_flows *flows, const char *name,
                         struct ppn_failure *failure)
{
    struct node_vm other;

    if (node_vm_by_name(flows->directory, name, &other) == PPN_ERROR_NOT_FOUND)
        (void)ppn_fail_with(failure, PPN_ERROR_EXISTS, PPN_NEXT(LIST_TASKS),
                            "a VM named %s is already being restored or created; see {next}", name);
    else
        (void)ppn_fail(
            failure, PPN_ERROR_EXISTS,
            "another VM is named %s, and a restore never replaces one; choose another name", name);
}

/* An automatic MAC address is derived from the hardware id, which an unsealed machine could have
 * changed in the backup. A sealed VM therefore gets an address that is derived from its own id. */
static void choose_sealed_mac(const struct ppn_request_id *id, struct ppn_vm_config *config)
{
    struct ppn_demand *demand = &config->demand;
    uint8_t own[PPN_MAC_SIZE];
    if (!ppn_config_sealed(config) || !demand->lan || demand->mac[0] != '\0' ||
        ppn_all_zero(demand->hardware_id.bytes, sizeof(demand->hardware_id)))
        return;

    ppn_vm_lan_mac(id, &(struct ppn_demand){.lan = true}, own);
    ppn_mac_text(own, demand->mac);
}

static bool replaces_original(const struct restore *restore)
{
    const struct ppn_request_id *inherited = &restore->order.manifest.config.demand.hardware_id;

    return !ppn_all_zero(inherited->bytes, sizeof(*inherited));
}

static void on_name(void *context, const struct ppn_failure *failure)
{
    struct restore *restore = context;
    const struct node_flows *flows = restore->flows;
    const struct ppn_vm_config *config = &restore->named.config;
    const struct ppn_request_id *id = &restore->named.id;
    struct node_task_request task = {
        .id = *id, .vm = *id, .subject = config->name, .asker = restore->asker};
    struct ppn_vm_ownership first;
    struct ppn_failure cause;
    if (failure != NULL && failure->code == PPN_ERROR_EXISTS) {
        explain_name(flows, config->name, &cause);
        failure = &cause;
    }
    if (failure != NULL || restore->request == NULL) {
        refuse(restore, failure);
        return;
    }
    node_ownership_first(flows->pool, id, config->name, config->group, &flows->pool->identity.id,
                         &first);
    restore->order.assignment = first.assignment;
    restore->order.reclaimable_bytes = reclaimable_on(restore, &flows->pool->identity.id);
    if (!restore->arguments.unique)
        node_restore_inherit(flows, &restore->hardware_id, &restore->order);
    choose_sealed_mac(id, &restore->order.manifest.config);
    if (node_sealed_check_copy(flows, restore->request, config, &cause) != PPN_OK ||
        node_clone_fit(flows, id, &restore->order, &cause) != PPN_OK ||
        node_clone_key_check(flows, &restore->asker, config, &cause) != PPN_OK) {
        refuse(restore, &cause);
        return;
    }
    node_phrase_pin(flows->backups, &flows->pool->identity.id);
    node_counters_inherit(flows, &restore->original, id);
    if (replaces_original(restore)) {
        /* A pending deletion of its backups is cancelled, as if the original had left the trash. */
        node_deletion_drop_all(flows->backups, &restore->original);
        node_timeline_continue(flows, id, &restore->ancestors);
    }
    node_clone_describe(NODE_RESTORE, &restore->order, &task);
    node_serve_begin_task(flows, release(restore), &task);
    free(restore);
}

/* Keeps the old name if it is free, else tries NAME-restored, NAME-restored-2 and so on. */
static void choose_name(const struct node_flows *flows, char name[static PPN_NAME_MAX + 1])
{
    char stem[NAME_STEM_MAX + 1];
    struct node_vm other;
    (void)snprintf(stem, sizeof(stem), "%.*s", NAME_STEM_MAX, name);
    for (unsigned number = 1; number <= NAME_TRIES; number++) {
        enum ppn_error error = node_vm_by_name(flows->directory, name, &other);
        if (error == PPN_ERROR_NOT_FOUND ||
            (error == PPN_OK && !node_vm_trusted(flows->pool, &other)))
            return;
        if (number == 1)
            (void)snprintf(name, PPN_NAME_MAX + 1, "%s-restored", stem);
        else
            (void)snprintf(name, PPN_NAME_MAX + 1, "%s-restored-%u", stem, number);
    }
}

/* A manually chosen MAC address is restored if it is free. For a sealed VM it is not, because
 * anyone with access to the backup could have changed it. */
static void inherit_mac(struct restore *restore, const struct ppn_vm_config *original)
{
    const struct node_flows *flows = restore->flows;
    struct ppn_demand *demand = &restore->order.manifest.config.demand;
    if (!demand->lan || original->demand.mac[0] == '\0' || restore->arguments.unique ||
        (restore->arguments.change.fields & ppn_vm_field_bit("mac")) != 0)
        return;

    if (!ppn_config_sealed(original) &&
        node_mac_check(flows->pool, flows->directory, &restore->named.id, &original->demand,
                       NULL) == PPN_OK)
        memcpy(demand->mac, original->demand.mac, sizeof(demand->mac));
    else
        restore->arguments.unique = true;
}

static bool settle_group(struct restore *restore, const char *inherited)
{
    if (!node_clone_lacks_group(inherited, &restore->arguments.change))
        return true;

    struct ppn_slice bytes = api_request_body_bytes(restore->request);
    json_auto_t *body = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    return node_clone_keep_isolated(inherited, &restore->named.id, &restore->arguments.change,
                                    body) &&
           api_request_set_body(restore->request, body);
}

static enum ppn_error build_order(struct restore *restore, const struct vm_manifest *manifest,
                                  struct ppn_failure *failure)
{
    const struct node_flows *flows = restore->flows;
    struct ppn_vm_config *config = &restore->order.manifest.config;
    struct ppn_vm_info other;
    if (!settle_group(restore, manifest->config.group))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    node_restore_order(manifest, &restore->repo, restore->arguments.backup, &restore->order);
    restore->order.accept_damage = restore->arguments.accept_damage;
    restore->order.stopped = restore->arguments.stopped;
    restore->hardware_id = manifest->config.demand.hardware_id;
    choose_name(flows, config->name);
    /* The LAN setting is dropped on a machine outside a LAN, so that it cannot block a restore. */
    config->demand.lan &= flows->pool->profile.link != PPN_LINK_UNKNOWN;
    if (!config->demand.lan)
        config->demand.vlan = 0;
    if ((restore->arguments.change.fields & ppn_vm_field_bit("copy")) != 0 &&
        restore->arguments.change.to.protection.copy == PPN_REPLICA_OFF)
        config->protection.restart_elsewhere = false;
    if (ppn_vm_config_change(config, &restore->arguments.change, failure) != PPN_OK ||
        node_outbound_check(flows->pool, flows->directory, &manifest->config.demand.firewall,
                            &config->demand.firewall, failure) != PPN_OK ||
        node_clone_check_vlan(manifest->config.demand.vlan, &restore->arguments.change,
                              &config->demand, failure) != PPN_OK)
        return failure->code;
    config->revision = 0;
    node_clone_compare_firewall(&restore->order, &manifest->config.demand.firewall,
                                &restore->arguments.change);
    inherit_mac(restore, &manifest->config);
    restore->named.config = *config;
    if (config->demand.memory_bytes < VM_MEMORY_MIN || config->demand.vcpus > VM_VCPUS_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a VM must have at least %" PRIu64 " MiB of memory, and at most %d CPUs",
                        VM_MEMORY_MIN >> 20, VM_VCPUS_MAX);
    if (vm_host_find(flows->host, &restore->named.id, &other))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "another VM already has this ID; choose a new UUID");
    return PPN_OK;
}

/* A machine that already has part of the disk comes first, and then one that opens the repository
 * itself. */
static unsigned score_of(void *context, const struct ppn_node_id *node)
{
    const struct restore *restore = context;
    const struct node_pool *pool = restore->flows->pool;
    if (!ppn_node_id_equal(node, &pool->identity.id) && !node_member_may_hear(pool, node))
        return 0;

    unsigned cached =
        node_restore_cache_bytes(restore->flows->backups, node, restore->arguments.backup) > 0 ? 2
                                                                                               : 0;
    if (node_repository_check_runner(pool, &restore->repo, node, NULL) == PPN_OK)
        return cached + 2;
    return node_repository_check_reader(pool, &restore->repo, node, NULL) == PPN_OK ? cached + 1
                                                                                    : 0;
}

/* A request is forwarded only once. If no machine seems to fit, the request is sent to the machine
 * that comes closest. That machine decides by its current load, and gives the reason for a
 * refusal. */
static bool find_better_node(struct restore *restore, struct ppn_node_id *node)
{
    const struct ppn_node_id *self = &restore->flows->pool->identity.id;
    struct node_clone_preference placement = {restore, score_of, reclaimable_on};
    *node = *self;
    if (api_request_asker(restore->request).local)
        (void)!node_clone_choose_node(restore->flows, &restore->named.id, &restore->order,
                                      &placement, node, NULL);
    return !ppn_node_id_equal(node, self);
}

static void claim_name(struct restore *restore)
{
    node_name_claim(node_spawn_origin_names(restore->flows->spawn_origin), &restore->named,
                    restore->arguments.change.to.name[0] != '\0', on_name, restore);
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct restore *restore = context;
    restore->job = NULL;
    if (failure != NULL) {
        refuse(restore, failure);
        return;
    }

    for (size_t i = 0; i < result->count; i++)
        if (strcmp(result->snapshots[i].id, restore->arguments.backup) == 0)
            restore->original = result->snapshots[i].vm;
    if (ppn_all_zero(restore->hardware_id.bytes, sizeof(restore->hardware_id)))
        restore->hardware_id = restore->original;
    node_timeline_trace(restore->flows, &restore->original, result->snapshots, result->count,
                        &restore->ancestors);
    claim_name(restore);
}

/* The VM's id is in the tags of a backup, but not in its manifest. It names an app's counters and
 * the earlier backups, and is usually also the hardware id. */
static void find_original(struct restore *restore)
{
    struct node_restic_request request = {
        .repo = &restore->repo, .context = restore, .done = on_listed};
    if (restore->arguments.unique && restore->order.manifest.config.demand.app.name[0] == '\0') {
        claim_name(restore);
        return;
    }

    restore->job = node_restic_list(node_backups_restics(restore->flows->backups), &request);
    if (restore->job == NULL)
        refuse(restore, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
}

/* The machine that comes closest would only say that the request names another. */
static enum ppn_error check_named_node(const struct restore *restore, struct ppn_failure *failure)
{
    const struct node_pool *pool = restore->flows->pool;
    struct node_member named;

    return node_member_by_name(pool, restore->order.manifest.config.demand.node, &named)
               ? node_check_release(pool, &named.id, failure)
               : PPN_OK;
}

static void on_described(void *context, const struct node_restic_result *result,
                         const struct ppn_failure *failure)
{
    struct restore *restore = context;
    struct ppn_failure cause;
    struct ppn_node_id node;
    restore->job = NULL;
    if (failure == NULL && restore->arguments.as_it_was)
        restore->arguments.stopped |=
            json_is_true(json_object_get(json_object_get(result->answer, "manifest"), "stopped"));
    if (failure != NULL || build_order(restore, result->manifest, &cause) != PPN_OK ||
        check_named_node(restore, &cause) != PPN_OK) {
        refuse(restore, failure != NULL ? failure : &cause);
        return;
    }

    uint64_t pieces = ppn_json_count(json_object_get(result->answer, "manifest"), "pieces");
    restore->order.data_bytes = ppn_min(pieces, UINT32_MAX) << RESTIC_PIECE_BITS;
    if (find_better_node(restore, &node)) {
        node_phrase_pin(restore->flows->backups, &node);
        node_remote_forward(restore->flows->remote, release(restore), &node);
        free(restore);
    } else {
        find_original(restore);
    }
}

static void describe(const struct node_call *call, const struct restic_repository *repo)
{
    const struct arguments *arguments = call->arguments;
    struct restore *restore = calloc(1, sizeof(*restore));
    struct node_restic_request request = {.repo = repo, .context = restore, .done = on_described};
    if (restore != NULL)
        restore->job = node_restic_describe(node_backups_restics(call->flows->backups), &request,
                                            arguments->backup);
    if (restore == NULL || restore->job == NULL) {
        free(restore);
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    restore->flows = call->flows;
    restore->request = call->request;
    restore->asker = call->asker;
    restore->arguments = *arguments;
    restore->repo = *repo;
    restore->named.id = call->task;
    node_phrase_pin(call->flows->backups, &call->flows->pool->identity.id);
    api_request_watch(call->request, &(struct api_watch){.context = restore, .gone = on_gone});
}

static void run_restore(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    const struct node_pool *pool = call->flows->pool;
    struct restic_repository repo;
    struct ppn_failure failure;
    struct node_vm other;
    enum ppn_error error = node_repository_check_asker(pool, &call->asker, &failure);
    if (error == PPN_OK)
        error =
            node_repository_find_readable(call->flows->backups, arguments->repo, &repo, &failure);
    if (error == PPN_OK)
        error = node_secrets_check_home(&repo, &call->asker, &failure);
    if (error == PPN_OK)
        error = node_repository_check_reader(pool, &repo, &pool->identity.id, &failure);
    if (error != PPN_OK)
        api_reply_failure(call->request, &failure);
    else if (node_vm_by_id(call->flows->directory, &call->task, &other) == PPN_OK)
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "another VM already has this ID; choose a new UUID");
    else
        describe(call, &repo);
}

const struct node_action node_action_restore = {.task = true,
                                                .no_vm = true,
                                                .arguments_size = sizeof(struct arguments),
                                                .fields = restore_fields,
                                                .read = read_restore,
                                                .run = run_restore};
