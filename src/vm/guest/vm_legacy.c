// SPDX-License-Identifier: ISC
#include "vm/guest/vm_legacy.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_seed.h"

#define ARCHIVE_HEADER "#cloud-config-archive\n"

/* Every seed of 0.1.0 has the same FAT layout, with each file in one piece. */
enum {
    OLD_BYTES = 256 * 1024,
    ROOT_AT = 2560,
    DATA_AT = 4608,
    CLUSTER_BYTES = 512,
    FIRST_CLUSTER = 2,
    ENTRY_BYTES = 32,
    ENTRY_START_AT = 26,
    ENTRY_SIZE_AT = 28
};
enum { META_DATA, USER_DATA, VENDOR_DATA, NETWORK_CONFIG, FILE_COUNT };

/* cloud-init applies a network configuration only at the first boot, unless it is told otherwise.
 * It has decided that before a boothook runs, so the guest must boot once more. */
static const char follow_seed_script[] =
    "#!/bin/sh\n"
    "file=/etc/cloud/cloud.cfg.d/90-ppn-network.cfg\n"
    "[ -d \"${file%/*}\" ] && [ ! -e $file ] || exit 0\n"
    "echo 'updates: {network: {when: [boot-new-instance, boot]}}' >$file && sync && reboot\n";

bool vm_is_legacy(const uint8_t login_secret[static VM_LOGIN_SECRET])
{
    return sodium_is_zero(login_secret, VM_LOGIN_SECRET) == 1;
}

/* An encrypted VM has no plaintext login secret either, but its seed must not be rewritten. */
static bool has_old_seed(const struct vm_record *record)
{
    return !record->config.demand.encrypted && vm_is_legacy(record->login_secret);
}

bool vm_legacy_lacks_address(const struct vm_record *record)
{
    return has_old_seed(record) && !record->config.no_network &&
           !vm_address_set(&record->status.address);
}

/* The root directory holds the label, then a long name and an entry for each of the first three
 * files. */
static bool find_file(struct ppn_slice old, size_t index, struct ppn_slice *bytes)
{
    const uint8_t *entry = old.data + ROOT_AT + (2 + 2 * index) * ENTRY_BYTES;
    size_t cluster = ppn_read_little(entry + ENTRY_START_AT, 2);
    size_t size = ppn_read_little(entry + ENTRY_SIZE_AT, 4);
    if (cluster < FIRST_CLUSTER)
        return false;
    size_t at = DATA_AT + (cluster - FIRST_CLUSTER) * CLUSTER_BYTES;
    if (at > old.size || size > old.size - at)
        return false;
    *bytes = ppn_slice(old.data + at, size);
    return true;
}

/* Returns the vendor-data with the boothook as one more part, or NULL if it is malformed. The
 * caller releases the result. */
static json_t *with_boothook(struct ppn_slice vendor)
{
    size_t header = strlen(ARCHIVE_HEADER);
    if (vendor.size < header || memcmp(vendor.data, ARCHIVE_HEADER, header) != 0)
        return NULL;
    json_auto_t *parts =
        json_loadb((const char *)vendor.data + header, vendor.size - header, 0, NULL);
    json_t *hook =
        json_pack("{s:s, s:s}", "type", "text/cloud-boothook", "content", follow_seed_script);
    char *text = json_array_append_new(parts, hook) == 0 ? json_dumps(parts, JSON_COMPACT) : NULL;
    json_t *archive = text ? json_sprintf(ARCHIVE_HEADER "%s\n", text) : NULL;
    free(text);
    return archive;
}

enum ppn_error vm_legacy_seed(struct ppn_slice old, const struct vm_address *address,
                              uint8_t *image)
{
    static const struct ppn_vm_spec no_spec;
    struct vm_fat_file files[FILE_COUNT] = {[META_DATA].name = "meta-data",
                                            [USER_DATA].name = "user-data",
                                            [VENDOR_DATA].name = "vendor-data",
                                            [NETWORK_CONFIG].name = "network-config"};
    if (old.size != OLD_BYTES)
        return PPN_ERROR_INVALID;
    for (size_t i = 0; i < NETWORK_CONFIG; i++)
        if (!find_file(old, i, &files[i].bytes))
            return PPN_ERROR_INVALID;
    json_auto_t *vendor = with_boothook(files[VENDOR_DATA].bytes);
    if (!vendor)
        return PPN_ERROR_INVALID;
    struct vm_seed seed = {.spec = &no_spec, .address = *address};
    char *network = vm_seed_text(&seed, VM_SEED_NETWORK);
    enum ppn_error error = PPN_ERROR_NO_MEMORY;
    if (network) {
        files[VENDOR_DATA].bytes = ppn_slice(json_string_value(vendor), json_string_length(vendor));
        files[NETWORK_CONFIG].bytes = ppn_slice(network, strlen(network));
        error = vm_fat_build(image, "CIDATA", files, FILE_COUNT);
    }
    free(network);
    return error;
}

/* The seed is overwritten in place, so that this works on a full disk. */
static enum ppn_error write_seed(const char *directory, const uint8_t *image,
                                 struct ppn_failure *failure)
{
    int fd = -1;
    enum ppn_error error = os_file_open_beneath(directory, "seed.img", O_WRONLY, 0, &fd, failure);
    if (error)
        return error;
    ssize_t written = write(fd, image, VM_FAT_BYTES);
    int number = written < 0 ? errno : ENOSPC;
    close(fd);
    if (written != VM_FAT_BYTES)
        return ppn_fail(failure, os_errno(number), "%s/seed.img: %s", directory, strerror(number));
    return PPN_OK;
}

enum ppn_error vm_legacy_renew_seed(const char *directory, const struct vm_record *record,
                                    struct ppn_failure *failure)
{
    static uint8_t image[VM_FAT_BYTES];
    char path[OS_PATH_MAX];
    uint8_t *old = NULL;
    size_t size = 0;
    if (!has_old_seed(record) || !vm_address_set(&record->status.address))
        return PPN_OK;
    enum ppn_error error = os_path_join(path, sizeof(path), directory, VM_LEGACY_SEED);
    if (!error)
        error = os_file_read(path, OLD_BYTES, &old, &size, failure);
    if (error)
        return error;
    error = vm_legacy_seed(ppn_slice(old, size), &record->status.address, image);
    free(old);
    if (error)
        return ppn_fail(failure, error, "%s: %s; restore it from a backup", VM_LEGACY_SEED,
                        ppn_error_text(error));
    return write_seed(directory, image, failure);
}
