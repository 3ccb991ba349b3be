// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <string.h>

#include "lib/base/json.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/sealed.h"
#include "node/keys/sealing.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"
#include "services/encryption/state_key/recovery_keys.h"
#include "services/encryption/state_key/state_keys.h"
#include "services/encryption/state_key/wrap/wrap.h"

_Static_assert(STATE_KEY_PHRASES_MAX == ADMISSION_RECOVERY_MAX + 1, "and the pool key");

static void read_32_bytes(struct api_fields *fields, const char *name, void *bytes)
{
    json_auto_t *text = api_field_take(fields, name);
    if (!state_key_unhex(text, bytes, STATE_KEY_SIZE))
        api_fields_fail(fields, "field \"%s\" must have 64 hex digits", name);
}

static void read_key(struct api_fields *fields, void *arguments)
{
    read_32_bytes(fields, "key", arguments);
}

/* ---- wrapping ---- */

/* Observed endpoints are left out: they change often, and a router opens them only for UDP. */
static void add_endpoints(struct state_key_plan *plan, const struct ppn_profile *profile)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        if (profile->candidates[i].kind != PPN_ENDPOINT_OBSERVED &&
            plan->endpoint_count < STATE_KEY_ENDPOINTS_MAX)
            plan->endpoints[plan->endpoint_count++] = profile->candidates[i].endpoint;
    }
}

/* Returns whether one of the added members could open the key now. */
static bool add_members(const struct node_flows *flows, struct state_key_plan *plan)
{
    const struct node_pool *pool = flows->pool;
    const struct attest_policy *policy = node_sealing_policy(flows->keys);
    struct node_member member;
    struct ppn_profile profile;
    bool alive = false;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id) ||
            !node_profile_by_id(pool, &member.id, &profile))
            continue;
        add_endpoints(plan, &profile);
        if (node_shared_trusted(pool, &member.id) && plan->member_count < STATE_KEY_MEMBERS_MAX &&
            (!plan->sealed || attest_pin_of(policy, &member.id) != NULL)) {
            plan->members[plan->member_count++] = admission_node_key(&member.id);
            alive |= node_member_alive(pool, &member.id) && !ppn_is_too_old(&profile);
        }
    }
    return alive && plan->endpoint_count > 0;
}

/* A machine that is no longer sealed keeps its existing boxes. Its file may merely be damaged, and
 * its node key still opens the boxes of the other sealed machines. */
static enum ppn_error make_plan(const struct node_flows *flows, const struct state_key *key,
                                struct state_key_plan *plan, struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    struct keys_pool_public pool_key;
    *plan = (struct state_key_plan){.network = pool->network,
                                    .sealed = node_sealing_confirmed(flows->keys)};
    if (!plan->sealed && state_key_is_sealed(key))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "this machine is no longer sealed, so its disk keeps the recovery phrase "
                        "that it had while it was sealed");
    if (!plan->sealed && pool->phase != NODE_MEMBER)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "this machine is not a member of a pool");
    memcpy(plan->name, pool->name, sizeof(plan->name));
    if (!plan->sealed)
        plan->phrase_count = recovery_keys_read(flows, plan->phrases);
    if (node_keys_public(plan->sealed ? node_keys_sealing(flows->keys) : flows->keys, &pool_key))
        memcpy(plan->phrases[plan->phrase_count++].bytes, pool_key.sign, sizeof(pool_key.sign));
    if (!add_members(flows, plan) && plan->phrase_count == 0)
        return ppn_fail(
            failure, PPN_ERROR_CONFLICT,
            "nobody would be able to open the key: this machine knows no recovery "
            "phrase, and none of your other machines is running with PPN " PPN_OLDEST_RELEASE
            " or later");
    return PPN_OK;
}

static void wrap(const struct node_call *call)
{
    struct state_key_plan plan;
    struct admission_keypair own;
    struct ppn_failure failure;
    (void)node_identity_signer(&call->flows->pool->identity, &own);
    if (make_plan(call->flows, call->arguments, &plan, &failure) == PPN_OK)
        api_reply_json(call->request, state_key_wrap(call->arguments, &own, &plan));
    else
        api_reply_failure(call->request, &failure);
    admission_keypair_wipe(&own);
    sodium_memzero(call->arguments, sizeof(struct state_key));
}

const struct node_action node_action_state_key_wrap = {
    .no_vm = true, .arguments_size = sizeof(struct state_key), .read = read_key, .run = wrap};

/* An untrusted member forwards only the requests of its own users. Otherwise two such members would
 * forward to each other forever. */
static void offer(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    if (api_request_asker(call->request).local || node_shared_trusted(pool, &pool->identity.id))
        node_state_keys_offer(call->flows->state_keys, call->arguments);
    api_reply_done(call->request, NULL);
}

const struct node_action node_action_recovery_key = {
    .no_vm = true, .arguments_size = sizeof(struct admission_key), .read = read_key, .run = offer};

/* ---- a request that another member passes on ---- */

struct passed {
    struct ppn_node_id asker;
    size_t size;
    uint8_t bytes[STATE_KEY_QUESTION_MAX];
};

static void read_passed(struct api_fields *fields, void *arguments)
{
    struct passed *passed = arguments;
    read_32_bytes(fields, "asker", &passed->asker);
    json_auto_t *text = api_field_take(fields, "pool");
    passed->size = json_string_length(text) / 2;
    if (passed->size > sizeof(passed->bytes) || !state_key_unhex(text, passed->bytes, passed->size))
        api_fields_fail(fields, "field \"pool\" must be the request of a locked machine");
}

static void take_passed(const struct node_call *call)
{
    const struct passed *passed = call->arguments;
    struct ppn_failure failure;
    const struct state_key_request *request =
        node_state_keys_ask(call->flows->state_keys, &passed->asker,
                            ppn_slice(passed->bytes, passed->size), false, &failure);
    if (request == NULL)
        api_reply_failure(call->request, &failure);
    else if (request->state == STATE_KEY_AGREED)
        api_reply_json(
            call->request,
            json_pack("{so}", "box", ppn_json_hex(&request->answer, STATE_KEY_BOX_SIZE)));
    else
        api_reply_json(call->request,
                       json_pack("{sb}", "refused", request->state == STATE_KEY_REFUSED));
}

const struct node_action node_action_state_key_request = {.no_vm = true,
                                                          .arguments_size = sizeof(struct passed),
                                                          .read = read_passed,
                                                          .run = take_passed};

/* ---- the owner's decision ---- */

struct agreement {
    char words[2 * STATE_KEY_WORDS_TEXT];
};

static void decide(const struct node_call *call, const char *words)
{
    struct node_member member;
    struct ppn_failure failure;
    if (!node_serve_path_member(call->flows, call->request, &member))
        return;
    bool sealed = node_request_is_sealed(call->flows, call->request);
    if (node_state_keys_decide(call->flows->state_keys, &member.id, words, sealed, &failure) ==
        PPN_OK)
        api_reply_done(call->request, NULL);
    else
        api_reply_failure(call->request, &failure);
}

static void agree(const struct node_call *call)
{
    const struct agreement *agreement = call->arguments;
    decide(call, agreement->words);
}

static void refuse(const struct node_call *call)
{
    decide(call, NULL);
}

static const struct api_field agreement_fields[] = {
    {API_TEXT(struct agreement, words, "words"), .required = true}, API_FIELDS_END};

const struct node_action node_action_state_key_agree = {.no_vm = true,
                                                        .arguments_size = sizeof(struct agreement),
                                                        .fields = agreement_fields,
                                                        .run = agree};
const struct node_action node_action_state_key_refuse = {.no_vm = true, .run = refuse};
