// SPDX-License-Identifier: ISC
#include "node/images/vm_files.h"

#include <stdlib.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct node_files_fetch {
    struct node_image_pin pin; /* first member, so that its pointer can be cast back */
    struct node_images *images;
    uint32_t at; /* index of the file that is being fetched */
    struct ppn_node_id from;
    struct node_fetch_caller caller;
};

static bool lacks(struct node_images *images, const struct ppn_cd *file)
{
    return !ppn_hash_is_zero(&file->hash) &&
           image_store_intact(node_images_store(images), &file->hash) == NULL;
}

bool node_files_lacking(struct node_images *images, const struct ppn_demand *demand)
{
    for (uint32_t i = 0; i < PPN_DEMAND_FILES; i++) {
        struct ppn_cd file = ppn_demand_file(demand, i);
        if (lacks(images, &file))
            return true;
    }
    return false;
}

uint64_t node_cds_lacking_bytes(struct node_images *images, const struct ppn_demand *demand)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < PPN_CDS; i++)
        bytes += lacks(images, &demand->cds[i]) ? demand->cds[i].bytes : 0;
    return bytes;
}

static void free_fetch(struct node_files_fetch *fetch)
{
    struct node_image_pin **at = node_images_pins(fetch->images);
    while (*at != &fetch->pin)
        at = &(*at)->next;
    *at = fetch->pin.next;
    free(fetch);
}

static void finish(struct node_files_fetch *fetch, const struct ppn_failure *failure)
{
    struct node_fetch_caller caller = fetch->caller;
    free_fetch(fetch);
    caller.done(caller.context, failure);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct node_files_fetch *fetch = context;
    if (fetch->caller.progress != NULL)
        fetch->caller.progress(fetch->caller.context, done_bytes, total_bytes);
}

static void on_file(void *context, const struct ppn_failure *failure);

/* Starts to fetch the next missing file. Returns false if no file is missing. */
static bool fetch_next(struct node_files_fetch *fetch)
{
    struct node_fetch_caller caller = {fetch, on_progress, on_file, fetch->caller.keep};
    while (fetch->at < PPN_DEMAND_FILES && !lacks(fetch->images, &fetch->pin.files[fetch->at]))
        fetch->at++;
    if (fetch->at == PPN_DEMAND_FILES)
        return false;
    const struct ppn_cd *file = &fetch->pin.files[fetch->at];
    node_images_fetch(fetch->images, &file->hash, file->bytes, &fetch->from, &caller);
    return true;
}

static void on_file(void *context, const struct ppn_failure *failure)
{
    struct node_files_fetch *fetch = context;
    bool cd = fetch->at > 0;
    if (failure != NULL && !(cd && failure->code == PPN_ERROR_NOT_FOUND)) {
        finish(fetch, failure);
        return;
    }
    if (cd)
        node_images_take_names(fetch->images, &fetch->pin.files[fetch->at].hash);
    fetch->at++;
    if (!fetch_next(fetch))
        finish(fetch, NULL);
}

void node_files_fetch(struct node_images *images, const struct ppn_demand *demand,
                      const struct ppn_node_id *from, const struct node_fetch_caller *caller)
{
    struct node_image_pin **first = node_images_pins(images);
    struct node_files_fetch *fetch = malloc(sizeof(*fetch));
    if (fetch == NULL) {
        caller->done(caller->context, &no_memory);
        return;
    }
    *fetch = (struct node_files_fetch){
        .pin.next = *first, .images = images, .from = *from, .caller = *caller};
    for (uint32_t i = 0; i < PPN_DEMAND_FILES; i++)
        fetch->pin.files[i] = ppn_demand_file(demand, i);
    *first = &fetch->pin;
    bool lacking = fetch_next(fetch);
    PPN_ASSERT(lacking);
}

void node_files_cancel(struct node_images *images, const void *context)
{
    struct node_files_fetch *fetch = (struct node_files_fetch *)*node_images_pins(images);
    while (fetch != NULL && fetch->caller.context != context)
        fetch = (struct node_files_fetch *)fetch->pin.next;
    if (fetch == NULL)
        return;
    node_images_fetch_cancel(images, fetch);
    free_fetch(fetch);
}

struct resolving {
    struct node_images *images;
    struct ppn_cd *cds;
    uint32_t drive;
    struct node_image_found first;
    node_image_found_fn *done;
    void *context;
};

static void resolved(struct resolving *resolving, const struct ppn_failure *failure)
{
    bool has_first = failure == NULL && resolving->cds[0].name[0] != '\0';
    resolving->done(resolving->context, has_first ? &resolving->first : NULL, failure);
    free(resolving);
}

static void resolve_next(struct resolving *resolving);

static void on_found(void *context, const struct node_image_found *image,
                     const struct ppn_failure *cause)
{
    struct resolving *resolving = context;
    struct ppn_cd *cd = &resolving->cds[resolving->drive];
    struct ppn_failure failure;
    if (image != NULL && image->cd != IMAGE_CD_NONE) {
        cd->hash = image->hash;
        cd->bytes = image->file_bytes;
        if (resolving->drive++ == 0)
            resolving->first = *image;
        resolve_next(resolving);
        return;
    }
    if (image != NULL)
        (void)ppn_fail_with(&failure, PPN_ERROR_INVALID, PPN_NEXT(RUN_IMAGE, cd->name),
                            "%s is a disk, not an ISO; to start a VM from it: {next}", cd->name);
    else if (cause->code == PPN_ERROR_NOT_FOUND)
        (void)ppn_fail_with(
            &failure, cause->code,
            PPN_NEXT_OR(PPN_STEP(LIST_IMAGES), PPN_STEP(ADD_IMAGE_FILE, cd->name)),
            "no ISO %s on any node that can be reached; see {next}. To add one: {other}", cd->name);
    else
        failure = *cause;
    resolved(resolving, &failure);
}

static void resolve_next(struct resolving *resolving)
{
    while (resolving->drive < PPN_CDS && resolving->cds[resolving->drive].name[0] == '\0')
        resolving->drive++;
    if (resolving->drive == PPN_CDS)
        resolved(resolving, NULL);
    else
        node_images_resolve(resolving->images, resolving->cds[resolving->drive].name, on_found,
                            resolving);
}

void node_cds_resolve(struct node_images *images, struct ppn_demand *demand,
                      node_image_found_fn *done, void *context)
{
    struct resolving *resolving = malloc(sizeof(*resolving));
    if (resolving == NULL) {
        done(context, NULL, &no_memory);
        return;
    }
    *resolving =
        (struct resolving){.images = images, .cds = demand->cds, .done = done, .context = context};
    resolve_next(resolving);
}
