// SPDX-License-Identifier: ISC
#include "services/move/move_fit.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/space.h"
#include "lib/model/vm_fields.h"
#include "node/api/sealed.h"
#include "node/images/images.h"
#include "node/keys/keys.h"
#include "node/pool/loans.h"
#include "node/pool/rented.h"
#include "node/vms/directory.h"
#include "node/vms/rented_offline.h"
#include "node/vms/spawn/placement_view.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn.h"
#include "node/vms/spawn/spawn_room.h"
#include "pool/ownership/record.h"
#include "services/move/move_replica.h"
#include "services/replica/replicas.h"
#include "vm/arrival/vm_arrival.h"
#include "vm/arrival/vm_verify.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_file.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_space.h"

void node_move_measure(const struct node_flows *flows, const struct vm_departure *departure,
                       const struct ppn_demand *demand, struct wire_move_vm *vm)
{
    const struct image *image =
        image_store_by_hash(node_images_store(flows->images), &demand->image_hash);
    vm->image_bytes = image != NULL ? image->facts.file_bytes : demand->image_bytes;
    vm->disk_bytes = 0;
    for (uint32_t layer = 0; layer <= vm_departure_status(departure).overlays; layer++) {
        char path[VM_PATH_MAX + 1];
        struct stat file;
        vm_departure_path(departure, layer, path);
        if (stat(path, &file) == 0)
            vm->disk_bytes += (uint64_t)(demand->thin ? file.st_size : file.st_blocks * S_BLKSIZE);
    }
}

/* `node` is the target's name if the user gave one, or "". It replaces the VM's pinned node. */
static void describe(const struct node_pool *pool, const struct vm_record *record,
                     const struct wire_move_vm *vm, const char *node, struct ppn_demand *demand,
                     struct placement_request *request)
{
    struct node_member requester;
    *demand = record->config.demand;
    (void)ppn_text_copy(demand->node, sizeof(demand->node), node);
    struct ppn_vm_sizes held = ppn_vm_sizes_held(&record->config, &record->status);
    demand->memory_bytes = held.memory_bytes;
    demand->vcpus = held.vcpus;
    demand->disk_default = false;
    demand->image_bytes = vm->image_bytes;
    /* Snapshots can make the files larger than the disks. */
    demand->disk_bytes = ppn_max(ppn_disks_total_bytes(demand), vm->disk_bytes);
    memset(demand->data_disks, 0, sizeof(demand->data_disks));
    *request = (struct placement_request){.demand = demand, .whole_disk_bytes = held.disk_bytes};
    request->data_bytes = vm->disk_bytes;
    request->running_vlan = record->status.address.lan_vlan;
    request->suggests_thin = true;
    request->vm_name = record->config.name;
    memcpy(&request->seed, &record->id.bytes[PPN_REQUEST_ID_SIZE - sizeof(request->seed)],
           sizeof(request->seed));
    if (node_member_now(pool, ppn_vm_requester(&record->ownership), &requester))
        request->asker_rights = requester.rights;
}

/* A replica on the target is deleted when the VM arrives, so the VM may count on the space that is
 * reserved for the replica to grow. A move onto the replica reserves nothing new. */
static void credit_replica(struct ppn_demand *demand, const struct wire_move_vm *vm,
                           struct placement_request *request)
{
    request->work = vm->on_replica ? PPN_WORK_ARRIVAL : PPN_WORK_NEW_REPLICA;
    if (vm->disk_bytes < demand->disk_bytes)
        demand->disk_bytes = vm->disk_bytes > 0 ? vm->disk_bytes : 1;
}

static size_t keep_targets(const struct node_pool *pool, const struct vm_record *record,
                           const struct ppn_node_id *target, struct placement_node *nodes,
                           size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (ppn_node_id_equal(&nodes[i].id, &pool->identity.id) ||
            (!ppn_node_id_is_zero(target) && !ppn_node_id_equal(&nodes[i].id, target)))
            continue;
        if (!record->want_running && nodes[i].load != NULL)
            placement_as_if_idle((struct ppn_load *)nodes[i].load); /* a private copy */
        nodes[kept++] = nodes[i];
    }
    return kept;
}

static enum ppn_error explain(const struct vm_record *record, const struct placement_row *rows,
                              size_t count, const struct placement_request *request,
                              struct ppn_failure *failure)
{
    const char *name = record->config.name;
    char why[PPN_FAILURE_TEXT_MAX - 64];
    if (count == 0)
        return ppn_fail_with(failure, PPN_ERROR_NO_CANDIDATE, PPN_NEXT(LIST_NODES),
                             "the pool has no other node for %s: see {next}", name);
    if (count > 1) {
        struct ppn_advice advice = placement_none_text(rows, count, request, why, sizeof(why));
        return ppn_fail_with(failure, PPN_ERROR_NO_CANDIDATE, advice, "%s cannot move: %s%s", name,
                             why, placement_way_out(&rows->verdict));
    }
    struct ppn_advice advice =
        placement_verdict_text(rows->node, request, &rows->verdict, why, sizeof(why));
    return ppn_fail_with(failure, PPN_ERROR_NO_CANDIDATE, advice, "%s cannot take %s: %s%s",
                         rows->node->name, name, why, placement_way_out(&rows->verdict));
}

/* Finds a node that gossip may wrongly consider dead, and that would rank above all targets that
 * fit. */
static const struct placement_node *find_unheard(const struct node_pool *pool,
                                                 const struct ppn_node_id *asker,
                                                 const struct placement_row *rows, size_t fitting,
                                                 size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct placement_node *node = rows[i].node;
        bool own = (node->rights & PPN_RIGHT_RENTED) == 0;
        if (i < fitting && own)
            return NULL;
        if (i >= fitting && (own || fitting == 0) && node->state != PLACEMENT_STATE_ALIVE &&
            (!node_settled(pool) || ppn_node_id_equal(&node->id, asker)))
            return node;
    }
    return NULL;
}

static enum ppn_error rank(const struct node_flows *flows, const struct vm_record *record,
                           const struct wire_move_vm *vm, const struct ppn_node_id *target,
                           const struct ppn_node_id *asker,
                           struct node_move_candidate candidates[static NODE_MOVE_CANDIDATES_MAX],
                           uint32_t *count, struct ppn_failure *failure)
{
    struct ppn_demand demand;
    struct placement_request request;
    size_t members = 0;
    struct placement_node *nodes =
        node_placement_view(flows->pool, flows->peers, flows->keys, &members);
    struct placement_row *rows = nodes != NULL ? calloc(members + 1, sizeof(*rows)) : NULL;
    if (rows == NULL) {
        free(nodes);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    members = keep_targets(flows->pool, record, target, nodes, members);
    describe(flows->pool, record, vm, vm->named && members == 1 ? nodes->name : "", &demand,
             &request);
    struct ppn_node_id replica_node;
    if (members == 1 && node_replicas_target_node(flows->replicas, &record->id, &replica_node) &&
        ppn_node_id_equal(&replica_node, &nodes->id))
        credit_replica(&demand, vm, &request);
    size_t fitting = placement_rank(nodes, members, &request, rows);
    for (*count = 0; *count < fitting && *count < NODE_MOVE_CANDIDATES_MAX; ++*count)
        candidates[*count] = (struct node_move_candidate){
            rows[*count].node->id, (rows[*count].node->rights & PPN_RIGHT_RENTED) != 0,
            vm->on_replica};
    enum ppn_error error = fitting > 0 ? PPN_OK : explain(record, rows, members, &request, failure);
    const struct placement_node *unheard = find_unheard(flows->pool, asker, rows, fitting, members);
    if (unheard != NULL)
        error = ppn_fail_with(
            failure, PPN_ERROR_BUSY, PPN_NEXT(WHY, unheard->name),
            "%s has not heard yet whether %s is back. Try again in a minute, or see `{next}`",
            flows->pool->name, unheard->name);
    free(rows);
    free(nodes);
    return error;
}

static void add_candidate(struct node_move_candidate candidates[static NODE_MOVE_CANDIDATES_MAX],
                          uint32_t *count, struct node_move_candidate candidate)
{
    if (*count < NODE_MOVE_CANDIDATES_MAX)
        candidates[(*count)++] = candidate;
}

enum ppn_error
node_move_rank(const struct node_flows *flows, const struct vm_departure *departure,
               const struct vm_record *record, const struct wire_move_vm *vm,
               const struct ppn_node_id *target, const struct ppn_node_id *asker,
               struct node_move_candidate candidates[static NODE_MOVE_CANDIDATES_MAX],
               uint32_t *count, struct ppn_failure *failure)
{
    struct wire_move_vm changes = node_move_on_replica(vm);
    struct node_move_candidate others[NODE_MOVE_CANDIDATES_MAX] = {0};
    struct ppn_node_id replica_node;
    uint32_t other_count = 0;
    if (!node_replicas_target_node(flows->replicas, &record->id, &replica_node) ||
        (!ppn_node_id_is_zero(target) && !ppn_node_id_equal(target, &replica_node)) ||
        !node_move_uses_replica(flows, departure, &record->id, &replica_node))
        return rank(flows, record, vm, target, asker, candidates, count, failure);

    bool fits =
        rank(flows, record, &changes, &replica_node, asker, candidates, count, failure) == PPN_OK;
    struct node_move_candidate replica = candidates[0];
    enum ppn_error error = rank(flows, record, vm, target, asker, others, &other_count, failure);
    bool first =
        fits && (!replica.rented || (error == PPN_OK ? others[0].rented : error != PPN_ERROR_BUSY));

    bool listed = false;
    *count = first ? 1 : 0;
    for (uint32_t i = 0; i < other_count; i++) {
        bool same = ppn_node_id_equal(&others[i].id, &replica_node);
        if (same && fits && !first)
            add_candidate(candidates, count, replica);
        add_candidate(candidates, count, others[i]);
        listed |= same;
    }

    /* The ranking of several machines does not count on the space that the replica gives up. */
    replica.on_replica = false;
    if (first && !listed)
        add_candidate(candidates, count, replica);
    return first ? PPN_OK : error;
}

enum ppn_error node_move_check_update(const struct node_flows *flows,
                                      const struct vm_record *record, struct ppn_failure *failure)
{
    const struct vm_replica *stored =
        vm_replica_find(node_replicas_store(flows->replicas), &record->id);
    struct node_replica replica;
    struct node_vm listed;
    if (!node_replicas_find(flows->replicas, &record->id, &replica) ||
        node_vm_by_id(flows->directory, &record->id, &listed) != PPN_OK)
        return PPN_OK;

    uint64_t new_bytes = ppn_minus(listed.info.status.data_bytes, replica.used_bytes);
    uint64_t mib = ppn_disk_shortage_mib(
        vm_replica_space_use(stored, false).work,
        vm_replica_disk_figures(stored, vm_host_disk_figures(flows->host, NULL)), 2 * new_bytes);
    if (mib == 0)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_NO_SPACE, ppn_space_advice(flows->pool->name),
                         "%s needs %" PRIu64 " MiB more free disk space to update its replica of "
                         "%s. Free up space: {next}",
                         flows->pool->name, mib, record->config.name);
}

static bool has_room(const struct node_flows *flows, const struct wire_move_vm *vm,
                     const struct vm_record *record, struct ppn_failure *why)
{
    struct ppn_profile profile;
    struct ppn_load load;
    struct ppn_demand demand;
    struct placement_node self;
    struct placement_request request;
    struct placement_verdict verdict;
    describe(flows->pool, record, vm, vm->named ? flows->pool->name : "", &demand, &request);

    /* A move onto the replica begins with an update, for which a thin replica may have to grow. */
    if (vm->on_replica && node_replicas_check_update(flows->replicas, &record->id, why) != PPN_OK)
        return false;

    struct node_replica replica;
    if (node_replicas_find(flows->replicas, &record->id, &replica) &&
        replica.disk_bytes >= ppn_disks_total_bytes(&record->config.demand))
        credit_replica(&demand, vm, &request);
    node_spawn_target_describe(flows->spawn_target, &self, &profile, &load);
    /* The published load is slightly out of date, and may not include an arrival that has just
     * begun. */
    uint64_t unused = vm_host_disk_free(flows->host);
    if (unused < load.disk_free_bytes)
        load.disk_free_bytes = unused;
    /* An arrival can borrow only the part of the reservations that is really free. */
    struct ppn_disk_figures disk = vm_host_disk_figures(flows->host, NULL);
    load.space.bytes[PPN_SPACE_RESERVED] = ppn_min(disk.reserved_bytes, disk.free_bytes);
    if (!record->want_running)
        placement_as_if_idle(&load);
    if (placement_fit(&self, &request, &verdict) != PLACEMENT_FITS) {
        placement_refuse(&self, &request, &verdict, why);
        (void)ppn_fail_with(why, why->code, why->advice, "%s%s", why->text,
                            placement_way_out(&verdict));
        return false;
    }
    struct node_share_ask ask = {.member = ppn_vm_requester(&record->ownership),
                                 .vm = &record->id,
                                 .wanted.disk_bytes = verdict.disk_full_bytes};
    if (record->want_running) {
        ask.wanted.memory_bytes = verdict.memory_need_bytes;
        ask.wanted.vcpus = demand.vcpus;
    }
    return node_share_fits(flows->pool, flows->host, node_spawn_core(flows->spawn), &ask, why);
}

static bool takes(const struct node_flows *flows, const struct wire_move_vm *vm,
                  const struct vm_record *record, struct ppn_failure *why)
{
    struct ppn_vm_info here;
    struct node_replica replica;
    if (node_spawn_check_open(flows->pool, flows->host, why) != PPN_OK)
        return false;
    if (vm_host_find(flows->host, &record->id, &here) && here.status.state != PPN_VM_TRASHED)
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(LIST_VMS),
                            "it already has another disk of this VM: see {next} there");
    else if (vm->on_replica && !(node_replicas_find(flows->replicas, &record->id, &replica) &&
                                 replica.state == PPN_REPLICA_CURRENT))
        (void)ppn_fail(why, PPN_ERROR_REFUSED,
                       "its replica is damaged or gone; try again in a minute");
    else if (vm_arrival_check(flows->host, record, why) ==
             PPN_OK) /* an earlier attempt has reserved the space */
        return vm_arrival_find(flows->host, &record->id) != NULL ||
               has_room(flows, vm, record, why);
    return false;
}

enum ppn_error node_move_fit(const struct node_flows *flows, const struct wire_move_vm *vm,
                             struct vm_record *record, struct ppn_failure *failure)
{
    struct ppn_failure cause;
    if (vm_file_parse(vm->record, record, &cause) != PPN_OK)
        return ppn_fail_with(failure, cause.code, cause.advice,
                             "%s cannot read the VM's record: %s", flows->pool->name, cause.text);
    if (takes(flows, vm, record, &cause))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, cause.advice, "%s cannot take %s: %s",
                         flows->pool->name, record->config.name, cause.text);
}

enum ppn_error node_move_check_home(const struct node_flows *flows,
                                    const struct ppn_vm_config *config,
                                    const struct ppn_node_id *member, struct ppn_failure *failure)
{
    struct node_member other = {0};
    (void)node_member_by_id(flows->pool, member, &other);
    if (!config->demand.encrypted ||
        ((other.rights | node_rights(flows->pool)) & PPN_RIGHT_RENTED) != 0)
        return PPN_OK;
    return node_keys_allows(flows->keys, member, failure);
}

enum ppn_error node_move_check_grant(const struct node_flows *flows,
                                     const struct ppn_ownership_record *grant,
                                     const struct vm_record *record, struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    struct admission_vm numbered = {.home = grant->home, .number = grant->number};
    struct vm_granted terms = {.address.ipv4_range =
                                   (uint8_t)admission_guest_range(pool->log).bits};
    terms.from_rented = !node_member_is_own(pool, &grant->from);
    terms.no_internet = terms.from_rented && node_offline_required(flows, &grant->vm);
    terms.from_sealed = node_keys_sealed(flows->keys, &grant->from);
    ownership_key_id(grant, terms.key_id);
    if (admission_vm_addresses(pool->log, &numbered, terms.address.ipv4, terms.address.ipv6)) {
        const struct admission_loan *loan = node_loan_at(pool, terms.address.ipv6);
        if (loan != NULL && !ppn_request_id_equal(&loan->vm, &grant->vm))
            terms.address = (struct vm_address){0};
    }
    enum ppn_error error = vm_verify_record(&terms, record, failure);
    if (error == PPN_OK && !terms.from_sealed)
        error = node_sealed_check_key(flows, &record->id, &record->config, failure);
    if (error == PPN_OK)
        error = node_move_check_home(flows, &record->config, &grant->from, failure);
    return error != PPN_OK ? error
                           : node_move_check_home(flows, &record->config, &grant->issuer, failure);
}

bool node_move_lacks_image(const struct node_flows *flows, const struct vm_record *record)
{
    const struct ppn_hash *hash = &record->config.demand.image_hash;
    return !ppn_hash_is_zero(hash) &&
           image_store_by_hash(node_images_store(flows->images), hash) == NULL;
}
