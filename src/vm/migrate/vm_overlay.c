// SPDX-License-Identifier: ISC
/* Puts a new overlay on a VM's disk, whether the guest runs or not. */

#include "vm/host/state/vm_resources.h"
#include "vm/migrate/vm_steps.h"

static enum ppn_error create_layer(struct vm_work *work)
{
    return vm_layer_create_overlay(work->directory, work->number, work->user, &work->failure);
}

static void make_overlay(struct vm_script *script)
{
    uint32_t layer = script->scope->layer, overlays = vm_transit_of(script).overlays;
    uid_t user = vm_host_uid(script->scope->host, vm_record_of(script)->slot);
    if (layer >= VM_OVERLAYS_MAX)
        vm_script_fail(script, PPN_ERROR_FULL, "the disk already has %d overlays", VM_OVERLAYS_MAX);
    else if (overlays == layer)
        vm_script_work(script,
                       &(struct vm_work){.run = create_layer, .number = layer + 1, .user = user});
    else if (overlays > layer + 1) /* an earlier move has frozen this layer */
        vm_script_return(script);
    else if (overlays < layer)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the disk does not have the overlays that the move expects; try again");
}

static void record_overlay(struct vm_script *script)
{
    struct vm_transit transit = vm_transit_of(script);
    transit.overlays = script->scope->layer + 1;
    vm_transit_set(vm_instance_of(script), transit);
}

/* Removes the overlay's block node, in case an earlier daemon added it but did not use it. */
static void close_overlay(struct vm_script *script)
{
    if (script->scope->top == vm_transit_of(script).overlays)
        vm_script_return(script);
    else if (script->scope->top != script->scope->layer)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "an overlay of the move is missing in QEMU; try again");
    else
        vm_block_try_delete(script, vm_layer(script->scope->top + 1).node);
}

static void open_overlay(struct vm_script *script)
{
    char text[VM_BLOCKDEV_TEXT];
    vm_layer_blockdev(script->scope->top + 1, NULL, false, false, text);
    vm_block_add(script, json_loads(text, 0, NULL));
}

static void put_on_top(struct vm_script *script)
{
    vm_block_overlay(script, vm_layer(script->scope->top).node,
                     vm_layer(script->scope->top + 1).node);
}

static void switch_qemu(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_step_find_top,    close_overlay, open_overlay,
                                            vm_block_flush_disk, put_on_top,    NULL};
    if (vm_has_process(script))
        vm_script_call(script, steps);
}

void vm_step_add_overlay(struct vm_script *script)
{
    static vm_script_step *const steps[] = {make_overlay,   record_overlay, vm_step_written,
                                            vm_step_settle, switch_qemu,    NULL};
    vm_script_call(script, steps);
}
