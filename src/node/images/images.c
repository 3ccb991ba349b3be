// SPDX-License-Identifier: ISC
#include "node/images/images.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/images/chunk_server.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/transfer/transfer.h"
#include "lib/os/os_process.h"
#include "pool/wire/peer.h"

struct node_images {
    struct node_pool *pool;
    struct node_peers *peers;
    struct node_transfers *transfers;
    struct node_images_hooks hooks;
    struct image_store *store;
    struct node_fetches fetches;
    struct node_chunk_server *chunks;
    struct node_image_pin *pins;
    struct image_scrub *scrub;
    struct image_shares shares;
};

struct image_shares *node_images_shares(struct node_images *images)
{
    return &images->shares;
}

struct image_scrub *node_images_scrubber(struct node_images *images)
{
    return images->scrub;
}

struct image_store *node_images_store(struct node_images *images)
{
    return images->store;
}

struct node_image_pin **node_images_pins(struct node_images *images)
{
    return &images->pins;
}

uint32_t node_images_tags(const struct node_images *images, struct ppn_image_tag *tags,
                          uint32_t capacity)
{
    uint32_t count;
    const struct image *list = image_store_list(images->store, &count);
    uint32_t taken = 0;
    for (uint32_t i = 0; i < count && taken < capacity; i++)
        if (!list[i].damaged)
            memcpy(tags[taken++].bytes, list[i].hash.bytes, PPN_IMAGE_TAG_SIZE);
    return taken;
}

/* ---- serving ---- */

static void send_list(struct node_images *images, struct node_link *link, uint32_t stream)
{
    static struct wire_image_item items[PPN_IMAGES_MAX];
    static uint8_t bytes[WIRE_IMAGE_LIST_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_peer_frame frame = {.kind = WIRE_PEER_IMAGE_LIST, .stream = stream};
    uint32_t count, used = 0;
    const struct image *list = image_store_list(images->store, &count);
    for (uint32_t i = 0; i < count && used < PPN_IMAGES_MAX; i++) {
        if (list[i].name[0] == '\0' || list[i].damaged)
            continue;
        struct wire_image_item *item = &items[used++];
        (void)ppn_text_copy(item->name, sizeof(item->name), list[i].name);
        item->hash = list[i].hash;
        item->size_bytes = list[i].facts.file_bytes;
        item->virtual_bytes = list[i].facts.virtual_bytes;
        item->has_firmware = list[i].has_firmware;
        item->firmware = list[i].facts.firmware;
        item->cd = (uint8_t)list[i].facts.cd;
    }
    if (wire_image_list_encode(items, used, &writer) != PPN_OK)
        return;
    frame.images = ppn_written(&writer);
    if (node_link_send(link, &frame) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "image-list-unsent", "count=%u", used);
}

/* The key of an image is its SHA-256. */
static enum ppn_error find_shared(void *context, const struct ppn_node_id *member,
                                  const struct ppn_hash *key, char *path, size_t capacity)
{
    struct node_images *images = context;
    const struct image *image = image_store_intact(images->store, key);
    if (image == NULL || capacity <= IMAGE_PATH_MAX)
        return PPN_ERROR_NOT_FOUND;
    image_store_path(images->store, image, path);
    return image_shares_answer(&images->shares, member, key);
}

void node_images_frame(struct node_images *images, struct node_link *link,
                       const struct wire_peer_frame *frame)
{
    if (frame->kind == WIRE_PEER_IMAGE_LIST_WANT)
        send_list(images, link, frame->stream);
    else
        node_chunk_server_frame(images->chunks, link, frame);
}

/* ---- fetching ---- */

static bool is_needed(void *context, const struct ppn_hash *hash)
{
    const struct node_images *images = context;
    for (const struct node_image_pin *pin = images->pins; pin != NULL; pin = pin->next)
        for (uint32_t i = 0; i < PPN_DEMAND_FILES; i++)
            if (ppn_hash_equal(&pin->files[i].hash, hash))
                return true;
    return node_fetches_want(&images->fetches, hash) ||
           images->hooks.is_used(images->hooks.context, hash);
}

void node_images_fetch(struct node_images *images, const struct ppn_hash *hash, uint64_t file_bytes,
                       const struct ppn_node_id *from, const struct node_fetch_caller *caller)
{
    node_fetches_add(&images->fetches, hash, file_bytes, from, caller);
    /* Make room for this image. */
    image_store_tidy(images->store, is_needed, images);
}

void node_images_fetch_cancel(struct node_images *images, void *context)
{
    node_fetches_cancel(&images->fetches, context);
}

/* ---- taking names over ---- */

struct naming {
    struct node_images *images;
    struct ppn_hash hash;
};

static void take_name(void *context, const struct node_image_found *image)
{
    const struct naming *naming = context;
    struct image_store *store = naming->images->store;
    struct ppn_failure failure;
    if (!ppn_hash_equal(&image->hash, &naming->hash) ||
        !node_member_operates(naming->images->pool, &image->holder) ||
        image_store_find(store, image->name) != NULL)
        return;
    enum ppn_error error = image_store_name(store, &image->hash, image->name, &failure);
    /* The holder's firmware may be a person's choice. */
    if (error == PPN_OK && image->has_firmware)
        error = image_store_set_firmware(store, &image->hash, image->firmware, &failure);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_WARN, "image-unnamed", "name=%s text=\"%s\"", image->name, failure.text);
}

void node_images_take_names(struct node_images *images, const struct ppn_hash *hash)
{
    const struct image *image = image_store_by_hash(images->store, hash);
    struct naming *naming =
        image != NULL && image->name[0] == '\0' ? malloc(sizeof(*naming)) : NULL;
    if (naming == NULL)
        return;
    *naming = (struct naming){images, *hash};
    node_images_survey(images->pool, images->peers, take_name, free, naming);
}

/* ---- resolving a name ---- */

struct resolving {
    struct node_images *images;
    char name[PPN_NAME_MAX + 1];
    node_image_found_fn *found;
    void *context;
    bool hit, ambiguous;
    bool unheeded; /* a member without `operate` has an image of that name */
    struct node_image_found image;
};

/* Ignores members without `operate`: they must not decide which image a VM boots. */
static void resolve_each(void *context, const struct node_image_found *image)
{
    struct resolving *resolving = context;
    if (strcmp(image->name, resolving->name) != 0)
        return;
    if (!node_member_operates(resolving->images->pool, &image->holder)) {
        resolving->unheeded = true;
        return;
    }
    if (resolving->hit && !ppn_hash_equal(&image->hash, &resolving->image.hash))
        resolving->ambiguous = true;
    if (!resolving->hit || node_image_overrules(image, &resolving->image))
        resolving->image = *image;
    resolving->hit = true;
}

static void resolve_end(void *context)
{
    struct resolving *resolving = context;
    struct ppn_failure failure = {0};
    if (!resolving->hit)
        (void)ppn_fail_with(&failure, PPN_ERROR_NOT_FOUND,
                            PPN_NEXT_OR(PPN_STEP(PULL_IMAGE, resolving->name),
                                        PPN_STEP(ADD_IMAGE_FILE, resolving->name)),
                            "no image %s on any node that can be reached%s. To download one: "
                            "{next}; a file: {other}",
                            resolving->name,
                            resolving->unheeded ? " and has the `operate` permission" : "");
    else if (resolving->ambiguous)
        (void)ppn_fail_with(&failure, PPN_ERROR_CONFLICT,
                            PPN_NEXT_OR(PPN_STEP(PULL_IMAGE, resolving->name),
                                        PPN_STEP(ADD_IMAGE_FILE, resolving->name)),
                            "several nodes have different images named %s. Add the one you want to "
                            "this node: {next}, or {other}",
                            resolving->name);
    bool fine = failure.code == PPN_OK;
    resolving->found(resolving->context, fine ? &resolving->image : NULL, fine ? NULL : &failure);
    free(resolving);
}

void node_images_resolve(struct node_images *images, const char *name, node_image_found_fn *found,
                         void *context)
{
    const struct image *own = image_store_find(images->store, name);
    if (own != NULL && own->bad_header) {
        found(context, NULL,
              PPN_ADVISED(PPN_ERROR_CONFLICT, PPN_NEXT(ADD_IMAGE),
                          "the image is damaged; add the same file again with {next}"));
        return;
    }
    if (own != NULL) {
        struct node_image_found image = {.hash = own->hash,
                                         .file_bytes = own->facts.file_bytes,
                                         .virtual_bytes = own->facts.virtual_bytes,
                                         .has_firmware = own->has_firmware,
                                         .firmware = own->facts.firmware,
                                         .cd = own->facts.cd};
        (void)ppn_text_copy(image.name, sizeof(image.name), name);
        found(context, &image, NULL);
        return;
    }
    struct resolving *resolving = calloc(1, sizeof(*resolving));
    if (resolving == NULL) {
        struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
        found(context, NULL, &failure);
        return;
    }
    *resolving = (struct resolving){.images = images, .found = found, .context = context};
    (void)ppn_text_copy(resolving->name, sizeof(resolving->name), name);
    node_images_survey(images->pool, images->peers, resolve_each, resolve_end, resolving);
}

enum ppn_error node_images_open(const struct node_images_config *config, struct node_images **out,
                                struct ppn_failure *failure)
{
    struct node_pool *pool = config->pool;
    struct node_images *images = calloc(1, sizeof(*images));
    if (images == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    images->pool = pool;
    images->peers = config->peers;
    images->transfers = config->transfers;
    images->hooks = config->hooks;
    images->shares.pool = pool;
    images->shares.shared = config->shared;
    *out = images;
    char confine[OS_PROGRAM_MAX];
    os_process_helper("ppn-confine.so", PPN_HELPERS_FROM_SBIN, confine);
    enum ppn_error error =
        image_store_open(pool->loop, confine, pool->options.state_dir, &images->store, failure);
    if (error != PPN_OK)
        return error;
    images->fetches = (struct node_fetches){.pool = pool,
                                            .peers = config->peers,
                                            .transfers = config->transfers,
                                            .shares = &images->shares,
                                            .store = images->store};
    images->chunks = node_chunk_server_new(pool->loop, images->store, &images->shares);
    images->scrub =
        image_scrub_open(&images->fetches, config->hooks.on_repair, config->hooks.context);
    if (images->chunks == NULL || images->scrub == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    node_transfers_share(images->transfers, find_shared, images);
    return PPN_OK;
}

void node_images_close(struct node_images *images)
{
    if (images == NULL)
        return;
    node_transfers_share(images->transfers, NULL, NULL);
    image_scrub_close(images->scrub);
    images->scrub = NULL;
    node_fetches_close(&images->fetches);
    node_chunk_server_free(images->chunks);
    image_store_close(images->store);
    free(images);
}
