// SPDX-License-Identifier: ISC
#include "lib/model/features.h"

#include "lib/base/assert.h"
#include "lib/model/too_old.h"

/* The features that every supported release has, in the order of their bits. */
/* clang-format off */
static const char *const base_names[] = {
    "root-login", "default-disk", "graceful-remove", "guest-problems", "uefi", "transfer",
    "vm-changes", "move", "copies", "leases", "backups", "alerts", "screen", "tpm", "figures",
    "web", "encryption", "cpu-types", "backup-places", "backup-streams", "disk-import",
    "move-to-copy", "copy-snapshots", "people", "https", "os-releases", "state-keys", "sealing",
    "apps", "restore-in-place", "maintenance", "problems", "wake", "usb-devices", "time-zone",
    "hardware", "app-actions", "wifi-lan", "sync", "feed", "backup-verification", "recovery",
    "recovery-points", "scrub", "lan-changes", "rescue", "thin-disks", "tags", "data-disks",
    "cpu-profiles", "windows-devices", "selftest", "priority", "io-limits", "min-memory",
    "firewall", "vlan"};
/* clang-format on */

/* The newer features, in the order of their bits. */
static const struct {
    const char *name, *text;
} newer[] = {
    {"routers", "check its router, or drop the VLAN tags of a guest"},
};

enum {
    BASE_COUNT = sizeof(base_names) / sizeof(base_names[0]),
    FEATURE_COUNT = BASE_COUNT + sizeof(newer) / sizeof(newer[0])
};

_Static_assert(BASE_COUNT == PPN_OLDEST_RELEASE_BIT + 1, "the oldest release has these features");
_Static_assert(FEATURE_COUNT + 0 <= PPN_FEATURES_MAX, "a profile carries each feature");
_Static_assert(PPN_FEATURE(FEATURE_COUNT) - 1 == PPN_FEATURES_ALL, "each feature has a name");

static uint32_t lowest_bit(ppn_feature_set features)
{
    PPN_ASSERT((features & PPN_FEATURES_ALL) != 0);

    uint32_t bit = 0;
    while ((features & PPN_FEATURE(bit)) == 0)
        bit++;
    return bit;
}

const char *ppn_feature_name(ppn_feature_set features)
{
    uint32_t bit = lowest_bit(features);
    return bit < BASE_COUNT ? base_names[bit] : newer[bit - BASE_COUNT].name;
}

const char *ppn_feature_text(ppn_feature_set features)
{
    uint32_t bit = lowest_bit(features);
    PPN_ASSERT(bit >= BASE_COUNT);
    return newer[bit - BASE_COUNT].text;
}
