// SPDX-License-Identifier: ISC
#include "pool/admission/newcomer.h"

#include <string.h>

enum ppn_error admission_check_new_name(const char *name, struct ppn_failure *why)
{
    if (strcmp(name, ADMISSION_RESERVED_NAME) != 0)
        return PPN_OK;
    return ppn_fail(why, PPN_ERROR_INVALID,
                    "a machine cannot be named %s, because devices open the web UI at %s.ppn; "
                    "choose another name",
                    name, name);
}

enum ppn_error admission_check_name(const struct admission *log, const struct ppn_node_id *node,
                                    const char *name, struct ppn_failure *why)
{
    struct ppn_node_id named;
    bool has_it = strcmp(name, ADMISSION_RESERVED_NAME) == 0 &&
                  (admission_membership(log, node) == ADMISSION_MEMBER ||
                   (admission_node_find(log, name, &named) && ppn_node_id_equal(&named, node)));
    return has_it ? PPN_OK : admission_check_new_name(name, why);
}

enum ppn_error admission_refuse_outside(const char *name, const char *address,
                                        struct ppn_failure *why)
{
    return ppn_fail(why, PPN_ERROR_REFUSED,
                    "%s is asking from outside your office (%s). Add --rented if somebody else "
                    "provides it, or --own, which gives it the pool's keys and control of all VMs",
                    name, address);
}

bool admission_invite_is_marked_own(const struct admission_invite *invite)
{
    for (uint32_t i = 0; i < invite->labels.count; i++) {
        if (strcmp(invite->labels.items[i].key, ADMISSION_OWN_LABEL) == 0)
            return true;
    }
    return false;
}

enum ppn_error admission_invite_mark_own(struct admission_invite *invite, struct ppn_failure *why)
{
    struct admission_labels *labels = &invite->labels;
    if ((invite->rights & PPN_RIGHT_RENTED) != 0)
        return ppn_fail(why, PPN_ERROR_INVALID,
                        "an invite is for rented machines or for your own, not both");
    if (admission_invite_is_marked_own(invite))
        return PPN_OK;
    if (labels->count == PPN_LABELS_MAX)
        return ppn_fail(why, PPN_ERROR_FULL,
                        "an invite for your own machines can have at most %d labels",
                        PPN_LABELS_MAX - 1);

    uint32_t at = labels->count++;
    for (; at > 0 && strcmp(labels->items[at - 1].key, ADMISSION_OWN_LABEL) > 0; at--)
        labels->items[at] = labels->items[at - 1];
    labels->items[at] = (struct ppn_label){ADMISSION_OWN_LABEL, "yes"};
    return PPN_OK;
}

bool admission_invite_is_for_office(const struct admission *log, struct ppn_wall now,
                                    const struct admission_request *request)
{
    struct admission_invite_state state;
    struct admission_entry entry;
    uint32_t index;
    if (!request->has_invite || !admission_invite_by_key(log, &request->invite, &state) ||
        !state.open || (state.expires_unix_ms != 0 && now.unix_ms > state.expires_unix_ms) ||
        !admission_record_find(log, &state.id, &index))
        return false;

    admission_record_entry(log, index, &entry);
    return (entry.as.invite.rights & PPN_RIGHT_RENTED) == 0 &&
           !admission_invite_is_marked_own(&entry.as.invite);
}

bool admission_invite_is_spent(const struct admission *log, const struct admission_key *invite,
                               uint32_t rights)
{
    struct admission_invite_state state;
    return admission_invite_by_key(log, invite, &state) && state.open &&
           (state.used + 1 == state.uses || (rights & PPN_RIGHT_RENTED) != 0);
}
