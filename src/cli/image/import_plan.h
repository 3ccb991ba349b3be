// SPDX-License-Identifier: ISC
#pragma once

/* Decides what an import keeps, changes and leaves out. Pure. `ppn import` builds its request from
 * the plan, and the command and the web UI both display its JSON.
 *
 * An untrusted file must not put a VM on the LAN, or claim a machine's memory. The CPUs, memory,
 * empty disks and MAC address of an OVF therefore apply only with --from-ovf. */

#include <jansson.h>

#include "cli/image/ovf_vm.h"
#include "lib/base/error.h"

enum import_boot { IMPORT_BOOT_UNKNOWN, IMPORT_BOOT_NONE, IMPORT_BOOT_BIOS, IMPORT_BOOT_UEFI };

struct import_source_disk {
    const char *file;
    uint64_t bytes;        /* 0 if unknown */
    enum import_boot boot; /* unknown until the disk has been read */
    bool windows;
    bool added; /* added by --data-disk-from */
};

/* The original VM. */
struct import_source {
    const struct ovf_vm *vm;
    struct import_source_disk disks[PPN_DISKS_MAX]; /* at least one, in the order of the OVF */
    size_t disk_count;
    const json_t *other_files; /* NULL, or the names of the disks and ISOs that are not imported */
    const char *group;         /* the group of an export, otherwise NULL */
    bool no_network;           /* an export that is not on the pool's network */
    bool is_export;            /* a PPN export; `vm` describes its manifest */
};

enum import_switch { IMPORT_UNSET, IMPORT_OFF, IMPORT_ON };

/* What the user asked for. Zero or NULL means that an option was not given. */
struct import_options {
    const char *system_disk;
    const char *mac; /* if "", PPN chooses the address */
    const char *group;
    const json_t *empty_disks; /* the sizes of --data-disk */
    uint64_t cpus, memory_bytes, system_bytes, vlan;
    enum import_switch lan, uefi, tpm;
    bool from_ovf, windows;
    bool no_boot_check;
    bool one_disk; /* --entry */
};

enum import_disk_reason {
    IMPORT_DISK_GIVEN,    /* there is no other candidate */
    IMPORT_DISK_CHOSEN,   /* --system-disk */
    IMPORT_DISK_MARKED,   /* the exporter's boot hint */
    IMPORT_DISK_BOOTABLE, /* its boot sector or partition table */
    IMPORT_DISK_FIRST
};

enum import_lan_reason {
    IMPORT_LAN_NO_ADAPTER,
    IMPORT_LAN_REQUESTED, /* --lan or --mac */
    IMPORT_LAN_DECLINED,  /* --no-lan */
    IMPORT_LAN_KEPT,      /* an external adapter with a MAC address, and --from-ovf */
    IMPORT_LAN_ISOLATED,  /* every adapter was behind NAT, internal or disconnected */
    IMPORT_LAN_NEEDS_FROM_OVF,
    IMPORT_LAN_NEEDS_CONFIRMATION /* an external adapter without a MAC address */
};

/* The plan borrows the source and the options. */
struct import_plan {
    const struct import_source *source;
    const struct import_options *options;
    const struct ovf_vm_adapter *adapter; /* the candidate for the LAN interface, or NULL */
    const char *mac;                      /* the LAN interface's address; if "", PPN chooses it */
    size_t system_disk;                   /* an index; the other disks keep their order */
    uint64_t cpus, memory_bytes;
    enum import_disk_reason disk_reason;
    enum import_lan_reason lan_reason;
    bool lan, uefi, windows, tpm;
    bool original_uefi;
    bool keeps_blank_disks;
};

/* A failure's text refers to the file as "it". */
enum ppn_error import_plan_make(const struct import_source *source,
                                const struct import_options *options, struct import_plan *plan,
                                struct ppn_failure *failure) PPN_CHECK;

/* The settings of the new VM, and in "items" one entry for each line of the list. The fields are
 * described in docs/reference/images.md. */
json_t *import_plan_json(const struct import_plan *plan);

/* The fields of a request for a VM that --from-ovf would set, or NULL if there are none. */
json_t *import_plan_ovf_fields(const struct ovf_vm *vm);
