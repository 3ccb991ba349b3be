// SPDX-License-Identifier: ISC

/* POST /v1/admin-key: creates this node's admin key if it has none, and returns the public key. The
 * key has no power until the log names it, as after `ppn recover --here`. That command also admits a
 * machine that is waiting to join, for which it needs the WireGuard key in the answer. */

#include <string.h>

#include "lib/base/json.h"
#include "lib/model/rights.h"
#include "lib/os/os_worker.h"
#include "node/api/action.h"
#include "node/pool/shared_settings.h"
#include "pool/admission/admission.h"

/* Only one job runs at a time, because two jobs would write different keys to the same file. */
static struct making {
    struct node_pool *pool; /* NULL while no job runs */
    struct api_request *request;
    struct node_identity identity;
    struct ppn_failure failure;
    enum ppn_error error;
} making;

static void reply(struct api_request *request, const struct node_identity *identity)
{
    char key[PPN_HEX_MAX];
    ppn_hex(identity->admin_id.bytes, sizeof(identity->admin_id.bytes), key);
    api_reply_json(request,
                   json_pack("{ss so}", "key", key, "wg_key",
                             ppn_json_hex(identity->wg_public, sizeof(identity->wg_public))));
}

static void write_key(void *context)
{
    struct making *job = context;
    job->error = node_identity_found(job->pool->options.state_dir, &job->identity, &job->failure);
}

static void on_gone(void *context, struct api_request *)
{
    struct making *job = context;
    job->request = NULL;
}

static void on_written(void *context, bool cancelled)
{
    struct making *job = context;
    struct node_identity *identity = &job->pool->identity;
    if (cancelled)
        job->error =
            ppn_fail(&job->failure, PPN_ERROR_BUSY, "ppn-node is busy or stopping; try again");
    if (job->error == PPN_OK) {
        identity->admin_id = job->identity.admin_id;
        memcpy(identity->admin_secret, job->identity.admin_secret, NODE_SECRET_SIZE);
        identity->has_admin = true;
    }
    if (job->request != NULL && job->error == PPN_OK)
        reply(job->request, identity);
    else if (job->request != NULL)
        api_reply_failure(job->request, &job->failure);
    node_identity_wipe(&job->identity);
    job->pool = NULL;
}

/* A machine that is not a member is judged by the permissions that it had, if it had any. */
static bool may_store_key(const struct node_pool *pool)
{
    if (pool->phase != NODE_JOINING && pool->phase != NODE_DENIED)
        return node_shared_trusted(pool, &pool->identity.id);

    uint32_t rights = admission_rights_before(pool->log, &pool->identity.id);
    return (rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) == PPN_RIGHT_OPERATE;
}

static void make(const struct node_call *call)
{
    struct node_pool *pool = call->flows->pool;
    if (!may_store_key(pool)) {
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "%s is rented or does not have the `operate` permission, so it must not "
                        "store an admin key; use one of your own machines",
                        pool->name);
    } else if (pool->identity.has_admin) {
        reply(call->request, &pool->identity);
    } else if (making.pool != NULL) {
        api_reply_error(call->request, PPN_ERROR_BUSY, "the key is being created; try again");
    } else {
        making = (struct making){.pool = pool, .request = call->request};
        api_request_watch(call->request, &(struct api_watch){.context = &making, .gone = on_gone});
        if (os_worker_submit(pool->worker, write_key, on_written, &making) != PPN_OK)
            on_written(&making, true);
    }
}

const struct node_action node_action_admin_key = {.no_vm = true, .run = make};
