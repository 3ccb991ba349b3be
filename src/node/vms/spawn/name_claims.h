// SPDX-License-Identifier: ISC
#pragma once

/* Prevents two requests from creating VMs with the same name. A VM is listed only when its disk
 * exists, which may be minutes after the request. So before a node accepts a request, it claims the
 * name: it checks its own requests, reservations and VMs, and asks the other members to check
 * theirs. Once the request is accepted, its stored record holds the name.
 * docs/internals/placement.md has the rules and their limits.
 *
 * A chosen MAC address is claimed in the same way, under a name that is derived from it. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/time.h"

struct node_directory;
struct node_link;
struct node_name_claim;
struct node_peers;
struct node_pool;
struct node_spawn;
struct node_vm;
struct ppn_vm_config;
struct ppn_vm_info;
struct ppn_vm_spec;
struct wire_peer_frame;

enum {
    NODE_NAME_ASKED_MAX = 64, /* most members that one claim asks */
    NODE_NAME_TIMEOUT_S = 5,  /* after this time, a silent member counts as agreeing */
    NODE_NAME_KEPT_MAX = 64,  /* renames in progress; one more replaces the oldest */
    NODE_NAME_KEPT_S = 15
};

struct node_name_kept {
    char name[PPN_NAME_MAX + 1];
    struct ppn_request_id vm;
    uint32_t revision; /* revision of the VM's config before the rename */
    struct ppn_instant until;
};

/* The caller embeds this struct and sets the first four fields. node_peers_shut ends the open
 * claims. */
struct node_name_claims {
    const struct node_pool *pool;
    struct node_peers *peers;
    const struct node_directory *directory;
    const struct node_spawn *spawn;
    /* May be NULL. Returns whether a clone or an import on this node will have the name, and gives
     * that VM's id. */
    bool (*held)(void *context, const char *name, struct ppn_request_id *vm);
    void *held_context;
    struct node_name_claim *open;
    uint32_t kept_next;
    struct node_name_kept kept[NODE_NAME_KEPT_MAX];
};

void node_name_of_mac(const char *mac, char name[static PPN_NAME_MAX + 1]);
/* Whether this is the name of that VM, or of its chosen MAC address. */
bool node_name_held_by(const struct ppn_vm_config *config, const char *name);

/* Fails with EXISTS if another listed VM has the requested name. That VM is stored in *vm. */
enum ppn_error node_name_check_listed(const struct node_name_claims *claims,
                                      const struct ppn_vm_spec *spec, struct node_vm *vm,
                                      struct ppn_failure *failure) PPN_CHECK;

/* Fails with INVALID if no VM may be given this name. */
enum ppn_error node_name_check_new(const char *name, struct ppn_failure *failure) PPN_CHECK;

/* Claims a name. `done` is called once, possibly before this returns, and `spec` must be valid
 * until then. If there is no failure, the name is free, and `done` must use it before returning.
 * `is_new` means that the VM (or its backup or export) did not have the name before. The failure is
 * INVALID if the new name is reserved for the web UI, and CONFLICT if the VM's MAC address is in
 * use. A spec without a name claims only that address. */
typedef void node_name_claimed_fn(void *context, const struct ppn_failure *failure);
void node_name_claim(struct node_name_claims *claims, const struct ppn_vm_spec *spec, bool is_new,
                     node_name_claimed_fn *done, void *context);

/* Reserves a claimed name for a VM that is being renamed, until the VM is listed here with a new
 * revision, and for NODE_NAME_KEPT_S at most. */
void node_name_keep(struct node_name_claims *claims, const struct ppn_vm_info *vm,
                    const char *name);

/* Answers the NAME_CLAIM of a member. */
void node_name_claims_frame(struct node_name_claims *claims, struct node_link *link,
                            const struct wire_peer_frame *frame);

enum ppn_error node_name_taken(const char *name, struct ppn_failure *failure);
