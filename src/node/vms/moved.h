// SPDX-License-Identifier: ISC
#pragma once

/* Claims VMs for this node: those whose folder was copied here, and those that a person takes back
 * from the trash. Such a copy runs only after its claim is on the disk. A copy that is seen
 * beside the living VM is stopped, so that only a person starts it.
 *
 * With the right `operate` the claim is a record for the whole pool, which brings the VM's addresses
 * here and keeps other copies off. Without that right this node only signs the copy for itself.
 * That takes nothing from anybody. */

#include <stdbool.h>

#include "lib/base/error.h"
#include "lib/model/vm.h"

struct node_directory;
struct node_moved;
struct node_own_vms;
struct node_ownership;
struct node_pool;

struct node_moved_config {
    const struct node_pool *pool;
    struct node_own_vms *own_vms;
    const struct node_directory *directory;
    struct node_ownership *ownership;
};

enum ppn_error node_moved_open(const struct node_moved_config *config, struct node_moved **moved,
                               struct ppn_failure *failure) PPN_CHECK;
void node_moved_close(struct node_moved *moved);

/* The VMs here, the records or the log changed. */
void node_moved_touch(struct node_moved *moved);

/* What an unclaimed copy waits for, for people. */
void node_moved_explain(struct node_moved *moved, const struct ppn_request_id *vm,
                        struct ppn_failure *why);
enum node_moved_start {
    NODE_MOVED_NO_COPY, /* it needs no claim */
    NODE_MOVED_WAITS,   /* the caller lets it wait for its claim */
    NODE_MOVED_REFUSED  /* another machine has the VM; `why` says so */
};
/* A person starts this VM. */
enum node_moved_start node_moved_start(struct node_moved *moved, const struct ppn_vm_info *info,
                                       struct ppn_failure *why);
/* CONFLICT for an unclaimed copy: a task would take its old data for the VM's. */
enum ppn_error node_moved_check_claimed(const struct node_moved *moved,
                                        const struct ppn_vm_info *info,
                                        struct ppn_failure *failure) PPN_CHECK;

/* For a copy in the trash: whether restoring it takes the VM from somebody, or from the lost. */
bool node_moved_needs_claim(const struct node_moved *moved, const struct ppn_vm_info *info);
/* The other member that has this VM by its record, outside its trash. */
bool node_moved_holder(const struct node_moved *moved, const struct ppn_vm_info *info,
                       struct ppn_node_id *holder);
/* Takes a copy out of the trash, with this name. `done` is called once, maybe before this returns,
 * with the result of vm_host_untrash or the failure of the claim. */
typedef void node_moved_fn(void *context, enum ppn_error error, const struct ppn_failure *failure);
void node_moved_restore(struct node_moved *moved, const struct ppn_vm_info *info, const char *name,
                        node_moved_fn *done, void *context);
