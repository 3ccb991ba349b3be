// SPDX-License-Identifier: ISC
#pragma once

/* What an OVF says about its VM, besides the files of its disks. It is collected from the records of
 * ppn-unpack, which are not trusted. Pure. */

#include "lib/model/vm.h"
#include "lib/unpack/protocol.h"

enum { OVF_NETWORK_NAME_MAX = 80 };

struct ovf_vm_adapter {
    enum unpack_connection connection;
    bool primary;
    char mac[PPN_MAC_TEXT];                 /* "" if the OVF has none */
    char network[OVF_NETWORK_NAME_MAX + 1]; /* printable, or "" */
};

/* Initialize it with zeros. A field stays zero if the OVF does not specify it. */
struct ovf_vm {
    uint64_t cpus, memory_bytes; /* the memory is a multiple of 1 MiB */
    size_t boot_disk_count;      /* this many disks at the start are marked as boot disks */
    size_t adapter_count, blank_count;
    uint64_t blank_bytes[UNPACK_OVF_FILES_MAX];
    struct ovf_vm_adapter adapters[UNPACK_OVF_ADAPTERS_MAX];
    bool found, several_vms, uefi, windows, tpm;
    char unclear[UNPACK_NAME_MAX + 1];
};

void ovf_vm_add_record(struct ovf_vm *vm, enum unpack_type type, uint64_t offset,
                       const char *payload);

/* Whether other computers may have reached the VM through this adapter. */
bool ovf_adapter_is_external(const struct ovf_vm_adapter *adapter);

/* The adapter that is most likely to have been on the LAN, or NULL if the VM has none. The result
 * is external if any adapter is external. */
const struct ovf_vm_adapter *ovf_vm_main_adapter(const struct ovf_vm *vm);
