// SPDX-License-Identifier: ISC
#include "pool/ownership/record.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/hash.h"
#include "lib/base/limits.h"
#include "lib/base/slice.h"

static const char domain[] = "ppn-vm-ownership-1";

enum { TRANSCRIPT_MAX = sizeof(domain) + PPN_HASH_SIZE + sizeof(struct ppn_ownership_record) };

_Static_assert(PPN_ASSIGNMENT_SIGNATURE == crypto_sign_BYTES, "an Ed25519 signature");

static struct ppn_slice transcript(const struct ppn_hash *network,
                                   const struct ppn_ownership_record *record,
                                   enum ownership_signature which,
                                   uint8_t to[static TRANSCRIPT_MAX])
{
    const struct ppn_node_id *nodes[] = {&record->node, &record->from, &record->requester,
                                         &record->home, &record->issuer};
    struct ppn_writer writer = ppn_writer(to, TRANSCRIPT_MAX);
    ppn_write(&writer, ppn_slice(domain, sizeof(domain)));
    ppn_write_u32(&writer, which);
    ppn_write(&writer, ppn_slice(network->bytes, PPN_HASH_SIZE));
    ppn_write(&writer, ppn_slice(record->vm.bytes, PPN_REQUEST_ID_SIZE));
    ppn_write_u64(&writer, record->epoch);
    ppn_write_u32(&writer, record->kind);
    for (size_t i = 0; i < sizeof(nodes) / sizeof(nodes[0]); i++)
        ppn_write(&writer, ppn_slice(nodes[i]->bytes, PPN_ID_SIZE));
    ppn_write_u32(&writer, record->number);
    ppn_write_u32(&writer, record->attempt);
    ppn_write(&writer, ppn_slice(record->task.bytes, PPN_REQUEST_ID_SIZE));
    ppn_write(&writer, ppn_slice(record->naming.bytes, PPN_HASH_SIZE));
    ppn_write_u64(&writer, (uint64_t)record->granted_unix_ms);
    if (which == OWNERSHIP_RELEASE)
        ppn_write(&writer, ppn_slice(record->assignment, sizeof(record->assignment)));
    if (which == OWNERSHIP_END)
        ppn_write_u64(&writer, (uint64_t)record->ended_unix_ms);
    ppn_write(&writer, ppn_slice(record->extension, record->extension_size));
    PPN_ASSERT(!writer.overflow);
    return ppn_written(&writer);
}

void ownership_sign(const struct ppn_hash *network, struct ppn_ownership_record *record,
                    enum ownership_signature which, const uint8_t *secret_key)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    uint8_t *const signatures[] = {record->grant, record->release, record->end};
    struct ppn_slice bytes = transcript(network, record, which, buffer);
    crypto_sign_detached(signatures[which], NULL, bytes.data, bytes.size, secret_key);
}

bool ownership_signed(const struct ppn_hash *network, const struct ppn_ownership_record *record,
                      enum ownership_signature which, const struct ppn_node_id *signer)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    const uint8_t *const signatures[] = {record->grant, record->release, record->end};
    struct ppn_slice bytes = transcript(network, record, which, buffer);
    return crypto_sign_verify_detached(signatures[which], bytes.data, bytes.size, signer->bytes) ==
           0;
}

struct ppn_hash ownership_naming(const char *name, const char *group)
{
    struct ppn_hash hash;
    crypto_hash_sha256_state state;
    crypto_hash_sha256_init(&state);
    crypto_hash_sha256_update(&state, (const uint8_t *)name, strlen(name) + 1);
    crypto_hash_sha256_update(&state, (const uint8_t *)group, strlen(group));
    crypto_hash_sha256_final(&state, hash.bytes);
    return hash;
}

enum { EXTENSION_KEY = 1, EXTENSION_KEY_SIZE = 1 + PPN_KEY_ID_SIZE };

static bool has_key_extension(const struct ppn_ownership_record *record)
{
    return record->extension_size == EXTENSION_KEY_SIZE && record->extension[0] == EXTENSION_KEY;
}

void ownership_set_key_id(struct ppn_ownership_record *record,
                          const uint8_t key_id[static PPN_KEY_ID_SIZE])
{
    memset(record->extension, 0, sizeof(record->extension));
    record->extension_size = 0;
    if (ppn_all_zero(key_id, PPN_KEY_ID_SIZE))
        return;
    record->extension[0] = EXTENSION_KEY;
    memcpy(record->extension + 1, key_id, PPN_KEY_ID_SIZE);
    record->extension_size = EXTENSION_KEY_SIZE;
}

void ownership_key_id(const struct ppn_ownership_record *record,
                      uint8_t key_id[static PPN_KEY_ID_SIZE])
{
    memset(key_id, 0, PPN_KEY_ID_SIZE);
    if (record != NULL && has_key_extension(record))
        memcpy(key_id, record->extension + 1, PPN_KEY_ID_SIZE);
}

bool ownership_extension_known(const struct ppn_ownership_record *record)
{
    return record->extension_size == 0 || has_key_extension(record);
}

bool ownership_well_formed(const struct ppn_ownership_record *record)
{
    bool has_node = !ppn_node_id_is_zero(&record->node);
    bool has_from = !ppn_node_id_is_zero(&record->from);
    if (record->epoch < 2 || record->number > UINT8_MAX || record->attempt > PPN_ATTEMPT_MAX ||
        record->extension_size > PPN_OWNERSHIP_EXTENSION_MAX || record->granted_unix_ms <= 0 ||
        (record->ended_unix_ms != 0 && record->ended_unix_ms < record->granted_unix_ms))
        return false;
    switch (record->kind) {
    case PPN_OWNERSHIP_MOVE:
        return has_node && has_from && !ppn_node_id_equal(&record->node, &record->from);
    case PPN_OWNERSHIP_TAKEOVER:
        return has_node && !has_from;
    case PPN_OWNERSHIP_CLAIM:
    case PPN_OWNERSHIP_FAILOVER:
        return has_node && !has_from && ppn_node_id_equal(&record->node, &record->issuer);
    case PPN_OWNERSHIP_LOST:
        return !has_node && !has_from && record->ended_unix_ms == record->granted_unix_ms;
    }
    return false;
}

int ownership_compare(const struct ppn_ownership_record *a, const struct ppn_ownership_record *b)
{
    if (a->epoch != b->epoch)
        return a->epoch > b->epoch ? 1 : -1;
    if (a->kind != b->kind)
        return a->kind > b->kind ? 1 : -1;
    int order = memcmp(a->grant, b->grant, sizeof(a->grant));
    if (order != 0)
        return order;
    return (a->ended_unix_ms > b->ended_unix_ms) - (a->ended_unix_ms < b->ended_unix_ms);
}

bool ownership_same_grant(const struct ppn_ownership_record *a,
                          const struct ppn_ownership_record *b)
{
    return memcmp(a->grant, b->grant, sizeof(a->grant)) == 0;
}

uint64_t ownership_digest(const struct ppn_ownership_record *record)
{
    struct ppn_hash_key key = {record->epoch, (uint64_t)record->ended_unix_ms};
    return ppn_hash64(key, ppn_slice(record->grant, sizeof(record->grant)));
}
