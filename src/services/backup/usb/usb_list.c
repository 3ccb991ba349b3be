// SPDX-License-Identifier: ISC
/* Asks lsblk which disks there are, and wipefs what is on them. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/hash.h"
#include "lib/base/json.h"
#include "lib/input/text.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "services/backup/usb/usb.h"

enum { QUESTION_S = 60, WORK_S = 15 * 60 };
enum { INTERNAL_BYTES_MIN = 128 << 20 }; /* the boot areas of an eMMC show as smaller disks */

/* A label may contain any bytes, but JSON allows only UTF-8. */
static json_t *read_json(struct ppn_slice printed)
{
    char *text = strndup((const char *)printed.data, printed.size);
    if (text == NULL)
        return NULL;
    for (char *at = text; *(at += input_utf8_size(input_string(at))) != '\0';)
        *at = '?';
    json_t *value = json_loads(text, 0, NULL);
    free(text);
    return value;
}

enum ppn_error usb_run(struct usb_job *job, const char *const *argv, const char *input,
                       json_t **output)
{
    char path[OS_PATH_MAX];
    const char *search = getenv("PATH");
    struct os_child_result result;
    (void)snprintf(path, sizeof(path), "PATH=%s", search != NULL ? search : "/usr/sbin:/usr/bin");
    struct os_child_config child = {.argv = argv,
                                    .environment =
                                        (const char *const[]){path, "LANG=C.UTF-8", NULL},
                                    .input = input_string(input != NULL ? input : ""),
                                    .timeout = ppn_seconds(output != NULL ? QUESTION_S : WORK_S)};
    enum ppn_error error = os_child_run_sync(&child, &result, &job->failure);
    if (error != PPN_OK)
        return error;
    struct ppn_slice words = result.err.size > 0 ? result.err : input_string(result.text);
    struct ppn_slice line = input_line(&words);
    if (!os_child_ok(&result))
        error = ppn_fail(&job->failure, PPN_ERROR_IO, "%s failed: %.*s", argv[0], (int)line.size,
                         (const char *)line.data);
    else if (output != NULL)
        *output = result.out.size > 0 ? read_json(result.out) : NULL;
    os_child_result_free(&result);
    return error;
}

/* Returns "" for a file system that PPN does not mount. FAT and exFAT have a UUID such as 1A2B-3C4D. */
static void destination_of(const struct usb_job *job, const json_t *signature,
                           char path[OS_PATH_MAX])
{
    const char *type = ppn_json_text(signature, "type");
    char id[USB_ID_DIGITS + 1] = "";
    size_t size = 0;
    for (const char *at = ppn_json_text(signature, "uuid"); *at != '\0' && size < USB_ID_DIGITS;
         at++)
        if (strchr("0123456789abcdefABCDEF", *at) != NULL)
            id[size++] = input_lower((uint8_t)*at);
    path[0] = '\0';
    if (size == USB_ID_DIGITS &&
        (strcmp(type, "ext4") == 0 || strcmp(type, "exfat") == 0 || strcmp(type, "vfat") == 0))
        (void)snprintf(path, OS_PATH_MAX, "%s/%s/ppn", job->media, id);
}

/* wipefs is used here only to read. It probes the disk itself, whereas lsblk shows what udev saw at
 * some earlier time. */
static void add_volume(struct usb_job *job, const json_t *device, json_t *volumes)
{
    const char *name = ppn_json_text(device, "path");
    const char *const argv[] = {"wipefs", "--no-act", "--json", "--output=TYPE,UUID,LABEL,USAGE",
                                name,     NULL};
    struct usb_job probe = *job;
    json_t *found = NULL, *signature, *content = NULL;
    char path[OS_PATH_MAX];
    size_t i;
    bool read = usb_run(&probe, argv, NULL, &found) == PPN_OK;
    json_array_foreach(json_object_get(found, "signatures"), i, signature)
    {
        if (content == NULL && strcmp(ppn_json_text(signature, "usage"), "partition-table") != 0)
            content = signature;
    }
    destination_of(job, content, path);
    /* Such a partition is encrypted, and has no signature. */
    bool has_vms = content == NULL && strcmp(ppn_json_text(device, "partlabel"), "ppn-vms") == 0;
    if (!read || content != NULL || strcmp(ppn_json_text(device, "type"), "part") == 0)
        (void)json_array_append_new(
            volumes, json_pack("{s:s, s:I, s:s, s:s, s:s, s:s}", "device", name, "size_bytes",
                               json_integer_value(json_object_get(device, "size")), "type",
                               read ? ppn_json_text(content, "type") : "unreadable", "label",
                               has_vms ? "VMs of PPN OS" : ppn_json_text(content, "label"), "uuid",
                               ppn_json_text(content, "uuid"), "path", path));
    json_decref(found);
}

/* Whether the device is mounted, is swap, or is part of an open LUKS volume, a RAID or LVM. */
static bool is_in_use(const json_t *device)
{
    const json_t *child;
    size_t i;
    bool used = ppn_json_text(device, "mountpoint")[0] != '\0';
    json_array_foreach(json_object_get(device, "children"), i, child)
    {
        used = used || strcmp(ppn_json_text(child, "type"), "part") != 0 ||
               ppn_json_text(child, "mountpoint")[0] != '\0' ||
               json_array_size(json_object_get(child, "children")) > 0;
    }
    return used;
}

static json_t *trimmed(const json_t *device, const char *key)
{
    struct ppn_slice text = input_trim(input_string(ppn_json_text(device, key)));
    return json_stringn((const char *)text.data, text.size);
}

static json_t *describe(struct usb_job *job, const json_t *device)
{
    json_t *volumes = json_array();
    const json_t *child;
    size_t i;
    add_volume(job, device, volumes);
    json_array_foreach(json_object_get(device, "children"), i, child)
    {
        if (i < USB_VOLUMES_MAX && strcmp(ppn_json_text(child, "type"), "part") == 0)
            add_volume(job, child, volumes);
    }
    json_t *disk =
        json_pack("{s:s, s:o, s:o, s:o, s:I, s:o}", "device", ppn_json_text(device, "path"),
                  "vendor", trimmed(device, "vendor"), "model", trimmed(device, "model"), "serial",
                  trimmed(device, "serial"), "size_bytes",
                  json_integer_value(json_object_get(device, "size")), "volumes", volumes);
    char *text = json_dumps(disk, JSON_COMPACT), id[sizeof(uint64_t) * 2 + 1];
    if (text == NULL) {
        json_decref(disk);
        return NULL;
    }
    (void)snprintf(id, sizeof(id), "%016" PRIx64,
                   ppn_hash64((struct ppn_hash_key){0}, input_string(text)));
    free(text);
    (void)json_object_update_new(disk, json_pack("{s:s, s:b, s:b}", "id", id, "in_use",
                                                 is_in_use(device), "read_only",
                                                 json_is_true(json_object_get(device, "ro"))));
    return disk;
}

/* Whether ppn-usb itself has mounted the device, or one of its partitions. */
static bool has_destination(const struct usb_job *job, const json_t *device)
{
    const json_t *children = json_object_get(device, "children");
    bool found = input_begins(input_string(ppn_json_text(device, "mountpoint")), job->media);
    for (size_t i = 0; i < json_array_size(children) && !found; i++)
        found = input_begins(input_string(ppn_json_text(json_array_get(children, i), "mountpoint")),
                             job->media);
    return found;
}

/* On Debian, a volume may belong to the machine although lsblk shows no current use: it may be one
 * member of a multi-disk volume, or be listed in fstab. PPN OS uses neither, so there such a volume
 * is left over from an earlier system. */
static bool is_claimed(const struct usb_job *job, const json_t *disk)
{
    static const char *const members[] = {"_member", "btrfs", "bcache", "crypto_LUKS"};
    const json_t *volumes = json_object_get(disk, "volumes");
    bool claimed = false, on_os = os_file_exists("/run/ppn-os/release");
    for (size_t i = 0; i < json_array_size(volumes) && !claimed && !on_os; i++) {
        const json_t *volume = json_array_get(volumes, i);
        const char *const argv[] = {
            "findmnt", "--fstab", "--evaluate", "--source", ppn_json_text(volume, "device"), NULL};
        struct usb_job probe = *job;
        claimed = usb_run(&probe, argv, NULL, NULL) == PPN_OK;
        for (size_t k = 0; k < sizeof(members) / sizeof(members[0]); k++)
            claimed = claimed || strstr(ppn_json_text(volume, "type"), members[k]) != NULL;
    }
    return claimed;
}

/* Returns NULL if the device is not suitable for backups. An empty memory card reader has no
 * size. A RAM disk or network disk has no subsystem other than "block", or has a transport such as
 * iSCSI. */
static json_t *offer(struct usb_job *job, const json_t *device)
{
    const char *transport = ppn_json_text(device, "tran");
    json_int_t size = json_integer_value(json_object_get(device, "size"));
    bool internal = strcmp(transport, "usb") != 0, ours = has_destination(job, device);
    if (strcmp(ppn_json_text(device, "type"), "disk") != 0 || size <= 0)
        return NULL;
    if (internal && (size < INTERNAL_BYTES_MIN || (is_in_use(device) && !ours) ||
                     strchr(ppn_json_text(device, "subsystems"), ':') == NULL ||
                     strcmp(transport, "iscsi") == 0 || strcmp(transport, "fc") == 0))
        return NULL;
    json_auto_t *disk = describe(job, device);
    (void)json_object_set_new(disk, "internal", json_boolean(internal));
    return internal && !ours && is_claimed(job, disk) ? NULL : json_incref(disk);
}

json_t *usb_list(struct usb_job *job)
{
    const char *const argv[] = {
        "lsblk", "--json", "--bytes",
        "--output=NAME,PATH,TYPE,TRAN,SIZE,RO,VENDOR,MODEL,SERIAL,MOUNTPOINT,PARTLABEL,SUBSYSTEMS",
        NULL};
    json_t *all = NULL, *device;
    size_t i;
    if (usb_run(job, argv, NULL, &all) != PPN_OK)
        return NULL;
    json_t *disks = json_array();
    json_array_foreach(json_object_get(all, "blockdevices"), i, device)
    {
        if (json_array_size(disks) < USB_DISKS_MAX)
            (void)json_array_append_new(disks, offer(job, device));
    }
    json_decref(all);
    return disks;
}
