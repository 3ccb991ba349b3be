// SPDX-License-Identifier: ISC
#pragma once

/* What a node keeps of a VM of its own: STATE/vms/UUID/record.json, beside the VM's disk
 * (vm_file.h). The vm core is the only one that changes it. It is written when disk and seed exist,
 * so a directory without a record is a VM that was never finished. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/publication.h"
#include "base/vm.h"

/* What may be thrown away with the overlay. A guest that is killed while cloud-init sets it up has
 * lost part of that for good (steps are marked as done before they are on the disk), so such an
 * overlay is made anew at the next start. Any other one is the person's data. */
enum vm_disk {
    VM_DISK_FRESH,      /* never booted */
    VM_DISK_FIRST_BOOT, /* cloud-init said that it began, and not yet that it ended */
    VM_DISK_KEPT        /* in use */
};

/* What a guest has for life. */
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
    bool kvm; /* false: emulated */
    bool no_network;
    bool private_only; /* never on a rented machine */
    enum ppn_restart restart;
    bool want_running; /* the owner's wish; a crash or a power cut does not change it */
    bool removing;     /* asked to go: into the trash, or out of it for good */
    bool served;       /* ran once; until then a failure is the request's, which tries elsewhere */
    bool ready;        /* first boot finished once */
    enum vm_disk disk;
    enum ppn_vm_state state; /* up to PPN_VM_TRASHED */
    uint32_t trash_hours;    /* TRASHED: how long already, while ppn-node ran */
    enum ppn_isolation isolation;
    int64_t created_unix_ms;
    char reason[PPN_REASON_MAX + 1];
    struct ppn_vm_assignment assignment;
    char user[PPN_USER_MAX + 1]; /* who logs in */
    uint8_t login_secret[32];    /* vm_login.h; of this VM alone */
    uint32_t publication_count;
    struct ppn_publication publications[PPN_PUBLICATIONS_OF_VM_MAX];
};
