// SPDX-License-Identifier: ISC
#include "node/pool/former.h"

#include "pool/admission/admission.h"
#include "pool/admission/explain.h"

const char *node_former_name(const struct node_pool *pool, const struct ppn_node_id *id,
                             char scratch[static PPN_FINGERPRINT_TEXT])
{
    const char *name = admission_last_name(pool->log, id);
    struct ppn_node_id found;
    if (name != NULL && admission_node_find(pool->log, name, &found) &&
        ppn_node_id_equal(&found, id))
        return name;
    return node_member_name(pool, id, scratch);
}

const char *node_successor_name(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    for (uint32_t cursor = 0;
         pool->phase == NODE_MEMBER && node_member_next(pool, &cursor, &member);) {
        if (!ppn_node_id_equal(&member.id, id) && node_member_was(pool, &member.id, id))
            return member.name;
    }
    return NULL;
}

const char *node_successor_of_name(const struct node_pool *pool, const char *name)
{
    struct ppn_node_id id;
    return name[0] != '\0' && admission_node_find(pool->log, name, &id)
               ? node_successor_name(pool, &id)
               : NULL;
}

bool node_member_is_online(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member seen;
    if (ppn_node_id_equal(id, &pool->identity.id))
        return true;
    if (node_gossip_member(pool, id, &seen) != PPN_OK)
        return false;
    return seen.state == GOSSIP_UNKNOWN ? !node_settled(pool) : node_member_may_hear(pool, id);
}
