// SPDX-License-Identifier: ISC
#include "pool/admission/passkeys.h"

#include <string.h>

#include "pool/admission/crypto.h"
#include "pool/admission/state.h"

enum { DEVICE_SIZE = 8 };

struct ppn_node_id admission_passkey_mark(const struct ppn_node_id *device,
                                          struct ppn_slice public_key)
{
    static const char name[] = "ppn-passkey-1";
    const struct admission_crypto *crypto = admission_crypto_sodium();
    uint8_t domain[sizeof(name) - 1 + sizeof(device->bytes)];
    struct ppn_node_id mark = *device;
    memcpy(domain, name, sizeof(name) - 1);
    memcpy(domain + sizeof(name) - 1, device->bytes, sizeof(device->bytes));
    struct ppn_hash hash = crypto->hash(crypto->ctx, ppn_slice(domain, sizeof(domain)), public_key);
    memcpy(mark.bytes + DEVICE_SIZE, hash.bytes, sizeof(mark.bytes) - DEVICE_SIZE);
    return mark;
}

bool admission_passkey_is_of(const struct ppn_node_id *mark, const struct ppn_node_id *device)
{
    return memcmp(mark->bytes, device->bytes, DEVICE_SIZE) == 0 && !ppn_node_id_equal(mark, device);
}

/* Returns false unless this is a valid RIGHTS entry. */
static bool subject_of(const struct admission *log, uint32_t index, struct ppn_node_id *subject)
{
    const struct admission_item *item = &log->items[index];
    if (item->kind != ADMISSION_RIGHTS || item->why != ADMISSION_VOID_NOT)
        return false;
    *subject = admission_key_node(&log->identities[item->subject].key);
    return true;
}

static bool knows_all_rights(const struct admission *log, uint32_t index,
                             const struct ppn_node_id *device)
{
    struct ppn_node_id subject;
    for (uint32_t i = 0; i < admission_entry_count(log); i++) {
        if (subject_of(log, i, &subject) && ppn_node_id_equal(&subject, device) &&
            !admission_before(log, i, index))
            return false;
    }
    return true;
}

struct admission_passkey admission_passkey_of(const struct admission *log,
                                              const struct ppn_node_id *device)
{
    struct admission_passkey passkey = {.exists = false};
    struct ppn_node_id subject;
    for (uint32_t i = 0; i < admission_entry_count(log); i++) {
        if (!subject_of(log, i, &subject))
            continue;
        if (ppn_node_id_equal(&subject, device)) {
            passkey.right_unix_ms = admission_record_at(log, i).time_unix_ms;
        } else if (!passkey.exists && admission_passkey_is_of(&subject, device) &&
                   knows_all_rights(log, i, device)) {
            passkey.exists = true;
            passkey.mark = subject;
        }
    }
    return passkey;
}
