// SPDX-License-Identifier: ISC
#include "services/encryption/sealing/policy.h"

#include "node/api/sealed.h"
#include "node/api/set_shared.h"

bool sealing_edit(const struct node_call *call, struct attest_policy *policy)
{
    struct ppn_failure failure;
    if (node_sealed_check(call->flows, call->request, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return false;
    }
    *policy = *node_sealing_policy(call->flows->keys);
    return true;
}

static void on_gone(void *keys, struct api_request *request)
{
    node_keys_forget(keys, request);
}

void sealing_store(const struct node_call *call, const struct attest_policy *policy)
{
    struct node_keys *keys = call->flows->keys;
    struct ppn_failure failure;
    api_request_watch(call->request, &(struct api_watch){.context = keys, .gone = on_gone});
    if (node_sealing_change(keys, policy, node_serve_done, call->request, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
}
