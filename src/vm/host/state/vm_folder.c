// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_folder.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/state/vm_resources.h"

void vm_move_directory(const char *root, const struct ppn_request_id *id,
                       char path[static VM_PATH_MAX + 1])
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(id, uuid);
    enum ppn_error error = os_path_join(path, VM_PATH_MAX + 1, root, uuid);
    PPN_ASSERT(error == PPN_OK);
}

void vm_move_path(const char *directory, uint32_t layer, char path[static VM_PATH_MAX + 1])
{
    enum ppn_error error =
        layer == VM_LAYER_PACK
            ? os_path_join(path, VM_PATH_MAX + 1, directory, VM_PACK_FILE)
            : os_path_join(path, VM_PATH_MAX + 1, directory, vm_layer(layer).file);
    PPN_ASSERT(error == PPN_OK);
}

enum ppn_error vm_move_delete(const char *directory, struct ppn_failure *failure)
{
    char gone[VM_PATH_MAX + sizeof(VM_GONE_SUFFIX)];
    (void)snprintf(gone, sizeof(gone), "%s" VM_GONE_SUFFIX, directory);
    enum ppn_error error = os_delete(gone, failure);
    if (error)
        return error;
    if (rename(directory, gone) != 0 && errno != ENOENT)
        return os_fail(failure, "cannot remove %s", directory);
    return os_delete(gone, failure);
}

static enum ppn_error sync_layer(struct vm_work *work)
{
    uint64_t disk_bytes = 0;
    return vm_layer_sync(work->directory, work->number, &disk_bytes, &work->failure);
}

void vm_sync_layer(struct vm_script *script, uint32_t layer)
{
    vm_script_work(script, &(struct vm_work){.run = sync_layer, .number = layer});
}

enum ppn_error vm_sync_directories(struct vm_work *work)
{
    enum ppn_error error = os_directory_sync(work->other, &work->failure);
    char *slash = strrchr(work->directory, '/');
    *slash = 0;
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

void vm_commit_layer(struct vm_script *script, const struct vm_record *record, uint32_t top,
                     uint32_t into)
{
    static const char *const arguments[] = {"commit", "-q", "-d", VM_IMG_DISK, NULL};
    char paths[VM_OVERLAYS_MAX + 1][VM_PATH_MAX + 1];
    struct vm_img_config config = {.arguments = arguments};
    struct vm_image image;
    if (!vm_host_image(script->scope->host, record, &image)) {
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM's base image is not on this node");
        return;
    }
    for (uint32_t layer = top + 1; layer-- > 0;) {
        if (layer != top && layer > into)
            continue;
        vm_move_path(script->directory, layer, paths[layer]);
        config.layers[config.layer_count++] = (struct vm_img_layer){
            .path = paths[layer], .format = IMAGE_QCOW2, .writable = layer >= into};
    }
    if (!vm_standalone(record))
        config.layers[config.layer_count++] =
            (struct vm_img_layer){.path = image.path, .format = image.format};
    vm_script_img(script, &config, 0);
}
