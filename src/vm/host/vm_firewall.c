// SPDX-License-Identifier: ISC
#include "vm/host/vm_firewall.h"

#include <sodium.h>
#include <string.h>

#include "vm/host/instance/vm_instance.h"
#include "vm/host/instance/vm_seed_job.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_state.h"
#include "vm/secret/vm_firewall_tag.h"
#include "vm/secret/vm_seed_crypt.h"

enum ppn_error vm_host_check_firewall(struct vm_host *host, const struct ppn_request_id *id,
                                      bool replaces, struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    struct vm_key key;

    if (instance == NULL || !ppn_config_sealed(&instance->vm.record.config))
        return PPN_OK;

    enum ppn_error error = vm_keys_need(host, &instance->vm.record.config.lock, &key, failure);
    if (error == PPN_OK && !replaces)
        error = vm_firewall_tag_check(&instance->vm.record, &key, failure);
    sodium_memzero(&key, sizeof(key));
    return error;
}

/* Whether a VM here has the key of this lock, and genuine internet access. */
static bool is_key_online(const struct vm_host *host, const struct ppn_vm_lock *lock,
                          struct vm_key *key)
{
    if (!vm_keys_have(host, lock, key))
        return false;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *record = &host->instances[i]->vm.record;
        struct ppn_failure unused;

        if (vm_key_fits(key, &record->config.lock) && ppn_config_sealed(&record->config) &&
            !record->config.demand.firewall.no_internet &&
            vm_firewall_tag_check(record, key, &unused) == PPN_OK)
            return true;
    }
    return false;
}

/* A key that is already here would hide a lock whose mark was overwritten, so the lock itself must
 * open. That needs the helpers, and is skipped if another VM could have lent its lock anyway. */
enum ppn_error vm_host_check_online_lock(struct vm_host *host, const struct ppn_vm_lock *lock,
                                         struct ppn_failure *failure)
{
    struct vm_key key;

    enum ppn_error error =
        is_key_online(host, lock, &key) ? PPN_OK : vm_keys_need_from(host, lock, &key, failure);
    if (error == PPN_OK && vm_key_is_locked_offline(&key, lock))
        error = ppn_fail(failure, PPN_ERROR_CORRUPT,
                         "the original had --no-internet, and the file has lost that setting; try "
                         "again with --no-internet, or with --internet");
    sodium_memzero(&key, sizeof(key));
    return error;
}

/* A damaged login secret is replaced, because it was useless and would keep the VM from starting. */
static enum ppn_error authenticate(struct vm_host *host, struct vm_record *record)
{
    struct ppn_failure unused;
    struct vm_key key;

    enum ppn_error error = vm_keys_need(host, &record->config.lock, &key, &unused);
    if (error != PPN_OK)
        return error;

    if (vm_login_decrypt(record, &key, record->login_secret, &unused) != PPN_OK)
        randombytes_buf(record->login_secret, sizeof(record->login_secret));
    vm_login_encrypt(record, &key);
    vm_keys_mark_lock(host, &record->config, &key);
    sodium_memzero(&key, sizeof(key));
    return PPN_OK;
}

static void copy_tag(struct vm_record *to, const struct vm_record *from)
{
    memcpy(to->login_sealed, from->login_sealed, sizeof(to->login_sealed));
    memcpy(to->firewall_tag, from->firewall_tag, sizeof(to->firewall_tag));
}

enum ppn_error vm_host_change_firewall(struct vm_host *host, const struct ppn_request_id *id,
                                       const struct ppn_vm_config *config,
                                       const struct ppn_vm_ownership *ownership, unsigned approvals)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance == NULL)
        return PPN_ERROR_NOT_FOUND;

    struct vm_record *record = &instance->vm.record, before = *record, next = *record;
    next.config = *config;
    enum ppn_error error = ppn_config_sealed(config) ? authenticate(host, &next) : PPN_OK;
    if (error != PPN_OK)
        return error;

    /* The tag comes first, because the change starts the job that writes the record. */
    copy_tag(record, &next);
    error = vm_host_change_lan(host, id, &next.config, ownership, approvals);
    if (error != PPN_OK)
        copy_tag(record, &before);
    else if (host->nic != NULL)
        vm_nic_guest(host->nic, record->slot, &record->status.address, &config->demand.firewall);
    return error;
}
