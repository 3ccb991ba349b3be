// SPDX-License-Identifier: ISC
#include "pool/admission/recovery.h"

#include <string.h>

uint32_t admission_recovery_hashes(const struct admission *log,
                                   struct ppn_hash hashes[static ADMISSION_RECOVERY_MAX])
{
    if (!admission_founded(log))
        return 0;

    struct admission_entry entry;
    struct ppn_hash ruling = admission_roots_by(log);
    uint32_t index;
    if (!admission_record_find(log, &ruling, &index))
        return 0;
    admission_record_entry(log, index, &entry);

    bool recovered = entry.kind == ADMISSION_RECOVER;
    if ((recovered ? entry.as.recover.recovery_needed : entry.as.genesis.recovery_needed) != 1)
        return 0;
    memcpy(hashes, recovered ? entry.as.recover.recovery : entry.as.genesis.recovery,
           ADMISSION_RECOVERY_MAX * sizeof(*hashes));
    return recovered ? entry.as.recover.recovery_count : entry.as.genesis.recovery_count;
}

bool admission_is_recovery_key(const struct admission *log, const struct admission_key *key)
{
    struct ppn_hash hashes[ADMISSION_RECOVERY_MAX];
    struct ppn_hash hash = admission_recovery_hash(admission_crypto_sodium(), key);
    uint32_t count = admission_recovery_hashes(log, hashes);

    for (uint32_t i = 0; i < count; i++) {
        if (ppn_hash_equal(&hashes[i], &hash))
            return true;
    }
    return false;
}
