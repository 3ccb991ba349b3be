// SPDX-License-Identifier: ISC
#include "vm/guest/vm_seed_lan.h"

#include <stdlib.h>
#include <string.h>

#include "lib/model/mac.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_seed.h"

#define ARCHIVE_HEADER "#cloud-config-archive\n"
#define APPROVAL_FILE  "ppn-next-mac"
#define FOLLOW_FILE    "/etc/cloud/cloud.cfg.d/90-ppn-lan.cfg"

/* cloud-init applies a network configuration only at the first boot, unless it is told otherwise. It
 * has decided that before a boothook runs, so the guest must boot once more. The setting is then
 * removed, so that later boots leave the user's edits alone. The file ppn-lan is on the same disk as
 * the settings that it describes, so this also works after a revert to a snapshot. */
static const char follow_script[] =
    "#!/bin/sh\n"
    "lan=mac-%s file=" FOLLOW_FILE "\n"
    "[ -d \"${file%%/*}\" ] && cd /var/lib/cloud/instance || exit 0\n"
    "if [ -e $file ] || [ -e /run/cloud-init/sem/apply_network_config.once ]; then\n"
    "    sync && echo $lan >ppn-lan && rm -f $file\n"
    "elif [ \"$(cat ppn-lan 2>/dev/null)\" != $lan ]; then\n"
    "    echo 'updates: {network: {when: [boot-new-instance, boot]}}' >$file && sync && reboot\n"
    "fi\n";

static struct vm_fat_file *find(struct vm_fat_listing *seed, const char *name)
{
    for (uint32_t i = 0; i < seed->count; i++)
        if (strcmp(seed->files[i].name, name) == 0)
            return &seed->files[i];
    return NULL;
}

static bool contains(const struct vm_fat_file *file, const char *text)
{
    return file != NULL && memmem(file->bytes.data, file->bytes.size, text, strlen(text)) != NULL;
}

/* Whether the network settings give the LAN interface this address; "" stands for no interface. A
 * search for the text would also find the address of the pool's interface. */
static bool configures(const struct vm_fat_file *network, const char *mac)
{
    const char *found = "";
    json_auto_t *settings =
        json_loadb((const char *)network->bytes.data, network->bytes.size, 0, NULL);

    (void)json_unpack(settings, "{s:{s:{s:{s:s}}}}", "ethernets", "nic1", "match", "macaddress",
                      &found);
    return strcmp(found, mac) == 0;
}

bool vm_seed_allows_lan(struct ppn_slice image, const struct vm_address *address)
{
    struct vm_fat_listing seed;
    char mac[PPN_MAC_TEXT];
    if (vm_fat_list(image, &seed) != PPN_OK)
        return false;

    ppn_mac_text(address->lan_mac, mac);
    const struct vm_fat_file *network = find(&seed, "network-config");
    return (network != NULL && configures(network, mac)) ||
           contains(find(&seed, APPROVAL_FILE), mac);
}

/* A missing file counts as empty. */
static bool equals(const struct vm_fat_file *file, const char *text)
{
    if (file == NULL)
        return text[0] == '\0';
    return file->bytes.size == strlen(text) && contains(file, text);
}

bool vm_seed_allows_vlan(struct ppn_slice image, uint16_t vlan)
{
    struct vm_fat_listing seed;
    char text[VM_SEED_VLAN_TEXT];

    vm_seed_vlan_text(vlan, text);
    return vm_fat_list(image, &seed) == PPN_OK && equals(find(&seed, VM_SEED_VLAN_FILE), text);
}

bool vm_seed_drops_tags(struct ppn_slice image)
{
    struct vm_fat_listing seed;
    return vm_fat_list(image, &seed) == PPN_OK && find(&seed, VM_SEED_TAGS_FILE) != NULL;
}

/* Replaces the part that contains `mark`, or else appends. The guest names its copies of the parts by
 * their positions, so those must not shift. */
static bool put_part(json_t *parts, const char *mark, json_t *part)
{
    for (size_t i = 0; i < json_array_size(parts); i++) {
        const char *text = json_string_value(json_object_get(json_array_get(parts, i), "content"));
        if (text != NULL && strstr(text, mark) != NULL)
            return json_array_set_new(parts, i, part) == 0;
    }
    return json_array_append_new(parts, part) == 0;
}

/* Returns a string, or NULL if the vendor data is malformed. */
static json_t *new_vendor_data(struct ppn_slice old, const struct vm_address *address,
                               const char *mac)
{
    size_t header = strlen(ARCHIVE_HEADER);
    if (old.size < header)
        return NULL;

    json_auto_t *parts = json_loadb((const char *)old.data + header, old.size - header, 0, NULL);
    if (!put_part(parts, VM_SEED_REPAIR_MARK, vm_seed_network_repair(address)) ||
        !put_part(parts, FOLLOW_FILE,
                  json_pack("{s:s, s:o}", "type", "text/cloud-boothook", "content",
                            json_sprintf(follow_script, mac))))
        return NULL;

    char *text = json_dumps(parts, JSON_COMPACT);
    json_t *archive = text != NULL ? json_sprintf(ARCHIVE_HEADER "%s\n", text) : NULL;
    free(text);
    return archive;
}

/* Replaces any earlier file of that name. An empty text removes it. */
static bool put_file(struct vm_fat_listing *seed, const char *name, const char *text)
{
    struct vm_fat_file *earlier = find(seed, name);
    if (earlier != NULL)
        *earlier = seed->files[--seed->count];

    if (text[0] == '\0')
        return true;
    if (seed->count == VM_FAT_FILES_MAX)
        return false;
    seed->files[seed->count++] = (struct vm_fat_file){name, ppn_slice(text, strlen(text))};
    return true;
}

/* Replaces the approvals of the MAC address, the VLAN and the tags. NULL keeps the present one. */
static enum ppn_error build(struct vm_fat_listing *seed, const char *mac, const char *vlan,
                            const char *tags, uint8_t *image)
{
    if ((mac != NULL && !put_file(seed, APPROVAL_FILE, mac)) ||
        (vlan != NULL && !put_file(seed, VM_SEED_VLAN_FILE, vlan)) ||
        (tags != NULL && !put_file(seed, VM_SEED_TAGS_FILE, tags)))
        return PPN_ERROR_INVALID;
    return vm_fat_build(image, "CIDATA", seed->files, seed->count);
}

enum ppn_error vm_seed_update_lan(struct ppn_slice old, const struct vm_seed_lan *lan,
                                  uint8_t *image)
{
    static const struct ppn_vm_spec no_spec;
    struct vm_fat_listing seed;
    enum ppn_error error = vm_fat_list(old, &seed);
    struct vm_fat_file *network = find(&seed, "network-config");
    struct vm_fat_file *vendor = find(&seed, "vendor-data");
    if (error != PPN_OK || network == NULL || vendor == NULL)
        return PPN_ERROR_INVALID;

    char mac[PPN_MAC_TEXT], approved[PPN_MAC_TEXT] = "";
    ppn_mac_text(lan->address.lan_mac, mac);
    if (lan->has_approved)
        ppn_mac_text(lan->approved, approved);

    char id[VM_SEED_VLAN_TEXT];
    vm_seed_vlan_text(lan->vlan, id);
    const char *vlan = lan->sets_vlan && !equals(find(&seed, VM_SEED_VLAN_FILE), id) ? id : NULL;
    const char *rule = lan->drops_tags ? VM_SEED_TAGS_DROP : "";
    const char *tags =
        lan->sets_tags && !equals(find(&seed, VM_SEED_TAGS_FILE), rule) ? rule : NULL;

    bool current = configures(network, mac);
    bool allowed = !lan->sealed || mac[0] == '\0' || strcmp(mac, approved) == 0 ||
                   contains(find(&seed, APPROVAL_FILE), mac);
    const char *next = strcmp(mac, approved) != 0 ? approved : "";
    if (current || !allowed) {
        memcpy(image, old.data, old.size);
        if (!lan->has_approved && vlan == NULL && tags == NULL)
            return PPN_OK;
        return build(&seed, lan->has_approved ? next : NULL, vlan, tags, image);
    }

    /* As in a clone, the guest identifies itself to DHCP by its MAC address. */
    struct vm_seed wanted = {.spec = &no_spec, .address = lan->address, .copied = true};
    json_auto_t *scripts = new_vendor_data(vendor->bytes, &lan->address, mac);
    char *settings = scripts != NULL ? vm_seed_text(&wanted, VM_SEED_NETWORK) : NULL;
    if (settings == NULL)
        return PPN_ERROR_INVALID;

    vendor->bytes = ppn_slice(json_string_value(scripts), json_string_length(scripts));
    network->bytes = ppn_slice(settings, strlen(settings));
    error = build(&seed, next, vlan, tags, image);
    free(settings);
    return error;
}
