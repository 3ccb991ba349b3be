// SPDX-License-Identifier: ISC

/* The store's table of images, in memory. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "lib/image/image_inside.h"
#include "lib/os/os_file.h"

enum { HASH_DIGITS_MIN = 8 };

void image_file_name(const struct ppn_hash *hash, enum image_format format, char *name)
{
    char hex[IMAGE_HEX_MAX];
    ppn_hex(hash->bytes, PPN_HASH_SIZE, hex);
    (void)snprintf(name, IMAGE_FILE_NAME_MAX, "%s.%s", hex, image_format_name(format));
}

void image_store_path(const struct image_store *store, const struct image *image, char *path)
{
    char name[IMAGE_FILE_NAME_MAX];
    image_file_name(&image->hash, image->facts.format, name);
    enum ppn_error error = os_path_join(path, IMAGE_PATH_MAX + 1, store->directory, name);
    PPN_ASSERT(error == PPN_OK);
}

static int compare(const void *left, const void *right)
{
    const struct image *a = left, *b = right;
    int order = strcmp(a->name, b->name);
    return order ? order : ppn_hash_compare(&a->hash, &b->hash);
}

static void sort(struct image_store *store)
{
    qsort(store->images, store->count, sizeof(store->images[0]), compare);
}

static uint32_t entries_of(const struct image_store *store, const struct ppn_hash *hash)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < store->count; i++)
        count += ppn_hash_equal(&store->images[i].hash, hash);
    return count;
}

/* Removes a name. If it is the image's only entry, the entry stays without a name. */
static void drop_name(struct image_store *store, const char *name)
{
    for (uint32_t i = 0; i < store->count; i++) {
        struct image *image = &store->images[i];
        if (strcmp(image->name, name) != 0)
            continue;
        if (entries_of(store, &image->hash) == 1)
            image->name[0] = 0;
        else
            *image = store->images[--store->count];
        return;
    }
}

static uint64_t allocated_bytes(const struct image_store *store, const struct image *image)
{
    char path[IMAGE_PATH_MAX + 1];
    struct stat status;

    image_store_path(store, image, path);
    return stat(path, &status) == 0 ? (uint64_t)status.st_blocks * S_BLKSIZE : 0;
}

enum ppn_error image_table_add(struct image_store *store, const struct ppn_hash *hash,
                               const struct image_facts *facts, const char *name)
{
    PPN_ASSERT(!name[0] || ppn_image_name_valid(name));
    const struct image *named = name[0] ? image_store_find(store, name) : NULL;
    if (named && !strcmp(named->name, name) && ppn_hash_equal(&named->hash, hash))
        return PPN_OK;
    if (name[0])
        drop_name(store, name);
    struct image *target = NULL;
    for (uint32_t i = 0; i < store->count; i++) {
        struct image *image = &store->images[i];
        if (ppn_hash_equal(&image->hash, hash) && (!image->name[0] || !name[0]))
            target = image;
    }
    if (!target) {
        if (store->count == PPN_IMAGES_MAX)
            return PPN_ERROR_FULL;
        const struct image *twin = image_store_by_hash(store, hash);
        target = &store->images[store->count++];
        *target = twin ? *twin : (struct image){.hash = *hash, .facts = *facts};
        target->allocated_bytes = allocated_bytes(store, target);
    }
    if (name[0]) {
        (void)ppn_text_copy(target->name, sizeof(target->name), name);
        target->for_vm = false;
    }
    sort(store);
    return PPN_OK;
}

const struct image *image_store_by_hash(const struct image_store *store,
                                        const struct ppn_hash *hash)
{
    for (uint32_t i = 0; i < store->count; i++)
        if (ppn_hash_equal(&store->images[i].hash, hash))
            return &store->images[i];
    return NULL;
}

const struct image *image_store_find(const struct image_store *store, const char *name)
{
    const struct image *found = NULL;
    char hex[IMAGE_HEX_MAX];
    for (uint32_t i = 0; i < store->count; i++)
        if (name[0] && !strcmp(store->images[i].name, name))
            return &store->images[i];
    size_t digits = strlen(name);
    if (digits < HASH_DIGITS_MIN || digits >= IMAGE_HEX_MAX)
        return NULL;
    for (uint32_t i = 0; i < store->count; i++) {
        ppn_hex(store->images[i].hash.bytes, PPN_HASH_SIZE, hex);
        if (strncmp(hex, name, digits) != 0)
            continue;
        if (found && !ppn_hash_equal(&found->hash, &store->images[i].hash))
            return NULL;
        found = &store->images[i];
    }
    return found;
}

void image_store_set_facts(struct image_store *store, const struct ppn_hash *hash,
                           const struct image_facts *facts)
{
    for (uint32_t i = 0; i < store->count; i++) {
        struct image *image = &store->images[i];
        enum ppn_firmware firmware = image->facts.firmware;
        if (!ppn_hash_equal(&image->hash, hash))
            continue;

        if (facts && image->bad_header)
            image->facts = *facts;
        image->facts.firmware = firmware;
        image->bad_header = !facts;
        image->damaged |= image->bad_header;
    }
}

void image_mark_for_vm(struct image_store *store, const struct ppn_hash *hash)
{
    for (uint32_t i = 0; i < store->count; i++)
        if (ppn_hash_equal(&store->images[i].hash, hash))
            store->images[i].for_vm = store->images[i].name[0] == '\0';
}

void image_mark_firmware(struct image_store *store, const struct ppn_hash *hash,
                         enum ppn_firmware firmware)
{
    for (uint32_t i = 0; i < store->count; i++) {
        if (!ppn_hash_equal(&store->images[i].hash, hash))
            continue;
        store->images[i].facts.firmware = firmware;
        store->images[i].has_firmware = true;
    }
}
