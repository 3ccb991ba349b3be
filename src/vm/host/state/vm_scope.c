// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_scope.h"

#include "lib/model/disk_layout.h"
#include "vm/host/state/vm_shared.h"

static bool find_instance(struct vm_script *script)
{
    static const struct ppn_failure gone = {.code = PPN_ERROR_NOT_FOUND,
                                            .text = "the VM is no longer on this node"};
    struct vm_scope *scope = script->scope;
    scope->instance = scope->on_instance ? vm_instance_find(scope->host, &scope->id) : NULL;
    if (scope->instance) {
        const struct vm_record *record = &scope->instance->vm.record;
        script->encrypted = record->config.demand.encrypted;
        script->divided = ppn_disks_layout_now(&record->config, &record->status).count > 1;
    }
    if (scope->instance || !scope->on_instance)
        return true;
    vm_script_abort(script, &gone);
    return false;
}

static struct vm_qmp *find_qmp(const struct vm_script *script)
{
    const struct vm_scope *scope = script->scope;
    return scope->on_instance ? vm_host_qmp(scope->host, &scope->id) : NULL;
}

void vm_scope_init(struct vm_scope *scope, struct vm_script *script, struct vm_host *host,
                   const struct ppn_request_id *id, const char *directory, void *owner)
{
    scope->host = host;
    scope->id = *id;
    vm_script_init(script, host->loop, directory, owner);
    script->worker = host->mover;
    script->scope = scope;
    script->before_step = find_instance;
    script->find_qmp = find_qmp;
}
