// SPDX-License-Identifier: ISC
#include "vm/move/vm_steps.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "os/os_delete.h"
#include "vm/disk/vm_pack.h"
#include "vm/move/vm_move_internal.h"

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
        return ppn_fail(failure, os_errno(errno), "cannot remove %s: %s", directory,
                        strerror(errno));
    return os_delete(gone, failure);
}

struct vm_transit vm_transit_of(const struct vm_script *script)
{
    return vm_record_of(script)->transit;
}

void vm_transit_set(struct vm_instance *instance, struct vm_transit transit)
{
    const struct vm_transit *was = &instance->vm.record.transit;
    if (was->overlays == transit.overlays && was->merging == transit.merging &&
        was->sealed == transit.sealed && was->mirror == transit.mirror)
        return;
    struct vm_event event = {.kind = VM_EVENT_TRANSIT, .transit = transit};
    enum ppn_error error = vm_instance_step(instance, &event);
    PPN_ASSERT(error == PPN_OK);
}

bool vm_has_process(const struct vm_script *script)
{
    return vm_instance_of(script)->vm.process == VM_PROCESS_ALIVE;
}

void vm_step_settle(struct vm_script *script)
{
    const struct vm_instance *instance = vm_instance_of(script);
    const struct vm *vm = &instance->vm;
    bool answers = vm->answers && !vm->killed && !instance->exited && instance->qmp;
    if (vm->record.removing || vm->record.status.state == PPN_VM_TRASHED)
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM was removed");
    else if (instance->find_tries > 0 || (vm->process != VM_PROCESS_NONE && !answers) ||
             vm_instance_tracked(instance))
        vm_script_wait(script, "the VM's QEMU does not answer");
}

void vm_step_written(struct vm_script *script)
{
    if (!vm_instance_written(vm_instance_of(script)))
        vm_script_wait(script, "the VM's record cannot be written; see ppn status");
}

static void ask_disks(struct vm_script *script)
{
    if (script->encrypted)
        vm_block_query_stats(script);
    else
        vm_block_query_devices(script);
}

const json_t *vm_beneath_luks(const struct vm_script *script)
{
    for (size_t i = 0; i < json_array_size(script->result); i++) {
        const json_t *luks = json_object_get(json_array_get(script->result, i), "parent");
        const char *name = json_string_value(json_object_get(luks, "node-name"));
        if (name && strcmp(name, VM_NODE_LUKS) == 0)
            return json_object_get(luks, "parent");
    }
    return NULL;
}

/* A result above VM_OVERLAYS_MAX means that the node is no layer. */
static uint32_t layer_of_stats(const json_t *node)
{
    const char *name = json_string_value(json_object_get(node, "node-name"));
    return vm_layer_of_node(name ? name : "");
}

static bool read_encrypted_top(struct vm_script *script)
{
    const json_t *top = vm_beneath_luks(script);
    while (top && layer_of_stats(top) > VM_OVERLAYS_MAX) /* the filter of a job */
        top = json_object_get(top, "parent");
    script->scope->top = layer_of_stats(top);
    script->scope->below = layer_of_stats(json_object_get(top, "backing"));
    if (script->scope->below >= script->scope->top)
        script->scope->below = 0;
    return script->scope->top <= vm_transit_of(script).overlays;
}

static void read_top(struct vm_script *script)
{
    if (script->encrypted && read_encrypted_top(script))
        return;
    for (size_t i = 0; i < json_array_size(script->result); i++) {
        const char *node = NULL;
        if (json_unpack(json_array_get(script->result, i), "{s:{s:s}}", "inserted", "node-name",
                        &node) != 0)
            continue;
        script->scope->top = vm_layer_of_node(node);
        if (script->scope->top <= vm_transit_of(script).overlays)
            return;
    }
    vm_script_fail(script, PPN_ERROR_IO, "QEMU has another disk than the VM's record names");
}

void vm_step_find_top(struct vm_script *script)
{
    static vm_script_step *const steps[] = {ask_disks, read_top, NULL};
    vm_script_call(script, steps);
}

static void go_on(struct vm_script *script)
{
    char why[PPN_REASON_MAX + 1] = "";
    if (vm_status_is(script, "paused") || vm_status_is(script, "postmigrate")) {
        if (vm_instance_may_run(vm_instance_of(script), why))
            vm_control_resume(script);
        else
            vm_script_fail(script, PPN_ERROR_CONFLICT, "the guest stays paused: %s", why);
    } else if (vm_status_is(script, "finish-migrate")) {
        vm_script_go_to(script, vm_control_query_status);
        vm_script_sleep(script, ppn_ms(VM_SCRIPT_POLL_MS));
    }
}

void vm_step_go_on(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_control_query_status, go_on, NULL};
    vm_script_call(script, steps);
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
