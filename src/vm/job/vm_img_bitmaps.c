// SPDX-License-Identifier: ISC
#include "vm/job/vm_img_bitmaps.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/image/image_qcow2_decode.h"

struct drop {
    enum vm_img_drop which;
    struct ppn_duration timeout;
    size_t next; /* an index into the list of bitmaps, which is script->kept */
    char path[];
};

bool vm_img_has_bitmaps(const char *path)
{
    uint8_t header[QCOW2_V3_HEADER];
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t size = pread(fd, header, sizeof(header), 0);
    close(fd);
    return size > 0 && qcow2_decode_header(ppn_slice(header, (size_t)size)).may_have_bitmaps;
}

static void run_img(struct vm_script *script, bool writable, const char *const *arguments)
{
    const struct drop *drop = script->data;
    struct vm_img_config config = {.arguments = arguments,
                                   .layers = {{drop->path, IMAGE_QCOW2, writable}},
                                   .layer_count = 1,
                                   .timeout = drop->timeout};
    vm_script_img_now(script, &config);
}

static void check(struct vm_script *script)
{
    const struct drop *drop = script->data;
    struct vm_img_config config = {.arguments = VM_IMG_ARGUMENTS("check", "-q", VM_IMG_DISK),
                                   .layers = {{.path = drop->path, .format = IMAGE_QCOW2}},
                                   .layer_count = 1,
                                   .timeout = drop->timeout};
    if (drop->which == VM_IMG_DROP_ALL_IF_SOUND)
        vm_script_img(script, &config, VM_IMG_FOUND_LEAKS);
}

static void list(struct vm_script *script)
{
    run_img(script, false, VM_IMG_ARGUMENTS("info", "--output=json", VM_IMG_DISK));
}

static void keep_list(struct vm_script *script)
{
    const json_t *qcow2 =
        json_object_get(json_object_get(script->result, "format-specific"), "data");
    json_decref(script->kept);
    script->kept = json_incref(json_object_get(qcow2, "bitmaps"));
}

static void remove_each(struct vm_script *script)
{
    struct drop *drop = script->data;
    const json_t *bitmap = json_array_get(script->kept, drop->next++);
    const char *name = json_string_value(json_object_get(bitmap, "name"));
    if (bitmap)
        vm_script_again(script);
    if (name && (drop->which != VM_IMG_DROP_BROKEN ||
                 ppn_json_has(json_object_get(bitmap, "flags"), "in-use")))
        run_img(script, true, VM_IMG_ARGUMENTS("bitmap", "--remove", "--", VM_IMG_DISK, name));
}

void vm_img_drop_bitmaps(struct vm_script *script, const char *path, enum vm_img_drop which,
                         struct ppn_duration timeout)
{
    static vm_script_step *const steps[] = {check, list, keep_list, remove_each, NULL};
    if (!vm_img_has_bitmaps(path))
        return;
    struct drop *drop = malloc(sizeof(*drop) + strlen(path) + 1);
    if (!drop) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *drop = (struct drop){.which = which, .timeout = timeout};
    memcpy(drop->path, path, strlen(path) + 1);
    free(script->data);
    script->data = drop;
    vm_script_call(script, steps);
}
