// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_image_fit.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_scope.h"
#include "vm/host/state/vm_shared.h"
#include "vm/job/vm_img_bitmaps.h"
#include "vm/secret/vm_layout_tag.h"

enum { NUMBER_TEXT = 24 };

static const struct vm_record *record_of(const struct vm_script *script)
{
    return &vm_instance_find(script->scope->host, &script->scope->id)->vm.record;
}

/* Runs qemu-img on what the guest sees: all layers, and inside them any encrypted volume. The base
 * image ends within the system disk, so it is not needed. With `size` NULL, it only reads. */
static void run_on_image(struct vm_script *script, const char *command, const char *option,
                         const char *size)
{
    const struct vm_record *record = record_of(script);
    bool encrypted = record->config.demand.encrypted;
    char paths[VM_OVERLAYS_MAX + 1][VM_PATH_MAX + 1];
    struct ppn_failure failure;
    struct vm_key key;
    struct vm_img_config config = {
        .arguments =
            VM_IMG_ARGUMENTS(command, option, encrypted ? VM_IMG_CLEAR : VM_IMG_DISK, size),
        .layer_count = encrypted ? record->transit.overlays + 1 : 1,
        .key = encrypted ? &key : NULL};

    for (uint32_t i = 0; i < config.layer_count; i++) {
        vm_move_path(script->directory, record->transit.overlays - i, paths[i]);
        config.layers[i] = (struct vm_img_layer){
            .path = paths[i], .format = IMAGE_QCOW2, .writable = i == 0 && size != NULL};
    }

    if (encrypted && (vm_keys_need(script->scope->host, &record->config.lock, &key, &failure) ||
                      vm_layout_tag_check(&record->config, &key, &failure)))
        vm_script_fail_with(script, &failure);
    else
        vm_script_img(script, &config, 0);
    sodium_memzero(&key, sizeof(key));
}

static void measure(struct vm_script *script)
{
    run_on_image(script, "info", "--output=json", NULL);
}

static bool layout_covers(const struct ppn_demand *demand, uint64_t image_bytes)
{
    bool divided = ppn_demand_has_data_disks(demand);

    if (ppn_disks_span_is_marked(image_bytes))
        return divided && image_bytes <= ppn_disks_span_bytes(demand);
    return !divided || image_bytes <= ppn_disks_layout(demand).disks[0].bytes;
}

static void compare(struct vm_script *script)
{
    const struct ppn_demand *demand = &record_of(script)->config.demand;
    uint64_t bytes = ppn_json_count(script->result, "virtual-size");

    script->scope->layer = 0;
    if (bytes == 0)
        vm_script_fail(script, PPN_ERROR_IO, "qemu-img does not report the size of its disk");
    else if (!layout_covers(demand, bytes))
        vm_script_fail_with(script,
                            PPN_ADVISED(PPN_ERROR_CONFLICT, PPN_NEXT(LIST_BACKUPS),
                                        "its image has more or larger disks than its settings; "
                                        "restore a backup as a new VM: see {next}"));
    else if (!ppn_demand_has_data_disks(demand) || bytes == ppn_disks_span_bytes(demand))
        vm_script_return(script);
}

/* ---- growing; what was measured grows last, so an interrupted run is repeated ---- */

static void drop_bitmaps(struct vm_script *script)
{
    char path[VM_PATH_MAX + 1];

    vm_move_path(script->directory, script->scope->layer, path);
    vm_img_drop_bitmaps(script, path, VM_IMG_DROP_BROKEN, ppn_seconds(0));
}

static void grow_layer(struct vm_script *script)
{
    char path[VM_PATH_MAX + 1], size[NUMBER_TEXT];
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("resize", "-q", VM_IMG_DISK, size),
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1};

    vm_move_path(script->directory, script->scope->layer, path);
    (void)snprintf(size, sizeof(size), "%" PRIu64, ppn_vm_image_bytes(&record_of(script)->config));
    vm_script_img(script, &config, 0);
}

static void next_layer(struct vm_script *script)
{
    if (script->scope->layer++ < record_of(script)->transit.overlays)
        vm_script_go_to(script, drop_bitmaps);
}

static void grow_inner(struct vm_script *script)
{
    const struct ppn_demand *demand = &record_of(script)->config.demand;
    char size[NUMBER_TEXT];

    (void)snprintf(size, sizeof(size), "%" PRIu64, ppn_disks_span_bytes(demand));
    if (demand->encrypted)
        run_on_image(script, "resize", "-q", size);
}

void vm_image_fit(struct vm_script *script)
{
    static vm_script_step *const steps[] = {measure,    compare,    drop_bitmaps, grow_layer,
                                            next_layer, grow_inner, NULL};

    if (vm_image_fit_applies(&record_of(script)->config.demand))
        vm_script_call(script, steps);
}
