// SPDX-License-Identifier: ISC
#include "node/membership/log_confirm.h"

#include "pool/admission/admission.h"

/* Revoked invites do not count, because no member has a peer to drop for them. */
static bool is_revocation(const struct admission *log, uint32_t index)
{
    struct admission_entry entry;
    struct admission_invite_state invite;
    if (admission_record_at(log, index).kind != ADMISSION_REVOKE)
        return false;
    admission_record_entry(log, index, &entry);
    return !admission_invite_by_key(log, &entry.as.revoke.subject, &invite);
}

static void read_new_entries(struct node_log_confirm *confirm, const struct admission *log)
{
    for (; confirm->read < admission_entry_count(log); confirm->read++) {
        if (!is_revocation(log, confirm->read))
            continue;
        struct ppn_hash id = admission_record_at(log, confirm->read).id;
        for (uint32_t i = 0; i < PPN_HASH_SIZE; i++)
            confirm->mark.bytes[i] ^= id.bytes[i];
        confirm->last = confirm->read;
        confirm->count = 0;
    }
}

/* Checks every revocation, because concurrent revocations have no order, so checking only the last
 * revocation proves nothing. */
static bool joined_after_all(const struct node_log_confirm *confirm, const struct admission *log,
                             const struct ppn_node_id *member)
{
    for (uint32_t index = confirm->last; index > 0; index--) {
        if (!admission_admitted_after(log, member, index) && is_revocation(log, index))
            return false;
    }
    return true;
}

static void remember(struct node_log_confirm *confirm, const struct ppn_node_id *member)
{
    if (confirm->count < PPN_MEMBERS_MAX)
        confirm->members[confirm->count++] = *member;
}

bool node_log_confirm_pending(struct node_log_confirm *confirm, const struct admission *log,
                              const struct ppn_node_id *member)
{
    read_new_entries(confirm, log);
    for (uint32_t i = 0; i < confirm->count; i++) {
        if (ppn_node_id_equal(&confirm->members[i], member))
            return false;
    }
    if (!joined_after_all(confirm, log, member))
        return true;
    remember(confirm, member);
    return false;
}

void node_log_confirm_add(struct node_log_confirm *confirm, const struct admission *log,
                          const struct ppn_node_id *member)
{
    if (node_log_confirm_pending(confirm, log, member))
        remember(confirm, member);
}
