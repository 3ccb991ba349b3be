// SPDX-License-Identifier: ISC
#pragma once

/* Sends images to other members, and fetches the images that this node lacks. */

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/model/vm.h"
#include "lib/image/image_store.h"
#include "node/images/fetch.h"
#include "node/images/image_scrub.h"
#include "node/images/image_shares.h"
#include "node/images/images_survey.h"

struct node_pool;
struct node_images;
struct node_link;
struct wire_peer_frame;

struct node_images_hooks {
    void *context;
    /* Whether a VM of this node uses it as its base image. */
    bool (*is_used)(void *context, const struct ppn_hash *image);
    image_scrub_event_fn *on_repair;
};

struct node_images_config {
    struct node_pool *pool;
    struct node_peers *peers;
    struct node_transfers *transfers;
    struct node_shared *shared;
    struct node_images_hooks hooks;
};

enum ppn_error node_images_open(const struct node_images_config *config,
                                struct node_images **images, struct ppn_failure *failure) PPN_CHECK;
void node_images_close(struct node_images *images);
struct image_store *node_images_store(struct node_images *images);
struct image_scrub *node_images_scrubber(struct node_images *images);
struct image_shares *node_images_shares(struct node_images *images);

/* Files that are not tidied away while the others of the same VM still come (vm_files.h). */
struct node_image_pin {
    struct node_image_pin *next;
    struct ppn_cd files[PPN_DEMAND_FILES];
};
/* The head of their list. */
struct node_image_pin **node_images_pins(struct node_images *images);

/* The tags this node announces, newest names first; returns how many. */
uint32_t node_images_tags(const struct node_images *images, struct ppn_image_tag *tags,
                          uint32_t capacity);

/* IMAGE_* frames that open a stream. */
void node_images_frame(struct node_images *images, struct node_link *link,
                       const struct wire_peer_frame *frame);

/* Brings an image here, without a name (fetch.h). It asks the members whose tags name it, and then
 * `from` (may be zero). Any number of callers share the fetch of one hash. */
void node_images_fetch(struct node_images *images, const struct ppn_hash *hash, uint64_t file_bytes,
                       const struct ppn_node_id *from, const struct node_fetch_caller *caller);
/* Removes this caller. The fetch continues if it has other callers. */
void node_images_fetch_cancel(struct node_images *images, void *context);

/* If this image is here without a name, it soon gets those that members with the right `operate`
 * have for it, as far as they are free here. Other members must not decide what a name boots. */
void node_images_take_names(struct node_images *images, const struct ppn_hash *hash);

/* Resolves an image name: first in the own store, then in the lists of members with the right
 * `operate` (asked over the mesh). `found` is called once, perhaps from inside the call, with the
 * image or with a failure. */
typedef void node_image_found_fn(void *context, const struct node_image_found *image,
                                 const struct ppn_failure *failure);
void node_images_resolve(struct node_images *images, const char *name, node_image_found_fn *found,
                         void *context);
