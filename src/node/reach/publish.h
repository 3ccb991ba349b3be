// SPDX-License-Identifier: ISC
#pragma once

/* Decides which published ports this node answers, and handles requests to publish one.
 *
 * Each member finds the publications in the VM lists (directory.h) and decides for itself which it
 * answers (answering.h).
 *
 * The origin sends PUBLISH twice. The first is unsigned: the answering node checks that the port is
 * free, or the VM's node finds a free LAN address. The second is signed: the VM's node stores it
 * with the VM. */

#include "lib/base/error.h"
#include "lib/model/publication.h"
#include "node/peers/peers.h"

struct node_directory;
struct node_domain_lookups;
struct node_domains;
struct node_own_vms;
struct node_pool;
struct node_publish;

struct node_publish_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_own_vms *own_vms;
    struct node_directory *directory;
    struct node_domains *domains;
};

enum ppn_error node_publish_open(const struct node_publish_config *config,
                                 struct node_publish **publish,
                                 struct ppn_failure *failure) PPN_CHECK;
void node_publish_close(struct node_publish *publish);

/* Call it when a VM list, the members or their liveness changed. */
void node_publish_changed(struct node_publish *publish);

/* Whether another device has the address in the LAN. Only the machine that answers for it knows. */
bool node_publish_is_taken(const struct node_publish *publish,
                           const struct ppn_publication *publication);

/* What the DNS says about the internal domains. */
struct node_domain_lookups *node_publish_lookups(const struct node_publish *publish);

/* EXISTS if a listed publication conflicts with this one, which names a node. It ignores those for
 * which `closes` is true. node_publish_ask makes the same check, and ignores none. */
typedef bool node_publish_closes_fn(void *context, const struct ppn_publication *publication);
enum ppn_error node_publish_check_listed(const struct node_publish *publish,
                                         const struct ppn_publication *publication,
                                         node_publish_closes_fn *closes, void *context,
                                         struct ppn_failure *failure) PPN_CHECK;

/* A question to a member, or to this node; embedded by whoever asks. `done` comes once, perhaps
 * before node_publish_ask returns: with the answer, or with the reason against it. */
struct node_publish_ask {
    void *context;
    void (*done)(void *context, const struct ppn_publication *answer,
                 const struct ppn_failure *failure);
    bool makes_public; /* the owner has asked to make an internal domain public */
    struct node_exchange exchange;
};
void node_publish_ask(struct node_publish *publish, const struct ppn_node_id *to,
                      const struct ppn_publication *publication, struct node_publish_ask *ask);
/* Cancels the question; `done` is not called. */
void node_publish_forget(struct node_publish *publish, struct node_publish_ask *ask);

/* PUBLISH of a member. */
void node_publish_frame(struct node_publish *publish, struct node_link *link,
                        const struct wire_peer_frame *frame);
