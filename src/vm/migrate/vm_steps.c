// SPDX-License-Identifier: ISC
#include "vm/migrate/vm_steps.h"

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/space/vm_thin.h"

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

bool vm_move_waits(struct vm_script *script)
{
    if (vm_disk_may(vm_instance_of(script), VM_USE_MOVE))
        return false;

    vm_script_wait(script, "the VM's QEMU does not answer");
    return true;
}

void vm_step_settle(struct vm_script *script)
{
    const struct vm_instance *instance = vm_instance_of(script);
    const struct vm *vm = &instance->vm;
    bool answers = vm->answers && !vm->killed && !instance->exited && instance->qmp;
    if (vm->record.removing || vm->record.status.state == PPN_VM_TRASHED)
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM was removed");
    else if (!vm_move_waits(script) && vm->process != VM_PROCESS_NONE && !answers)
        vm_script_wait(script, "the VM's QEMU does not answer");
}

void vm_step_written(struct vm_script *script)
{
    if (!vm_instance_written(vm_instance_of(script)))
        vm_script_wait(script, "the VM's record cannot be written to its machine's disk");
}

void vm_step_lift_limit(struct vm_script *script)
{
    if (!vm_thin_lift(vm_instance_of(script)))
        vm_script_wait(script, "the file size limit of the VM's QEMU cannot be raised");
}

void vm_step_restore_limit(struct vm_script *script)
{
    vm_thin_restore(vm_instance_of(script));
}

static void ask_disks(struct vm_script *script)
{
    if (vm_block_has_adapter(script))
        vm_block_query_stats(script);
    else
        vm_block_query_devices(script);
}

const json_t *vm_beneath_adapter(const struct vm_script *script)
{
    for (size_t i = 0; i < json_array_size(script->result); i++) {
        const json_t *node = json_array_get(script->result, i);
        while (node && !ppn_json_is(node, "node-name", vm_block_adapter(script)))
            node = json_object_get(node, "parent");
        if (node)
            return json_object_get(node, "parent");
    }
    return NULL;
}

/* A result above VM_OVERLAYS_MAX means that the node is not a layer. */
static uint32_t layer_of_stats(const json_t *node)
{
    const char *name = json_string_value(json_object_get(node, "node-name"));
    return vm_layer_of_node(name ? name : "");
}

static bool read_adapted_top(struct vm_script *script)
{
    const json_t *top = vm_beneath_adapter(script);
    while (top && layer_of_stats(top) > VM_OVERLAYS_MAX) /* skip the filter of a job */
        top = json_object_get(top, "parent");
    script->scope->top = layer_of_stats(top);
    script->scope->below = layer_of_stats(json_object_get(top, "backing"));
    if (script->scope->below >= script->scope->top)
        script->scope->below = 0;
    return script->scope->top <= vm_transit_of(script).overlays;
}

static void read_top(struct vm_script *script)
{
    if (vm_block_has_adapter(script) && read_adapted_top(script))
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
    vm_script_fail(script, PPN_ERROR_IO,
                   "QEMU is using a different disk from the one in the VM's record");
}

void vm_step_find_top(struct vm_script *script)
{
    static vm_script_step *const steps[] = {ask_disks, read_top, NULL};
    vm_script_call(script, steps);
}

static void go_on(struct vm_script *script)
{
    struct ppn_failure why = {0};
    if (vm_status_is(script, "paused") || vm_status_is(script, "postmigrate")) {
        if (vm_instance_may_run(vm_instance_of(script), &why))
            vm_control_resume(script);
        else
            vm_script_fail(script, PPN_ERROR_CONFLICT, "the guest stays paused: %s", why.text);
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
