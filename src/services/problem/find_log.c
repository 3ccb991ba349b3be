// SPDX-License-Identifier: ISC
#include "pool/admission/admission.h"
#include "pool/admission/query_alarms.h"
#include "services/problem/parts.h"

struct problem_subject node_problem_subject(const struct node_pool *pool,
                                            const struct ppn_node_id *id)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    bool self = ppn_node_id_equal(id, &pool->identity.id);
    struct problem_subject subject =
        problem_subject(id, sizeof(*id), self ? pool->name : node_member_name(pool, id, scratch));
    subject.self = self;
    return subject;
}

static void add_contradicted(const struct node_pool *pool, const struct admission_contradicted *key,
                             struct problem_list *list)
{
    const struct admission_admin *admin = admission_admin_by_key(pool->log, &key->author);
    struct ppn_node_id id = admission_key_node(&key->author);
    char print[PPN_FINGERPRINT_TEXT];
    ppn_fingerprint(&id, print);
    if (admin == NULL) {
        struct problem_subject node = node_problem_subject(pool, &id);
        PROBLEM_ADD(list, CONTRADICTION_NODE, &node, print, PROBLEM_NUMBER(key->seq))->advice.next =
            PPN_STEP(REVOKE, print);
        return;
    }
    struct problem_subject subject = problem_subject(&id, sizeof(id), admin->name);
    bool root = (admin->powers & ADMISSION_POWER_ROOT) != 0;
    PROBLEM_ADD_ROW(list, root ? PROBLEM_CONTRADICTION_ROOT : PROBLEM_CONTRADICTION_ADMIN, &subject,
                    print, PROBLEM_NUMBER(key->seq));
}

void node_problems_find_in_log(const struct node_pool *pool, const struct problem_subject *network,
                               struct problem_list *list)
{
    struct problem_subject self = node_problem_subject(pool, &pool->identity.id);
    struct admission_alarms found;
    admission_alarms(pool->log, &found);
    if (found.frozen_version != 0)
        PROBLEM_ADD(list, LOG_FROZEN, &self, PROBLEM_NUMBER(found.frozen_version),
                    PROBLEM_NUMBER(ADMISSION_VERSION));
    if (found.seal_conflict != 0)
        PROBLEM_ADD(list, SEAL_CONFLICT, network, PROBLEM_NUMBER(found.seal_conflict));
    for (uint32_t i = 0; i < found.contradicted_count; i++)
        add_contradicted(pool, &found.contradicted[i], list);
}
