// SPDX-License-Identifier: ISC
#pragma once

/* The list of all VMs in the pool: those of this node, and the last list that each member sent
 * of its own. */

#include "api/api_args.h"
#include "base/error.h"
#include "base/publication.h"
#include "node/vms/vm_owner.h"

struct node_directory;
struct node_own_vms;
struct node_peers;

struct node_directory_hooks {
    void *context;
    /* A VM of another member is new or another than before, or (removed) in no list any more. */
    void (*vm_changed)(void *context, const struct node_vm *vm, bool removed);
    /* So are the published ports of a member's VMs. */
    void (*published)(void *context);
};

struct node_directory_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_own_vms *own_vms;
    struct node_directory_hooks hooks;
};

/* With the lists that were heard before this start. */
enum ppn_error node_directory_open(const struct node_directory_config *config,
                                   struct node_directory **directory,
                                   struct ppn_failure *failure) PPN_CHECK;
void node_directory_close(struct node_directory *directory);

/* ---- finding a VM ---- */

/* By id or by name, without those in the trash: NOT_FOUND, or CONFLICT when there are several of
 * that name. */
enum ppn_error node_vm_by_id(const struct node_directory *directory,
                             const struct ppn_request_id *id, struct node_vm *vm) PPN_CHECK;
enum ppn_error node_vm_by_name(const struct node_directory *directory, const char *name,
                               struct node_vm *vm) PPN_CHECK;
/* Here, and among those that this member may handle. */
enum ppn_error node_vm_of(const struct node_directory *directory, const struct ppn_node_id *member,
                          const struct api_vm_ref *ref, struct node_vm *vm) PPN_CHECK;
/* The same among those in the trash, of one node or of all (on: NULL), for this member or for
 * people on this machine (NULL). */
enum ppn_error node_vm_trashed(const struct node_directory *directory, const struct api_vm_ref *ref,
                               const struct ppn_node_id *on, const struct ppn_node_id *member,
                               struct node_vm *vm) PPN_CHECK;
/* Each VM known, own ones first, the trash included; return false to stop. */
typedef bool node_vm_fn(void *context, const struct node_vm *vm);
void node_vm_each(const struct node_directory *directory, node_vm_fn *fn, void *context);

/* Each published port that a member listed, own ones first. Their signatures are good; whether they
 * count, node/vms/answering.h says. */
typedef void node_publication_fn(void *context, const struct ppn_publication *publication,
                                 const struct ppn_node_id *host);
void node_publication_each(const struct node_directory *directory, node_publication_fn *fn,
                           void *context);

/* ---- the lists of members ---- */

/* The name of a VM that this member lists and that is not its own: nobody asked it to run it, or
 * another node has it for somebody else. "" when there is none. */
const char *node_directory_doubted(const struct node_directory *directory,
                                   const struct ppn_node_id *id);
/* Whether the member has no such VM outside its trash, by its list as it is now. */
bool node_directory_lacks(const struct node_directory *directory, const struct ppn_node_id *id,
                          const struct ppn_request_id *vm);
/* Whether this member's VMs are in a list that only a newer version can read. */
bool node_directory_newer(const struct node_directory *directory, const struct ppn_node_id *id);

/* A member's load carries another digest than the list that we hold: ask for the new one. */
void node_directory_check(struct node_directory *directory, const struct ppn_node_id *id);
/* The same, on the member's own word (VM_CHANGED), which is quicker than gossip. */
void node_directory_changed(struct node_directory *directory, const struct ppn_node_id *id,
                            uint64_t digest);
/* A list changed, the own one or another's: a VM that two had may be one's alone now. */
void node_directory_judge_again(struct node_directory *directory);
/* What this member may do changed, so it may see other VMs here; if it is this node, elsewhere. */
void node_directory_rights(struct node_directory *directory, const struct ppn_node_id *id);
/* The member is gone for good: so are its VMs. */
void node_directory_forget(struct node_directory *directory, const struct ppn_node_id *id);

/* Somebody who decides by a member's list and wants it as it is now; embedded by its owner. */
struct node_directory_wait {
    void *context;
    void (*done)(void *context);
    struct node_directory_wait *next;
};
/* Asks the member for its list; `done` is called once, when it came or cannot be had. CLOSED when
 * the member cannot be asked: `done` is not called. The wait lives until then. */
enum ppn_error node_directory_ask(struct node_directory *directory, const struct ppn_node_id *id,
                                  struct node_directory_wait *wait) PPN_CHECK;
