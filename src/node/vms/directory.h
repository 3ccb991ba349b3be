// SPDX-License-Identifier: ISC
#pragma once

/* The list of all VMs in the pool: those of this node, and the last list that each member sent
 * of its own. */

#include "api/api_args.h"
#include "lib/base/error.h"
#include "lib/model/publication.h"
#include "node/vms/vm_owner.h"

/* The page for devices has this name, unless a VM or machine has it. */
#define NODE_PAGE_NAME "pool"

struct node_directory;
struct node_own_vms;
struct node_ownership;
struct node_peers;
struct wire_vm_times;

struct node_directory_hooks {
    void *context;
    /* A VM of another member is new or changed, or (removed) is in no list any more. */
    void (*vm_changed)(void *context, const struct node_vm *vm, bool removed);
    /* The published ports of a member's VMs changed. */
    void (*published)(void *context);
    /* Only the time of this VM's replica changed. */
    void (*time_changed)(void *context, const struct node_vm *vm);
};

struct node_directory_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_own_vms *own_vms;
    struct node_ownership *ownership;
    struct node_directory_hooks hooks;
};

/* Also loads the lists that were stored before this start. */
enum ppn_error node_directory_open(const struct node_directory_config *config,
                                   struct node_directory **directory,
                                   struct ppn_failure *failure) PPN_CHECK;
void node_directory_close(struct node_directory *directory);

/* Lets one flow fill in what this node knows better about the VMs of members than their lists do,
 * which may be those of dead or rented machines. NULL: none. */
void node_directory_describe(struct node_directory *directory,
                             void (*describe)(void *context, struct node_vm *vm),
                             void *context);

/* ---- finding a VM ---- */

/* By id or by name, without those in the trash: NOT_FOUND, or CONFLICT when there are several of
 * that name. */
enum ppn_error node_vm_by_id(const struct node_directory *directory,
                             const struct ppn_request_id *id, struct node_vm *vm) PPN_CHECK;
enum ppn_error node_vm_by_name(const struct node_directory *directory, const char *name,
                               struct node_vm *vm) PPN_CHECK;
/* Searches only the VMs on this node that this member may handle. */
enum ppn_error node_vm_of(const struct node_directory *directory, const struct ppn_node_id *member,
                          const struct api_vm_ref *ref, struct node_vm *vm) PPN_CHECK;
/* Searches the trash of the node `on` (NULL: all nodes). The asker is a member, or NULL for people
 * on this machine. */
enum ppn_error node_vm_trashed(const struct node_directory *directory, const struct api_vm_ref *ref,
                               const struct ppn_node_id *on, const struct ppn_node_id *member,
                               struct node_vm *vm) PPN_CHECK;
/* The same on all nodes, for people on this machine. Disks that a takeover has superseded do not
 * count beside the VM's later one. */
enum ppn_error node_vm_trashed_newest(const struct node_directory *directory,
                                      const struct api_vm_ref *ref, struct node_vm *vm) PPN_CHECK;
/* Each VM known, own ones first, the trash included; return false to stop. */
typedef bool node_vm_fn(void *context, const struct node_vm *vm);
void node_vm_each(const struct node_directory *directory, node_vm_fn *fn, void *context);

/* The same in parts, between which the lists may change: each call takes the VMs of one node. Begin
 * with a zeroed cursor. False: there was no part left. */
struct node_vm_cursor {
    enum { NODE_VMS_OWN, NODE_VMS_OF_MEMBERS, NODE_VMS_DONE } part;
    struct ppn_node_id last; /* members come by ascending id */
};
bool node_vm_each_part(const struct node_directory *directory, struct node_vm_cursor *cursor,
                       node_vm_fn *fn, void *context);
/* The VM as it is in its member's list, or NULL. It stays valid until the loop's next turn. */
const struct ppn_vm_info *node_directory_stored(const struct node_directory *directory,
                                                const struct node_vm *vm);

/* vm->node lists this VM no more. If it has handed it over, and the target dies before it lists it,
 * the VM is known as one of the target: so it keeps its name, and can be declared lost. */
void node_directory_left(struct node_directory *directory, const struct node_vm *vm);

/* Each published port that a member listed, own ones first. Their signatures are valid.
 * node/reach/answering.h decides whether the signer had the right. */
typedef void node_publication_fn(void *context, const struct ppn_publication *publication,
                                 const struct ppn_node_id *host);
void node_publication_each(const struct node_directory *directory, node_publication_fn *fn,
                           void *context);

/* ---- the lists of members ---- */

/* The name of a VM that this member lists and that is not its own: nobody asked it to run it, or
 * another node has it for somebody else. "" when there is none. */
const char *node_directory_doubted(const struct node_directory *directory,
                                   const struct ppn_node_id *id);
/* The VM as this member lists it, whether or not that counts. False: it is not in its list. */
bool node_directory_listed(const struct node_directory *directory, const struct ppn_node_id *id,
                           const struct ppn_request_id *vm, struct ppn_vm_info *info);
/* Whether the member's up-to-date list has no such VM outside the trash. */
bool node_directory_lacks(const struct node_directory *directory, const struct ppn_node_id *id,
                          const struct ppn_request_id *vm);
/* Whether the member has answered for its list since this daemon started; if not, it is asked. Until
 * then the list is a stored one, and that the member lives may be hearsay. */
bool node_directory_confirm(const struct node_directory *directory, const struct ppn_node_id *id);
/* Whether this member's VMs are in a list that only a newer version can read. */
bool node_directory_newer(const struct node_directory *directory, const struct ppn_node_id *id);

/* Asks the member for its list if the digest in its load differs from the stored list. */
void node_directory_check(struct node_directory *directory, const struct ppn_node_id *id);
/* The same for a digest that the member sent directly (VM_CHANGED). That is faster than gossip. */
void node_directory_changed(struct node_directory *directory, const struct ppn_node_id *id,
                            uint64_t digest);
/* VM_TIMES of a member (vm_times.h). */
void node_directory_times(struct node_directory *directory, const struct ppn_node_id *id,
                          const struct wire_vm_times *times);
/* Call it when any list changed. A VM that two nodes listed may now be in only one list. */
void node_directory_judge_again(struct node_directory *directory);
/* The rights of this member changed, so it may now see other VMs. Tells the member; if it is this
 * node, checks all lists again. */
void node_directory_rights(struct node_directory *directory, const struct ppn_node_id *id);
/* Forgets the VMs of a member that was removed. */
void node_directory_forget(struct node_directory *directory, const struct ppn_node_id *id);

/* A wait for the up-to-date list of a member. The caller embeds it. */
struct node_directory_wait {
    void *context;
    void (*done)(void *context);
    struct node_directory_wait *next;
};
/* Asks the member for its list; `done` is called once, when the list arrived or the request failed.
 * CLOSED when the member cannot be asked: `done` is not called. The wait lives until then. */
enum ppn_error node_directory_ask(struct node_directory *directory, const struct ppn_node_id *id,
                                  struct node_directory_wait *wait) PPN_CHECK;
