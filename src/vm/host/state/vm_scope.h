// SPDX-License-Identifier: ISC
#pragma once

/* Binds a script (vm/job/vm_script.h) to one VM of this host, or to one that is arriving. */

#include "vm/host/state/vm_state.h"
#include "vm/job/vm_script.h"

struct vm_scope {
    struct vm_host *host;
    struct ppn_request_id id;
    /* If this is set, the script fails once the VM has left this host, each step gets `instance`,
     * and commands go to that instance's QEMU. */
    bool on_instance;
    struct vm_instance *instance;
    /* For the steps of vm/migrate. */
    uint32_t top, below, layer;
    struct vm_inspection *inspection;
};

/* Use it instead of vm_script_init. Both structs must be zeroed. The worker is host->mover. */
void vm_scope_init(struct vm_scope *scope, struct vm_script *script, struct vm_host *host,
                   const struct ppn_request_id *id, const char *directory, void *owner);

/* These need on_instance. */
static inline struct vm_instance *vm_instance_of(const struct vm_script *script)
{
    return script->scope->instance;
}

static inline const struct vm_record *vm_record_of(const struct vm_script *script)
{
    return &script->scope->instance->vm.record;
}
