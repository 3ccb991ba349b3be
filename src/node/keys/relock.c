// SPDX-License-Identifier: ISC
#include "node/keys/relock.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "vm/host/vm_host.h"
#include "vm/host/vm_keys.h"

static bool relock(struct vm_host *host, const struct keys_pool_public *pool,
                   struct ppn_vm_info *info)
{
    struct vm_key key;
    info->config.revision++;
    bool done = vm_keys_have(host, &info->config.lock, &key) &&
                vm_key_lock(&key, pool, &info->config.lock) == PPN_OK &&
                vm_host_change(host, &info->id, &info->config, &info->ownership) == PPN_OK;
    sodium_memzero(&key, sizeof(key));
    if (done)
        ppn_log(PPN_LOG_INFO, "keys-relocked", "name=%s", info->config.name);
    return done;
}

bool node_keys_relock(struct vm_host *host, const struct keys_pool_public *pool)
{
    uint8_t id[PPN_POOL_KEY_ID_SIZE];
    struct ppn_vm_info *infos = malloc(PPN_VMS_MAX * sizeof(*infos));
    if (infos == NULL)
        return true;
    bool again = false;
    keys_pool_id(pool, id);
    for (uint32_t i = vm_host_list(host, infos, PPN_VMS_MAX); i-- > 0;) {
        if (infos[i].config.demand.encrypted &&
            memcmp(infos[i].config.lock.pool_key_id, id, sizeof(id)) != 0)
            again |= !relock(host, pool, &infos[i]);
    }
    free(infos);
    return again;
}
