// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/model/vlan.h"
#include "lib/model/vm_sync.h"
#include "services/problem/core/judge.h"

/* Evaluates what a running guest reports about itself (lib/model/guest_report.h). */

enum { GIB_SHIFT = 30 };

/* Returns by how many GiB a disk may grow on this machine. One GiB is subtracted, because a machine
 * announces its free space only when it has changed by that much. */
static uint64_t free_gib(const struct problem_node *node)
{
    if (node == NULL || node->load == NULL || node->profile == NULL ||
        node->liveness >= PROBLEM_DOWN)
        return UINT64_MAX;
    uint64_t gib =
        ppn_disk_reservable(node->profile->disk_total_bytes, node->load->disk_free_bytes) >>
        GIB_SHIFT;
    return gib > 0 ? gib - 1 : 0;
}

static const char *after_growth(const struct ppn_vm_info *info)
{
    if (ppn_demand_has_data_disks(&info->config.demand))
        return "Then restart the VM, and extend its volume if the guest does not";
    if (ppn_demand_has_data_disks(&info->config.demand))
        return "First check in the guest which disk is full. If it is a data disk, resize that "
               "instead";
    if (info->status.report.grows_live)
        return NULL;
    if (info->config.demand.windows)
        return "Then extend the volume in Windows' Disk Management";
    if (info->config.demand.from_iso || info->status.no_cloud_init)
        return "Then grow its partition and file system in the guest";
    return "Then restart the VM so that it uses the new space";
}

/* Proposes a disk that is 50% larger, or as large as fits on both the VM's machine and the
 * replica's machine. */
static void evaluate_disk(struct problem_list *list, const struct problem_subject *subject,
                          const struct problem_node *node, const struct problem_vm *vm)
{
    struct ppn_disk_usage usage = vm->info->status.report.usage;
    enum ppn_disk_level level = ppn_disk_level(usage);
    if (level == PPN_DISK_FINE)
        return;
    const char *percent = PROBLEM_NUMBER(ppn_disk_percent(usage));
    uint64_t gib = vm->info->config.demand.disk_bytes >> GIB_SHIFT;
    uint64_t more =
        ppn_min(gib < 2 ? 1 : gib / 2, ppn_min(free_gib(node), free_gib(vm->replica_node)));
    uint64_t next_gib = vm->info->config.demand.data_disk_offsets[0] >> GIB_SHIFT;
    uint64_t proposed = ppn_min(gib + more, next_gib > 0 ? next_gib : PROBLEM_DISK_MAX_GIB);
    bool full = level == PPN_DISK_FULL;
    struct problem *problem;
    if (proposed > gib) {
        char size[PROBLEM_NUMBER_TEXT];
        (void)snprintf(size, sizeof(size), "%" PRIu64 "G", proposed);
        problem = PROBLEM_ADD_ROW(list, full ? PROBLEM_GUEST_DISK_FULL : PROBLEM_GUEST_DISK_LOW,
                                  subject, percent, size, after_growth(vm->info));
    } else {
        bool by_replica = free_gib(node) > 0 && free_gib(vm->replica_node) == 0;
        problem = PROBLEM_ADD_ROW(
            list, full ? PROBLEM_GUEST_DISK_FULL_NO_SPACE : PROBLEM_GUEST_DISK_LOW_NO_SPACE,
            subject, percent, (by_replica ? vm->replica_node : node)->subject.name);
        if (by_replica)
            problem->advice.other = PPN_NEXT(PROTECT_ON, subject->name).next;
    }
    problem->level = level;
}

static void append(char *text, size_t capacity, const char *joint, const char *more)
{
    size_t size = strlen(text);
    size -= size > 0 && text[size - 1] == '.';
    (void)snprintf(text + size, capacity - size, "%s%s", size > 0 ? joint : "", more);
}

/* A VM has one alert of each kind, so its app's problems are combined into one. An additional or
 * more severe problem raises the level, so that the alert is sent again. */
static void evaluate_app_problems(struct problem_list *list, const struct problem_subject *subject,
                                  const struct ppn_app_problem *problems)
{
    enum { ERROR_LEVEL = PPN_APP_PROBLEMS_MAX + 1 };
    char codes[PPN_APP_PROBLEMS_MAX * (PPN_APP_CODE_MAX + 2)] = "", cause[PROBLEM_VALUE_MAX] = "";
    uint64_t level = 0;
    for (size_t i = 0; i < PPN_APP_PROBLEMS_MAX && problems[i].code[0] != '\0'; i++) {
        const struct ppn_app_problem *one = &problems[i];
        append(codes, sizeof(codes), ", ", one->code);
        append(cause, sizeof(cause), ". ", one->text[0] != '\0' ? one->text : one->code);
        level += one->error ? ERROR_LEVEL : 1;
    }
    enum problem_row row = level >= ERROR_LEVEL ? PROBLEM_APP_ERROR : PROBLEM_APP_WARNING;
    if (level > 0)
        PROBLEM_ADD_ROW(list, row, subject, codes, cause)->level = level;
}

static void evaluate_lan(struct problem_list *list, const struct problem_subject *subject,
                         const struct problem_node *node, const struct ppn_vm_status *status)
{
    static const struct {
        enum problem_row untagged, tagged;
    } rows[] = {[PPN_LAN_DISCONNECTED] = {PROBLEM_LAN_DISCONNECTED, PROBLEM_VLAN_DISCONNECTED},
                [PPN_LAN_NO_ADDRESS] = {PROBLEM_LAN_NO_ADDRESS, PROBLEM_VLAN_NO_ADDRESS},
                [PPN_LAN_UNREACHABLE] = {PROBLEM_LAN_UNREACHABLE, PROBLEM_VLAN_UNREACHABLE}};
    const struct ppn_lan_status *lan = &status->report.lan;
    const uint8_t *bytes = lan->address;
    uint16_t vlan = status->address.lan_vlan;
    enum problem_row row = vlan != 0 ? rows[lan->state].tagged : rows[lan->state].untagged;
    if (row == PROBLEM_NONE)
        return;

    char address[sizeof("255.255.255.255")] = "", id[sizeof("65535")];
    (void)snprintf(id, sizeof(id), "%u", vlan);
    if (bytes[0] != 0)
        (void)snprintf(address, sizeof(address), "%u.%u.%u.%u", bytes[0], bytes[1], bytes[2],
                       bytes[3]);
    PROBLEM_ADD_ROW(list, row, subject, node->subject.name, ppn_lan_state_words[lan->state],
                    address, vlan != 0 ? id : NULL);
}

/* Returns whether it has raised a problem, which then explains the state of the LAN interface. */
static bool evaluate_vlan(struct problem_list *list, const struct problem_subject *subject,
                          const struct problem_node *node, const struct ppn_vm_status *status)
{
    uint16_t vlan = status->address.lan_vlan;
    char id[sizeof("65535")];
    if (vlan == 0 || status->state != PPN_VM_RUNNING || node->profile == NULL ||
        ppn_profile_carries_vlan(node->profile, vlan))
        return false;

    enum problem_row row =
        node->profile->link == PPN_LINK_CABLE ? PROBLEM_VLAN_UNDECLARED : PROBLEM_VLAN_NO_CABLE;
    (void)snprintf(id, sizeof(id), "%u", vlan);
    PROBLEM_ADD_ROW(list, row, subject, node->subject.name, id);
    return true;
}

/* Like evaluate_vlan. A machine without a cable or Wi-Fi has no router to accept. */
static bool evaluate_router(struct problem_list *list, const struct problem_subject *subject,
                            const struct problem_node *node, const struct ppn_vm_status *status)
{
    if (status->report.lan.state != PPN_LAN_DISCONNECTED || node->load == NULL ||
        !ppn_router_closes(node->load->router) || node->load->lan_network == 0)
        return false;

    PROBLEM_ADD(list, ROUTER_CLOSES_VM, subject, node->subject.name);
    return true;
}

/* An older machine forgets the setting, so its VMs never have one. */
static void evaluate_tags(struct problem_list *list, const struct problem_subject *subject,
                          const struct problem_node *node, const struct ppn_vm_info *info)
{
    const struct ppn_demand *demand = &info->config.demand;
    if (info->partial || node->profile == NULL || !demand->lan || demand->vlan != 0 ||
        demand->vlan_tags != PPN_VLAN_TAGS_UNSET)
        return;

    bool can_drop = (node->profile->features & PPN_FEATURE_VLAN_TAGS) != 0;
    PROBLEM_ADD_ROW(list, can_drop ? PROBLEM_VLAN_TAGS_PASS : PROBLEM_VLAN_TAGS_OLD_NODE, subject,
                    node->subject.name);
}

static void evaluate_outbound(struct problem_list *list, const struct problem_subject *subject,
                              const struct problem_node *node, enum ppn_outbound_state state)
{
    static const enum problem_row rows[] = {[PPN_OUTBOUND_OTHER_LAN] = PROBLEM_OUTBOUND_OTHER_LAN,
                                            [PPN_OUTBOUND_TOO_MANY] = PROBLEM_OUTBOUND_TOO_MANY,
                                            [PPN_OUTBOUND_NO_ROUTER] = PROBLEM_OUTBOUND_NO_ROUTER};

    if (rows[state] != PROBLEM_NONE)
        PROBLEM_ADD_ROW(list, rows[state], subject, node->subject.name,
                        ppn_outbound_state_words[state]);
}

uint64_t problem_evaluate_guest(struct problem_list *list, const struct problem_subject *subject,
                                const struct problem_node *node, const struct problem_vm *vm)
{
    const struct ppn_vm_info *info = vm->info;
    const struct ppn_guest_report *report = &info->status.report;
    uint64_t unknown = 0;
    evaluate_disk(list, subject, node, vm);
    evaluate_app_problems(list, subject, report->problems);
    if (!evaluate_router(list, subject, node, &info->status) &&
        !evaluate_vlan(list, subject, node, &info->status))
        evaluate_lan(list, subject, node, &info->status);
    evaluate_tags(list, subject, node, info);
    evaluate_outbound(list, subject, node, report->outbound);
    if (ppn_sync_misses_files(info))
        PROBLEM_ADD(list, SYNC_UNFLUSHED, subject);
    /* A restart does not free disk space, so only a new report ends these two alerts. */
    if (report->usage.total_bytes == 0)
        unknown |= PROBLEM_UNKNOWN(GUEST_DISK);
    if (report->usage.total_bytes == 0 && report->problems[0].code[0] == '\0')
        unknown |= PROBLEM_UNKNOWN(APP_PROBLEM);
    if (report->lan.state == PPN_LAN_UNKNOWN && info->config.demand.lan &&
        info->status.state != PPN_VM_STOPPED)
        unknown |= PROBLEM_UNKNOWN(LAN);
    if (report->outbound == PPN_OUTBOUND_NONE && info->config.demand.firewall.outbound[0] != '\0' &&
        info->status.state != PPN_VM_STOPPED)
        unknown |= PROBLEM_UNKNOWN(OUTBOUND);
    return unknown;
}
