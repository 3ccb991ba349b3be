// SPDX-License-Identifier: ISC
#include "node/pool/too_old.h"

#include <fnmatch.h>

/* The machines of PPN OS must take turns to reboot, and unlock their disks afterwards. Before a
 * failover, any member must be able to say that the VM's machine is still running. */
static const char *const routes_of_all_releases[] = {"/v1/host/upgrade", "/v1/state-key/requests",
                                                     "/v1/recovery-keys", "/v1/nodes/*/takeover"};

enum ppn_error node_check_release(const struct node_pool *pool, const struct ppn_node_id *member,
                                  struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    if (!node_member_is_too_old(pool, member))
        return PPN_OK;

    const char *name = node_member_name(pool, member, scratch);
    return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                    "%s runs a version of PPN that is older than " PPN_OLDEST_RELEASE
                    ": upgrade %s first",
                    name, name);
}

bool node_member_shares_route(const struct node_pool *pool, const struct ppn_node_id *member,
                              const char *path)
{
    if (!node_member_is_too_old(pool, member))
        return true;

    for (size_t i = 0; i < sizeof(routes_of_all_releases) / sizeof(*routes_of_all_releases); i++)
        if (fnmatch(routes_of_all_releases[i], path, FNM_PATHNAME) == 0)
            return true;
    return false;
}
