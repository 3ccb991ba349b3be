// SPDX-License-Identifier: ISC
#pragma once

/* The virtual hardware of an OVF descriptor: CPUs, memory, TPM, adapters and the disks' order.
 * A value that cannot be read never fails the descriptor, because its disks are useful without it. */

#include "lib/model/vm.h"
#include "lib/unpack/unpack.h"

#define OVF_SPACES " \t\r\n"

enum { OVF_TEXT = 256, OVF_CONTROLLERS_MAX = 64 };

/* The values of <ResourceType> that matter here. */
enum {
    OVF_TYPE_CPU = 3,
    OVF_TYPE_MEMORY = 4,
    OVF_TYPE_IDE = 5,
    OVF_TYPE_SCSI = 6,
    OVF_TYPE_ETHERNET = 10,
    OVF_TYPE_DISK = 17,
    OVF_TYPE_STORAGE_EXTENT = 19,
    OVF_TYPE_OTHER_STORAGE = 20,
    OVF_TYPE_LOGICAL_DISK = 31
};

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
    OVF_SUBTYPE,
    OVF_CONNECTION,
    OVF_NAME,
    OVF_MAC, /* this and the following ones are oVirt's */
    OVF_LINKED,
    OVF_PLUGGED,
    OVF_BOOT_ORDER,
    OVF_DEVICE,
    OVF_PROPERTIES
};

struct ovf_item {
    char values[OVF_PROPERTIES][OVF_TEXT];
    unsigned long line;
    bool primary, has_connection;
};

struct ovf_adapters {
    size_t count;
    struct ovf_adapter {
        char instance[OVF_TEXT], network[OVF_TEXT], mac[PPN_MAC_TEXT];
        bool primary;
        enum unpack_connection connection;
    } at[UNPACK_OVF_ADAPTERS_MAX];
};

/* The parser's state. Initialize it with zeros. */
struct ovf_hardware {
    unsigned depth, item_depth, adapter_depth; /* 0 outside such an element */
    unsigned systems;
    char *text; /* the property that is being read, or NULL */
    struct ovf_item item;
    char configuration[OVF_TEXT], boot_instance[OVF_TEXT], boot_device[OVF_TEXT];

    uint64_t cpus, memory_bytes;
    struct ovf_adapters standard, virtualbox;
    struct ovf_adapter *adapter; /* the open <Adapter> if its cable is connected, or NULL */
    struct ovf_network {
        char name[OVF_TEXT], fence_mode[OVF_TEXT];
    } networks[UNPACK_OVF_ADAPTERS_MAX]; /* used by VMware Cloud Director */
    size_t network_count;
    struct ovf_item disks[UNPACK_OVF_FILES_MAX], controllers[OVF_CONTROLLERS_MAX];
    size_t disk_count, controller_count;
    char unclear[OVF_TEXT];
    bool tpm;
    bool unplugged_by_default; /* an <Adapter> without the attribute "cable" */
};

/* Both ignore the XML namespace prefix: exporters choose theirs freely, and some do not declare it. A
 * missing attribute is "". */
bool ovf_is(const char *name, const char *local);
const char *ovf_attribute(const char **attributes, const char *local);

/* Returns 0 for anything but a decimal number. */
uint64_t ovf_number(const char *text);
/* A missing value is neither true nor false. */
bool ovf_is_true(const char *text);
bool ovf_is_false(const char *text);
void ovf_append_without_spaces(char to[static OVF_TEXT], const char *text, size_t size);

/* Reads a size in units such as "byte * 2^20" (VMware) or "MegaBytes" (VirtualBox). Returns 0 if it
 * is invalid. */
uint64_t ovf_bytes(const char *quantity, const char *units);

/* The events of the XML parser. */
void ovf_hardware_open(struct ovf_hardware *hardware, const char *name, const char **attributes,
                       unsigned long line);
void ovf_hardware_text(struct ovf_hardware *hardware, const char *text, size_t size);
void ovf_hardware_close(struct ovf_hardware *hardware);

/* Notes a value that cannot be read. Only the first one is reported. */
void ovf_hardware_note_invalid(struct ovf_hardware *hardware, unsigned long line, const char *what,
                               const char *value, const char *units);

struct ovf_disk_rank {
    /* sorts boot disks first, then others by controller and port, then unattached ones */
    uint64_t key;
    bool boots;
};

/* `marked` means that the <Disk> with this id says that it is a boot disk. */
struct ovf_disk_rank ovf_disk_rank(const struct ovf_hardware *hardware, const char *id,
                                   bool marked);

/* The parts of the events and of the report that concern network adapters. */
void ovf_network_add_item(struct ovf_hardware *hardware, const struct ovf_item *item);
void ovf_network_open(struct ovf_hardware *hardware, const char *name, const char **attributes,
                      unsigned long line);
void ovf_network_report(const struct ovf_hardware *hardware, unpack_sink *sink);

void ovf_hardware_report(const struct ovf_hardware *hardware, unpack_sink *sink);
