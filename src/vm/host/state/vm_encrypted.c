// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_encrypted.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/os/os_zone.h"
#include "vm/disk/vm_vmgenid.h"
#include "vm/guest/vm_seed.h"
#include "vm/guest/vm_seed_lan.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_runtime.h"
#include "vm/host/state/vm_state.h"
#include "vm/secret/vm_firewall_tag.h"
#include "vm/secret/vm_layout_tag.h"

struct vm_log_folder vm_host_log_folder(const struct vm_host *host, const struct vm_record *record,
                                        const char *directory)
{
    struct vm_log_folder folder = {""};
    const char *runtime = vm_keys_folder(host);
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(&record->id, uuid);
    if (!record->config.demand.encrypted)
        (void)ppn_text_copy(folder.path, sizeof(folder.path), directory);
    else if (runtime != NULL)
        (void)snprintf(folder.path, sizeof(folder.path), "%s/" VM_RUNTIME_LOGS "/%s", runtime,
                       uuid);
    return folder;
}

/* A sealed VM starts only with a LAN interface that its seed allows. Whoever stores a replica can
 * edit the record, but cannot change the seed without the key. */
static enum ppn_error check_lan(const struct vm_launch *launch, struct ppn_failure *failure)
{
    const struct vm_record *record = launch->record;
    if (!ppn_config_sealed(&record->config) || !vm_address_on_lan(&record->status.address))
        return PPN_OK;

    uint8_t *seed = malloc(VM_SEED_CLEAR_BYTES);
    if (seed == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    size_t size = 0;
    enum ppn_error error =
        vm_seed_decrypt_file(launch->directory, launch->key, seed, &size, failure);
    if (error == PPN_OK && !vm_seed_allows_lan(ppn_slice(seed, size), &record->status.address))
        error = ppn_fail_with(failure, PPN_ERROR_CORRUPT, PPN_NEXT(REMOVE_LAN, record->config.name),
                              "somebody has added a LAN interface to its record; see {next}");
    /* A guest that arrives live may still be on the VLAN from before a change. */
    if (error == PPN_OK && launch->incoming_cpu == NULL &&
        !vm_seed_allows_vlan(ppn_slice(seed, size), record->status.address.lan_vlan))
        error = ppn_fail(failure, PPN_ERROR_CORRUPT,
                         "its VLAN was changed without its key; set it again with --vlan or "
                         "--no-vlan");
    /* The seed's job has corrected the record, unless it could not read or write the seed. */
    if (error == PPN_OK && launch->incoming_cpu == NULL &&
        ppn_demand_passes_tags(&record->config.demand) && vm_seed_drops_tags(ppn_slice(seed, size)))
        error = ppn_fail(failure, PPN_ERROR_CORRUPT,
                         "its VLAN tags were allowed without its key; set them again with --vlan "
                         "all or --no-vlan");

    sodium_memzero(seed, VM_SEED_CLEAR_BYTES);
    free(seed);
    return error;
}

enum ppn_error vm_host_launch(struct vm_host *host, const struct vm_launch *launch,
                              struct os_child **child, struct ppn_failure *failure)
{
    enum { FOLDER_MODE = 0700 };
    const struct vm_record *record = launch->record;
    struct vm_launch identified = *launch;
    if (record->status.devices.vmgenid)
        identified.vmgenid = vm_vmgenid_read(record, launch->directory);
    if (!record->config.demand.encrypted)
        return vm_launch(&identified, child, failure);
    struct vm_key key;
    struct vm_log_folder log = vm_host_log_folder(host, record, launch->directory);
    struct vm_launch with_key = identified;
    with_key.key = &key;
    with_key.log_folder = log.path;
    enum ppn_error error = vm_keys_need(host, &record->config.lock, &key, failure);
    if (error == PPN_OK)
        error = vm_layout_tag_check(&record->config, &key, failure);
    if (error == PPN_OK)
        error = check_lan(&with_key, failure);
    if (error == PPN_OK)
        error = vm_firewall_tag_check(record, &key, failure);
    if (error == PPN_OK)
        error = os_directory_make(log.path, FOLDER_MODE, failure);
    if (error == PPN_OK)
        error = vm_launch(&with_key, child, failure);
    sodium_memzero(&key, sizeof(key));
    return error;
}

enum ppn_error vm_host_lock_record(struct vm_host *host, struct vm_record *record,
                                   struct ppn_failure *failure)
{
    struct ppn_vm_lock *lock = &record->config.lock;
    struct vm_key key;
    if (!record->config.demand.encrypted)
        return PPN_OK;
    bool is_new = ppn_all_zero(lock->key_id, sizeof(lock->key_id));
    enum ppn_error error =
        is_new ? vm_keys_make(host, record->config.demand.sealed, lock, &key, failure)
               : vm_keys_need(host, lock, &key, failure);
    if (error != PPN_OK)
        return error;

    /* The config of a clone, import or restore may come from anybody, so it never gets a new
     * tag. */
    if (is_new)
        vm_layout_tag_set(&record->config, &key);
    else if (vm_layout_tag_check(&record->config, &key, NULL) != PPN_OK)
        error = ppn_fail(failure, PPN_ERROR_INVALID,
                         "the layout of its disks differs from that of the encrypted original; "
                         "keep the original sizes, and resize the new VM afterwards");

    vm_login_encrypt(record, &key);
    vm_keys_mark_lock(host, &record->config, &key);
    sodium_memzero(&key, sizeof(key));
    record->config.demand.image_hash = (struct ppn_hash){0};
    return error;
}

/* A key that is already here is used even if this machine may no longer hold keys, so that running
 * guests stay reachable. */
static enum ppn_error key_of(struct vm_host *host, const struct vm_record *record,
                             struct vm_key *key, struct ppn_failure *failure)
{
    const struct ppn_vm_lock *lock = &record->config.lock;
    return vm_keys_have(host, lock, key) ? PPN_OK : vm_keys_need(host, lock, key, failure);
}

enum ppn_error vm_host_tag_layout(struct vm_host *host, const struct ppn_vm_config *old,
                                  struct ppn_vm_config *next, struct ppn_failure *failure)
{
    struct vm_key key;
    if (!next->demand.encrypted || !ppn_demand_has_data_disks(&next->demand) ||
        ppn_disks_equal(&old->demand, &next->demand))
        return PPN_OK;

    enum ppn_error error = vm_keys_need(host, &old->lock, &key, failure);
    if (error == PPN_OK)
        error = vm_layout_tag_check(old, &key, failure);
    if (error == PPN_OK)
        vm_layout_tag_set(next, &key);
    sodium_memzero(&key, sizeof(key));
    return error;
}

enum ppn_error vm_host_login_secret(struct vm_host *host, const struct vm_record *record,
                                    uint8_t secret[static VM_LOGIN_SECRET],
                                    struct ppn_failure *failure)
{
    struct vm_key key;
    if (!record->config.demand.encrypted) {
        memcpy(secret, record->login_secret, VM_LOGIN_SECRET);
        return PPN_OK;
    }
    enum ppn_error error = key_of(host, record, &key, failure);
    if (error == PPN_OK)
        error = vm_login_decrypt(record, &key, secret, failure);
    sodium_memzero(&key, sizeof(key));
    return error;
}

static enum ppn_error encrypt_in_place(struct vm_host *host, const struct vm_record *record,
                                       uint8_t file[static VM_SEED_BYTES_MAX],
                                       struct ppn_failure *failure)
{
    struct vm_key key;
    uint8_t *clear = malloc(VM_FAT_BYTES);
    if (clear == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    memcpy(clear, file, VM_FAT_BYTES);
    enum ppn_error error = key_of(host, record, &key, failure);
    if (error == PPN_OK)
        vm_seed_encrypt(&key, ppn_slice(clear, VM_FAT_BYTES), file);
    sodium_memzero(&key, sizeof(key));
    sodium_memzero(clear, VM_FAT_BYTES);
    free(clear);
    return error;
}

enum ppn_error vm_host_new_seed(struct vm_host *host, const struct vm_record *record,
                                const struct ppn_vm_spec *spec, bool copied,
                                uint8_t file[static VM_SEED_BYTES_MAX], struct ppn_failure *failure)
{
    uint8_t secret[VM_LOGIN_SECRET];
    struct vm_seed seed = {.spec = spec,
                           .login_secret = secret,
                           .address = record->status.address,
                           .copied = copied,
                           .drops_tags = record->config.demand.vlan_tags == PPN_VLAN_TAGS_DROP,
                           .zone = os_zone_name()};
    enum ppn_error error = vm_host_login_secret(host, record, secret, failure);
    if (error != PPN_OK)
        return error;
    error = vm_seed_build(&seed, file);
    sodium_memzero(secret, sizeof(secret));
    if (error != PPN_OK)
        return ppn_fail(failure, error, "the first-boot data cannot be created: %s",
                        ppn_error_text(error));
    return record->config.demand.encrypted ? encrypt_in_place(host, record, file, failure) : PPN_OK;
}
