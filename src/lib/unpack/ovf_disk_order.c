// SPDX-License-Identifier: ISC

/* The order in which the original VM had its disks, and which of them it booted from. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/base/number.h"
#include "lib/unpack/ovf_hardware.h"

static const struct ovf_item *controller_of(const struct ovf_hardware *hardware,
                                            const struct ovf_item *disk)
{
    static const struct ovf_item none;

    for (size_t i = 0; i < hardware->controller_count; i++)
        if (strcmp(hardware->controllers[i].values[OVF_INSTANCE], disk->values[OVF_PARENT]) == 0)
            return &hardware->controllers[i];
    return &none;
}

/* The bus as VMware names it in a device such as scsi0:1, or "" if it is unknown. */
static const char *bus_of(const struct ovf_item *controller)
{
    uint64_t type = ovf_number(controller->values[OVF_TYPE]);

    if (type == OVF_TYPE_OTHER_STORAGE)
        return strcasestr(controller->values[OVF_SUBTYPE], "nvme") != NULL ? "nvme" : "sata";
    return type == OVF_TYPE_IDE ? "ide" : type == OVF_TYPE_SCSI ? "scsi" : "";
}

/* XenServer has no controllers, and numbers a disk in its <Connection>, as in "device=1,mode=w". */
static uint64_t port_of(const struct ovf_item *disk)
{
    const char *device = strstr(disk->values[OVF_CONNECTION], "device=");

    return device != NULL && disk->values[OVF_PORT][0] == '\0'
               ? strtoull(device + strlen("device="), NULL, 10)
               : ovf_number(disk->values[OVF_PORT]);
}

/* VMware names the boot disk in a <BootOrderSection> or in the setting bios.hddOrder. oVirt numbers
 * the devices in their boot order, from 1. Returns 0 if the VM does not say that it boots from this
 * disk. */
static uint64_t boot_position(const struct ovf_hardware *hardware, const struct ovf_item *disk)
{
    const struct ovf_item *controller = controller_of(hardware, disk);
    char device[OVF_TEXT];

    (void)snprintf(device, sizeof(device), "%s%" PRIu64 ":%" PRIu64, bus_of(controller),
                   ovf_number(controller->values[OVF_ADDRESS]), port_of(disk));
    if (strcasecmp(device, hardware->boot_device) == 0 ||
        (hardware->boot_instance[0] != '\0' &&
         strcmp(disk->values[OVF_INSTANCE], hardware->boot_instance) == 0))
        return 1;
    return ovf_number(disk->values[OVF_BOOT_ORDER]);
}

/* Buses are ordered by their first disks, and so are controllers that are not described. */
static uint64_t first_on_bus(const struct ovf_hardware *hardware, const struct ovf_item *disk)
{
    const char *bus = bus_of(controller_of(hardware, disk));
    const struct ovf_item *first = hardware->disks;

    while (bus[0] != '\0' ? strcmp(bus_of(controller_of(hardware, first)), bus) != 0
                          : strcmp(first->values[OVF_PARENT], disk->values[OVF_PARENT]) != 0)
        first++;
    return (uint64_t)(first - hardware->disks);
}

struct ovf_disk_rank ovf_disk_rank(const struct ovf_hardware *hardware, const char *id, bool marked)
{
    enum { MARKED = UINT8_MAX - 1, OTHER = UINT8_MAX, BOOT_SHIFT = 56 };
    uint64_t boot = marked ? MARKED : OTHER, rank = (UINT64_C(1) << BOOT_SHIFT) - 1;
    char wanted[OVF_TEXT] = "";
    ovf_append_without_spaces(wanted, id, strlen(id));

    for (size_t i = 0; i < hardware->disk_count; i++) {
        /* VMware writes ovf:/disk/ID, and VirtualBox /disk/ID. */
        const struct ovf_item *disk = &hardware->disks[i];
        const char *slash = strrchr(disk->values[OVF_RESOURCE], '/');
        if (slash == NULL || strcmp(slash + 1, wanted) != 0)
            continue;

        uint64_t position = boot_position(hardware, disk);
        uint64_t address = ovf_number(controller_of(hardware, disk)->values[OVF_ADDRESS]);
        boot = position != 0 ? ppn_min(position, MARKED) : boot;
        rank = first_on_bus(hardware, disk) << 40 | ppn_min(address, UINT8_MAX) << 32 |
               ppn_min(port_of(disk), UINT16_MAX) << 16 | i;
        break;
    }
    return (struct ovf_disk_rank){boot << BOOT_SHIFT | rank, boot != OTHER};
}
