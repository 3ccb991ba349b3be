// SPDX-License-Identifier: ISC
#pragma once

/* The origin's side of a request for a VM. It answers the people who wait. It also gives the fleet
 * core the candidates, and the members that may already have the request. */

#include <jansson.h>

#include "api/api_request.h"
#include "lib/base/error.h"
#include "pool/fleet/fleet.h"
#include "node/vms/spawn/spawn_encrypted.h"

struct node_directory;
struct node_images;
struct node_keys;
struct node_link;
struct node_peers;
struct node_pool;
struct node_name_claims;
struct node_spawn;
struct node_spawn_origin;
struct node_vm;
struct wire_peer_frame;

struct node_spawn_origin_hooks {
    void *context;
    /* Ends the answer to a request with the VM as people see it. */
    void (*answer)(void *context, struct api_request *request, const struct node_vm *vm);
    /* Packets to that member go through a relay. */
    bool (*is_relayed)(void *context, const struct ppn_node_id *member);
    enum node_pool_encrypts (*encrypts)(void *context);
    /* That member may get no encrypted VM now (node_keys_allows). */
    bool (*is_away)(void *context, const struct ppn_node_id *member);
};

struct node_spawn_origin_config {
    struct node_pool *pool;
    struct node_peers *peers;
    const struct node_keys *keys;
    struct node_images *images;
    struct node_directory *directory;
    struct node_spawn *spawn;
    struct node_spawn_origin_hooks hooks;
};

enum ppn_error node_spawn_origin_open(const struct node_spawn_origin_config *config,
                                      struct node_spawn_origin **origin,
                                      struct ppn_failure *failure) PPN_CHECK;
void node_spawn_origin_close(struct node_spawn_origin *origin);

/* See struct node_spawn_hooks. */
void node_spawn_origin_act(struct node_spawn_origin *origin, const struct fleet_action *action);

/* For others who give a VM a name. */
struct node_name_claims *node_spawn_origin_names(struct node_spawn_origin *origin);
/* NAME_CLAIM frame of a member. */
void node_spawn_origin_frame(struct node_spawn_origin *origin, struct node_link *link,
                             const struct wire_peer_frame *frame);

/* Handles `ppn run`: sends progress lines, then the VM or the failure. */
void node_spawn_origin_run(struct node_spawn_origin *origin, struct api_request *request,
                           const struct api_run *run);
/* The table for explain and --dry-run: the order in which the next run here asks the nodes. */
void node_spawn_origin_placement(struct node_spawn_origin *origin, struct api_request *request,
                                 const struct api_run *run, json_t *planned);
