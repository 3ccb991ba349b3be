// SPDX-License-Identifier: ISC
#include "services/encryption/state_key/recovery_keys.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "pool/admission/recovery.h"
#include "services/encryption/state_key/wrap/wrap.h"

static void name_setting(const struct ppn_hash *hash, char name[static NODE_SHARED_NAME_MAX + 1])
{
    char hex[PPN_HEX_MAX];
    ppn_hex(hash->bytes, sizeof(hash->bytes), hex);
    (void)snprintf(name, NODE_SHARED_NAME_MAX + 1, "recovery/%s", hex);
}

static bool has_hash(const struct admission_key *key, const struct ppn_hash *hash)
{
    struct ppn_hash own = admission_recovery_hash(admission_crypto_sodium(), key);
    return ppn_hash_equal(&own, hash);
}

static bool read_setting(const struct node_flows *flows, const struct ppn_hash *hash,
                         struct admission_key *key)
{
    char name[NODE_SHARED_NAME_MAX + 1];
    name_setting(hash, name);
    const json_t *value = node_shared_get(flows->shared, name);
    return state_key_unhex(json_object_get(value, "key"), key, sizeof(*key)) && has_hash(key, hash);
}

static bool read_option(const struct node_options *options, const struct ppn_hash *hash,
                        struct admission_key *key)
{
    for (uint32_t i = 0; i < options->recovery_count; i++) {
        memcpy(key->bytes, options->recovery[i], sizeof(key->bytes));
        if (has_hash(key, hash))
            return true;
    }
    return false;
}

uint32_t recovery_keys_read(const struct node_flows *flows,
                            struct admission_key keys[static ADMISSION_RECOVERY_MAX])
{
    struct ppn_hash hashes[ADMISSION_RECOVERY_MAX];
    uint32_t count = admission_recovery_hashes(flows->pool->log, hashes), known = 0;
    for (uint32_t i = 0; i < count; i++)
        known += read_setting(flows, &hashes[i], &keys[known]) ||
                 read_option(&flows->pool->options, &hashes[i], &keys[known]);
    return known;
}

uint32_t recovery_keys_hashes(const struct node_flows *flows,
                              struct ppn_hash hashes[static ADMISSION_RECOVERY_MAX])
{
    return admission_recovery_hashes(flows->pool->log, hashes);
}

bool recovery_key_is_missing(const struct node_flows *flows, const struct admission_key *key)
{
    struct ppn_hash hashes[ADMISSION_RECOVERY_MAX];
    struct admission_key shared;
    uint32_t count = admission_recovery_hashes(flows->pool->log, hashes);
    for (uint32_t i = 0; i < count; i++) {
        if (has_hash(key, &hashes[i]))
            return !read_setting(flows, &hashes[i], &shared);
    }
    return false;
}

enum ppn_error recovery_key_share(const struct node_flows *flows, const struct admission_key *key,
                                  struct ppn_failure *failure)
{
    char name[NODE_SHARED_NAME_MAX + 1];
    struct ppn_hash hash = admission_recovery_hash(admission_crypto_sodium(), key);
    json_auto_t *value = json_pack("{so}", "key", ppn_json_hex(key, sizeof(*key)));
    if (value == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    name_setting(&hash, name);
    return node_shared_set(flows->shared, name, value, NODE_SHARED_ALL, NULL, NULL, failure);
}
