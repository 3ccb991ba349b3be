// SPDX-License-Identifier: ISC
/* The contents of a destination's recovery sheet. This is the only route whose answer has secrets. */

#include <sodium.h>
#include <stdlib.h>

#include "node/api/action.h"
#include "node/pool/guest_range.h"
#include "pool/admission/admission.h"
#include "services/backup/destination/repository.h"
#include "services/backup/secrets/secrets.h"

enum { KEY_POLL_MS = 100 };

/* A request that may wait a few seconds for the destination's key. */
struct pending {
    const struct node_flows *flows;
    struct api_request *request;
    struct os_timer timer;
};

static json_t *sheet_json(const struct node_pool *pool, const struct restic_repository *repo)
{
    const struct admission_range range = admission_guest_range(pool->log);
    char id[PPN_HEX_MAX], range_text[NODE_RANGE_TEXT];

    ppn_hex(pool->network.bytes, sizeof(pool->network.bytes), id);
    node_guest_range_text(&range, range_text);
    return json_pack("{s:s, s:s, s:s, s:o, s:s, s:s, s:s, s:s, s:s}", "pool_id", id, "guest_range",
                     range_text, "pool", pool->network_name, "place", node_repository_json(repo),
                     "password", repo->password, "s3_key_id", repo->s3_key_id, "s3_secret",
                     repo->s3_secret, "s3_region", repo->s3_region, "ca", repo->ca);
}

static void free_pending(void *context, struct api_request *)
{
    struct pending *pending = context;

    os_timer_stop(&pending->timer);
    free(pending);
}

static void try_reply(void *context)
{
    struct pending *pending = context;
    const struct node_flows *flows = pending->flows;
    struct api_request *request = pending->request;
    struct restic_repository repo;
    struct ppn_failure failure;

    enum ppn_error error =
        node_repository_find(flows->backups, api_request_segment(request, 0), &repo, &failure);
    if (error == PPN_OK)
        error = node_secrets_need(flows->backups, &repo, &failure);
    if (error == PPN_ERROR_BUSY) {
        os_timer_after(&pending->timer, ppn_ms(KEY_POLL_MS));
        return;
    }

    api_request_watch(request, &(struct api_watch){});
    free_pending(pending, request);
    if (error == PPN_OK)
        api_reply_json(request, sheet_json(flows->pool, &repo));
    else
        api_reply_failure(request, &failure);
    sodium_memzero(&repo, sizeof(repo));
}

static void run_sheet(const struct node_call *call)
{
    struct pending *pending = malloc(sizeof(*pending));
    if (pending == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }

    *pending = (struct pending){.flows = call->flows, .request = call->request};
    os_timer_init(&pending->timer, call->flows->pool->loop, try_reply, pending);
    api_request_watch(call->request, &(struct api_watch){.context = pending, .gone = free_pending});
    try_reply(pending);
}

const struct node_action node_action_repository_key = {.no_vm = true, .run = run_sheet};
