// SPDX-License-Identifier: ISC
#pragma once

/* The virtual hardware of an OVF descriptor: CPUs, memory, MAC addresses and the order of the disks.
 * A value that cannot be read never fails the descriptor, because its disks are useful without it. */

#include "unpack/unpack.h"

enum { OVF_TEXT = 256, OVF_INTERFACES_MAX = 64 };

/* The children of an <Item> that matter here (CIM_ResourceAllocationSettingData). */
enum ovf_property {
    OVF_TYPE,
    OVF_QUANTITY,
    OVF_UNITS,
    OVF_ADDRESS,
    OVF_INSTANCE,
    OVF_PARENT,
    OVF_PORT,
    OVF_RESOURCE,
    OVF_CONNECTED,
    OVF_PROPERTIES
};

struct ovf_item {
    char values[OVF_PROPERTIES][OVF_TEXT];
    unsigned long line;
    bool primary;
};

/* It starts as zeros. */
struct ovf_hardware {
    unsigned depth, item_depth, adapter_depth; /* 0: not inside such an element */
    unsigned systems;
    char *text; /* the property that is being read, or NULL */
    struct ovf_item item;
    char configuration[OVF_TEXT], boot_instance[OVF_TEXT];

    uint64_t cpus, memory_bytes;
    struct ovf_interface {
        uint8_t mac[6];
        unsigned merit;
    } interfaces[OVF_INTERFACES_MAX];
    struct ovf_interface *adapter; /* of the open <Adapter>, or NULL */
    struct ovf_item disks[UNPACK_OVF_FILES_MAX];
    size_t interface_count, disk_count;
    char unclear[OVF_TEXT];
};

/* Both ignore the XML namespace prefix: exporters choose theirs freely, and some do not declare it. A
 * missing attribute is "". */
bool ovf_is(const char *name, const char *local);
const char *ovf_attribute(const char **attributes, const char *local);

/* Reads a size in units such as "byte * 2^20" (VMware) or "MegaBytes" (VirtualBox). 0: it is none. */
uint64_t ovf_bytes(const char *quantity, const char *units);

/* The events of the XML parser. */
void ovf_hardware_open(struct ovf_hardware *hardware, const char *name, const char **attributes,
                       unsigned long line);
void ovf_hardware_text(struct ovf_hardware *hardware, const char *text, size_t size);
void ovf_hardware_close(struct ovf_hardware *hardware);

/* Notes a value that cannot be read. Only the first one is reported. */
void ovf_hardware_doubt(struct ovf_hardware *hardware, unsigned long line, const char *what,
                        const char *value, const char *units);

/* A sort key for the disk with this id: the boot disk, the others by controller and port, and then
 * those that are not attached. */
uint64_t ovf_hardware_disk_rank(const struct ovf_hardware *hardware, const char *id);

void ovf_hardware_report(const struct ovf_hardware *hardware, unpack_sink *sink);
