// SPDX-License-Identifier: ISC
#include "daemon/kvm.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/host/cpu_type.h"
#include "lib/model/arch.h"
#include "node/pool/pool.h"

static void apply(struct node_kvm *kvm, const struct host_kvm_report *report)
{
    struct node_pool *pool = kvm->pool;
    struct host_cpu cpu = host_cpu("");
    kvm->facts = (struct problem_kvm){.probed = true,
                                      .old_microcode = cpu.old_microcode,
                                      .report = *report,
                                      .remedy = host_kvm_remedy("", report)};
    pool->profile.kvm = report->level;
    pool->profile.cpu_type =
        report->level >= PPN_KVM_FAST && !report->basic_cpu ? cpu.type : PPN_CPU_DEFAULT;
    pool->profile.isolation_max =
        report->level >= PPN_KVM_FAST ? PPN_ISOLATION_KVM_SANDBOX : PPN_ISOLATION_TCG;
    if (kvm->probes > 0 && report->level == kvm->report.level &&
        strcmp(report->cpu, kvm->report.cpu) == 0)
        return;
    kvm->report = *report;
    kvm->probes = 0;
    ppn_log(PPN_LOG_INFO, "kvm", "level=%s cpu=\"%s\" cached=%d claimed=%d reason=\"%s\"",
            host_kvm_level_name(report->level), report->cpu, report->cached, report->claimed,
            report->reason);
    kvm->probed(kvm->context, report->cpu);
    node_tell_self(pool);
}

static void on_report(void *context, const struct host_kvm_report *report)
{
    struct node_kvm *kvm = context;
    struct ppn_duration wait;
    /* Once KVM was good enough for VMs, a worse result must not keep them from starting. */
    if (kvm->report.level < PPN_KVM_FAST || report->level >= kvm->report.level)
        apply(kvm, report);
    if (host_kvm_retry(report, ++kvm->probes, &wait))
        os_timer_after(&kvm->timer, wait);
}

static void start_probe(void *context)
{
    struct node_kvm *kvm = context;
    char cache[NODE_PATH_MAX + 16];
    struct ppn_failure failure = {0};
    if (kvm->probe != NULL && host_kvm_stuck(kvm->probe)) {
        os_timer_after(&kvm->timer, ppn_seconds(HOST_KVM_RETRY_MIN_S));
        return;
    }
    host_kvm_free(kvm->probe);
    (void)snprintf(cache, sizeof(cache), "%s/kvm-probe", kvm->pool->options.state_dir);
    struct host_kvm_config config = {.cache_path = cache, .context = kvm, .on_done = on_report};
    if (host_kvm_start(kvm->pool->loop, &config, &kvm->probe, &failure) != PPN_OK) {
        ppn_log(PPN_LOG_WARN, "kvm-probe", "cause=\"%s\"", failure.text);
        os_timer_after(&kvm->timer, ppn_seconds(HOST_KVM_RETRY_MIN_S));
    } else if (kvm->pool->profile.kvm == PPN_KVM_NONE && host_kvm_has_device(kvm->probe)) {
        kvm->pool->profile.kvm = PPN_KVM_DEVICE;
        kvm->facts.testing = true;
        node_tell_self(kvm->pool);
    }
}

void node_kvm_start(struct node_kvm *kvm)
{
    kvm->pool->kvm = &kvm->facts;
    os_timer_init(&kvm->timer, kvm->pool->loop, start_probe, kvm);
    if (ppn_arch_runs_vms(kvm->pool->profile.arch))
        start_probe(kvm);
}

void node_kvm_stop(struct node_kvm *kvm)
{
    kvm->pool->kvm = NULL;
    os_timer_stop(&kvm->timer);
    host_kvm_free(kvm->probe);
}
