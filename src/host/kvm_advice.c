// SPDX-License-Identifier: ISC

/* What follows from a report of the probe: when to probe again, and what to tell people. */

#include <stdio.h>
#include <string.h>

#include "base/retry.h"
#include "host/host_read.h"
#include "host/kvm.h"

#define ONLY_EMULATED "VMs run here only with --allow-emulation"
#define REPEATED      "PPN repeats the test by itself; to repeat it now: sudo systemctl restart ppn-node"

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
static const char *missing_device_fix(const char *root)
{
    char cpuinfo[HOST_TEXT_MAX];
    const char *line =
        host_read_start(root, "/proc/cpuinfo", cpuinfo) ? strstr(cpuinfo, "\nflags") : NULL;
    if (line == NULL)
        return "PPN uses KVM on x86-64 machines only";
    const char *flags = line + 1;
    if (host_has_flag(flags, "vmx"))
        return "sudo modprobe kvm_intel. If that fails, \"sudo dmesg | grep -i kvm\" says why";
    if (host_has_flag(flags, "svm"))
        return "sudo modprobe kvm_amd. If that fails, \"sudo dmesg | grep -i kvm\" says why";
    if (host_has_flag(flags, "hypervisor"))
        return "this machine is a VM itself: ask its provider for nested virtualisation";
    return "the CPU does not offer virtualisation: look for VT-x, AMD-V or SVM in the firmware's "
           "settings, and switch it on";
}

static struct ppn_finding judge(const char *root, const struct host_kvm_report *report)
{
    switch (report->level) {
    case PPN_KVM_NONE:
        return (struct ppn_finding){"no-kvm", "hint",
                                    report->forbidden ? "let ppn-node read and write /dev/kvm: run "
                                                        "it as root, with the service file of PPN"
                                                      : missing_device_fix(root),
                                    "there is no usable KVM device, so " ONLY_EMULATED};
    case PPN_KVM_DEVICE:
        return (struct ppn_finding){"kvm-not-proven", "hint", REPEATED,
                                    "KVM has not passed its test, so " ONLY_EMULATED};
    case PPN_KVM_RUNS:
        return (struct ppn_finding){
            "kvm-slow", "problem",
            "if this machine is a VM itself, use a machine type with nested virtualisation in "
            "hardware. " REPEATED,
            "KVM works here, but far too slowly for hardware virtualisation"};
    case PPN_KVM_FAST:
        return (struct ppn_finding){
            "kvm-not-proven", "hint", REPEATED,
            "KVM is fast, but QEMU has not booted the test guest, so VMs may fail to start"};
    case PPN_KVM_BOOTS:
        break;
    }
    if (report->claimed)
        return (struct ppn_finding){"kvm-not-proven", "hint", "unset PPN_LAB_KVM",
                                    "KVM was not tested"};
    if (report->basic_cpu)
        return (struct ppn_finding){
            "kvm-basic-cpu", "hint", "upgrade the kernel and QEMU. " REPEATED,
            "each VM with KVM gets a basic CPU without AVX at its next start, because QEMU fails "
            "with this machine's own"};
    return (struct ppn_finding){"kvm", "ok", "", "KVM is proven (boots)"};
}

struct ppn_finding host_kvm_finding(const char *root, const struct host_kvm_report *report)
{
    struct ppn_finding finding = judge(root, report);
    size_t length = strlen(finding.text);
    if (report->reason[0] != '\0')
        (void)snprintf(finding.text + length, sizeof(finding.text) - length, ": %s",
                       report->reason);
    return finding;
}
