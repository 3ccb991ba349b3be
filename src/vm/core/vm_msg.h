// SPDX-License-Identifier: ISC
#pragma once

/* The record of a VM on this node: STATE/vms/UUID/record.json, beside the VM's disk (vm_file.h).
 * The vm core is the only one that changes it. It is written when disk and seed exist, so a
 * directory without a record is a VM that was never finished. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/publication.h"
#include "base/vm.h"

/* A disk that was booted may hold the person's data, so it is never made anew. */
enum vm_disk {
    VM_DISK_FRESH, /* never booted */
    VM_DISK_KEPT   /* in use */
};

/* What is known of cloud-init, beside `ready`. */
enum vm_setup {
    VM_SETUP_NONE,        /* nothing to tell */
    VM_SETUP_BEGUN,       /* it began the first boot, and has not finished it */
    VM_SETUP_INTERRUPTED, /* the VM was switched off in that time */
    VM_SETUP_FAILED       /* it reported errors at the last boot */
};

/* The permanent addresses of a guest. */
struct vm_address {
    uint8_t ipv4[16];   /* ::ffff:a.b.c.d; zero: none */
    uint8_t ipv4_range; /* length of the prefix of the range that all guests are in */
    uint8_t ipv6[16];   /* zero: no network */
    uint8_t lan_mac[6]; /* of its card on the LAN; zero: it has none */
};

struct vm_record {
    struct ppn_request_id id;
    char name[PPN_NAME_MAX + 1];
    char group[PPN_NAME_MAX + 1]; /* "": the default one */
    char image[PPN_NAME_MAX + 1];
    struct ppn_hash image_hash; /* SHA-256 of the base image */
    uint64_t memory_bytes;
    uint64_t disk_bytes; /* virtual size of the overlay */
    uint32_t vcpus;
    uint32_t slot; /* 0..PPN_VMS_MAX-1, unique on this node: user id and name of the tap */
    struct vm_address address;
    bool kvm;                   /* false: emulated */
    enum ppn_firmware firmware; /* for life; UEFI: the folder has variables (vm_uefi.h) */
    bool no_network;
    bool private_only; /* never on a rented machine */
    enum ppn_restart restart;
    bool want_running;  /* the owner's wish; a crash or a power cut does not change it */
    bool removing;      /* it is being moved to the trash, or deleted from it */
    bool served;        /* ran once; before that, a failure makes the request try another node */
    bool ready;         /* first boot finished once */
    bool no_cloud_init; /* the guest ignored its seed, so it has IPv4 alone, by DHCP */
    enum vm_disk disk;
    enum vm_setup setup;
    struct ppn_vm_hardware hardware;
    enum ppn_vm_state state; /* up to PPN_VM_TRASHED */
    uint32_t trash_hours;    /* hours in the trash, counted while ppn-node ran */
    enum ppn_isolation isolation;
    int64_t created_unix_ms;
    char reason[PPN_REASON_MAX + 1];
    struct ppn_vm_assignment assignment;
    char user[PPN_USER_MAX + 1]; /* who logs in */
    uint8_t login_secret[32];    /* vm_login.h; of this VM alone */
    uint32_t publication_count;
    struct ppn_publication publications[PPN_PUBLICATIONS_OF_VM_MAX];
};
