// SPDX-License-Identifier: ISC
#include "services/problem/core/judge.h"

static enum problem_row row_of_kvm(const struct host_kvm_report *report, const char *module)
{
    switch (report->level) {
    case PPN_KVM_NONE:
        return module != NULL ? PROBLEM_NO_KVM_MODULE : PROBLEM_NO_KVM;
    case PPN_KVM_DEVICE:
        return PROBLEM_KVM_NOT_PROVEN;
    case PPN_KVM_RUNS:
        return PROBLEM_KVM_SLOW;
    case PPN_KVM_FAST:
        return PROBLEM_KVM_NOT_BOOTED;
    case PPN_KVM_BOOTS:
        break;
    }
    if (report->claimed)
        return PROBLEM_KVM_CLAIMED;
    return report->basic_cpu ? PROBLEM_KVM_BASIC_CPU : PROBLEM_KVM_PROVEN;
}

static void evaluate_kvm(struct problem_list *list, const struct problem_subject *self,
                         const struct problem_kvm *kvm)
{
    const char *module = kvm->remedy.module;
    if (kvm->testing)
        PROBLEM_ADD(list, KVM_TESTING, self);
    else if (kvm->probed)
        PROBLEM_ADD_ROW(list, row_of_kvm(&kvm->report, module), self, kvm->report.reason,
                        module != NULL ? module : kvm->remedy.advice);

    if (kvm->old_microcode && kvm->report.level >= PPN_KVM_FAST)
        PROBLEM_ADD(list, OLD_MICROCODE, self, "intel-microcode");
}

static void evaluate_power(struct problem_list *list, const struct problem_subject *self,
                           const struct problem_power *power)
{
    if (power->opt_out_file != NULL)
        PROBLEM_ADD(list, SLEEP_ALLOWED, self, power->opt_out_file);
    else if (power->battery_low)
        PROBLEM_ADD(list, BATTERY_LOW, self);
    else if (power->cause != NULL && power->cause[0] != '\0')
        PROBLEM_ADD(list, MAY_SLEEP, self, power->cause);
    else if (power->on_battery)
        PROBLEM_ADD(list, ON_BATTERY, self);
    else if (power->awake)
        PROBLEM_ADD(list, AWAKE, self);
}

/* Each of these rows takes the cause, and perhaps one more value. */
static void evaluate_services(struct problem_list *list, const struct problem_host *host)
{
    const struct {
        enum problem_row row;
        struct problem_report report;
    } services[] = {{PROBLEM_NODE_PROBLEM, host->daemon},
                    {PROBLEM_GUESTS_IPV6, host->guests},
                    {PROBLEM_NO_NAMES, host->names},
                    {PROBLEM_MESH_UNFILTERED, {.cause = host->filter}},
                    {PROBLEM_NO_PAGE, {.cause = host->page}},
                    {PROBLEM_NO_CERTIFICATES, {.cause = host->https}},
                    {PROBLEM_NO_VPN, {.cause = host->vpn}},
                    {PROBLEM_NO_DOMAINS, {.cause = host->domains, .fix = "haproxy"}},
                    {PROBLEM_NAME_REFUSED, {.cause = host->refused_name}},
                    {PROBLEM_DISK_LOW, {.cause = host->full_folder}},
                    {host->joining ? PROBLEM_NO_SEED_ANSWERS : PROBLEM_NOT_A_MEMBER, host->phase}};
    for (size_t i = 0; i < sizeof(services) / sizeof(services[0]); i++) {
        const struct problem_report *report = &services[i].report;
        if (report->cause != NULL)
            problem_advise(
                PROBLEM_ADD_ROW(list, services[i].row, &host->subject, report->cause, report->fix),
                &report->advice);
    }
}

void problem_evaluate_host(struct problem_list *list, const struct problem_host *host)
{
    const struct problem_subject *self = &host->subject;
    evaluate_services(list, host);
    if (host->vpn_relay_failure != NULL)
        PROBLEM_ADD(list, NO_VPN_RELAY, &host->vpn_relay, host->vpn_relay_failure)->advice.other =
            host->vpn_relay_step;
    if (host->vpn_relay_moved_to != NULL)
        PROBLEM_ADD(list, VPN_RELAY_MOVED, &host->vpn_relay, host->vpn_relay_moved_to);
    if (host->kvm != NULL)
        evaluate_kvm(list, self, host->kvm);
    if (host->power != NULL)
        evaluate_power(list, self, host->power);
    if (host->mesh_plain)
        PROBLEM_ADD(list, MESH_PLAIN, self);
    if (host->udp_blocked)
        PROBLEM_ADD(list, UDP_BLOCKED, self);
    if (host->clear_swap)
        PROBLEM_ADD(list, CLEAR_SWAP, self);
    if (host->no_helper)
        PROBLEM_ADD(list, NO_HELPER, self);
    if (host->lacks_smartctl)
        PROBLEM_ADD(list, NO_SMARTCTL, self, "smartmontools");
    if (host->disks_good)
        PROBLEM_ADD(list, DISKS_GOOD, self);
    if (host->lab)
        PROBLEM_ADD(list, LAB, self);
}

void problem_evaluate_new_vms(struct problem_list *list, const struct problem_subject *machine)
{
    PROBLEM_ADD(list, NEW_VMS_UNENCRYPTED, machine);
}

void problem_judge_prerequisites(struct problem_list *list, const struct problem_subject *self,
                                 const struct host_prerequisites *found)
{
    for (uint32_t i = 0; i < found->missing_count; i++)
        PROBLEM_ADD(list, PROGRAM_MISSING, self, found->missing[i].program,
                    found->missing[i].package, found->missing[i].purpose);
    if (found->no_ovmf)
        PROBLEM_ADD(list, NO_OVMF, self, "ovmf");
    if (found->no_swtpm)
        PROBLEM_ADD(list, NO_SWTPM, self, "swtpm");
    if (found->no_wireguard)
        PROBLEM_ADD(list, NO_WIREGUARD, self, "wireguard", "wireguard-go");
    if (found->no_tun)
        PROBLEM_ADD(list, NO_TUN, self, "tun");
    if (found->no_ipv6)
        PROBLEM_ADD(list, NO_IPV6, self);
    if (found->taken_interface[0] != '\0')
        PROBLEM_ADD(list, INTERFACE_TAKEN, self, found->taken_interface);
}

void problem_judge_clock(struct problem_list *list, const struct problem_subject *self,
                         struct host_clock clock)
{
    if (clock.unsynced)
        PROBLEM_ADD(list, CLOCK_UNSYNCED, self)->advice =
            clock.has_service ? PPN_NEXT(SET_CLOCK, self->name)
                              : PPN_NEXT(INSTALL_TIME_SERVICE, self->name);
}

void problem_judge_lookups(struct problem_list *list, const struct problem_subject *self,
                           const struct problem_lookups *lookups)
{
    if (lookups->finds_own_name)
        PROBLEM_ADD(list, NAMES_RESOLVE, self);
    else if (lookups->has_network_manager)
        PROBLEM_ADD(list, NAMES_OVERWRITTEN, self, lookups->address, "systemd-resolved");
    else
        PROBLEM_ADD(list, NAMES_UNRESOLVED, self, lookups->address);
    if (lookups->caught_name != NULL)
        PROBLEM_ADD(list, RANGE_TAKEN, self, lookups->caught_name);
}

void problem_judge_domain(struct problem_list *list, const struct problem_domain *domain)
{
    enum problem_row found = domain->names_account ? PROBLEM_DOMAIN_GOOD : PROBLEM_DOMAIN_CAA;
    PROBLEM_ADD_ROW(list, domain->leads_there ? found : PROBLEM_DOMAIN_ADDRESS, &domain->vm,
                    domain->name, domain->node);
}
