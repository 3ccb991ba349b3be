// SPDX-License-Identifier: ISC
#include "base/features.h"

#include "base/assert.h"

/* In the order of the bits. */
static const struct words {
    const char *name, *text;
} words[] = {
    {"root-login", "let root log in to a VM"},
    {"default-disk", "give a VM the default disk size"},
    {"graceful-remove", "shut a guest down before it is removed"},
    {"guest-problems", "report a failed boot or cloud-init"},
    {"uefi", "boot a VM by UEFI"},
    {"transfer", "send or receive a VM's disk"},
    {"vm-changes", "change, snapshot or clone a VM"},
    {"move", "take part in moving a VM"},
    {"copies", "create, store or start a replica of a VM"},
    {"leases", "take part in restarting a VM elsewhere"},
    {"backups", "back up or restore a VM"},
    {"alerts", "keep the pool's settings or send alerts"},
    {"screen", "show a VM's screen or install from an ISO"},
    {"tpm", "give a VM a TPM"},
    {"figures", "report its metrics or its history"},
    {"web", "serve the web UI to a device"},
    {"encryption", "run, store or help to unlock an encrypted VM"},
    {"cpu-types", "give a VM a CPU type"},
    {"backup-places", "use this backup destination"},
    {"backup-streams", "send a backup without staging it"},
    {"disk-import", "create a VM from a disk that is not an export"},
    {"move-to-copy", "use its replica of a VM that moves to it"},
    {"copy-snapshots", "keep snapshots in a replica"},
    {"people", "serve the devices of people"},
    {"https", "serve the web UI over HTTPS, check a passkey or block a device"},
    {"os-releases", "take part in an upgrade of PPN OS"},
    {"state-keys", "help a locked machine to unlock its disk"},
    {"sealing", "take part in sealed VMs, or in a change of the pool's key"},
    {"apps", "run, store or update an app"},
    {"restore-in-place", "restore in place, or read files in backups and snapshots"},
    {"maintenance", "show its journal or checks, reboot, or set a guest's password"},
    {"problems", "list its problems and their next steps"},
    {"wake", "wake a machine, or be woken"},
    {"usb-devices", "give a USB device to a VM"},
    {"time-zone", "follow the pool's time zone"},
    {"hardware", "report on its hardware"},
    {"app-actions", "show the status of an app, or run its actions"},
    {"wifi-lan", "connect a VM to the LAN over Wi-Fi"},
    {"sync", "replicate a VM synchronously"},
    {"feed", "follow a release feed"},
    {"backup-verification", "verify or delete backups, or restore a damaged backup"},
    {"recovery", "keep the MAC address and SMBIOS UUID of a restored VM"},
    {"recovery-points", "keep or restore recovery points"},
    {"scrub", "scrub and repair disks"},
    {"lan-changes", "change a VM's LAN interface, or use a chosen MAC address"},
    {"rescue", "boot a VM from a rescue ISO"},
    {"thin-disks", "reserve only the data of a thin disk"},
    {"tags", "keep a VM's tags"},
    {"data-disks", "handle VMs with data disks"},
    {"cpu-profiles", "give a VM the CPU profile for Windows"},
    {"windows-devices", "handle Windows VMs with --virtio, --vmgenid or --ssd"},
    {"selftest", "take part in a self-test"},
    {"priority", "give a VM a priority"},
    {"io-limits", "limit a VM's disk I/O"},
    {"min-memory", "give a VM a minimum memory size"},
    {"firewall", "handle VMs with --outbound or --no-internet"},
    {"vlan", "handle VLANs"},
    {"routers", "check its router, or drop the VLAN tags of a guest"},
};

enum { FEATURE_COUNT = sizeof(words) / sizeof(words[0]) };

_Static_assert(FEATURE_COUNT + 0 <= PPN_FEATURES_MAX, "a profile carries each feature");
_Static_assert(PPN_FEATURE(FEATURE_COUNT) - 1 == PPN_FEATURES_ALL, "each feature has its words");

static const struct words *words_of(ppn_feature_set features)
{
    PPN_ASSERT((features & PPN_FEATURES_ALL) != 0);

    uint32_t bit = 0;
    while ((features & PPN_FEATURE(bit)) == 0)
        bit++;
    return &words[bit];
}

const char *ppn_feature_name(ppn_feature_set features)
{
    return words_of(features)->name;
}

const char *ppn_feature_text(ppn_feature_set features)
{
    return words_of(features)->text;
}
