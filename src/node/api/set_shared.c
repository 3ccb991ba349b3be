// SPDX-License-Identifier: ISC
#include "node/api/set_shared.h"

void node_serve_done(void *request, const struct ppn_failure *failure)
{
    if (failure != NULL)
        api_reply_failure(request, failure);
    else
        api_reply_done(request, NULL);
}

void node_serve_set_shared(struct node_shared *shared, struct api_request *request,
                           const char *name, const json_t *value,
                           enum node_shared_audience audience)
{
    struct ppn_failure failure;
    /* Without a watch the request lives until it is answered. */
    api_request_watch(request, &(struct api_watch){.context = NULL});
    if (node_shared_set(shared, name, value, audience, node_serve_done, request, &failure) !=
        PPN_OK)
        api_reply_failure(request, &failure);
}
