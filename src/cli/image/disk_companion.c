// SPDX-License-Identifier: ISC
#include "cli/image/disk_companion.h"

#include <string.h>

#include "cli/image/disk_text.h"
#include "lib/input/text.h"

#define VMWARE     "add the .vmdk of the VM's folder"
#define VIRTUALBOX "add the .vdi or .vmdk of the VM's folder"
#define HYPER_V    "add the .vhdx in the folder \"Virtual Hard Disks\""
#define LIBVIRT    "\"virsh domblklist VM\" shows the disk to add"
#define PROXMOX                                                                                    \
    "there, \"pvesm path VOLUME\" shows the disk, and \"qemu-img convert -O qcow2 DISK "           \
    "NEW.qcow2\" creates the file to add"
#define CHECKPOINT "a Hyper-V checkpoint that needs its parent disk"
#define MERGE      "delete the VM's checkpoints in Hyper-V, which merges them, and add the .vhdx"

enum clue {
    TEXT,
    ENDING,
    ENDING_ALONE /* the name decides, even if the content is a disk */
};

static const struct {
    enum clue clue;
    const char *mark;
    struct disk_companion companion;
} known[] = {
    {TEXT, "<Envelope", {"an OVF descriptor", "add the VMDK beside it, or the whole OVA"}},
    {TEXT, ":Envelope", {"an OVF descriptor", "add the VMDK beside it, or the whole OVA"}},
    {TEXT, "<VirtualBox", {"the settings of a VirtualBox VM", VIRTUALBOX}},
    {TEXT, "<domain", {"the settings of a libvirt VM", LIBVIRT}},
    {TEXT, "<ParallelsVirtualMachine", {"the settings of a Parallels VM", "add its .hds"}},
    {TEXT, "<Foundry", {"the settings of a VMware VM", VMWARE}},
    {TEXT, "config.version", {"the settings of a VMware VM", VMWARE}},
    {TEXT, "virtualHW.version", {"the settings of a VMware VM", VMWARE}},
    {TEXT, "smbios1: uuid=", {"the settings of a Proxmox VM", PROXMOX}},
    {TEXT, ":vm-", {"the settings of a Proxmox VM", PROXMOX}},
    {TEXT, "<global_settings", {"the settings of a Hyper-V VM", HYPER_V}},
    {ENDING, ".vmx", {"the settings of a VMware VM", VMWARE}},
    {ENDING, ".vmsd", {"the list of a VMware VM's snapshots", VMWARE}},
    {ENDING, ".vmsn", {"the state of a VMware VM at a snapshot", VMWARE}},
    {ENDING, ".vmss", {"the state of a suspended VMware VM", "shut the VM down, and " VMWARE}},
    {ENDING, ".vmem", {"the memory of a VMware VM", "shut the VM down, and " VMWARE}},
    {ENDING, ".vswp", {"the swap file of a VMware VM", "shut the VM down, and " VMWARE}},
    {ENDING, "-ctk.vmdk", {"VMware's list of changed blocks", "add the .vmdk without \"-ctk\""}},
    {ENDING, ".nvram", {"the firmware state of a VM", "add the .vmdk or .vdi of its folder"}},
    {ENDING, "_VARS.fd", {"the firmware state of a VM", LIBVIRT}},
    {ENDING, ".sav", {"the saved state of a VirtualBox VM", "shut the VM down, and " VIRTUALBOX}},
    {ENDING, ".mf", {"the checksums of an OVF", "add the VMDK beside it, or the whole OVA"}},
    {ENDING, ".log", {"a log", "add the disk of the VM's folder"}},
    {ENDING, ".vmcx", {"the settings of a Hyper-V VM", HYPER_V}},
    {ENDING, ".vmrs", {"the saved state of a Hyper-V VM", HYPER_V}},
    {ENDING, ".rct", {"Hyper-V's list of changed blocks", HYPER_V}},
    {ENDING, ".mrt", {"Hyper-V's list of changed blocks", HYPER_V}},
    {ENDING_ALONE, ".vmgs", {"the firmware state of a Hyper-V VM", HYPER_V}},
    {ENDING_ALONE, ".avhdx", {CHECKPOINT, MERGE}},
    {ENDING_ALONE, ".avhd", {CHECKPOINT, MERGE}},
    {ENDING,
     ".fidx",
     {"a Proxmox Backup Server index",
      "get the disk with \"proxmox-backup-client restore\", and add that"}},
    {ENDING, ".vbk", {"a Veeam backup", "export its disk there as VMDK or VHDX, and add that"}},
};

const struct disk_companion *disk_companion_of(const char *name, const struct disk_sample *sample)
{
    char start[DISK_TEXT_START_MAX + 1];
    enum disk_kind kind = disk_kind_of(sample);
    bool like_disk = kind == DISK_RAW ? disk_has_boot_signature(sample) : kind != DISK_FOREIGN;
    struct ppn_slice text = disk_text_start(sample->head, start);
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        bool fits = known[i].clue == TEXT ? input_find(text, known[i].mark) < text.size
                                          : disk_name_ends(name, known[i].mark);
        if (fits && (!like_disk || known[i].clue == ENDING_ALONE))
            return &known[i].companion;
    }
    return NULL;
}

struct ppn_slice disk_companion_next_disk(struct ppn_slice *text)
{
    char name[DISK_LINE_MAX + 1];
    while (text->size > 0) {
        bool quoted = text->data[0] == '"' || text->data[0] == '\'';
        uint8_t quote = text->data[0];
        *text = input_after(*text, 1);
        size_t size = 0;
        while (quoted && size < text->size && strchr("\n\r", text->data[size]) == NULL &&
               text->data[size] != quote)
            size++;
        struct ppn_slice value = ppn_slice(text->data, size);
        *text = input_after(*text, size + (quoted && size < text->size));
        if (size > 0 && input_copy(name, sizeof(name), value) && disk_name_is_like_disk(name))
            return value;
    }
    return *text;
}
