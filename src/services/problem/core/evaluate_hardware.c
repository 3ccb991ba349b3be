// SPDX-License-Identifier: ISC
#include "services/problem/core/judge.h"

/* A default Windows VM has 4 GiB. QEMU and the machine's own system need the rest. */
#define WINDOWS_NEEDS_BYTES (UINT64_C(4608) << 20)

static const char *gauge_text(struct alert_gauge gauge, char text[static PROBLEM_NUMBER_TEXT])
{
    return gauge.value > 0 ? problem_number(gauge.value, text) : NULL;
}

/* Wear is not a fault: everything works, and the owner may choose to keep the part. So the home
 * page stays green, and the alert is sent once. A disk past its rated life gets a warning, and a
 * second alert. */
void problem_evaluate_wear(struct problem_list *list, const struct problem_subject *node,
                           const struct alert_health *health, bool up)
{
    char text[PROBLEM_NUMBER_TEXT];
    bool spent = health->wear.value >= 100;
    if (up && health->heat.verdict == ALERT_BAD)
        PROBLEM_ADD(list, TOO_HOT, node, gauge_text(health->heat, text));
    if (health->battery.verdict == ALERT_BAD)
        PROBLEM_ADD(list, BATTERY_WORN, node, PROBLEM_NUMBER(health->battery.value));
    if (health->nic_reset)
        PROBLEM_ADD(list, NIC_RESET, node);
    if (health->wear.verdict != ALERT_BAD)
        return;
    struct problem *worn = PROBLEM_ADD_ROW(list, spent ? PROBLEM_DISK_WORN_OUT : PROBLEM_DISK_WORN,
                                           node, health->wear_note, gauge_text(health->wear, text));
    worn->level += spent;
    worn->implied = health->failing == ALERT_BAD;
}

static void evaluate_network(struct problem_list *list, const struct problem_subject *self,
                             const struct host_hardware *hardware)
{
    static const enum problem_row faults[] = {[HOST_NIC_NO_DRIVER] = PROBLEM_NIC_NO_DRIVER,
                                              [HOST_NIC_NO_FIRMWARE] = PROBLEM_NIC_NO_FIRMWARE,
                                              [HOST_NIC_BLOCKED] = PROBLEM_NIC_BLOCKED};
    bool connected = false, wifi = false, ethernet = false;
    for (uint32_t i = 0; i < hardware->nic_count; i++) {
        const struct host_nic *nic = &hardware->nics[i];
        if (nic->state < HOST_NIC_READY) {
            PROBLEM_ADD_ROW(list, faults[nic->state], self, nic->wifi ? "Wi-Fi" : "Ethernet",
                            nic->id);
            continue;
        }
        connected |= nic->state == HOST_NIC_CONNECTED;
        wifi |= nic->wifi;
        ethernet |= !nic->wifi;
    }
    PROBLEM_ADD_ROW(list,
                    connected  ? PROBLEM_NETWORK_CONNECTED
                    : wifi     ? PROBLEM_ONLY_WIFI
                    : ethernet ? PROBLEM_NO_CABLE
                               : PROBLEM_NO_NIC,
                    self);
}

void problem_evaluate_hardware(struct problem_list *list, const struct problem_subject *self,
                               const struct host_hardware *hardware,
                               const struct alert_health *health)
{
    static const enum problem_row virtualization[] = {[HOST_VT_ABSENT] = PROBLEM_VT_ABSENT,
                                                      [HOST_VT_OFF] = PROBLEM_VT_OFF,
                                                      [HOST_VT_ON] = PROBLEM_VT_ON};
    bool small = hardware->memory_bytes < WINDOWS_NEEDS_BYTES;
    if (!hardware->runs_no_vms)
        PROBLEM_ADD_ROW(list, virtualization[hardware->virtualization], self);
    if (hardware->memory_bytes > 0 && !hardware->runs_no_vms)
        PROBLEM_ADD_ROW(list, small ? PROBLEM_MEMORY_SMALL : PROBLEM_MEMORY_ENOUGH, self,
                        PROBLEM_NUMBER(hardware->memory_bytes >> 20));
    evaluate_network(list, self, hardware);
    if (hardware->hides_disks)
        PROBLEM_ADD(list, DISKS_HIDDEN, self);
    if (health->failing == ALERT_BAD)
        PROBLEM_ADD(list, DISK_FAILING_HERE, self, health->failing_note);
    else
        PROBLEM_ADD_ROW(
            list, health->failing == ALERT_GOOD ? PROBLEM_DISKS_GOOD : PROBLEM_DISKS_MUTE, self);
    if (health->battery.verdict != ALERT_BAD && health->battery.value > 0)
        PROBLEM_ADD(list, BATTERY_GOOD, self, PROBLEM_NUMBER(health->battery.value));
    problem_evaluate_wear(list, self, health, true);
}
