// SPDX-License-Identifier: ISC
#pragma once

/* How `ppn` talks to the confined programs that read an untrusted disk image.
 *
 * `ppn-unpack gzip|xz|zstd|bzip2|tar|zip|ovf START SIZE` reads those bytes of the regular file on
 * its standard input, and writes records to its standard output. It can write no file: `ppn` does
 * that, and distrusts the records. After a refusal it prints one sentence on standard error and
 * exits with 1.
 *
 * `ppn-unpack members` only lists a plain tar: for each file an UNPACK_FILE whose offset is where
 * its bytes begin, and an UNPACK_END.
 *
 * qemu-img gets its files as open descriptors, under the names UNPACK_FD_PREFIX "NUMBER". Only
 * ppn-confine.so can open such a name, so a qemu-img without it reads nothing. */

#include <stdint.h>
#include <string.h>

#define UNPACK_FD_PREFIX "/dev/null/"

/* An XVA is a tar with this first entry, and then slices of 1 MiB. */
#define UNPACK_XVA_FIRST "ova.xml"
#define UNPACK_XVA_REFUSAL                                                                         \
    "it is an XVA of XCP-ng or XenServer, which PPN cannot read. Export the VM as OVA in Xen "     \
    "Orchestra, or its disk with \"xe vdi-export uuid=DISK format=vhd filename=NAME.vhd\", and "   \
    "add that"

enum {
    UNPACK_DATA_MAX = 256 * 1024,
    UNPACK_NAME_MAX = 1023,
    UNPACK_FILES_MAX = 2100,    /* a VMDK of 4 TiB has 2,049 parts */
    UNPACK_IN_PLACE_MAX = 1024, /* more offsets would not fit into one argument of qemu-img */
    UNPACK_MEMBERS_MAX = 64,
    UNPACK_OVF_MAX = 16 * 1024 * 1024,
    UNPACK_OVF_FILES_MAX = 256,
    UNPACK_OVF_ADAPTERS_MAX = 64
};

enum unpack_type {
    /* a file begins; the payload is its path, or empty for a single compressed file */
    UNPACK_FILE,
    /* the file's bytes at `offset`, without zeros; an empty record reports progress */
    UNPACK_DATA,
    UNPACK_END,            /* the file is complete, and has `offset` bytes */
    UNPACK_OVF_DISK,       /* the name of a disk's file, and its size or 0; boot disks come first */
    UNPACK_OVF_CAPACITY,   /* the guest sees `offset` bytes of the last disk */
    UNPACK_OVF_BOOT_DISK,  /* the exporter has marked the last disk as a boot disk */
    UNPACK_OVF_BLANK_DISK, /* a disk without a file has `offset` bytes */
    UNPACK_OVF_UEFI,       /* the machine boots with UEFI */
    UNPACK_OVF_WINDOWS,
    UNPACK_OVF_TPM,
    UNPACK_OVF_CPUS,    /* the VM has `offset` CPUs */
    UNPACK_OVF_MEMORY,  /* the VM has `offset` bytes of memory */
    UNPACK_OVF_ADAPTER, /* `offset` is its unpack_connection, and the payload its network's name */
    UNPACK_OVF_MAC,     /* the payload is the address of the last adapter */
    UNPACK_OVF_PRIMARY, /* the last adapter is the VM's main connection */
    /* replaces the five above; the payload says why, and `offset` counts the VMs */
    UNPACK_OVF_UNCLEAR,
    UNPACK_IN_PLACE /* instead of UNPACK_DATA: the file is at `offset` of the input */
};

/* What a network adapter was connected to. */
enum unpack_connection {
    UNPACK_BRIDGED,
    UNPACK_NETWORK, /* a network about which nothing is known but its name, such as a port group */
    UNPACK_NAT,
    UNPACK_INTERNAL, /* only other VMs, or also their host */
    UNPACK_DISCONNECTED
};

/* The header of a record, in the machine's byte order. `size` bytes of payload follow. */
struct unpack_record {
    uint32_t type, size;
    uint64_t offset;
};
