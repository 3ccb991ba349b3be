// SPDX-License-Identifier: ISC
#include "services/members/versions.h"

#include <stdio.h>
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/base/step.h"
#include "node/membership/log.h"
#include "node/pool/pool.h"

enum { NAMES_MAX = 150 }; /* so that the advice fits behind them */

/* The highest entry version that this member can read; 0: unknown. */
static uint32_t reads(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct ppn_profile profile;
    return node_profile_by_id(pool, id, &profile) ? profile.log_version : 0;
}

enum ppn_error node_versions_check(const struct node_pool *pool, struct ppn_slice envelope,
                                   struct ppn_failure *failure)
{
    static struct admission_entry entry;
    struct admission_envelope parts;
    struct node_member member;
    char names[NAMES_MAX] = "";
    uint32_t cursor = 0, behind = 0, named = 0;
    size_t used = 0;
    if (admission_envelope_decode(envelope, &parts) != PPN_OK ||
        admission_body_decode(parts.body, &entry) != PPN_OK || entry.kind != ADMISSION_POLICY)
        return PPN_OK; /* the log reports a malformed entry */
    uint32_t wanted = entry.as.policy.version;
    if (wanted <= admission_policy_now(pool->log).version)
        return PPN_OK;
    while (node_member_next(pool, &cursor, &member)) {
        if (reads(pool, &member.id) >= wanted)
            continue;
        behind++;
        if (used + strlen(member.name) + 3 > sizeof(names))
            continue;
        used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s", used > 0 ? ", " : "",
                                 member.name);
        named++;
    }
    if (behind == 0)
        return PPN_OK;
    char more[32] = "";
    if (named < behind)
        (void)snprintf(more, sizeof(more), " and %u more", behind - named);
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(REVOKE),
                         "%s%s cannot read version %u, or never reported their version; upgrade or "
                         "revoke them: {next}",
                         names, more, wanted);
}
