// SPDX-License-Identifier: ISC
#include "services/failover/only_there.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/model/selftest_id.h"
#include "lib/model/too_old.h"
#include "node/images/images.h"
#include "node/pool/flows.h"
#include "node/pool/former.h"
#include "node/vms/directory.h"
#include "services/backup/destination/repository.h"
#include "services/backup/schedule/schedule.h"

struct listing {
    const struct node_only_there *facts;
    const struct placement_node *node;
    json_t *items;
    bool failed;
};

/* Takes ownership of `text`, a noun phrase. Returns the item, which may be NULL. */
static json_t *add(struct listing *listing, const char *kind, const char *name, json_t *text)
{
    json_t *item = json_pack("{ss ss so ss}", "kind", kind, "name", name, "text", text, "fix", "");
    if (json_array_append_new(listing->items, item) == 0)
        return item;
    listing->failed = true;
    return NULL;
}

static void advise(json_t *item, struct ppn_advice advice, const char *fix)
{
    if (item == NULL)
        return;
    (void)json_object_set_new(item, "fix", json_string(fix));
    (void)ppn_advice_add(item, &advice);
}

#define ADVISE(item, advice, format)                                                               \
    do {                                                                                           \
        char fix[WHAT_IF_TEXT];                                                                    \
        ppn_advise(fix, sizeof(fix), &(advice), format);                                           \
        advise(item, advice, fix);                                                                 \
    } while (0)

static bool is_online(const struct listing *listing)
{
    return listing->node->state <= PLACEMENT_STATE_SUSPECT;
}

/* ---- VMs and replicas ---- */

/* Marks an item that a move of this VM takes along. */
static void belongs_to(json_t *item, const struct ppn_vm_info *vm)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&vm->id, id);
    (void)json_object_set_new(item, "vm_id", json_string(id));
}

static void list_own_vm(struct listing *listing, const struct what_if_effect *effect)
{
    const char *name = effect->vm->config.name;
    json_t *item;
    if (effect->kind == WHAT_IF_LOST)
        item = add(listing, "vm", name, json_sprintf("the VM %s and its snapshots", name));
    else if (effect->kind == WHAT_IF_BACKUP)
        item =
            add(listing, "vm", name,
                json_sprintf("the VM %s and its snapshots, except what is in its backups", name));
    else
        item = add(listing, "changes", name,
                   json_sprintf("any changes and snapshots of %s that have not reached its "
                                "replica on %s",
                                name, effect->node));

    belongs_to(item, effect->vm);
    if (is_online(listing) && ppn_is_too_old(listing->node->profile))
        advise(item, effect->advice, effect->fix); /* it can give no VM away before its upgrade */
    else if (is_online(listing))
        ADVISE(item, PPN_NEXT(MOVE_AWAY, name), "move the VM: {next}");
}

static const struct what_if_effect *effect_on(const struct listing *listing,
                                              const struct what_if_vm *vm)
{
    for (uint32_t i = 0; i < listing->facts->effect_count; i++) {
        if (listing->facts->effects[i].vm == vm->info)
            return &listing->facts->effects[i];
    }
    return NULL;
}

static void list_vms(struct listing *listing)
{
    const struct what_if_pool *pool = listing->facts->pool;
    for (const struct what_if_vm *vm = pool->vms; vm < pool->vms + pool->vm_count; vm++) {
        const struct what_if_effect *effect = effect_on(listing, vm);
        const char *name = vm->info->config.name;
        if (effect != NULL && vm->node == listing->facts->node)
            list_own_vm(listing, effect);
        else if (effect != NULL)
            advise(add(listing, "last-replica", name,
                       json_sprintf("the only replica of %s, whose own disk is offline or faulty",
                                    name)),
                   effect->advice, effect->fix);
    }
}

/* These come last, because nothing is lost with them. */
static void list_replicas(struct listing *listing)
{
    const struct what_if_pool *pool = listing->facts->pool;
    for (const struct what_if_vm *vm = pool->vms; vm < pool->vms + pool->vm_count; vm++) {
        const char *name = vm->info->config.name;
        if (vm->replica_node != listing->facts->node || effect_on(listing, vm) != NULL)
            continue;

        json_t *item = add(listing, "replica", name,
                           json_sprintf("the replica of %s, with any recovery points of it", name));
        if (is_online(listing))
            ADVISE(item, PPN_NEXT(PROTECT_ON, name), "move the replica: {next}");
    }
}

static void list_effects(struct listing *listing)
{
    const struct what_if_duties *duties = &listing->facts->pool->duties[listing->facts->node];
    for (uint32_t i = 0; i < listing->facts->effect_count; i++) {
        const struct what_if_effect *effect = &listing->facts->effects[i];
        bool orphan = effect->kind == WHAT_IF_ORPHANS;
        const char *vm = orphan ? duties->orphan : duties->missing_vm;
        json_t *item = NULL;
        if (orphan || effect->kind == WHAT_IF_MISSING)
            item = add(listing, "last-replica", vm != NULL ? vm : "",
                       json_sprintf("the only replica of %s, %s%s, and of any other such VM",
                                    vm != NULL ? vm : "a VM",
                                    orphan ? "whose machine is offline or revoked"
                                           : "which is missing from ",
                                    orphan ? "" : duties->lost_by));
        else if (effect->kind == WHAT_IF_ADMIN_KEY)
            item = add(listing, "admin-key", "",
                       json_string("the only admin key that is stored on a machine"));
        advise(item, effect->advice, effect->fix);
    }
}

/* ---- the trash ---- */

static bool list_trashed(void *context, const struct node_vm *vm)
{
    struct listing *listing = context;
    const struct ppn_vm_info *info = &vm->info;
    const struct ppn_protection_status *protection = &info->status.protection;
    const char *name = info->config.name, *what = "";
    if (info->status.state != PPN_VM_TRASHED || !ppn_node_id_equal(&vm->node, &listing->node->id) ||
        ppn_is_selftest_id(&info->id))
        return true;

    if (protection->rewound_vm[0] != '\0')
        what = ": the newer state of a disk that went back in time";
    else if (protection->divergence != PPN_DIVERGENCE_NONE ||
             info->ownership.standing == PPN_STANDING_SUPERSEDED)
        what = ": a disk from before a failover, which may have data that the VM does not have";

    json_t *item = add(listing, "trash", name, json_sprintf("%s, in its trash%s", name, what));
    if (is_online(listing))
        ADVISE(item, PPN_NEXT(LIST_TRASH), "restore it and move it: see {next}");
    return true;
}

/* ---- images ---- */

void node_image_census_add(struct node_image_census *census, const struct node_image_found *image)
{
    struct node_image_found *images =
        reallocarray(census->images, census->count + 1, sizeof(*images));
    if (images == NULL) {
        census->failed = true;
        return;
    }
    census->images = images;
    census->images[census->count++] = *image;
}

void node_image_census_free(struct node_image_census *census)
{
    free(census->images);
    *census = (struct node_image_census){};
}

/* Whether another member has an intact image whose hash begins with these bytes. A copy without a
 * name does not count, because no new VM can ask for it. */
static bool is_elsewhere(const struct listing *listing, const uint8_t *hash, size_t size)
{
    const struct node_flows *flows = listing->facts->flows;
    const struct node_image_census *census = listing->facts->census;
    for (size_t i = 0; i < census->count; i++) {
        if (!ppn_node_id_equal(&census->images[i].holder, &listing->node->id) &&
            census->images[i].name[0] != '\0' &&
            memcmp(census->images[i].hash.bytes, hash, size) == 0)
            return true;
    }

    uint32_t count = 0;
    const struct image *own = image_store_list(node_images_store(flows->images), &count);
    for (uint32_t i = 0; i < count; i++) {
        if (!own[i].damaged && own[i].name[0] != '\0' && memcmp(own[i].hash.bytes, hash, size) == 0)
            return !ppn_node_id_equal(&flows->pool->identity.id, &listing->node->id);
    }
    return false;
}

/* An image without a name is only kept for the VMs that use it, and moves with them. */
static void list_image(struct listing *listing, const struct ppn_hash *hash, const char *name,
                       enum image_cd cd)
{
    if (name[0] == '\0' || is_elsewhere(listing, hash->bytes, sizeof(hash->bytes)))
        return;

    json_t *text = json_sprintf("the %s %s", cd == IMAGE_CD_NONE ? "image" : "ISO file", name);
    ADVISE(add(listing, "image", name, text), PPN_NEXT(FETCH_IMAGE, name),
           "copy it, on another machine: {next}");
}

/* The name is known only if a VM was created from the image. */
static void list_announced_image(struct listing *listing, const struct ppn_image_tag *tag)
{
    const struct what_if_pool *pool = listing->facts->pool;
    char hex[(2 * sizeof(tag->bytes)) + 1];
    if (is_elsewhere(listing, tag->bytes, sizeof(tag->bytes)))
        return;

    for (const struct what_if_vm *vm = pool->vms; vm < pool->vms + pool->vm_count; vm++) {
        const struct ppn_demand *demand = &vm->info->config.demand;
        if (memcmp(demand->image_hash.bytes, tag->bytes, sizeof(tag->bytes)) == 0) {
            (void)add(listing, "image", demand->image, json_sprintf("the image %s", demand->image));
            return;
        }
    }
    ppn_hex(tag->bytes, sizeof(tag->bytes), hex);
    (void)add(listing, "image", "", json_sprintf("an image whose SHA-256 begins with %s", hex));
}

static void list_images(struct listing *listing)
{
    const struct node_flows *flows = listing->facts->flows;
    const struct node_image_census *census = listing->facts->census;
    const struct ppn_profile *profile = listing->node->profile;
    if (ppn_node_id_equal(&flows->pool->identity.id, &listing->node->id)) {
        uint32_t count = 0;
        const struct image *own = image_store_list(node_images_store(flows->images), &count);
        for (uint32_t i = 0; i < count; i++)
            list_image(listing, &own[i].hash, own[i].name, own[i].facts.cd);
        return;
    }

    bool answered = false;
    for (size_t i = 0; i < census->count; i++) {
        const struct node_image_found *image = &census->images[i];
        if (!ppn_node_id_equal(&image->holder, &listing->node->id))
            continue;
        answered = true;
        list_image(listing, &image->hash, image->name, image->cd);
    }
    for (uint32_t i = 0; !answered && profile != NULL && i < profile->image_count; i++)
        list_announced_image(listing, &profile->images[i]);
}

/* ---- backups ---- */

static json_t *describe_destination(const struct listing *listing, const char *location,
                                    bool scheduled)
{
    const char *successor = node_successor_name(listing->facts->flows->pool, &listing->node->id);
    if (!scheduled)
        return json_sprintf("the backups in %s", location);
    if (successor != NULL)
        return json_sprintf("the backups in %s; scheduled backups continue there once %s has "
                            "that disk",
                            location, successor);
    return json_sprintf("the backups in %s; scheduled backups to it will stop, unless a machine "
                        "that replaces %s has that disk",
                        location, listing->node->name);
}

static void list_destinations(struct listing *listing)
{
    const struct node_backups *backups = listing->facts->flows->backups;
    struct restic_repository repo;
    for (uint32_t cursor = 0; backups != NULL && node_repository_next(backups, &cursor, &repo);) {
        const struct restic_location *location = &repo.location;
        if (!node_repository_is_on(listing->facts->flows->pool, &repo, &listing->node->id))
            continue;

        bool scheduled = node_schedule_uses(listing->facts->flows->schedule, location->text);
        json_t *item = add(listing, "backups", location->text,
                           describe_destination(listing, location->text, scheduled));
        (void)json_object_set_new(item, "scheduled", json_boolean(scheduled));
        ADVISE(item, PPN_NEXT(LIST_BACKUPS),
               "keep that disk, and add it as a destination on another machine: see {next}");
    }
    sodium_memzero(&repo, sizeof(repo));
}

json_t *node_only_there(const struct node_only_there *facts)
{
    struct listing listing = {facts, &facts->pool->nodes[facts->node], json_array(),
                              facts->census->failed};
    list_vms(&listing);
    list_effects(&listing);
    node_vm_each(facts->flows->directory, list_trashed, &listing);
    list_destinations(&listing);
    list_images(&listing);
    list_replicas(&listing);

    if (!listing.failed)
        return listing.items;
    json_decref(listing.items);
    return NULL;
}
