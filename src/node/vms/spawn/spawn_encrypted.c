// SPDX-License-Identifier: ISC
#include "node/vms/spawn/spawn_encrypted.h"

#include <sodium.h>
#include <string.h>

#include "base/assert.h"

/* Stands in the place of the password's hash, where no request can have it. */
static const char lost_mark[] = "!";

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
