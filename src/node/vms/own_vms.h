// SPDX-License-Identifier: ISC
#pragma once

/* The VMs of this node. It connects vm_host to the image store, and sends the list of VMs to
 * members that ask for it. */

#include "lib/base/error.h"
#include "node/vms/vm_owner.h"
#include "vm/host/vm_host.h"

struct node_images;
struct node_keys;
struct node_link;
struct node_own_vms;
struct node_ownership;
struct node_peers;
struct node_tasks;
struct wire_peer_frame;

struct node_own_vms_hooks {
    void *context;
    /* Whether a VM that waits may start now; if not, why, for people. */
    bool (*room)(void *context, const struct vm_record *record, struct ppn_failure *why);
    /* The visible state of a VM changed. If removed, the VM cannot be used any more, and only its
     * id is set. */
    void (*vm_changed)(void *context, const struct node_vm *vm, bool removed);
    /* The list that members see changed. */
    void (*list_changed)(void *context);
    /* What a describer says of a VM changed, such as its copy or its backup. With `only_time`,
     * nothing but its replica's time has advanced. */
    void (*vm_described)(void *context, const struct node_vm *vm,
                         const struct ppn_protection_status *before, bool only_time);
    /* As in vm_host_hooks. */
    void (*memory)(void *context, const struct vm_record *record, struct vm_memory_budget *budget);
};

struct node_own_vms_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_images *images;
    struct node_keys *keys;
    struct node_ownership *ownership;
    struct node_tasks *const *tasks; /* they close first, and are NULL from then on */
    struct node_own_vms_hooks hooks;
};

enum ppn_error node_own_vms_open(const struct node_own_vms_config *config,
                                 struct node_own_vms **own, struct ppn_failure *failure) PPN_CHECK;
/* Call it when this node becomes a member, because its earlier identities are known then. */
void node_own_vms_settle(struct node_own_vms *own);
/* Moves a VM into the trash if a record or the log says that this node no longer has it. */
void node_own_vms_obey(struct node_own_vms *own);
/* The members changed, or this node gained or lost its membership. */
void node_own_vms_members(struct node_own_vms *own);
/* A task of this VM changed. Its entry in the list says whether one holds it. */
void node_own_vms_task_changed(struct node_own_vms *own, const struct ppn_request_id *id);

/* A flow that fills in its part of a VM's status whenever the VMs are listed. At most 5. */
typedef void node_own_vms_describe_fn(void *context, struct ppn_vm_info *info);
void node_own_vms_add_describer(struct node_own_vms *own, node_own_vms_describe_fn *describe,
                                void *context);
void node_own_vms_remove_describer(struct node_own_vms *own, const void *context);
/* What a describer says has changed. If only a time has, members learn it within 15 s, so that
 * the rounds of many VMs share one message (vm_times.h). */
void node_own_vms_described(struct node_own_vms *own, bool only_time);

/* Leaves the VMs running. The hooks may still be called from inside. */
void node_own_vms_close(struct node_own_vms *own);

struct vm_host *node_own_vms_host(const struct node_own_vms *own);
/* The VMs here, without the addresses that are not theirs; at most PPN_VMS_MAX. Returns how many. */
uint32_t node_own_vms_list(const struct node_own_vms *own, struct ppn_vm_info *infos);
/* One entry of that list. Returns false if the VM is not here. */
bool node_own_vms_find(const struct node_own_vms *own, const struct ppn_request_id *id,
                       struct ppn_vm_info *info);
/* The digest of the present list, as published in the load. */
uint64_t node_own_vms_digest(const struct node_own_vms *own);

/* VM_LIST_WANT of a member. */
void node_own_vms_frame(struct node_own_vms *own, struct node_link *link,
                        const struct wire_peer_frame *frame);
/* Tells a member that it may see other VMs here than before. */
void node_own_vms_tell(const struct node_own_vms *own, const struct ppn_node_id *member);
