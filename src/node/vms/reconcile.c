// SPDX-License-Identifier: ISC
#include "node/vms/reconcile.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/os_file.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/vms/assignment.h"
#include "node/vms/ownership.h"
#include "node/vms/removals.h"
#include "pool/ownership/removal.h"
#include "vm/host/vm_host.h"

static struct ppn_vm_info infos[PPN_VMS_MAX];

void node_reconcile_verify(const struct node_pool *pool, struct vm_host *host)
{
    uint32_t count = vm_host_list(host, infos, PPN_VMS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        struct node_vm vm = {infos[i], pool->identity.id};
        struct ppn_vm_ownership next = infos[i].ownership;
        bool assigned = node_vm_assigned(pool, &vm);
        if (assigned == node_member_was(pool, &vm.node, &next.node))
            continue;
        next.node = assigned ? vm.node : (struct ppn_node_id){0};
        (void)!vm_host_own(host, &infos[i].id, &next);
    }
}

static bool remove_again(const struct node_pool *pool, struct vm_host *host,
                         const struct ppn_vm_info *info)
{
    const struct ppn_ownership_record *removal = node_vm_removal(
        pool, &info->id, &pool->identity.id, ppn_vm_epoch(&info->ownership), info->config.revision);
    enum ppn_error error =
        vm_host_remove_again(host, &info->id, ownership_verdict_text(OWNERSHIP_REMOVED),
                             ownership_removal_revision(removal));
    ppn_log(PPN_LOG_WARN, "vm-reappeared", "name=%s result=\"%s\"", info->config.name,
            ppn_error_text(error));
    return error != PPN_ERROR_BUSY;
}

/* Trashes one local VM if it belongs to another node now, or had been removed. Returns false if the
 * VM is busy, so that the caller must try again later. */
static bool reconcile_one(const struct node_pool *pool, struct vm_host *host,
                          const struct ppn_vm_info *info)
{
    struct ownership_copy facts =
        node_vm_facts_here(pool, &info->id, &info->config, &info->ownership);
    enum ownership_verdict verdict = ownership_judge(&facts);
    struct ppn_vm_ownership next = info->ownership;
    if (verdict == OWNERSHIP_REMOVED)
        return remove_again(pool, host, info);
    next.standing = ownership_standing(verdict);
    if (next.standing == PPN_STANDING_HELD)
        return true;
    enum ppn_error error = vm_host_disown(host, &info->id, ownership_verdict_text(verdict));
    if (error == PPN_ERROR_BUSY) {
        /* A move is using its files. If that move released the VM, it ends the guest itself. */
        if (verdict != OWNERSHIP_MOVED)
            (void)!vm_host_kill(host, &info->id);
        return false;
    }
    ppn_log(PPN_LOG_WARN, "vm-disowned", "name=%s result=\"%s\"", info->config.name,
            ppn_error_text(error));
    if (next.standing != info->ownership.standing)
        (void)!vm_host_own(host, &info->id, &next);
    return true;
}

/* Marks a trashed VM as superseded if another node took it by force, because the disk here may have
 * newer data. */
static void mark_trashed(const struct node_pool *pool, struct vm_host *host,
                         const struct ppn_vm_info *info)
{
    struct ownership_copy facts =
        node_vm_facts_here(pool, &info->id, &info->config, &info->ownership);
    struct ppn_vm_ownership next = info->ownership;
    next.standing = PPN_STANDING_SUPERSEDED;
    if (info->ownership.standing == PPN_STANDING_HELD &&
        ownership_judge(&facts) == OWNERSHIP_TAKEN && !facts.record_here)
        (void)!vm_host_own(host, &info->id, &next);
}

/* Signs an assignment for a disk that was set aside. Other members would otherwise ignore it. */
static void sign_aside(const struct node_pool *pool, struct vm_host *host,
                       const struct ppn_vm_info *info)
{
    struct ppn_vm_ownership next = {.node = pool->identity.id, .standing = PPN_STANDING_SUPERSEDED};
    struct node_assignment_about about = {&pool->network, &info->id, info->config.name,
                                          info->config.group, &next.node};
    node_assignment_sign(&about, &next.node, 0, pool->identity.secret_key, &next.assignment);
    (void)!vm_host_own(host, &info->id, &next);
}

static bool lacks_folder(const struct node_pool *pool, const char *parent,
                         const struct ppn_request_id *vm)
{
    char id[PPN_UUID_TEXT], path[OS_PATH_MAX];
    ppn_request_id_text(vm, id);
    int size = snprintf(path, sizeof(path), "%s/%s/%s", pool->options.state_dir, parent, id);
    return size < (int)sizeof(path) && access(path, F_OK) != 0 && errno == ENOENT;
}

void node_reconcile_note_missing(const struct node_pool *pool, const struct vm_host *host,
                                 struct node_missing_vms *missing)
{
    const struct ppn_ownership_record *record;
    uint32_t cursor = 0;
    missing->count = 0;
    if (vm_host_list(host, infos, PPN_VMS_MAX) > 0)
        return;
    while (missing->count < PPN_VMS_MAX && (record = node_owner_next(pool, &cursor)) != NULL) {
        if (node_member_was(pool, &pool->identity.id, &record->node))
            missing->vms[missing->count++] = record->vm;
    }
}

/* Whether the VM has been missing since the daemon started. Once it has been seen here, it no
 * longer counts as missing. */
static bool is_missing(struct node_missing_vms *missing, const struct ppn_request_id *vm, bool here)
{
    for (uint32_t i = 0; i < missing->count; i++) {
        if (!ppn_request_id_equal(&missing->vms[i], vm))
            continue;
        if (here)
            missing->vms[i] = missing->vms[--missing->count];
        return !here;
    }
    return false;
}

/* Ends the records of deleted VMs. The folders are tested in the order in which an arriving VM is
 * renamed through them, so that it cannot be missed. */
static bool end_deleted(const struct node_pool *pool, struct node_ownership *ownership,
                        const struct vm_host *host, struct node_missing_vms *missing)
{
    const struct ppn_ownership_record *record;
    uint32_t cursor = 0;
    bool done = true;
    while ((record = node_owner_next(pool, &cursor)) != NULL) {
        if (!node_member_was(pool, &pool->identity.id, &record->node))
            continue;
        bool here = vm_host_find(host, &record->vm, &infos[0]);
        if (is_missing(missing, &record->vm, here) || here)
            continue;
        done = false;
        if (lacks_folder(pool, "replicas", &record->vm) &&
            lacks_folder(pool, "vms/replicas", &record->vm) &&
            lacks_folder(pool, "incoming", &record->vm) &&
            lacks_folder(pool, "vms/incoming", &record->vm) &&
            lacks_folder(pool, "vms", &record->vm))
            node_ownership_end(ownership, &record->vm);
    }
    return done;
}

bool node_reconcile(const struct node_pool *pool, struct node_ownership *ownership,
                    struct vm_host *host, struct node_missing_vms *missing)
{
    uint32_t count = vm_host_list(host, infos, PPN_VMS_MAX);
    bool done = true;
    for (uint32_t i = 0; i < count; i++) {
        enum ppn_vm_state state = infos[i].status.state;
        bool on_its_way =
            state == PPN_VM_STOPPING && infos[i].ownership.standing != PPN_STANDING_HELD;
        bool aside = infos[i].ownership.standing == PPN_STANDING_SUPERSEDED &&
                     ppn_node_id_is_zero(&infos[i].ownership.assignment.owner);
        node_removals_review(ownership, &(struct node_vm){infos[i], pool->identity.id}, false);
        if (state == PPN_VM_TRASHED && aside && pool->phase == NODE_MEMBER)
            sign_aside(pool, host, &infos[i]);
        else if (state == PPN_VM_TRASHED)
            mark_trashed(pool, host, &infos[i]);
        else if (state != PPN_VM_DAMAGED && !on_its_way)
            done = reconcile_one(pool, host, &infos[i]) && done;
    }
    return end_deleted(pool, ownership, host, missing) && done;
}
