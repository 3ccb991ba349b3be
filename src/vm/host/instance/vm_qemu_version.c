// SPDX-License-Identifier: ISC
#include "vm/host/instance/vm_qemu_version.h"

#include "lib/os/os_child.h"
#include "vm/host/state/vm_state.h"

enum {
    ANSWER_S = 30,
    VALID_S = 300 /* QEMU may be upgraded while the daemon runs */
};

static void on_answer(void *context, const struct os_child_result *result)
{
    struct vm_host *host = context;

    host->version_query = NULL;
    host->version_until = ppn_after(os_now(host->loop), ppn_seconds(VALID_S));
    host->cpu_machine.pcommit = os_child_ok(result) && result->out.size > 0 &&
                                vm_cpu_emulates_pcommit((const char *)result->out.data);
    host->resume_launches(host);
}

bool vm_qemu_version_awaited(struct vm_host *host, const struct vm_record *record)
{
    const char *const argv[] = {host->program, "--version", NULL};
    struct os_child_config config = {
        .argv = argv, .ends_with_us = true, .timeout = ppn_seconds(ANSWER_S)};
    struct ppn_failure unused;

    if (record->kvm || record->config.demand.cpu_type > PPN_CPU_HOST ||
        ppn_before(os_now(host->loop), host->version_until))
        return false;

    return host->version_query != NULL || os_child_spawn(host->loop, &config, on_answer, host,
                                                         &host->version_query, &unused) == PPN_OK;
}
