// SPDX-License-Identifier: ISC
#include "services/clone/clone_order.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/model/space.h"
#include "lib/model/vlan.h"
#include "node/images/vm_files.h"
#include "node/pool/labels.h"
#include "node/tasks/tasks.h"
#include "node/vms/outbound_lan.h"
#include "node/vms/spawn/placement_view.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn.h"
#include "node/vms/spawn/spawn_room.h"
#include "services/clone/clone_key.h"
#include "vm/json/vm_json.h"

#define SIGNED(member, type)                                                                       \
    PPN_FIELD(struct ppn_vm_assignment, member, #member, type), .flags = PPN_FIELD_STORED
#define ORDER(member, key, type)                                                                   \
    PPN_FIELD(struct node_clone_order, member, key, type),                                         \
        .flags = PPN_FIELD_STORED | PPN_FIELD_EMPTY

static const struct ppn_field signed_rows[] = {{SIGNED(owner, BYTES)}, {SIGNED(signature, BYTES)}};
static const struct ppn_fields signed_fields = {signed_rows,
                                                sizeof(signed_rows) / sizeof(signed_rows[0])};

static const struct ppn_field order_rows[] = {
    {ORDER(snapshot, "snapshot", TEXT)},
    {ORDER(repo, "place", TEXT)},
    {ORDER(backup, "backup", TEXT)},
    {ORDER(ports, "ports", TEXT)},
    {ORDER(stopped, "stopped", BOOL)},
    {PPN_FIELD(struct node_clone_order, accept_damage, "accept_damage", BOOL),
     .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL},
    {PPN_FIELD(struct node_clone_order, drops_lan, "drops_lan", BOOL),
     .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL},
    {PPN_FIELD(struct node_clone_order, drops_outbound, "drops_outbound", BOOL),
     .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL},
    {PPN_FIELD(struct node_clone_order, claims_internet, "claims_internet", BOOL),
     .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL},
    {PPN_FIELD(struct node_clone_order, reclaimable_bytes, "reclaimable_bytes", SIZE),
     .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL, .max = INT64_MAX},
    {PPN_FIELD(struct node_clone_order, data_bytes, "data_bytes", SIZE),
     .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL, .max = INT64_MAX},
    {PPN_FIELD(struct node_clone_order, raw, "raw", BOOL),
     .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL},
    {ORDER(isolation, "isolation", WORD), .max = PPN_ISOLATION_TDX, .words = ppn_isolation_words},
    {ORDER(manifest.no_cloud_init, "no_cloud_init", BOOL)},
    {ORDER(manifest.sizes[VM_MANIFEST_DISK], "disk_size", SIZE), .max = INT64_MAX},
    {ORDER(manifest.sizes[VM_MANIFEST_FIRMWARE + VM_FIRMWARE_STATE_UEFI], "uefi_size", SIZE),
     .max = INT64_MAX},
    {ORDER(manifest.sizes[VM_MANIFEST_FIRMWARE + VM_FIRMWARE_STATE_TPM], "tpm_size", SIZE),
     .max = INT64_MAX},
    {ORDER(manifest.hashes[VM_MANIFEST_DISK], "disk_sha256", BYTES)},
    {ORDER(manifest.hashes[VM_MANIFEST_FIRMWARE + VM_FIRMWARE_STATE_UEFI], "uefi_sha256", BYTES)},
    {ORDER(manifest.hashes[VM_MANIFEST_FIRMWARE + VM_FIRMWARE_STATE_TPM], "tpm_sha256", BYTES)},
};
static const struct ppn_fields order_fields = {order_rows,
                                               sizeof(order_rows) / sizeof(order_rows[0])};

static json_t *stored(const struct ppn_fields *fields, const void *owner, json_t *object)
{
    if (object != NULL && vm_json_store(fields, owner, object))
        return object;
    json_decref(object);
    return NULL;
}

json_t *node_clone_assignment_json(const struct ppn_vm_assignment *assignment)
{
    return stored(&signed_fields, assignment, json_object());
}

bool node_clone_assignment_read(const json_t *object, struct ppn_vm_assignment *assignment)
{
    return vm_json_load(&signed_fields, object, assignment) == NULL;
}

json_t *node_clone_order_json(const struct node_clone_order *order)
{
    return stored(&order_fields, order,
                  json_pack("{s:o, s:o}", "config", vm_config_to_json(&order->manifest.config),
                            "assignment", node_clone_assignment_json(&order->assignment)));
}

bool node_clone_order_read(const json_t *state, struct node_clone_order *order)
{
    memset(order, 0, sizeof(*order));
    return vm_json_load(&order_fields, state, order) == NULL &&
           node_clone_assignment_read(json_object_get(state, "assignment"), &order->assignment) &&
           vm_config_from_json(json_object_get(state, "config"), &order->manifest.config, NULL) ==
               PPN_OK;
}

void node_clone_explain(const struct node_task *task, const char *node,
                        const struct ppn_failure *cause, struct ppn_failure *failure)
{
    const char *kind = node_task_kind_name(task), *subject = node_task_subject(task);
    if (cause->code == PPN_ERROR_CANCELLED)
        (void)ppn_fail(failure, cause->code, "the %s of %s was cancelled", kind, subject);
    else if (cause->code == PPN_ERROR_NO_SPACE)
        (void)ppn_fail_with(failure, cause->code, ppn_space_advice(node),
                            "the %s of %s failed: the disk of %s is too full. Move a VM off that "
                            "machine, or use another one; see {next}",
                            kind, subject, node);
    else
        (void)ppn_fail_with(failure, cause->code, cause->advice, "the %s of %s failed: %s", kind,
                            subject, cause->text);
}

void node_clone_compare_firewall(struct node_clone_order *order, const struct ppn_firewall *filed,
                                 const struct ppn_vm_change *change)
{
    const struct ppn_vm_config *config = &order->manifest.config;
    const struct ppn_firewall *firewall = &config->demand.firewall;

    order->drops_outbound = filed->outbound[0] != '\0' && firewall->outbound[0] == '\0' &&
                            (change->fields & ppn_vm_field_bit("outbound")) == 0;

    /* Only the request can give a sealed VM a LAN interface, which includes the internet. */
    order->claims_internet = ppn_config_sealed(config) && !firewall->no_internet &&
                             !config->no_network && !config->demand.lan &&
                             (change->fields & ppn_vm_field_bit("no_internet")) == 0;
}

void node_clone_add_notes(struct node_task *task, enum node_clone_kind kind,
                          const struct node_clone_order *order)
{
    const char *name = order->manifest.config.name;
    if (kind != NODE_EXPORT && order->manifest.no_cloud_init)
        node_task_note(task,
                       "The guest has no cloud-init, so %s keeps the host name, machine id and SSH "
                       "host keys of the original. Change them in the guest.",
                       name);
    if (order->manifest.config.demand.mac[0] != '\0') {
        node_task_note(task, "%s gets the MAC address %s on the LAN.", name,
                       order->manifest.config.demand.mac);
    } else if (kind == NODE_RESTORE && order->manifest.config.demand.lan) {
        const struct ppn_request_id *hardware = &order->manifest.config.demand.hardware_id;
        node_task_note(task, "%s %s on the LAN.", name,
                       ppn_all_zero(hardware->bytes, sizeof(*hardware))
                           ? "gets a new MAC address"
                           : "keeps the original's MAC address");
    }
    if (kind == NODE_CLONE && order->drops_lan)
        node_task_advise(task, PPN_NEXT(ADD_LAN, name),
                         "%s gets no LAN interface, because the original is sealed and is not "
                         "running on the LAN. To add one: {next}",
                         name);
    if (kind >= NODE_IMPORT && order->manifest.config.demand.sealed)
        node_task_note(task,
                       "%s is sealed. It gets no CD, LAN interface or UEFI variables from the "
                       "file, because others could have changed those.",
                       name);
    if (kind >= NODE_IMPORT && order->isolation == PPN_ISOLATION_TCG)
        node_task_note(task,
                       "%s is emulated: slow, and not isolated from its host. Run nothing in it "
                       "that you do not trust.",
                       name);
}

void node_clone_note_vlan(struct node_task *task, const struct node_flows *flows,
                          const struct node_clone_order *order)
{
    const struct ppn_vm_config *config = &order->manifest.config;
    const struct node_pool *pool = flows->pool;
    struct ppn_profile profile = pool->profile;
    char id[sizeof("65535")];

    node_labels_of(pool, &pool->identity.id, &profile);
    if (config->demand.vlan == 0 || ppn_profile_carries_vlan(&profile, config->demand.vlan))
        return;

    (void)snprintf(id, sizeof(id), "%u", config->demand.vlan);
    node_task_advise(task, PPN_NEXT(ADD_VLAN, pool->name, id),
                     "%s does not carry VLAN %s, so the LAN interface of %s stays disconnected. "
                     "Once its cable carries the VLAN, use {next}.",
                     pool->name, id, config->name);
}

void node_clone_note_cds(struct node_task *task, const struct node_flows *flows,
                         const struct node_clone_order *order)
{
    const struct ppn_vm_config *config = &order->manifest.config;
    if (node_files_lacking(flows->images, &config->demand))
        node_task_advise(task, PPN_NEXT(ADD_IMAGE),
                         "%s had a CD whose ISO is not available, so its drive is empty. If it "
                         "still needs the CD, add the same file on its machine with {next}.",
                         config->name);
}

static void warn_of_outbound(struct node_task *task, const char *name, json_t *result)
{
    json_t *text = json_sprintf("%s gets none of the original's outbound rules, because others "
                                "could have changed them in the file. If it needs them, set them "
                                "again with --outbound.",
                                name);

    if (text != NULL)
        node_task_note(task, "%s", json_string_value(text));
    (void)json_object_set_new(result, "warnings",
                              json_pack("[{ss so}]", "code", "outbound-dropped", "text", text));
}

json_t *node_clone_result(struct node_task *task, const struct node_clone_order *order,
                          const char *node, const struct ppn_vm_info *info)
{
    const char *reason = info->status.reason;
    const char *state = ppn_vm_state_name(info->status.state);
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&info->id, id);
    struct ppn_advice advice = ppn_advice_unpack(&info->status.reason_advice);
    json_t *result = json_pack("{s:o, s:s*, s:{s:s, s:s, s:s, s:s}}", "message",
                               json_sprintf("%s is %s on %s%s%s", info->config.name, state, node,
                                            reason[0] != '\0' ? ": " : "", reason),
                               "old_ports", order->ports[0] != '\0' ? order->ports : NULL, "vm",
                               "id", id, "name", info->config.name, "node", node, "state", state);
    if (order->drops_outbound)
        warn_of_outbound(task, info->config.name, result);
    return ppn_advice_add(result, &advice);
}

/* Picks the row with the highest merit. An eligible `preferred`, which may be NULL, always wins. */
static bool choose(const struct placement_row *rows, size_t count,
                   const struct node_clone_preference *preference,
                   const struct ppn_node_id *preferred, struct ppn_node_id *node)
{
    unsigned best = 0;
    for (size_t i = 0; i < count; i++) {
        unsigned merit =
            preference != NULL ? preference->merit(preference->context, &rows[i].node->id) : 1;
        if (merit > 0 && preferred != NULL && ppn_node_id_equal(preferred, &rows[i].node->id))
            merit = UINT_MAX;
        if (merit > best) {
            best = merit;
            *node = rows[i].node->id;
        }
    }
    return best > 0;
}

/* Picks the node whose refusal is the most helpful. If several are too small, it prefers one that
 * can suggest a thin disk. */
static void choose_closest(const struct placement_row *rows, size_t count,
                           const struct node_clone_preference *preference, struct ppn_node_id *node)
{
    for (size_t i = count; i-- > 0;)
        (void)choose(&rows[i], 1, preference, NULL, node);

    for (size_t i = 0; i < count && rows[i].verdict.reason == PLACEMENT_DISK_TOTAL; i++)
        if (rows[i].verdict.disk_thin_bytes <= rows[i].verdict.disk_free_bytes)
            (void)choose(&rows[i], 1, preference, NULL, node);
}

/* Free disk space is gossiped in steps of up to 1 GiB, so a node may have more than it appears to.
 * If no other node fits, a node that seems less than one step short gets the request anyway, and
 * checks the exact number. */
static bool may_have_capacity(const struct placement_row *rows, size_t count,
                              const struct placement_request *request, struct ppn_node_id *node)
{
    for (size_t i = 0; i < count; i++) {
        const struct placement_verdict *verdict = &rows[i].verdict;
        if (verdict->reason == PLACEMENT_DISK && !placement_lacks_consent(rows[i].node, request) &&
            verdict->disk_need_bytes - verdict->disk_free_bytes < UINT64_C(1) << 30) {
            *node = rows[i].node->id;
            return true;
        }
    }
    return false;
}

enum ppn_error node_clone_check_vlan(uint16_t original, const struct ppn_vm_change *change,
                                     const struct ppn_demand *copy, struct ppn_failure *failure)
{
    if (original == 0 || !copy->lan || copy->vlan != 0 ||
        (change->fields & ppn_vm_field_bit("vlan")) != 0)
        return PPN_OK;

    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "the original is on VLAN %u; give --vlan %u, or --no-vlan for the untagged LAN",
                    original, original);
}

/* A VLAN never blocks a restore, because the machines of a rebuilt pool have none declared yet. The
 * VM keeps the setting, and its LAN interface stays disconnected. `relaxed` holds the new demand. */
static void waive_vlan(struct placement_request *request, struct ppn_demand *relaxed)
{
    *relaxed = *request->demand;
    relaxed->vlan = 0;
    request->demand = relaxed;
}

enum ppn_error node_clone_choose_node(const struct node_flows *flows,
                                      const struct ppn_request_id *id,
                                      const struct node_clone_order *order,
                                      const struct node_clone_preference *preference,
                                      struct ppn_node_id *node, struct ppn_failure *failure)
{
    struct placement_request request = {.demand = &order->manifest.config.demand,
                                        .asker_rights = node_rights(flows->pool)};
    request.data_bytes = order->data_bytes;
    request.suggests_thin = true;
    /* Another pool's recovery phrase is entered on the machine that received the request, so that
     * machine is preferred. New outbound rules are most likely meant for its LAN too. */
    bool prefers_self = node_clone_key_is_foreign(flows, &order->manifest.config) ||
                        ppn_firewall_needs_router(&request.demand->firewall);
    const struct ppn_node_id *preferred = prefers_self ? &flows->pool->identity.id : NULL;
    char why[PPN_FAILURE_TEXT_MAX];
    size_t count = 0;
    struct placement_node *nodes =
        node_placement_view(flows->pool, flows->peers, flows->keys, &count);
    struct placement_row *rows = nodes != NULL ? calloc(count + 1, sizeof(*rows)) : NULL;
    enum ppn_error error = PPN_OK;
    memcpy(&request.seed, &id->bytes[PPN_REQUEST_ID_SIZE - sizeof(request.seed)],
           sizeof(request.seed));
    for (size_t i = 0; rows != NULL && i < count; i++) {
        struct ppn_load *load = (struct ppn_load *)nodes[i].load; /* the view owns this load */
        if (load != NULL && order->stopped)
            placement_as_if_idle(load);
        if (load != NULL && preference != NULL)
            load->disk_free_bytes +=
                preference->reclaimable_bytes(preference->context, &nodes[i].id);
    }
    if (rows != NULL && !order->allow_rented)
        placement_require_consent(&request, nodes, count);
    size_t fitting = rows != NULL ? placement_rank(nodes, count, &request, rows) : 0;
    struct ppn_demand relaxed;
    if (rows != NULL && fitting == 0 && order->repo[0] != '\0' && request.demand->vlan != 0) {
        waive_vlan(&request, &relaxed);
        fitting = placement_rank(nodes, count, &request, rows);
    }
    if (rows == NULL) {
        error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    } else if (!choose(rows, fitting, preference, preferred, node) &&
               (preference != NULL || !may_have_capacity(rows, count, &request, node))) {
        if (preference != NULL)
            choose_closest(rows + fitting, count - fitting, preference, node);
        struct ppn_advice advice =
            placement_none_text(rows + fitting, count - fitting, &request, why, sizeof(why));
        error = ppn_fail_with(failure, PPN_ERROR_NO_CANDIDATE, advice, "%s%s", why,
                              count > fitting ? placement_way_out(&rows[fitting].verdict) : "");
    }
    free(rows);
    free(nodes);
    return error;
}

enum ppn_error node_clone_check_consent(const struct node_flows *flows,
                                        const struct node_clone_order *order,
                                        const struct ppn_node_id *node, struct ppn_failure *failure)
{
    struct placement_request request = {.demand = &order->manifest.config.demand,
                                        .asker_rights = node_rights(flows->pool)};
    enum ppn_error error = PPN_OK;
    size_t count = 0;
    if (order->allow_rented)
        return PPN_OK;

    struct placement_node *nodes =
        node_placement_view(flows->pool, flows->peers, flows->keys, &count);
    if (nodes == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    placement_require_consent(&request, nodes, count);
    for (size_t i = 0; i < count; i++)
        if (ppn_node_id_equal(&nodes[i].id, node) && placement_lacks_consent(&nodes[i], &request))
            error = ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(USE_RENTED),
                                  "the clone would be created on %s, which is rented, so its "
                                  "provider could read it. Move the original to one of your own "
                                  "machines first, or use {next}",
                                  nodes[i].name);
    free(nodes);
    return error;
}

static bool has_capacity(const struct node_flows *flows, const struct ppn_request_id *id,
                         struct node_clone_order *order, struct ppn_failure *why)
{
    const struct ppn_demand *demand = &order->manifest.config.demand;
    struct placement_request request = {.demand = demand,
                                        .data_bytes = order->data_bytes,
                                        .suggests_thin = order->data_bytes > 0 || order->raw};
    struct placement_verdict verdict;
    struct placement_node self;
    struct ppn_profile profile;
    struct ppn_load load;
    struct node_member asker;
    if (node_member_by_id(flows->pool, &order->assignment.owner, &asker))
        request.asker_rights = asker.rights;
    struct ppn_demand relaxed;
    if (order->repo[0] != '\0')
        waive_vlan(&request, &relaxed);
    node_spawn_target_describe(flows->spawn_target, &self, &profile, &load);
    /* The load is slightly out of date, and may not include a VM that has just begun to arrive. */
    uint64_t unused = vm_host_disk_free(flows->host);
    if (unused < load.disk_free_bytes)
        load.disk_free_bytes = unused;
    load.disk_free_bytes += order->reclaimable_bytes;
    if (order->stopped)
        placement_as_if_idle(&load);
    if (placement_fit(&self, &request, &verdict) != PLACEMENT_FITS) {
        placement_refuse(&self, &request, &verdict, why);
        const char *way_out = placement_way_out(&verdict);
        bool clones = order->manifest.sizes[VM_MANIFEST_DISK] == 0 && order->repo[0] == '\0';
        if (why->advice.other.action == PPN_ACTION_USE_THIN)
            return false;
        if (clones && way_out[0] != '\0') /* a clone cannot choose its machine */
            (void)ppn_fail_with(why, why->code, PPN_NEXT_OR(PPN_STEP(EXPORT), PPN_STEP(IMPORT)),
                                "%s. For a clone on another machine, use {next} and {other}",
                                why->text);
        else
            (void)ppn_fail_with(why, why->code, why->advice, "%s%s", why->text, way_out);
        return false;
    }
    order->isolation = verdict.emulated ? PPN_ISOLATION_TCG : profile.isolation_max;
    struct node_share_ask ask = {.member = &order->assignment.owner,
                                 .vm = id,
                                 .wanted = {order->stopped ? 0 : verdict.memory_need_bytes,
                                            verdict.disk_full_bytes,
                                            order->stopped ? 0 : demand->vcpus}};
    return node_share_fits(flows->pool, flows->host, node_spawn_core(flows->spawn), &ask, why);
}

enum ppn_error node_clone_fit(const struct node_flows *flows, const struct ppn_request_id *id,
                              struct node_clone_order *order, struct ppn_failure *failure)
{
    struct ppn_demand *demand = &order->manifest.config.demand;
    struct ppn_firewall trial = demand->firewall;
    struct ppn_failure why;
    if (node_spawn_check_open(flows->pool, flows->host, &why) == PPN_OK &&
        has_capacity(flows, id, order, &why) &&
        node_outbound_choose_lan(flows->pool, flows->host, &order->assignment.owner,
                                 demand->node[0] != '\0', &trial, &why) == PPN_OK)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, why.advice, "%s cannot take %s: %s",
                         flows->pool->name, order->manifest.config.name, why.text);
}
