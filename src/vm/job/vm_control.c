// SPDX-License-Identifier: ISC
#include "vm/job/vm_control.h"

#include <string.h>

void vm_control_query_status(struct vm_script *script)
{
    vm_script_command(script, "query-status", NULL);
}

bool vm_status_is(const struct vm_script *script, const char *status)
{
    const char *word = json_string_value(json_object_get(script->result, "status"));
    return word && strcmp(word, status) == 0;
}

void vm_control_query_ports(struct vm_script *script)
{
    vm_script_command(script, "query-chardev", NULL);
}

void vm_control_pause(struct vm_script *script)
{
    vm_script_command(script, "stop", NULL);
}

void vm_control_resume(struct vm_script *script)
{
    vm_script_command(script, "cont", NULL);
}

void vm_control_try_resume(struct vm_script *script)
{
    vm_script_try(script, "cont", NULL);
}

void vm_control_pass_fd(struct vm_script *script, const char *name, int fd)
{
    vm_script_command_fd(script, "getfd", json_pack("{s:s}", "fdname", name), fd);
}

void vm_control_query_devices(struct vm_script *script)
{
    vm_script_command(script, "qom-list", json_pack("{s:s}", "path", "/machine/peripheral"));
}
