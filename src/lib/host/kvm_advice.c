// SPDX-License-Identifier: ISC

/* Uses the KVM probe's report to decide when to probe again, and what advice to give the user. */

#include <string.h>

#include "lib/base/retry.h"
#include "lib/host/host_read.h"
#include "lib/host/kvm.h"

bool host_kvm_retry(const struct host_kvm_report *report, uint32_t probes,
                    struct ppn_duration *wait)
{
    *wait = ppn_seconds(HOST_KVM_RETRY_MIN_S); /* looking for the device costs nothing */
    if (report->level == PPN_KVM_RUNS)
        *wait = ppn_retry_after(probes); /* a measured speed seldom changes */
    else if (report->level != PPN_KVM_NONE)
        *wait = ppn_doubled(*wait, probes - 1, ppn_seconds(HOST_KVM_RETRY_MAX_S));
    return !report->claimed && (report->level != PPN_KVM_BOOTS || report->basic_cpu);
}

bool host_is_virtual(const char *root)
{
    char cpuinfo[HOST_TEXT_MAX];
    const char *line =
        host_read_start(root, "/proc/cpuinfo", cpuinfo) ? strstr(cpuinfo, "\nflags") : NULL;
    return line != NULL && host_has_flag(line + 1, "hypervisor");
}

/* The firmware is suspect only if a physical x86 CPU does not offer virtualisation. */
struct host_kvm_remedy host_kvm_remedy(const char *root, const struct host_kvm_report *report)
{
    char cpuinfo[HOST_TEXT_MAX];
    struct host_kvm_remedy remedy = {0};
    if (report->level != PPN_KVM_NONE)
        return remedy;
    const char *line =
        host_read_start(root, "/proc/cpuinfo", cpuinfo) ? strstr(cpuinfo, "\nflags") : NULL;
    if (report->forbidden)
        remedy.advice =
            "let ppn-node read and write /dev/kvm: run it as root, with the service file of PPN";
    else if (line == NULL)
        remedy.advice = "PPN uses KVM on x86-64 machines only";
    else if (host_has_flag(line + 1, "vmx"))
        remedy.module = "kvm_intel";
    else if (host_has_flag(line + 1, "svm"))
        remedy.module = "kvm_amd";
    else if (host_has_flag(line + 1, "hypervisor"))
        remedy.advice = "this machine is a VM itself: ask its provider for nested virtualisation";
    else
        remedy.advice = "the CPU does not offer virtualisation: enable VT-x, AMD-V or SVM in the "
                        "firmware settings";
    return remedy;
}
