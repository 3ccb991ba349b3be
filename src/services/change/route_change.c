// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/move_advice.h"
#include "lib/model/rights.h"
#include "lib/model/vm_fields.h"
#include "node/images/vm_files.h"
#include "node/pool/labels.h"
#include "node/reach/outbound.h"
#include "node/vms/macs.h"
#include "node/vms/outbound_lan.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "node/vms/rented_offline.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/spawn/spawn_origin.h"
#include "node/vms/spawn/spawn_room.h"
#include "placement/placement.h"
#include "services/change/change_check.h"
#include "services/replica/reply.h"
#include "services/replica/target_rewind.h"
#include "vm/core/vm.h"
#include "vm/host/instance/vm_seed_job.h"
#include "vm/host/operations/vm_growth.h"
#include "vm/host/state/vm_encrypted.h"
#include "vm/host/vm_firewall.h"
#include "vm/json/vm_json.h"

/* POST /v1/vms/VM/change sets fields of a VM's config. The node that receives the request claims a
 * new name, and signs a new name or group. The VM's node checks every field, and stores either all
 * of them or none. */

enum { GROWTH_POLL_MS = 10, GROWTH_TIMEOUT_S = 10 };

struct arguments {
    struct ppn_vm_change change;
    struct ppn_vm_assignment naming; /* all zeros if nobody has signed */
};

#define NAMING(member, type)                                                                       \
    PPN_FIELD(struct ppn_vm_assignment, member, #member, type), .flags = PPN_FIELD_STORED

static const struct ppn_field naming_rows[] = {
    {NAMING(owner, BYTES)},
    {NAMING(attempt, NUMBER), .max = PPN_ATTEMPT_MAX},
    {NAMING(signature, BYTES)},
};
static const struct ppn_fields naming_fields = {naming_rows,
                                                sizeof(naming_rows) / sizeof(naming_rows[0])};

static void read_change(struct api_fields *fields, void *context)
{
    struct arguments *arguments = context;
    json_t *naming = api_field_take(fields, "naming");
    if (naming != NULL && vm_json_load(&naming_fields, naming, &arguments->naming) != NULL)
        api_fields_fail(fields, "field \"naming\" is for members only; leave it out");
    json_decref(naming);
    api_field_vm_change(fields, &arguments->change);
    if (arguments->change.fields == 0 && json_object_size(fields->object) == 0)
        api_fields_fail(fields, "specify a field to change, such as \"memory_bytes\"");
}

static bool gives(const struct ppn_vm_change *change, const char *key)
{
    return (change->fields & ppn_vm_field_bit(key)) != 0;
}

/* ---- at the node that is asked ---- */

static void sign_and_proceed(struct node_call *call)
{
    static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY,
                                                 .text = "out of memory"};
    struct arguments *arguments = call->arguments;
    const struct ppn_vm_change *change = &arguments->change;
    const struct ppn_vm_config *known = &call->vm.info.config;
    if (!gives(change, "name") && !gives(change, "group")) {
        node_call_proceed(call);
        return;
    }

    node_ownership_sign_naming(
        call->flows->pool, &call->vm, gives(change, "name") ? change->to.name : known->name,
        gives(change, "group") ? change->to.group : known->group, &arguments->naming);
    json_t *naming = json_object();
    if (json_object_set_new(call->body, "naming", naming) == 0 &&
        vm_json_store(&naming_fields, &arguments->naming, naming))
        node_call_proceed(call);
    else
        node_call_fail(call, &no_memory);
}

struct renaming {
    struct node_call *call;
    struct ppn_vm_spec spec; /* only the id, the new name and the new MAC address are set */
};

static void keep_claimed(const struct node_call *call, const struct ppn_vm_config *claimed)
{
    struct node_name_claims *names = node_spawn_origin_names(call->flows->spawn_origin);
    char of_mac[PPN_NAME_MAX + 1];

    node_name_of_mac(claimed->demand.mac, of_mac);
    if (claimed->name[0] != '\0')
        node_name_keep(names, &call->vm.info, claimed->name);
    if (claimed->demand.mac[0] != '\0')
        node_name_keep(names, &call->vm.info, of_mac);
}

static void on_name(void *context, const struct ppn_failure *failure)
{
    struct renaming *renaming = context;
    struct node_call *call = renaming->call;
    struct ppn_failure taken;
    if (failure == NULL) {
        keep_claimed(call, &renaming->spec.config);
        sign_and_proceed(call);
    } else if (failure->code == PPN_ERROR_EXISTS) {
        (void)node_name_taken(renaming->spec.config.name, &taken);
        node_call_fail(call, &taken);
    } else {
        node_call_fail(call, failure);
    }
    free(renaming);
}

enum ppn_error node_change_check_features(const struct node_call *call,
                                          const struct ppn_vm_change *change,
                                          struct ppn_failure *failure)
{
    return node_check_features(call->flows->pool, &call->vm.node,
                               gives(change, "vlan_tags") ? PPN_FEATURE_VLAN_TAGS : 0, failure);
}

static void sign_names(struct node_call *call)
{
    const struct ppn_vm_change *change = &((struct arguments *)call->arguments)->change;
    uint8_t mac[PPN_MAC_SIZE];
    if (!ppn_mac_parse(change->to.demand.mac, mac) && !gives(change, "name")) {
        sign_and_proceed(call);
        return;
    }

    struct renaming *renaming = malloc(sizeof(*renaming));
    if (renaming == NULL) {
        node_call_fail(call, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
        return;
    }
    *renaming =
        (struct renaming){.call = call, .spec = {.id = call->vm.info.id, .config = change->to}};
    renaming->spec.config.demand.lan = true;
    ppn_mac_text(mac, renaming->spec.config.demand.mac);
    node_name_claim(node_spawn_origin_names(call->flows->spawn_origin), &renaming->spec,
                    strcmp(change->to.name, call->vm.info.config.name) != 0, on_name, renaming);
}

/* The VM's node looks the ISOs up again, and reports any that are missing. */
static void share_cds(void *context, const struct node_image_found *, const struct ppn_failure *)
{
    struct node_call *call = context;
    const struct ppn_demand *wanted = &((struct arguments *)call->arguments)->change.to.demand;

    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        image_shares_add(node_images_shares(call->flows->images), &call->vm.node,
                         &wanted->cds[drive].hash);
    sign_names(call);
}

static void prepare(struct node_call *call)
{
    struct ppn_vm_change *change = &((struct arguments *)call->arguments)->change;
    struct ppn_failure too_old;

    if (node_change_check_features(call, change, &too_old) != PPN_OK)
        node_call_fail(call, &too_old);
    else if (image_shares_restrict(call->flows->pool, &call->vm.node))
        node_cds_resolve(call->flows->images, &change->to.demand, share_cds, call);
    else
        sign_names(call);
}

/* ---- at the VM's node ---- */

/* A required node or label only limits later moves. These rules must also hold on this node. */
static enum ppn_error check_placement(const struct node_pool *pool, const struct ppn_vm_info *info,
                                      const struct ppn_demand *next, struct ppn_failure *failure)
{
    const struct ppn_demand *old = &info->config.demand;
    struct node_member member;
    if (next->private_only && !old->private_only && (node_rights(pool) & PPN_RIGHT_RENTED) != 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT_MOVE(&info->config),
                             "it is on %s, which is rented; first move it: {next}", pool->name);
    if (old->firewall.no_internet && !next->firewall.no_internet &&
        (node_rights(pool) & PPN_RIGHT_RENTED) != 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT_MOVE(&info->config),
                             "it keeps --no-internet while it is on %s, which is rented; first "
                             "move it: {next}",
                             pool->name);
    if (next->isolation_min > old->isolation_min && next->isolation_min > info->status.isolation)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT_MOVE(&info->config),
            "its isolation is %s on %s, which is weaker than %s; move it first: {next}",
            ppn_isolation_name(info->status.isolation), pool->name,
            ppn_isolation_name(next->isolation_min));
    if (next->node[0] != '\0' && strcmp(next->node, old->node) != 0 &&
        !node_member_by_name(pool, next->node, &member))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                             "there is no node %s; see {next}", next->node);
    return PPN_OK;
}

static uint32_t rights_of(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    return node_member_now(pool, id, &member) ? member.rights : 0;
}

/* A machine that was later marked as rented may still manage VMs on the owner's machines, but must
 * not connect them to the LAN or change their firewall. These settings also make the VM private,
 * which would delete a replica on a rented machine, so the request must state that explicitly. */
static enum ppn_error check_rented(const struct node_call *call, const struct ppn_vm_change *change,
                                   const struct ppn_demand *next, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    const struct ppn_vm_info *info = &call->vm.info;
    struct node_member target;

    if ((rights_of(pool, &call->asker) & (PPN_RIGHT_RENTED | PPN_RIGHT_OPERATE)) ==
        PPN_RIGHT_RENTED)
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "a rented machine cannot %s; do this on one of your own machines",
                        next->lan ? "connect a VM to your LAN" : "change a VM's firewall");

    if (next->private_only && !info->config.demand.private_only && !gives(change, "private") &&
        info->config.protection.copy == PPN_REPLICA_ANY &&
        node_member_by_name(pool, info->status.protection.replica_node, &target) &&
        (target.rights & PPN_RIGHT_RENTED) != 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(PROTECT_ON, info->config.name),
                             "a VM %s cannot keep its replica on %s, which is rented. "
                             "First move the replica, or turn it off: see {next}",
                             next->lan ? "on the LAN" : "with firewall settings", target.name);
    return PPN_OK;
}

static enum ppn_error check_vlan(const struct node_pool *pool, const struct ppn_vm_info *info,
                                 const struct ppn_demand *next, struct ppn_failure *failure)
{
    struct ppn_profile profile = pool->profile;
    struct placement_node self = {.name = pool->name, .profile = &profile, .load = &pool->load};
    struct placement_request request = {.demand = next};
    struct ppn_failure why;

    node_labels_of(pool, &pool->identity.id, &profile);
    if (next->vlan == info->config.demand.vlan || placement_vlan_lacking(&profile, &request) == 0)
        return PPN_OK;

    placement_refuse(&self, &request, &(struct placement_verdict){.reason = PLACEMENT_VLAN}, &why);
    return ppn_fail_with(failure, PPN_ERROR_CONFLICT, why.advice, "%s cannot connect it: %s",
                         pool->name, why.text);
}

static enum ppn_error check_lan(const struct node_call *call, const struct ppn_vm_change *change,
                                const struct ppn_demand *next, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    const struct ppn_vm_info *info = &call->vm.info;
    enum ppn_vm_state state = info->status.state;
    bool ends_privacy = info->config.demand.private_only && !next->private_only;

    if (ends_privacy && vm_address_on_lan(&info->status.address) && state >= PPN_VM_STARTING &&
        state <= PPN_VM_STOPPING)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "it stays private until it has been restarted without its LAN interface");
    if (!next->lan || !ppn_vm_changes_lan(change))
        return PPN_OK;

    if (check_rented(call, change, next, failure) != PPN_OK)
        return failure->code;
    if (!vm_address_set(&info->status.address))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(CLONE, info->config.name),
                             "it has no network; a clone gets one: {next}");
    if (!info->config.demand.lan && !placement_connects_lan(&pool->profile))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT_MOVE(&info->config),
                             "%s is not connected to a LAN; connect it, or move the VM: {next}",
                             pool->name);
    if (check_vlan(pool, info, next, failure) != PPN_OK)
        return failure->code;
    if (info->status.locked && ppn_config_sealed(&info->config))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(UNLOCK, pool->name),
                             "%s does not have its key; see {next}", pool->name);
    return node_mac_check(pool, call->flows->directory, &info->id, next, failure);
}

/* Also ties new rules to this machine's LAN. */
static enum ppn_error check_firewall(const struct node_call *call,
                                     const struct ppn_vm_change *change, struct ppn_demand *next,
                                     struct ppn_failure *failure)
{
    const struct node_flows *flows = call->flows;
    const struct ppn_vm_info *info = &call->vm.info;
    enum ppn_vm_state state = info->status.state;
    bool replaces = gives(change, "outbound") && gives(change, "no_internet");

    if (!ppn_vm_changes_firewall(change))
        return PPN_OK;
    if (check_rented(call, change, next, failure) != PPN_OK ||
        node_outbound_check(flows->pool, flows->directory, &info->config.demand.firewall,
                            &next->firewall, failure) != PPN_OK ||
        vm_host_check_firewall(flows->host, &info->id, replaces, failure) != PPN_OK)
        return failure->code;

    if (ppn_firewall_any(&next->firewall) && vm_address_on_lan(&info->status.address) &&
        state >= PPN_VM_STARTING && state <= PPN_VM_STOPPING)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(STOP, info->config.name),
                             "it is running with a LAN interface, which would bypass the "
                             "firewall; stop it first: {next}");

    /* The router in a forged record must not become genuine with the rest. */
    if (vm_host_check_firewall(flows->host, &info->id, false, &(struct ppn_failure){0}) != PPN_OK &&
        !gives(change, "outbound_router"))
        memset(next->firewall.router, 0, sizeof(next->firewall.router));
    return node_outbound_choose_lan(flows->pool, flows->host, &call->asker,
                                    gives(change, "outbound_router"), &next->firewall, failure);
}

static enum ppn_error check_virtio(const struct ppn_vm_info *info, const struct ppn_demand *next,
                                   struct ppn_failure *failure)
{
    const char *name = info->config.name;
    if (info->config.demand.devices.virtio == PPN_VIRTIO_ON ||
        next->devices.virtio != PPN_VIRTIO_ON || info->status.saw_virtio)
        return PPN_OK;

    return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                         info->status.state == PPN_VM_STOPPED ? PPN_NEXT(START, name)
                                                              : PPN_NEXT(RESTART, name),
                         "Windows has not seen a virtio disk yet, and could not boot from one; "
                         "first use {next}, and install the virtio drivers");
}

static enum ppn_error check_capacity(const struct node_flows *flows, const struct ppn_vm_info *info,
                                     const struct ppn_demand *next, const json_t *planned,
                                     struct ppn_failure *failure)
{
    struct ppn_failure why = {0};
    if (next->memory_bytes < VM_MEMORY_MIN || next->memory_bytes > VM_MEMORY_MAX ||
        next->vcpus > VM_VCPUS_MAX || next->disk_bytes > VM_DISK_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a VM has from %" PRIu64 " MiB to %" PRIu64 " TiB of memory, at most %d "
                        "CPUs, and a disk of at most %" PRIu64 " TiB",
                        VM_MEMORY_MIN >> 20, VM_MEMORY_MAX >> 40, VM_VCPUS_MAX, VM_DISK_MAX >> 40);
    if (!node_spawn_target_may_resize(flows->spawn_target, info, next, planned, &why))
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, why.advice,
                             "%s does not have the capacity for that: %s", flows->pool->name,
                             why.text);
    return PPN_OK;
}

static enum ppn_error check_naming(const struct node_call *call, const struct ppn_vm_config *next,
                                   struct ppn_vm_ownership *ownership, struct ppn_failure *failure)
{
    const struct arguments *arguments = call->arguments;
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_vm_spec named = {.id = info->id, .config = *next};
    struct node_vm other;
    bool renamed = strcmp(next->name, info->config.name) != 0;
    /* An operator may sign the same name again, to replace a signer that was revoked. */
    if (!renamed && strcmp(next->group, info->config.group) == 0 &&
        !node_member_operates(call->flows->pool, &arguments->naming.owner))
        return PPN_OK;
    if (renamed && node_name_check_listed(node_spawn_origin_names(call->flows->spawn_origin),
                                          &named, &other, NULL) != PPN_OK)
        return node_name_taken(next->name, failure);
    return node_ownership_check_naming(call->flows->pool, info, next->name, next->group,
                                       &arguments->naming, ownership, failure);
}

/* An answer that waits until the VM's disk has grown. */
struct waiting {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_vm vm;
    struct ppn_instant until;
    struct os_timer timer;
};

static void end_waiting(void *context, struct api_request *)
{
    struct waiting *waiting = context;
    os_timer_stop(&waiting->timer);
    free(waiting);
}

static void poll_disk(void *context)
{
    struct waiting *waiting = context;
    const struct node_flows *flows = waiting->flows;
    struct ppn_failure failure;
    enum ppn_error error = vm_growth_outcome(flows->growth, &waiting->vm.info.id, &failure);
    if (error == PPN_ERROR_BUSY && !ppn_due(waiting->until, os_now(flows->pool->loop))) {
        os_timer_after(&waiting->timer, ppn_ms(GROWTH_POLL_MS));
        return;
    }
    api_request_watch(waiting->request, &(struct api_watch){.context = NULL});
    if (error == PPN_ERROR_IO)
        api_reply_with(waiting->request, error, failure.advice,
                       "VM %s was changed, but its disk will only grow at its next start: %s",
                       waiting->vm.info.config.name, failure.text);
    else
        node_serve_outcome(flows, waiting->request, &waiting->vm, PPN_OK, NULL);
    end_waiting(waiting, NULL);
}

static void answer(const struct node_call *call, enum ppn_error error)
{
    const struct ppn_vm_change *change = &((struct arguments *)call->arguments)->change;
    struct os_loop *loop = call->flows->pool->loop;
    bool grows = error == PPN_OK && gives(change, "disk_bytes");
    struct waiting *waiting = grows ? malloc(sizeof(*waiting)) : NULL;
    if (waiting == NULL) {
        node_serve_outcome(call->flows, call->request, &call->vm, error, NULL);
        return;
    }
    *waiting = (struct waiting){.flows = call->flows,
                                .request = call->request,
                                .vm = call->vm,
                                .until = ppn_after(os_now(loop), ppn_seconds(GROWTH_TIMEOUT_S))};
    os_timer_init(&waiting->timer, loop, poll_disk, waiting);
    api_request_watch(call->request, &(struct api_watch){.context = waiting, .gone = end_waiting});
    poll_disk(waiting);
}

/* The machine that stores a sealed VM's replica can add an interface and its MAC address to the
 * record. A request therefore approves an address only if it adds the interface or names the
 * address. */
static bool approves_lan(const struct ppn_vm_config *old, const struct ppn_vm_change *change)
{
    bool removes = gives(change, "lan") && !change->to.demand.lan;
    bool repeats = old->demand.lan && !removes && !gives(change, "mac");

    return ppn_vm_changes_lan(change) && !(repeats && ppn_config_sealed(old));
}

/* Likewise, a request approves a VLAN only if it adds the interface or sets the VLAN. A seed
 * therefore keeps its VLAN when the interface is removed, as it may still name the address. A
 * request that repeats the unset rule for tags approves nothing, because a forger can unset it. */
static unsigned lan_approvals(const struct ppn_vm_config *old, const struct ppn_vm_change *change,
                              const struct ppn_demand *next)
{
    bool sets_vlan = next->lan && (!old->demand.lan || gives(change, "vlan"));
    bool sets_tags =
        (sets_vlan || gives(change, "vlan_tags")) && next->vlan_tags != PPN_VLAN_TAGS_UNSET;

    return (approves_lan(old, change) ? VM_APPROVES_MAC : 0U) |
           (sets_vlan ? VM_APPROVES_VLAN : 0U) | (sets_tags ? VM_APPROVES_TAGS : 0U);
}

/* A sealed VM's record may come from its replica's machine, which could have set `mac` or
 * `hardware_id`. An address that the request does not name is therefore derived from the VM's id. */
static void choose_sealed_mac(const struct ppn_vm_info *info, const struct ppn_vm_change *change,
                              struct ppn_demand *next)
{
    uint8_t own[PPN_MAC_SIZE], derived[PPN_MAC_SIZE];
    if (!ppn_config_sealed(&info->config) || !next->lan || !approves_lan(&info->config, change) ||
        (gives(change, "mac") && next->mac[0] != '\0'))
        return;

    next->mac[0] = '\0';
    ppn_vm_lan_mac(&info->id, next, derived);
    ppn_vm_lan_mac(&info->id, &(struct ppn_demand){.lan = true}, own);
    if (memcmp(own, derived, sizeof(own)) != 0)
        ppn_mac_text(own, next->mac);
}

static enum ppn_error apply_change(const struct ppn_vm_info *info,
                                   const struct ppn_vm_change *change, struct ppn_vm_config *next,
                                   struct ppn_failure *failure)
{
    if (ppn_vm_config_change(next, change, failure) != PPN_OK)
        return failure->code;

    choose_sealed_mac(info, change, &next->demand);
    if (strcmp(next->demand.mac, info->config.demand.mac) != 0)
        next->revision = info->config.revision + 1;
    return PPN_OK;
}

enum ppn_error node_change_check(const struct node_call *call, const struct ppn_vm_change *change,
                                 const json_t *planned, struct ppn_vm_config *next,
                                 struct ppn_failure *failure)
{
    const struct node_flows *flows = call->flows;
    const struct ppn_vm_info *info = &call->vm.info;

    if (apply_change(info, change, next, failure) != PPN_OK ||
        check_placement(flows->pool, info, &next->demand, failure) != PPN_OK ||
        check_lan(call, change, &next->demand, failure) != PPN_OK ||
        check_firewall(call, change, &next->demand, failure) != PPN_OK ||
        (next->demand.private_only && !info->config.demand.private_only &&
         node_check_rented_pins(flows, info, false, failure) != PPN_OK) ||
        check_virtio(info, &next->demand, failure) != PPN_OK ||
        check_capacity(flows, info, &next->demand, planned, failure) != PPN_OK)
        return failure->code;
    return vm_host_tag_layout(flows->host, &info->config, next, failure);
}

static void store(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct arguments *arguments = call->arguments;
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_vm_config next = info->config;
    struct ppn_vm_ownership ownership = info->ownership;
    struct ppn_failure failure;
    if (info->status.state == PPN_VM_DAMAGED) {
        answer(call, PPN_ERROR_CONFLICT);
        return;
    }
    if (node_change_check(call, &arguments->change, NULL, &next, &failure) != PPN_OK ||
        check_naming(call, &next, &ownership, &failure) != PPN_OK) {
        api_reply_with(call->request, failure.code, failure.advice, "VM %s was not changed: %s",
                       info->config.name, failure.text);
        return;
    }
    /* A new signer increases the revision, because the requesting node waits until it sees that
     * revision. */
    if (!ppn_node_id_equal(&ownership.assignment.owner, &info->ownership.assignment.owner))
        next.revision = info->config.revision + 1;

    struct vm_host *host = node_own_vms_host(flows->own_vms);
    unsigned approvals = lan_approvals(&info->config, &arguments->change, &next.demand);
    enum ppn_error error =
        ppn_vm_changes_firewall(&arguments->change)
            ? vm_host_change_firewall(host, &info->id, &next, &ownership, approvals)
            : vm_host_change_lan(host, &info->id, &next, &ownership, approvals);
    if (error == PPN_OK && gives(&arguments->change, "no_internet") &&
        !next.demand.firewall.no_internet)
        node_offline_forget(flows, &info->id);
    answer(call, error);
}

/* A change that waits until a new CD image is on this node, which may take minutes. */
struct loading {
    struct node_call call; /* call.request is NULL if the client has disconnected */
    struct arguments arguments;
};

static void on_loading_gone(void *context, struct api_request *)
{
    struct loading *loading = context;
    loading->call.request = NULL;
}

static void on_loaded(void *context, const struct ppn_failure *cause)
{
    struct loading *loading = context;
    struct node_call *call = &loading->call;
    struct ppn_request_id id = call->vm.info.id;
    struct ppn_failure failure;
    if (call->request == NULL) {
        free(loading);
        return;
    }
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    if (cause != NULL)
        api_reply_failure(call->request, cause);
    else if (node_files_lacking(call->flows->images, &loading->arguments.change.to.demand))
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_IMAGES),
                       "that ISO is no longer on any machine; see {next}");
    else if (!vm_host_find(node_own_vms_host(call->flows->own_vms), &id, &call->vm.info))
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "the VM has moved in the meantime; try again");
    else if (node_tasks_check_free(call->flows->tasks, &id, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        store(call);
    free(loading);
}

/* A rented machine could read an ISO through the guest of a VM that it requested. */
static enum ppn_error check_cds_shared(const struct node_call *call,
                                       const struct ppn_demand *wanted, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *asker = node_member_name(pool, &call->asker, scratch);

    for (const struct ppn_cd *cd = wanted->cds; cd < wanted->cds + PPN_CDS; cd++)
        if (cd->name[0] != '\0' && !ppn_node_id_equal(&call->asker, &pool->identity.id) &&
            !image_shares_allow(node_images_shares(call->flows->images), &call->asker, &cd->hash))
            return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(SHARE_IMAGE, asker),
                                 "%s is rented, and %s is not shared with it; on one of your own "
                                 "machines: {next}",
                                 asker, cd->name);
    return PPN_OK;
}

static void on_cds(void *context, const struct node_image_found *first,
                   const struct ppn_failure *failure)
{
    struct loading *loading = context;
    const struct node_call *call = &loading->call;
    const struct ppn_demand *wanted = &loading->arguments.change.to.demand;
    struct node_fetch_caller caller = {.context = loading, .done = on_loaded};
    struct ppn_failure unshared;
    if (failure == NULL && check_cds_shared(call, wanted, &unshared) != PPN_OK)
        failure = &unshared;
    if (first != NULL && first->cd != IMAGE_CD_BOOTS) {
        if (wanted->rescue) {
            on_loaded(loading,
                      &PPN_FAILURE(PPN_ERROR_INVALID,
                                   "that ISO is not bootable; choose a rescue or live system"));
            return;
        }
        loading->arguments.change.fields |= ppn_vm_field_bit("rescue"); /* sets "rescue" to false */
    }

    if (failure == NULL && call->request != NULL && node_files_lacking(call->flows->images, wanted))
        node_files_fetch(call->flows->images, wanted, &call->asker, &caller);
    else
        on_loaded(loading, failure);
}

static void run(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    if (!gives(&arguments->change, "iso") && !gives(&arguments->change, "iso2")) {
        store(call);
        return;
    }
    struct loading *loading = malloc(sizeof(*loading));
    if (loading == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *loading = (struct loading){.call = *call, .arguments = *arguments};
    loading->call.arguments = &loading->arguments;
    loading->call.body = NULL;
    api_request_watch(call->request,
                      &(struct api_watch){.context = loading, .gone = on_loading_gone});
    node_cds_resolve(call->flows->images, &loading->arguments.change.to.demand, on_cds, loading);
}

const struct node_action node_action_change = {.arguments_size = sizeof(struct arguments),
                                               .read = read_change,
                                               .prepare = prepare,
                                               .awaits_key = node_call_awaits_vm_key,
                                               .run = run};
