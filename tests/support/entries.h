// SPDX-License-Identifier: ISC
#pragma once

/* Makes entries with one signer through admission_make. */

#include "pool/admission/author.h"

static inline enum ppn_error
admission_make_admin_add(const struct admission *log, const struct admission_signer *admin,
                         struct ppn_wall now, const struct admission_admin_add *add,
                         struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_ADMIN_ADD, .as.admin_add = *add};
    return admission_make(log, (struct admission_authors){admin, 1}, now, &entry, made, why);
}

static inline enum ppn_error admission_make_seal(const struct admission *log,
                                                 const struct admission_signer *admin,
                                                 struct ppn_wall now, int64_t renew_unix_ms,
                                                 struct admission_made *made,
                                                 struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_SEAL,
                                    .as.seal_of.renew_unix_ms = renew_unix_ms};
    return admission_make(log, (struct admission_authors){admin, 1}, now, &entry, made, why);
}
