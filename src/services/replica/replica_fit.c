// SPDX-License-Identifier: ISC
#include "services/replica/replica_fit.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/arch.h"
#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/model/thin.h"
#include "lib/os/os_space.h"
#include "node/images/images.h"
#include "node/pool/labels.h"
#include "node/pool/owners.h"
#include "node/vms/directory.h"
#include "node/vms/spawn/placement_view.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn_room.h"
#include "placement/failover.h"
#include "vm/core/vm.h"
#include "vm/host/space/vm_thin.h"

/* Unrented machines rank first. Among them, the best is one that could start the VM now, followed
 * by one that could if its other VMs were stopped. Any other machine still keeps the data safe. */
enum tier { RUNS_NOW, RUNS_IF_IDLE, OTHER_LAN, ONLY_STORES, TIERS };

struct requirements {
    struct ppn_demand runs, stores;
    struct placement_request to_run, to_store;
    const struct placement_node *source;
};

uint64_t node_replica_image_bytes(const struct node_flows *flows, const struct ppn_demand *demand)
{
    const struct image *image =
        image_store_by_hash(node_images_store(flows->images), &demand->image_hash);
    return image != NULL ? image->facts.file_bytes : demand->image_bytes;
}

static void describe(const struct ppn_vm_info *info, uint64_t image_bytes, uint32_t asker_rights,
                     struct requirements *requirements)
{
    struct ppn_demand *runs = &requirements->runs, *stores = &requirements->stores;
    *runs = info->config.demand;
    runs->node[0] = '\0';
    runs->disk_default = false;
    runs->image_bytes = image_bytes;
    *stores = *runs;
    /* Disk space is checked only for storing the replica, because starting an existing replica
     * needs no more. */
    runs->disk_bytes = runs->image_bytes = 0;
    memset(runs->data_disks, 0, sizeof(runs->data_disks));
    stores->memory_bytes = 0;
    stores->vcpus = 0;
    stores->private_only |= stores->lan;
    stores->kvm_required = stores->lan = false;
    stores->vlan = 0;
    /* a target has no key, so it may be rented or have unencrypted swap */
    stores->encrypted = false;
    stores->sealed = false;
    stores->allow_emulation = true;
    stores->isolation_min = PPN_ISOLATION_TCG;
    stores->firmware = PPN_FIRMWARE_BIOS;
    requirements->to_run =
        (struct placement_request){.demand = runs,
                                   .asker_rights = asker_rights,
                                   .work = PPN_WORK_NEW_REPLICA,
                                   .whole_disk_bytes = ppn_disks_total_bytes(stores)};
    memcpy(&requirements->to_run.seed, &info->id.bytes[PPN_REQUEST_ID_SIZE - sizeof(uint64_t)],
           sizeof(uint64_t));
    requirements->to_store = requirements->to_run;
    requirements->to_store.demand = stores;
    requirements->to_store.only_stores = true;
    requirements->to_store.data_bytes = info->status.data_bytes;
}

static void as_if_idle_on_mains(struct ppn_load *load)
{
    placement_as_if_idle(load);
    load->power = PPN_POWER_MAINS;
}

static bool is_rented(const struct placement_node *node)
{
    return (node->rights & PPN_RIGHT_RENTED) != 0;
}

static bool is_forbidden(const struct ppn_vm_config *config, const struct placement_node *node)
{
    return config->protection.copy == PPN_REPLICA_OFF ||
           (is_rented(node) && (config->protection.copy != PPN_REPLICA_ANY ||
                                config->demand.private_only || config->demand.lan));
}

static bool is_other_than_named(const struct ppn_vm_config *config,
                                const struct placement_node *node)
{
    const char *named = config->protection.replica_on;
    return named[0] != '\0' && strcmp(named, node->name) != 0;
}

static enum ppn_error refuse(const char *node, const char *why, struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_REFUSED, "%s refuses a replica: %s", node, why);
}

static enum ppn_error refuse_with(const char *node, const struct ppn_failure *why,
                                  struct ppn_failure *failure)
{
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, why->advice, "%s refuses a replica: %s", node,
                         why->text);
}

/* ---- at the source ---- */

struct rating {
    bool alive, is_target;
    enum tier tier;
};

static bool is_full(const struct placement_node *node)
{
    struct ppn_disk_figures figures = {.total_bytes = node->profile->disk_total_bytes,
                                       .free_bytes = node->load->disk_free_bytes};
    return ppn_disk_allowance(PPN_WORK_REPLICATION, figures) == 0;
}

static void explain_label(const char *machine, const struct ppn_label *label,
                          struct ppn_failure *why)
{
    (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_CAUSE(COPY_UNSUITED),
                        "it requires the label %s=%s, which %s does not have", label->key,
                        label->value, machine);
}

bool node_replica_lacks_label(const struct node_pool *pool, const char *machine,
                              const struct ppn_vm_config *config, struct ppn_failure *why)
{
    struct node_member member;
    struct ppn_profile profile;
    uint32_t missing;

    if (!node_member_by_name(pool, machine, &member) ||
        !node_profile_by_id(pool, &member.id, &profile))
        return false;
    node_labels_of(pool, &member.id, &profile);
    if (placement_has_labels(&profile, &config->demand, &missing))
        return false;

    explain_label(machine, &config->demand.labels[missing], why);
    return true;
}

/* A missing LAN or VLAN does not prevent a failover, but leaves the VM's LAN interface
 * disconnected. */
static void explain_failover(const struct placement_node *node,
                             const struct placement_request *request,
                             struct node_replica_survey *survey)
{
    struct placement_verdict verdict;
    struct ppn_failure why;
    bool starts = placement_standby(node, request, &verdict) == PLACEMENT_FITS;

    if (starts && placement_unmet(node, request, &verdict) == PLACEMENT_FITS)
        return;
    if (verdict.reason == PLACEMENT_LABEL) {
        explain_label(node->name, &request->demand->labels[verdict.label], &survey->unsuited);
        return;
    }
    placement_refuse(node, request, &verdict, &why);
    (void)ppn_fail_with(&survey->cannot_run, PPN_ERROR_REFUSED, why.advice, "%s %s: %s", node->name,
                        starts ? "would start it disconnected" : "could not start it", why.text);
}

/* Rates a candidate, and changes *node, which is a private copy, to look idle and alive. */
static struct rating rate(struct placement_node *node, const struct requirements *requirements,
                          bool is_current_target, struct node_replica_survey *survey)
{
    struct placement_verdict verdict;
    struct rating rating = {.alive = node->state == PLACEMENT_STATE_ALIVE,
                            .is_target = is_current_target,
                            .tier = RUNS_NOW};
    node->state = PLACEMENT_STATE_ALIVE;
    if (node->load == NULL || node->profile == NULL)
        return rating;
    if (is_current_target) {
        survey->battery = node->load->power == PPN_POWER_BATTERY;
        survey->full = is_full(node);
        survey->degraded = node->path_degraded;
        survey->runs_no_vms = !ppn_arch_runs_vms(node->profile->arch);
    }
    bool now = placement_fit(node, &requirements->to_run, &verdict) == PLACEMENT_FITS;
    as_if_idle_on_mains((struct ppn_load *)node->load);
    enum placement_reason reason = placement_fit(node, &requirements->to_run, &verdict);
    bool if_idle = reason == PLACEMENT_FITS || reason == PLACEMENT_CORDONED;
    rating.tier = now ? RUNS_NOW : if_idle ? RUNS_IF_IDLE : ONLY_STORES;
    bool needs_lan = requirements->runs.lan || requirements->runs.firewall.outbound[0] != '\0';
    if (rating.tier < OTHER_LAN && needs_lan && !placement_same_lan(requirements->source, node))
        rating.tier = OTHER_LAN;
    /* This is not a fault, because a takeover moves the VM on to a machine that can run it. */
    if (is_current_target && !placement_only_holds(node, &requirements->runs))
        explain_failover(node, &requirements->to_run, survey);
    return rating;
}

/* A machine with the VM's old disk in its trash reuses that space. Only that machine knows the
 * disk's size, so this function assumes that the space is enough, and leaves a refusal to
 * node_replica_admit. */
static void count_old_disk(const struct node_flows *flows, const struct ppn_vm_info *info,
                           struct placement_node *node)
{
    struct ppn_vm_info old;
    if (node->load != NULL && node->profile != NULL &&
        node_directory_listed(flows->directory, &node->id, &info->id, &old) &&
        old.status.state == PPN_VM_TRASHED)
        ((struct ppn_load *)node->load)->disk_free_bytes = node->profile->disk_total_bytes;
}

/* The free space that a member announces is rounded down, so in a close case the member itself
 * decides. */
static bool may_fit(const struct placement_row *row)
{
    return row->verdict.reason == PLACEMENT_FITS ||
           (row->verdict.reason == PLACEMENT_DISK &&
            row->verdict.disk_lack_bytes <
                ppn_disk_announced_step(row->node->profile->disk_total_bytes));
}

static enum replica_fit fit_of(const struct ppn_vm_config *config, const struct placement_row *row)
{
    enum placement_reason reason = row->verdict.reason;
    if (is_forbidden(config, row->node))
        return REPLICA_FORBIDDEN;
    if (is_other_than_named(config, row->node) || reason == PLACEMENT_LABEL ||
        reason == PLACEMENT_NO_HOST || reason == PLACEMENT_OWN || reason == PLACEMENT_DISK_FAILED ||
        reason == PLACEMENT_TOO_OLD)
        return REPLICA_UNSUITED;
    return may_fit(row) ? REPLICA_FITS : REPLICA_KEEPS;
}

static bool suits_sync(const struct placement_node *node, enum tier tier)
{
    return tier <= RUNS_IF_IDLE && !is_rented(node) && !node->path_degraded &&
           node->profile != NULL && node->profile->link != PPN_LINK_WIFI;
}

static void explain(const struct ppn_vm_config *config, const struct requirements *requirements,
                    const struct placement_row *row, bool alive, struct node_replica_survey *survey)
{
    struct ppn_failure why;
    if (is_forbidden(config, row->node) && config->demand.private_only)
        why = PPN_FAILURE(PPN_ERROR_REFUSED, "it is rented, and the VM is private");
    else if (is_forbidden(config, row->node))
        (void)ppn_fail_with(&why, PPN_ERROR_REFUSED, PPN_NEXT(PROTECT_RENTED, config->name),
                            "it is rented; to allow that: {next}");
    else if (!alive || row->verdict.reason == PLACEMENT_FITS)
        why = PPN_FAILURE(PPN_ERROR_REFUSED, "it does not answer");
    else
        placement_refuse(row->node, &requirements->to_store, &row->verdict, &why);
    (void)refuse_with(row->node->name, &why, &survey->why_none);
}

static void list(const struct ppn_vm_config *config, const struct requirements *requirements,
                 const struct placement_node *nodes, const struct placement_row *rows,
                 const struct rating *ratings, struct node_replica_survey *survey)
{
    uint32_t listed = 0;
    for (unsigned pass = 0; pass < 2 * TIERS; pass++) {
        for (const struct placement_row *row = rows; row < rows + survey->count; row++) {
            struct rating rating = ratings[row->node - nodes];
            /* Free memory changes quickly, so it does not outrank plenty of free disk space. */
            if (rating.tier == RUNS_NOW && (row->verdict.class & PLACEMENT_SPACIOUS) == 0)
                rating.tier = RUNS_IF_IDLE;
            if ((is_rented(row->node) ? TIERS : 0u) + rating.tier != pass)
                continue;
            enum replica_fit fit = fit_of(config, row);
            if (fit == REPLICA_FITS && config->protection.sync &&
                suits_sync(row->node, rating.tier))
                fit = REPLICA_FITS_SYNC;
            survey->can_start_count += pass <= RUNS_IF_IDLE;
            survey->candidates[listed++] =
                (struct replica_candidate){row->node->id, fit, rating.alive};
            if (survey->alternative[0] == '\0' && fit != REPLICA_FORBIDDEN && rating.alive &&
                !rating.is_target && row->verdict.reason == PLACEMENT_FITS)
                (void)ppn_text_copy(survey->alternative, sizeof(survey->alternative),
                                    row->node->name);
            if (survey->why_none.code == PPN_OK && !is_other_than_named(config, row->node))
                explain(config, requirements, row, rating.alive, survey);
        }
    }
    if (survey->why_none.code != PPN_OK)
        return;
    if (config->protection.replica_on[0] == '\0')
        (void)ppn_fail_with(&survey->why_none, PPN_ERROR_NO_CANDIDATE, PPN_NEXT(INVITE),
                            "the pool has no second machine; add one with {next}");
    else
        (void)ppn_fail_with(&survey->why_none, PPN_ERROR_NO_CANDIDATE,
                            PPN_NEXT(PROTECT_ON, config->name,
                                     survey->alternative[0] != '\0' ? survey->alternative : NULL),
                            "it may only be on %s, which is not in the pool; choose again: {next}",
                            config->protection.replica_on);
}

bool node_replica_survey(const struct node_flows *flows, const struct ppn_vm_info *info,
                         const struct ppn_node_id *target, struct node_replica_survey *survey)
{
    struct requirements requirements;
    struct node_member requester = {0};
    struct ppn_vm_config config = info->config;
    size_t members = 0;
    /* The VM has moved to the machine that was named for its replica. */
    if (strcmp(config.protection.replica_on, flows->pool->name) == 0)
        config.protection.replica_on[0] = '\0';
    struct placement_node *nodes =
        node_placement_view(flows->pool, flows->peers, flows->keys, &members);
    struct placement_row *rows = calloc(members + 1, sizeof(*rows));
    struct rating *ratings = calloc(members + 1, sizeof(*ratings));
    *survey = (struct node_replica_survey){.candidates =
                                               calloc(members + 1, sizeof(*survey->candidates))};
    bool made = nodes != NULL && rows != NULL && ratings != NULL && survey->candidates != NULL;
    if (!node_member_now(flows->pool, ppn_vm_requester(&info->ownership), &requester))
        requester.rights = node_rights(flows->pool);
    describe(info, node_replica_image_bytes(flows, &info->config.demand), requester.rights,
             &requirements);
    struct placement_node self = {.profile = &flows->pool->profile, .load = &flows->pool->load};
    requirements.source = &self;
    for (size_t i = 0; made && i < members; i++) {
        if (ppn_node_id_equal(&nodes[i].id, &flows->pool->identity.id))
            continue;
        struct placement_node *node = &nodes[survey->count];
        *node = nodes[i];
        ratings[survey->count++] =
            rate(node, &requirements, ppn_node_id_equal(&node->id, target), survey);
        count_old_disk(flows, info, node);
    }
    if (made) {
        (void)placement_rank(nodes, survey->count, &requirements.to_store, rows);
        list(&config, &requirements, nodes, rows, ratings, survey);
    } else {
        free(survey->candidates);
    }
    free(ratings);
    free(rows);
    free(nodes);
    return made;
}

/* ---- at the target ---- */

/* Only a signature shows who requested the VM, and anybody can create a key that belongs to no
 * member. */
static uint32_t requester_rights(const struct node_pool *pool,
                                 const struct node_replica_offer *offer)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &offer->info->id);
    const struct ppn_node_id *signer =
        record != NULL ? &record->requester : &offer->info->ownership.assignment.owner;
    struct node_member member;
    if (node_member_now(pool, signer, &member) || node_member_by_id(pool, offer->source, &member))
        return member.rights;
    return PPN_RIGHT_RENTED;
}

static bool is_within_share(const struct node_pool *pool, const struct node_replica_offer *offer,
                            uint64_t more_bytes)
{
    uint64_t total = pool->profile.disk_total_bytes;
    return node_member_operates(pool, offer->source) ||
           offer->limited_bytes + offer->held_bytes + more_bytes <=
               ppn_disk_reservable(total, total) / NODE_SHARE_DIVISOR;
}

/* The space that the replica needs beyond what it has been granted already. */
static uint64_t missing_bytes(const struct node_pool *pool, const struct node_replica_offer *offer)
{
    const struct ppn_vm_info *info = offer->info;
    uint64_t need = ppn_disks_total_bytes(&info->config.demand);
    uint64_t granted = offer->held_bytes;

    if (info->config.demand.thin)
        need = ppn_thin_need(pool->profile.disk_total_bytes, need, info->status.data_bytes);
    if (offer->claimed_bytes > 0)
        granted = ppn_min(granted, offer->claimed_bytes);
    return ppn_minus(need, granted);
}

/* Updating a thin replica has priority over new VMs and replicas, so placement does not decide
 * this. */
static bool may_grow(const struct node_flows *flows, const struct node_replica_offer *offer)
{
    struct ppn_disk_figures figures = vm_host_disk_figures(flows->host, NULL);

    return missing_bytes(flows->pool, offer) <=
           ppn_disk_allowance(PPN_WORK_REPLICA_GROWTH, figures);
}

/* The daemon's own folder may be on a different disk from the replicas. */
static enum ppn_error refuse_as_full(const struct node_pool *pool, struct ppn_failure *failure)
{
    uint64_t mib = ppn_disk_shortage_mib(PPN_WORK_GUEST, os_space_at(pool->options.state_dir), 1);

    return refuse_with(pool->name,
                       PPN_ADVISED(PPN_ERROR_REFUSED, ppn_space_advice(pool->name),
                                   "its system disk needs %" PRIu64 " MiB more free space",
                                   ppn_max(mib, 1)),
                       failure);
}

enum ppn_error node_replica_admit(const struct node_flows *flows,
                                  const struct node_replica_offer *offer,
                                  struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_demand *demand = &offer->info->config.demand;
    struct ppn_profile profile;
    struct ppn_load load;
    struct placement_node self;
    struct placement_verdict verdict;
    struct requirements requirements;
    struct ppn_failure why;
    if (!pool->options.copies)
        return refuse(pool->name, "it has the setting copies = no", failure);
    if (demand->disk_bytes == 0 || demand->disk_bytes > VM_DISK_MAX ||
        offer->image_bytes > VM_DISK_MAX)
        return refuse(pool->name, "the disk size is not valid", failure);
    node_spawn_target_describe(flows->spawn_target, &self, &profile, &load);
    if (is_forbidden(&offer->info->config, &self))
        return refuse(pool->name, "it is rented", failure);
    /* A new pin uses no space, but grows with each update. */
    if (offer->has_pin && !is_within_share(pool, offer, 0))
        return ppn_fail_with(
            failure, PPN_ERROR_REFUSED, PPN_NEXT(STATUS),
            "%s has too little quota for both the replica and the newer state; decide in {next}",
            pool->name);
    bool has_image = ppn_hash_is_zero(&demand->image_hash) ||
                     image_store_by_hash(node_images_store(flows->images), &demand->image_hash);
    uint64_t growth = ppn_minus(ppn_disks_total_bytes(demand), offer->held_bytes);
    if (growth == 0 && missing_bytes(pool, offer) == 0 && has_image)
        return PPN_OK;
    if (growth == 0 && has_image && may_grow(flows, offer))
        return PPN_OK;
    describe(offer->info, has_image ? 0 : offer->image_bytes, requester_rights(pool, offer),
             &requirements);
    requirements.stores.disk_bytes =
        ppn_max(ppn_minus(missing_bytes(pool, offer), offer->seed_bytes), 1);
    /* The old disk only regains the reservation that it had as a VM. */
    if (offer->seed_bytes > 0)
        requirements.to_store.work = PPN_WORK_REPLICA_GROWTH;
    requirements.stores.thin = false;
    memset(requirements.stores.data_disks, 0, sizeof(requirements.stores.data_disks));
    /* The published load is slightly out of date, and may not include a replica that has just
     * begun. On a machine that has just returned, it may also still reserve space for the VM
     * itself. */
    uint64_t unused = vm_host_disk_free(flows->host);
    if (unused < load.disk_free_bytes || offer->seed_bytes > 0)
        load.disk_free_bytes = unused;
    as_if_idle_on_mains(&load);
    profile.cordoned &= offer->held_bytes == 0;
    if (placement_fit(&self, &requirements.to_store, &verdict) != PLACEMENT_FITS) {
        placement_refuse(&self, &requirements.to_store, &verdict, &why);
        return refuse_with(pool->name, &why, failure);
    }
    if (pool->disk_low)
        return refuse_as_full(pool, failure);
    if (!is_within_share(pool, offer,
                         verdict.disk_need_bytes - requirements.stores.disk_bytes + growth))
        return refuse(pool->name,
                      "machines without the `operate` permission may fill only half of its disk",
                      failure);
    return PPN_OK;
}
