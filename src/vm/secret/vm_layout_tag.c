// SPDX-License-Identifier: ISC
#include "vm/secret/vm_layout_tag.h"

#include <endian.h>
#include <sodium.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/disk_layout.h"

static void compute(const struct ppn_demand *demand, const struct vm_key *key,
                    uint8_t tag[static PPN_LAYOUT_TAG_SIZE])
{
    struct ppn_disk_layout layout = ppn_disks_layout(demand);
    uint64_t message[PPN_DISKS_MAX][2];
    char secret[KEYS_TEXT];

    memset(tag, 0, PPN_LAYOUT_TAG_SIZE);
    if (layout.count < 2)
        return;

    for (uint32_t i = 0; i < layout.count; i++) {
        message[i][0] = htobe64(layout.disks[i].offset);
        message[i][1] = htobe64(layout.disks[i].bytes);
    }

    vm_key_text(key, VM_KEY_LAYOUT, secret);
    crypto_generichash(tag, PPN_LAYOUT_TAG_SIZE, (const uint8_t *)message,
                       layout.count * sizeof(message[0]), (const uint8_t *)secret, KEYS_TEXT - 1);
    sodium_memzero(secret, sizeof(secret));
}

void vm_layout_tag_set(struct ppn_vm_config *config, const struct vm_key *key)
{
    compute(&config->demand, key, config->layout_tag);
}

enum ppn_error vm_layout_tag_check(const struct ppn_vm_config *config, const struct vm_key *key,
                                   struct ppn_failure *failure)
{
    uint8_t tag[PPN_LAYOUT_TAG_SIZE];

    compute(&config->demand, key, tag);
    if (sodium_memcmp(tag, config->layout_tag, sizeof(tag)) == 0)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_CORRUPT, PPN_NEXT(LIST_BACKUPS),
                         "the layout of its disks was changed without its key; restore a backup as "
                         "a new VM: see {next}");
}
