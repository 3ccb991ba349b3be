// SPDX-License-Identifier: ISC
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/model/vm.h"
#include "lib/image/image_inside.h"
#include "lib/os/os_file.h"

enum { NAMES_SCHEMA = 1, NAMES_FILE_MAX = 256 * 1024 };

static enum ppn_error names_path(const struct image_store *store, char *path)
{
    return os_path_join(path, IMAGE_PATH_MAX + 1, store->directory, "names.json");
}

/* Marks the images that were fetched for VMs. If this list is lost, they are never removed
 * automatically. */
static bool take_for_vms(struct image_store *store, const json_t *list)
{
    size_t index;
    json_t *value;
    json_array_foreach(list, index, value)
    {
        struct ppn_hash hash;
        const char *hex = json_string_value(value);
        if (!hex || ppn_unhex(hex, hash.bytes, sizeof(hash.bytes)))
            return false;
        image_mark_for_vm(store, &hash);
    }
    return true;
}

/* 0.2.0 neither writes nor reads this field. An image without an entry is looked at again. */
static void take_firmware(struct image_store *store, json_t *marks)
{
    const char *hex;
    json_t *value;
    json_object_foreach(marks, hex, value)
    {
        struct ppn_hash hash;
        enum ppn_firmware firmware;
        const char *name = json_string_value(value);
        if (name && !ppn_firmware_parse(name, &firmware) &&
            !ppn_unhex(hex, hash.bytes, sizeof(hash.bytes)))
            image_mark_firmware(store, &hash, firmware);
    }
}

static bool take_names(struct image_store *store, json_t *root)
{
    const char *name;
    json_t *value, *names = json_object_get(root, "names");
    if (json_integer_value(json_object_get(root, "schema")) != NAMES_SCHEMA ||
        !json_is_object(names))
        return false;
    json_object_foreach(names, name, value)
    {
        struct ppn_hash hash;
        const char *hex = json_string_value(value);
        if (!hex || !ppn_image_name_valid(name) || ppn_unhex(hex, hash.bytes, sizeof(hash.bytes)))
            return false;
        const struct image *image = image_store_by_hash(store, &hash);
        if (!image)
            continue; /* its file is gone */
        struct image_facts facts = image->facts;
        if (image_table_add(store, &hash, &facts, name))
            return false;
    }
    take_firmware(store, json_object_get(root, "firmware"));
    return take_for_vms(store, json_object_get(root, "for_vms"));
}

enum ppn_error image_names_load(struct image_store *store, struct ppn_failure *failure)
{
    char path[IMAGE_PATH_MAX + 1], aside[IMAGE_PATH_MAX + 16];
    uint8_t *text = NULL;
    size_t size = 0;
    enum ppn_error error = names_path(store, path);
    if (!error)
        error = os_file_read(path, NAMES_FILE_MAX, &text, &size, failure);
    if (error)
        return error == PPN_ERROR_NOT_FOUND ? PPN_OK : error;
    json_error_t where;
    json_t *root = json_loadb((const char *)text, size, JSON_REJECT_DUPLICATES, &where);
    free(text);
    bool ok = root && take_names(store, root);
    json_decref(root);
    if (ok)
        return PPN_OK;
    (void)snprintf(aside, sizeof(aside), "%s.damaged", path);
    (void)rename(path, aside);
    ppn_log(PPN_LOG_ERROR, "image-names",
            "%s is damaged and was set aside; the images are still available by hash, but must be "
            "named again",
            path);
    return PPN_OK;
}

char *image_names_text(const struct image_store *store, char path[static IMAGE_PATH_MAX + 1])
{
    char hex[IMAGE_HEX_MAX];
    if (names_path(store, path))
        return NULL;
    json_t *names = json_object(), *for_vms = json_array(), *firmware = json_object();
    for (uint32_t i = 0; i < store->count; i++) {
        ppn_hex(store->images[i].hash.bytes, PPN_HASH_SIZE, hex);
        if (store->images[i].has_firmware)
            json_object_set_new(firmware, hex,
                                json_string(ppn_firmware_name(store->images[i].facts.firmware)));
        if (store->images[i].name[0])
            json_object_set_new(names, store->images[i].name, json_string(hex));
        else if (store->images[i].for_vm)
            json_array_append_new(for_vms, json_string(hex));
    }
    json_t *root = json_pack("{s:i, s:o, s:o, s:o}", "schema", NAMES_SCHEMA, "names", names,
                             "for_vms", for_vms, "firmware", firmware);
    char *text = root ? json_dumps(root, JSON_INDENT(2) | JSON_SORT_KEYS) : NULL;
    json_decref(root);
    return text;
}
