// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "api/api_request.h"
#include "node/pool/flows.h"
#include "node/api/action.h"
#include "node/pool/pool.h"
#include "node/api/find.h"
#include "node/api/set_shared.h"
#include "node/images/images.h"
#include "node/vms/own_vms.h"

enum { HOLDERS_MAX = 32, ROWS_MAX = 512 };

/* `ppn image ls`: the images of this node and of the other members. */
struct row {
    struct node_image_found image;
    const char *format;
    bool here, damaged;
    uint32_t used_by;
    uint32_t holder_count;
    const char *holders[HOLDERS_MAX];
};

struct listing {
    const struct node_flows *flows;
    struct api_request *request;
    uint32_t count;
    struct row rows[ROWS_MAX];
};

static void listing_gone(void *context, struct api_request *request)
{
    struct listing *listing = context;
    (void)request;
    listing->request = NULL;
}

static void add_holder(struct listing *listing, const struct node_image_found *image,
                       const char *holder)
{
    struct row *row = NULL;
    for (uint32_t i = 0; i < listing->count; i++) {
        if (ppn_hash_equal(&listing->rows[i].image.hash, &image->hash) &&
            strcmp(listing->rows[i].image.name, image->name) == 0)
            row = &listing->rows[i];
    }
    if (row == NULL && listing->count == ROWS_MAX)
        return;
    if (row == NULL) {
        row = &listing->rows[listing->count++];
        row->image = *image;
    }
    if (!row->here && node_image_overrules(image, &row->image))
        row->image = *image;
    if (row->holder_count < HOLDERS_MAX)
        row->holders[row->holder_count++] = holder;
}

static void each(void *context, const struct node_image_found *image)
{
    struct listing *listing = context;
    struct node_member member;
    if (node_member_by_id(listing->flows->pool, &image->holder, &member))
        add_holder(listing, image, member.name);
}

static void end(void *context)
{
    struct listing *listing = context;
    if (listing->request != NULL) {
        api_list_begin(listing->request, API_LIST_IMAGES);
        for (uint32_t i = 0; i < listing->count; i++) {
            const struct row *row = &listing->rows[i];
            bool iso = row->image.cd != IMAGE_CD_NONE;
            struct api_image_view view = {
                .name = row->image.name,
                .sha256 = row->image.hash,
                .size_bytes = row->image.file_bytes,
                .virtual_bytes = iso ? 0 : row->image.virtual_bytes,
                .format = iso ? "iso" : row->format,
                .firmware = row->image.firmware,
                .here = row->here,
                .damaged = row->damaged,
                .nodes = row->holders,
                .node_count = row->holder_count,
                .used_by = row->used_by,
            };
            api_list_add_image(listing->request, &view);
        }
        api_list_end(listing->request);
    }
    free(listing);
}

static void serve_images(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct image_store *store = node_images_store(flows->images);
    struct listing *listing = node_call_allocate(call, sizeof(*listing));
    struct api_watch watch = {.context = listing, .gone = listing_gone};
    uint32_t count;
    if (listing == NULL)
        return;
    listing->flows = flows;
    listing->request = call->request;
    api_request_watch(call->request, &watch);
    const struct image *images = image_store_list(store, &count);
    for (uint32_t i = 0; i < count; i++) {
        struct node_image_found found = {.hash = images[i].hash,
                                         .file_bytes = images[i].facts.file_bytes,
                                         .virtual_bytes = images[i].facts.virtual_bytes,
                                         .has_firmware = images[i].has_firmware,
                                         .firmware = images[i].facts.firmware,
                                         .cd = images[i].facts.cd};
        (void)ppn_text_copy(found.name, sizeof(found.name), images[i].name);
        add_holder(listing, &found, flows->pool->name);
        if (listing->count == 0)
            continue;
        struct row *row = &listing->rows[listing->count - 1];
        row->here = true;
        row->damaged = images[i].damaged;
        row->format = image_format_name(images[i].facts.format);
        row->used_by = vm_host_uses_image(node_own_vms_host(flows->own_vms), &images[i].hash);
    }
    node_images_survey(flows->pool, flows->peers, each, end, listing);
}

const struct node_action node_action_images = {.no_vm = true, .run = serve_images};

/* ---- adding ---- */

struct adding {
    const struct node_flows *flows;
    struct api_request *request;
    struct image_import *import;
    bool finishing;
    bool has_sha256;
    struct ppn_hash sha256;
    uint64_t size_bytes, taken;
};

static void stream_image(const struct node_flows *flows, struct api_request *request,
                         const struct image *image, const char *name)
{
    const char *holder = flows->pool->name;
    bool iso = image->facts.cd != IMAGE_CD_NONE;
    struct api_image_view view = {
        .name = name,
        .sha256 = image->hash,
        .size_bytes = image->facts.file_bytes,
        .virtual_bytes = iso ? 0 : image->facts.virtual_bytes,
        .format = iso ? "iso" : image_format_name(image->facts.format),
        .firmware = image->facts.firmware,
        .here = true,
        .nodes = &holder,
        .node_count = 1,
    };
    api_stream_image(request, &view);
}

static void added(void *context, const struct image *image, const struct ppn_failure *failure)
{
    struct adding *adding = context;
    struct api_request *request = adding->request;
    if (image != NULL)
        node_tell_self(adding->flows->pool);
    if (request != NULL && image != NULL) {
        if (adding->has_sha256 && !ppn_hash_equal(&adding->sha256, &image->hash))
            api_reply_error(request, PPN_ERROR_CORRUPT,
                            "the image arrived with an unexpected SHA-256; it is kept as %s, so "
                            "remove it if you do not want it",
                            image->name);
        else
            stream_image(adding->flows, request, image, image->name);
    } else if (request != NULL) {
        api_reply_failure(request, failure);
    }
    free(adding);
}

static void on_room(void *context)
{
    const struct adding *adding = context;
    api_request_resume(adding->request);
}

static size_t take_body(void *context, struct api_request *request, struct ppn_slice bytes)
{
    struct adding *adding = context;
    struct ppn_failure failure = {0};
    if (image_import_congested(adding->import, on_room, adding))
        return 0;
    adding->taken += bytes.size;
    if (image_import_write(adding->import, bytes, &failure) == PPN_OK)
        return bytes.size;
    image_import_cancel(adding->import);
    free(adding);
    api_reply_failure(request, &failure);
    return bytes.size;
}

static void take_end(void *context, struct api_request *request)
{
    struct adding *adding = context;
    if (adding->size_bytes != 0 && adding->taken != adding->size_bytes) {
        image_import_cancel(adding->import);
        free(adding);
        api_reply_error(request, PPN_ERROR_CLOSED, "the upload was incomplete; try again");
        return;
    }
    adding->finishing = true;
    image_import_finish(adding->import, added, adding);
}

static void adding_gone(void *context, struct api_request *request)
{
    struct adding *adding = context;
    (void)request;
    adding->request = NULL;
    if (adding->finishing)
        return;
    image_import_cancel(adding->import);
    free(adding);
}

struct put {
    struct ppn_hash sha256; /* the file must have it */
    enum ppn_firmware firmware;
    uint32_t boot;
};

static const char *const firmwares[] = {"bios", "uefi"}, *const boots[] = {"unchecked"};

static const struct api_field put_parameters[] = {
    {API_FIELD(struct put, sha256, "sha256", BYTES, .rule = "64 hexadecimal digits")},
    {API_FIELD(struct put, firmware, "firmware", WORD, .words = firmwares, .max = PPN_FIRMWARE_UEFI,
               .rule = "bios or uefi")},
    {API_FIELD(struct put, boot, "boot", WORD, .words = boots, .rule = "unchecked")},
    API_FIELDS_END};

static void serve_image_put(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    const struct put *put = call->arguments;
    struct ppn_failure failure = {0};
    struct adding *adding = node_call_allocate(call, sizeof(*adding));
    struct api_watch watch = {
        .context = adding, .body = take_body, .body_end = take_end, .gone = adding_gone};
    if (adding == NULL)
        return;
    *adding = (struct adding){.flows = flows,
                              .request = request,
                              .has_sha256 = api_request_parameter(request, "sha256") != NULL,
                              .sha256 = put->sha256,
                              .size_bytes = api_request_announced_bytes(request)};
    if (image_import_begin(node_images_store(flows->images), api_request_segment(request, 0),
                           adding->size_bytes, &adding->import, &failure) != PPN_OK) {
        free(adding);
        api_reply_failure(request, &failure);
        return;
    }
    struct image_import_options options = {api_request_parameter(request, "firmware") != NULL,
                                           put->firmware,
                                           api_request_parameter(request, "boot") != NULL};
    image_import_set_options(adding->import, &options);
    api_request_watch(request, &watch);
}

const struct node_action node_action_image_put = {
    .no_vm = true, .star = NODE_STAR_IMAGE, .arguments_size = sizeof(struct put),
    .parameters = put_parameters, .run = serve_image_put};

static void removed(void *context, const struct ppn_failure *failure)
{
    struct api_request **request = context;
    if (*request != NULL && failure != NULL)
        api_reply_failure(*request, failure);
    else if (*request != NULL)
        api_reply_done(*request, "removed from this node");
    free(request);
}

static void removing_gone(void *context, struct api_request *request)
{
    (void)request;
    *(struct api_request **)context = NULL;
}

static void serve_image_remove(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    const char *name = api_request_segment(request, 0);
    struct image_store *store = node_images_store(flows->images);
    const struct image *image = image_store_find(store, name);
    struct ppn_failure failure = {0};
    if (image == NULL) {
        api_reply_with(request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_IMAGES),
                       "no image %s on this node; see {next}", name);
        return;
    }
    struct ppn_hash hash = image->hash;
    bool used = vm_host_uses_image(node_own_vms_host(flows->own_vms), &hash);
    if (image_store_remove(store, &hash, used, &failure) != PPN_OK) {
        api_reply_failure(request, &failure);
        return;
    }
    node_tell_self(flows->pool);
    struct api_request **waiting = node_call_allocate(call, sizeof(*waiting));
    if (waiting == NULL)
        return;
    *waiting = request;
    api_request_watch(request, &(struct api_watch){.context = waiting, .gone = removing_gone});
    image_store_saved(store, removed, waiting);
}

const struct node_action node_action_image_remove = {
    .no_vm = true, .star = NODE_STAR_IMAGE, .run = serve_image_remove};

/* ---- fetching ---- */

struct fetching {
    const struct node_flows *flows;
    struct api_request *request; /* NULL: the asker left */
    struct node_image_found image;
    int percent;
};

static void fetching_gone(void *context, struct api_request *request)
{
    struct fetching *fetching = context;
    (void)request;
    fetching->request = NULL;
}

static void fetch_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct fetching *fetching = context;
    int percent = total_bytes > 0 ? (int)(done_bytes * 100 / total_bytes) : -1;
    struct api_progress line = {
        .stage = "fetching", .text = fetching->image.name, .percent = percent};
    if (fetching->request != NULL && percent != fetching->percent)
        api_stream_progress(fetching->request, &line);
    fetching->percent = percent;
}

/* Gives a fetched image the name that the person used. An image that was already here keeps its
 * name, because the person may have used its hash. */
static const struct ppn_failure *name_it(struct fetching *fetching, struct ppn_failure *failure)
{
    struct image_store *store = node_images_store(fetching->flows->images);
    const struct node_image_found *image = &fetching->image;
    bool was_here = ppn_node_id_is_zero(&image->holder);
    if (was_here)
        return NULL;
    enum ppn_error error = image_store_name(store, &image->hash, image->name, failure);
    /* The holder's firmware may be a person's choice, so it overrules what this node found. */
    if (error == PPN_OK && image->has_firmware)
        error = image_store_set_firmware(store, &image->hash, image->firmware, failure);
    return error == PPN_OK ? NULL : failure;
}

static void answer_fetch(void *context, const struct ppn_failure *failure)
{
    struct fetching *fetching = context;
    struct image_store *store = node_images_store(fetching->flows->images);
    const struct image *image = image_store_by_hash(store, &fetching->image.hash);
    if (fetching->request != NULL && failure != NULL) {
        api_reply_failure(fetching->request, failure);
    } else if (fetching->request != NULL && image != NULL) {
        stream_image(fetching->flows, fetching->request, image, fetching->image.name);
    } else if (fetching->request != NULL) {
        api_reply_error(fetching->request, PPN_ERROR_NOT_FOUND,
                        "the image was removed in the meantime");
    }
    free(fetching);
}

static void fetched(void *context, const struct ppn_failure *failure)
{
    struct fetching *fetching = context;
    struct ppn_failure unnamed = {0};
    if (failure == NULL)
        failure = name_it(fetching, &unnamed);
    if (failure != NULL)
        answer_fetch(fetching, failure);
    else
        image_store_saved(node_images_store(fetching->flows->images), answer_fetch, fetching);
}

static void found(void *context, const struct node_image_found *image,
                  const struct ppn_failure *failure)
{
    struct fetching *fetching = context;
    if (image == NULL || fetching->request == NULL) {
        if (fetching->request != NULL)
            api_reply_failure(fetching->request, failure);
        free(fetching);
        return;
    }
    fetching->image = *image;
    struct node_fetch_caller caller = {
        .context = fetching, .progress = fetch_progress, .done = fetched, .keep = true};
    node_images_fetch(fetching->flows->images, &image->hash, image->file_bytes, &image->holder,
                      &caller);
}

static void serve_image_fetch(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const char *name = api_request_segment(call->request, 0);
    struct fetching *fetching = node_call_allocate(call, sizeof(*fetching));
    struct api_watch watch = {.context = fetching, .gone = fetching_gone};
    if (fetching == NULL)
        return;
    *fetching = (struct fetching){.flows = flows, .request = call->request, .percent = -1};
    api_request_watch(call->request, &watch);
    node_images_resolve(flows->images, name, found, fetching);
}

const struct node_action node_action_image_fetch = {
    .no_vm = true, .star = NODE_STAR_IMAGE, .run = serve_image_fetch};

/* ---- sharing ---- */

struct sharing {
    const struct node_flows *flows;
    struct api_request *request; /* NULL: the asker left */
    struct ppn_node_id member;
};

static void sharing_gone(void *context, struct api_request *)
{
    struct sharing *sharing = context;
    sharing->request = NULL;
}

static void share(void *context, const struct node_image_found *image,
                  const struct ppn_failure *failure)
{
    struct sharing *sharing = context;
    char name[NODE_SHARED_NAME_MAX + 1];
    json_auto_t *value =
        image != NULL ? image_share_setting(&sharing->member, &image->hash, name) : NULL;

    if (sharing->request != NULL && value != NULL)
        node_serve_set_shared(sharing->flows->shared, sharing->request, name, value,
                              NODE_SHARED_ALL);
    else if (sharing->request != NULL)
        api_reply_failure(sharing->request,
                          image == NULL ? failure
                                        : &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
    free(sharing);
}

static const struct api_field share_fields[] = {
    {API_NAME(struct api_who, text, "node"), .required = true}, API_FIELDS_END};

static void serve_image_share(const struct node_call *call)
{
    struct node_member member;
    if (!node_serve_member(call->flows, call->request, call->arguments, &member))
        return;

    struct sharing *sharing = node_call_allocate(call, sizeof(*sharing));
    if (sharing == NULL)
        return;

    *sharing = (struct sharing){call->flows, call->request, member.id};
    api_request_watch(call->request, &(struct api_watch){.context = sharing, .gone = sharing_gone});
    node_images_resolve(call->flows->images, api_request_segment(call->request, 0), share, sharing);
}

const struct node_action node_action_image_share = {.no_vm = true,
                                                    .star = NODE_STAR_IMAGE,
                                                    .arguments_size = sizeof(struct api_who),
                                                    .fields = share_fields,
                                                    .run = serve_image_share};
