// SPDX-License-Identifier: ISC
#include "vm/increment/vm_increment_bitmaps.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/base/text.h"
#include "vm/json/vm_json.h"

#define OURS "ppn/"

/* QEMU has up to five bitmaps during a round, and all must fit into the VM's memory limit. */
enum { BITS_MAX = 16 * 1024 * 1024 * 8 };

bool vm_bitmap_consumer_valid(const char *consumer)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789-_.";
    size_t length = strlen(consumer);
    return length > 0 && length <= VM_INCREMENT_CONSUMER_MAX && strspn(consumer, allowed) == length;
}

void vm_bitmap_name(const struct vm_bitmap_key *key, const char *contents,
                    char name[static VM_BITMAP_NAME])
{
    char point[PPN_UUID_TEXT];
    ppn_request_id_text(key->point, point);
    int length = snprintf(name, VM_BITMAP_NAME, OURS "%" PRIu64 "/%s/%s/%s", key->epoch,
                          key->consumer, point, contents);
    PPN_ASSERT(length > 0 && length < VM_BITMAP_NAME);
}

uint32_t vm_bitmap_granularity(uint64_t disk_bytes, uint32_t block_bytes)
{
    while (disk_bytes / block_bytes > BITS_MAX)
        block_bytes *= 2;
    return block_bytes;
}

static const json_t *bitmaps_of(const json_t *node)
{
    return json_object_get(node, "dirty-bitmaps");
}

static const char *name_of(const json_t *bitmap)
{
    return json_string_value(json_object_get(bitmap, "name"));
}

static bool is_broken(const json_t *bitmap)
{
    return ppn_json_flag(bitmap, "inconsistent");
}

bool vm_bitmap_has_consumer(const json_t *node, const char *consumer)
{
    char part[VM_BITMAP_NAME];
    (void)snprintf(part, sizeof(part), "/%s/", consumer);

    for (size_t i = 0; i < json_array_size(bitmaps_of(node)); i++)
        if (strstr(ppn_json_text(json_array_get(bitmaps_of(node), i), "name"), part))
            return true;
    return false;
}

const json_t *vm_bitmap_named(const json_t *node, const char *name)
{
    return ppn_json_item(bitmaps_of(node), "name", name);
}

uint64_t vm_bitmap_bytes(const json_t *bitmap)
{
    const json_t *count = json_object_get(bitmap, "count");
    return json_is_integer(count) && json_integer_value(count) >= 0
               ? (uint64_t)json_integer_value(count)
               : UINT64_MAX;
}

/* Only clusters with a dirty bit are stored. The bitmap's table and the directory take one each. */
uint64_t vm_bitmap_stored_bytes(const json_t *node, const json_t *bitmap)
{
    const json_t *image = json_object_get(node, "image");
    uint64_t cluster = ppn_json_count(image, "cluster-size"),
             block = ppn_json_count(bitmap, "granularity");
    if (!ppn_json_flag(bitmap, "persistent") || is_broken(bitmap))
        return 0;
    if (cluster == 0 || cluster > UINT32_MAX || block == 0)
        return UINT64_MAX;

    uint64_t clusters = (ppn_json_count(image, "virtual-size") / block / 8 / cluster) + 1;
    return (ppn_min(clusters, vm_bitmap_bytes(bitmap) / block) + 2) * cluster;
}

const json_t *vm_bitmap_find(const json_t *node, const struct vm_bitmap_key *key)
{
    char start[VM_BITMAP_NAME];
    if (!key->point)
        return NULL;
    vm_bitmap_name(key, "", start);
    for (size_t i = 0; i < json_array_size(bitmaps_of(node)); i++) {
        const json_t *bitmap = json_array_get(bitmaps_of(node), i);
        if (ppn_text_after(name_of(bitmap), start) && strlen(name_of(bitmap)) < VM_BITMAP_NAME &&
            !is_broken(bitmap) && ppn_json_flag(bitmap, "recording") &&
            json_integer_value(json_object_get(bitmap, "granularity")) >= key->block_bytes)
            return bitmap;
    }
    return NULL;
}

const char *vm_bitmap_stale(const json_t *node, const struct vm_bitmap_key *key)
{
    return vm_bitmap_stale_except(node, key, NULL);
}

const char *vm_bitmap_stale_except(const json_t *node, const struct vm_bitmap_key *key,
                                   const json_t *kept)
{
    const json_t *wanted = vm_bitmap_find(node, key);
    const char *oldest = NULL, *oldest_point = NULL;
    char epoch[VM_BITMAP_NAME];
    uint32_t others = 0;
    (void)snprintf(epoch, sizeof(epoch), OURS "%" PRIu64 "/", key->epoch);
    for (size_t i = 0; i < json_array_size(bitmaps_of(node)); i++) {
        const json_t *bitmap = json_array_get(bitmaps_of(node), i);
        const char *name = name_of(bitmap), *consumer = ppn_text_after(name, epoch);
        const char *point = consumer ? strchr(consumer, '/') : NULL;
        if (!name || bitmap == wanted || bitmap == kept || ppn_json_flag(bitmap, "busy") ||
            (ppn_text_after(name, VM_BITMAP_RESYNC) && !is_broken(bitmap)) ||
            (!ppn_text_after(name, OURS) && !is_broken(bitmap)))
            continue;
        if (is_broken(bitmap) || !point ||
            (key->consumer && ppn_text_after(consumer, key->consumer) == point))
            return name;
        others++;
        if (!oldest || strcmp(point, oldest_point) < 0) { /* point ids sort by time */
            oldest = name;
            oldest_point = point;
        }
    }
    return key->consumer && others > 2 * (VM_INCREMENT_CONSUMERS_MAX - 1) ? oldest : NULL;
}
