// SPDX-License-Identifier: ISC
#include "services/backup/state/folder_host.h"

#include <string.h>

#include "pool/admission/admission.h"
#include "pool/admission/explain.h"

static bool was_named(const struct node_pool *pool, const struct ppn_node_id *id, const char *name)
{
    const char *last = admission_last_name(pool->log, id);
    return last != NULL && strcmp(last, name) == 0;
}

/* Finds a member that had this name under an earlier identity. */
static bool find_renamed(const struct node_pool *pool, const char *name, struct node_member *member)
{
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, member);)
        for (uint32_t i = admission_identities(pool->log, &member->id, ids); i-- > 1;)
            if (was_named(pool, &ids[i], name))
                return true;
    return false;
}

void node_repository_infer_host(const struct node_pool *pool, const struct ppn_node_id *signer,
                                struct restic_repository *repo)
{
    if (pool->log != NULL && was_named(pool, signer, repo->location.host))
        repo->node = *signer;
}

bool node_repository_host(const struct node_pool *pool, const struct restic_repository *repo,
                          struct node_member *host)
{
    const char *name = repo->location.host;
    if (repo->location.kind != RESTIC_FOLDER || pool->log == NULL)
        return false;

    /* A folder that 0.6.0 has added has only the name of its machine. It stays with that machine,
     * even if another has taken the name. */
    if (ppn_node_id_is_zero(&repo->node))
        return find_renamed(pool, name, host) || node_member_by_name(pool, name, host);
    return node_member_now(pool, &repo->node, host) || node_member_by_name(pool, name, host) ||
           find_renamed(pool, name, host);
}

bool node_repository_is_ambiguous(const struct node_pool *pool,
                                  const struct restic_repository *repo)
{
    struct node_member host, namesake;
    return node_repository_host(pool, repo, &host) &&
           node_member_by_name(pool, repo->location.host, &namesake) &&
           !ppn_node_id_equal(&host.id, &namesake.id);
}

bool node_repository_is_on(const struct node_pool *pool, const struct restic_repository *repo,
                           const struct ppn_node_id *member)
{
    struct node_member host;
    return node_repository_host(pool, repo, &host) && ppn_node_id_equal(&host.id, member);
}
