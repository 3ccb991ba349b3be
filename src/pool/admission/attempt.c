// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/state.h"

enum ppn_error admission_read_attempt(const struct admission *log, struct ppn_slice bytes,
                                      struct admission_attempt *attempt, struct ppn_failure *why)
{
    memset(attempt, 0, sizeof *attempt);
    attempt->bytes = bytes;
    enum ppn_error error = admission_envelope_decode(bytes, &attempt->envelope);
    if (error == PPN_OK)
        error = admission_body_decode(attempt->envelope.body, &attempt->entry);
    if (error == PPN_ERROR_VERSION)
        return ppn_fail(why, error,
                        "an entry of a kind or version that this program does not know");
    if (error != PPN_OK)
        return ppn_fail(why, error, "not a canonical entry: %s", ppn_error_text(error));
    if (attempt->envelope.signature_count != 1 + attempt->entry.cosigner_count)
        return ppn_fail(why, PPN_ERROR_INVALID, "it needs %u signatures and has %u",
                        1 + attempt->entry.cosigner_count, attempt->envelope.signature_count);
    attempt->id = admission_body_id(log->crypto, attempt->envelope.body);
    return PPN_OK;
}

bool admission_find_parents(const struct admission *log, struct admission_attempt *attempt,
                            struct ppn_hash *missing)
{
    for (uint32_t i = 0; i < attempt->entry.parent_count; i++) {
        if (!admission_item_find(log, &attempt->entry.parents[i], &attempt->parents[i])) {
            *missing = attempt->entry.parents[i];
            return false;
        }
    }
    return true;
}
