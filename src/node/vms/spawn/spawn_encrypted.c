// SPDX-License-Identifier: ISC
#include "node/vms/spawn/spawn_encrypted.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/model/rights.h"

/* Replaces the password hash in a spec whose secrets were removed. No request can contain it. */
static const char lost_mark[] = "!";

enum ppn_error node_run_encryption(const struct api_run *asked, enum node_pool_encrypts pool,
                                   uint32_t rights, struct ppn_vm_config *config,
                                   struct ppn_failure *failure)
{
    /* The VMs of such a requester run only on rented machines, which never get a key. */
    bool confined = (rights & PPN_RIGHT_RENTED) != 0 && (rights & PPN_RIGHT_OPERATE) == 0;
    if (!asked->has_encrypted)
        config->demand.encrypted = pool == NODE_ENCRYPTS_BY_DEFAULT && !confined;
    if (!config->demand.encrypted)
        return PPN_OK;
    if (confined)
        return ppn_fail(
            failure, PPN_ERROR_REFUSED,
            "an encrypted VM cannot be created from a rented machine: use one of your own");
    if (pool == NODE_ENCRYPTS_NEVER)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(ENCRYPTION_ON),
            "the pool has no key for disks yet. Have the recovery phrase ready, and run: {next}");
    if (!asked->has_copy && !config->demand.private_only)
        config->protection.copy = PPN_REPLICA_ANY;
    return PPN_OK;
}

struct ppn_slice node_spec_to_store(struct ppn_slice spec, uint8_t bytes[static WIRE_SPEC_MAX])
{
    static struct ppn_vm_spec read;
    if (spec.size == 0 || wire_spec_decode(spec, &read) != PPN_OK || !read.config.demand.encrypted)
        return spec;
    if (read.user_data_size == 0 && read.ssh_key_count == 0 && read.password_hash[0] == '\0')
        return spec;
    read.user_data = NULL;
    read.user_data_size = 0;
    read.ssh_key_count = 0;
    sodium_memzero(read.password_hash, sizeof(read.password_hash));
    memcpy(read.password_hash, lost_mark, sizeof(lost_mark));
    struct ppn_writer writer = ppn_writer(bytes, WIRE_SPEC_MAX);
    enum ppn_error error = wire_spec_encode(&read, &writer);
    PPN_ASSERT(error == PPN_OK);
    return ppn_written(&writer);
}

bool node_spec_lost_secrets(const struct ppn_vm_spec *spec)
{
    return spec->config.demand.encrypted && strcmp(spec->password_hash, lost_mark) == 0;
}
