// SPDX-License-Identifier: ISC
#include "services/encryption/state_key/state_keys.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/attest/ecdsa.h"
#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_poll.h"
#include "node/api/survey.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "pool/admission/words.h"
#include "services/encryption/state_key/recovery_keys.h"
#include "services/encryption/state_key/wrap/wrap.h"

enum { TICK_S = 5, REPIN_EVERY_S = 20, REPIN_TRIES = 30 };

_Static_assert((int)STATE_KEY_WORDS_TEXT == (int)ADMISSION_WORDS_TEXT, "the words of a join");

/* A message that is being sent to all members. */
struct broadcast {
    struct node_state_keys *keys;
    struct node_survey *survey;
    struct ppn_node_id machine, asker;
};

/* The new firmware that the owner approved most recently. Signing it needs a helper, and the only
 * helper may be the machine that is about to restart. */
struct repin {
    struct ppn_node_id machine;
    struct attest_boot boot;
    uint32_t tries_left;
    struct ppn_instant at;
};

struct node_state_keys {
    const struct node_flows *flows;
    struct os_timer timer;
    struct state_key_requests requests;
    struct broadcast
        broadcasts[STATE_KEY_REQUESTS_MAX + 1]; /* one for each row, and one for offers */
    struct repin repin;
};

/* ---- other members ---- */

static bool on_answer(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct broadcast *broadcast = context;
    const struct node_pool *pool = broadcast->keys->flows->pool;
    struct state_key_request *request =
        state_key_find(&broadcast->keys->requests, &broadcast->machine, &broadcast->asker);
    struct state_key_box box;
    bool agreed = state_key_unhex(json_object_get(answer, "box"), &box, sizeof(box));
    if (request != NULL && (agreed || ppn_json_flag(answer, "refused")) &&
        state_key_decide(request, node_shared_trusted(pool, member), agreed ? &box : NULL))
        node_tell_alarms(pool);
    return true;
}

static void on_told(void *context)
{
    struct broadcast *broadcast = context;
    broadcast->survey = NULL;
}

/* Takes ownership of `body`. */
static void tell(struct broadcast *broadcast, const char *path, json_t *body)
{
    const struct node_survey_config config = {.flows = broadcast->keys->flows,
                                              .path = path,
                                              .query = "",
                                              .post = true,
                                              .body = body,
                                              .context = broadcast,
                                              .answered = on_answer,
                                              .done = on_told};
    if (body != NULL && broadcast->survey == NULL)
        broadcast->survey = node_survey_begin(&config);
    json_decref(body);
}

static void pass_on(struct node_state_keys *keys, const struct state_key_request *request,
                    struct ppn_slice bytes)
{
    struct broadcast *broadcast = &keys->broadcasts[request - keys->requests.rows];
    if (broadcast->survey != NULL)
        return;
    broadcast->machine = request->machine;
    broadcast->asker = request->asker;
    tell(broadcast, "/v1/state-key/requests",
         json_pack("{so so}", "asker", ppn_json_hex(&request->asker, sizeof(request->asker)),
                   "pool", ppn_json_hex(bytes.data, bytes.size)));
}

void node_state_keys_offer(struct node_state_keys *keys, const struct admission_key *recovery)
{
    const struct node_pool *pool = keys->flows->pool;
    struct ppn_failure why;
    if (!recovery_key_is_missing(keys->flows, recovery))
        return;
    if (!node_shared_trusted(pool, &pool->identity.id))
        tell(&keys->broadcasts[STATE_KEY_REQUESTS_MAX], "/v1/recovery-keys",
             json_pack("{so}", "key", ppn_json_hex(recovery, sizeof(*recovery))));
    else if (recovery_key_share(keys->flows, recovery, &why) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "recovery-key-unshared", "text=\"%s\"", why.text);
}

/* ---- sealed machines ---- */

static void check_quote(const struct attest_policy *policy,
                        const struct state_key_question *question,
                        const struct state_key_wrapped *wrapped, struct state_key_request *request)
{
    struct ppn_hash nonce, expected = state_key_nonce(wrapped, &request->asker);
    const struct attest_pin *pin = attest_pin_of(policy, &request->machine);
    request->boot = question->evidence.boot;
    /* The boot is evaluated, and pinned again, as it will be once its state volume is open. */
    if (pin != NULL)
        request->boot.state = pin->state;
    if (!question->has_evidence)
        request->quote = ATTEST_NO_QUOTE;
    else if (!attest_verify(&question->evidence, attest_ecdsa_verify, &nonce) ||
             !attest_is_locked(&question->evidence.boot))
        request->quote = ATTEST_BAD_QUOTE;
    else
        request->quote = ppn_hash_equal(&nonce, &expected) ? ATTEST_GOOD : ATTEST_OLD_QUOTE;
}

static bool is_new_firmware(enum attest_verdict verdict)
{
    return verdict == ATTEST_OTHER_FIRMWARE || verdict == ATTEST_OTHER_OPTION_ROMS;
}

struct node_sealing_state node_state_keys_cause(const struct node_state_keys *keys,
                                                const struct state_key_request *request)
{
    const struct attest_policy *policy = node_sealing_policy(keys->flows->keys);
    enum attest_verdict verdict = attest_evaluate(policy, &request->machine, &request->boot);
    if (verdict != ATTEST_UNPINNED && request->quote != ATTEST_GOOD)
        verdict = request->quote;
    struct node_sealing_state state = node_sealing_verdict(verdict);
    state.sealed |= is_new_firmware(verdict);
    if (verdict == ATTEST_GOOD)
        state.cause = "its TPM was cleared, or the header of its disk was changed";
    if (verdict == ATTEST_NO_QUOTE || verdict == ATTEST_OLD_QUOTE) {
        state.fix = "its screen may say what has changed. Undo that, or repair it with a stick";
        state.advice = (struct ppn_advice){0};
    }
    if (verdict == ATTEST_OTHER_TPM || verdict == ATTEST_OTHER_LOADER) {
        state.fix = "only if you changed that yourself, enter the recovery phrase on its screen, "
                    "and seal it again. If not, revoke it";
        state.advice = PPN_NEXT(REVOKE);
    }
    return node_sealing_about(keys->flows->pool, &request->machine, state);
}

static void repin(struct node_state_keys *keys)
{
    struct repin *pending = &keys->repin;
    struct ppn_instant now = os_now(keys->flows->pool->loop);
    struct ppn_failure why = {0};
    if (pending->tries_left == 0 || !ppn_due(pending->at, now))
        return;
    struct attest_policy policy = *node_sealing_policy(keys->flows->keys);
    pending->tries_left--;
    pending->at = ppn_after(now, ppn_seconds(REPIN_EVERY_S));
    if (!is_new_firmware(attest_evaluate(&policy, &pending->machine, &pending->boot)))
        pending->tries_left = 0;
    else if (attest_pin(&policy, &pending->machine, &pending->boot) != PPN_OK ||
             node_sealing_change(keys->flows->keys, &policy, NULL, NULL, &why) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "state-key-unpinned", "text=\"%s\"", why.text);
}

/* ---- requests ---- */

static bool is_open(const struct state_key_request *request)
{
    return request->state == STATE_KEY_WAITING || request->state == STATE_KEY_NO_DISK;
}

const struct state_key_request *node_state_keys_ask(struct node_state_keys *keys,
                                                    const struct ppn_node_id *asker,
                                                    struct ppn_slice bytes, bool direct,
                                                    struct ppn_failure *failure)
{
    const struct node_pool *pool = keys->flows->pool;
    struct state_key_question question;
    struct state_key_wrapped wrapped;
    struct node_member member = {.name = ""};
    if (!state_key_question_decode(bytes, &question) ||
        !state_key_decode(question.wrapped, &wrapped) ||
        !ppn_hash_equal(&wrapped.network, &pool->network)) {
        (void)ppn_fail(failure, PPN_ERROR_INVALID, "that is not a wrapped key of this pool");
        return NULL;
    }
    struct state_key_request asked = {.machine = wrapped.machine, .asker = *asker};
    memcpy(asked.missing_disk, question.missing_disk, sizeof(asked.missing_disk));
    (void)state_key_box_of(&wrapped, &pool->identity.id, &asked.own);
    admission_words(admission_crypto_sodium(), &pool->network, &asked.machine, asker->bytes,
                    asked.words);
    bool known = state_key_find(&keys->requests, &asked.machine, asker) != NULL;
    if (!known)
        check_quote(node_sealing_policy(keys->flows->keys), &question, &wrapped, &asked);
    const struct state_key_request *request =
        state_key_asked(&keys->requests, os_now(pool->loop), &asked,
                        node_member_by_id(pool, &asked.machine, &member), failure);
    if (request != NULL && !known) {
        ppn_log(PPN_LOG_WARN,
                request->state == STATE_KEY_NO_DISK ? "disk-missing" : "state-key-requested",
                "name=%s", member.name);
        node_tell_alarms(pool);
    }
    if (request != NULL && direct && is_open(request))
        pass_on(keys, request, bytes);
    return request;
}

static enum ppn_error agree(struct node_state_keys *keys, struct state_key_request *request,
                            bool by_sealed, struct ppn_failure *failure)
{
    const struct node_pool *pool = keys->flows->pool;
    struct node_sealing_state state = node_state_keys_cause(keys, request);
    struct admission_key asker = admission_node_key(&request->asker);
    struct admission_keypair own;
    struct state_key key = {0};
    struct state_key_box answer;
    (void)node_identity_signer(&pool->identity, &own);
    bool opened = state_key_open(&request->own, &request->machine, &own, &key) &&
                  state_key_seal(&key, &request->machine, &asker, &answer);
    bool guarded = state.pinned || state_key_is_sealed(&key);
    admission_keypair_wipe(&own);
    sodium_memzero(&key, sizeof(key));
    if (guarded && !state.sealed)
        return ppn_fail_with(failure, PPN_ERROR_REFUSED,
                             state.pinned ? state.advice : (struct ppn_advice){0},
                             "that machine cannot get its key: %s. Next: %s",
                             state.pinned ? state.cause : "it is no longer sealed",
                             state.pinned ? state.fix : "enter the recovery phrase on its screen");
    if (guarded && !by_sealed)
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "that machine is sealed: approve the request on a device that sealed machines trust, "
            "or with the keys p, l on the screen of another sealed machine");
    if (!opened)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "%s cannot open that disk, because its key was wrapped without this "
                        "machine; approve the request on a machine that has been a member for "
                        "longer, or use the recovery phrase",
                        pool->name);
    (void)state_key_decide(request, true, &answer);
    if (guarded) {
        keys->repin =
            (struct repin){request->machine, request->boot, REPIN_TRIES, os_now(pool->loop)};
        repin(keys);
    }
    return PPN_OK;
}

static enum ppn_error refuse(struct state_key_requests *requests, const struct ppn_node_id *machine,
                             struct ppn_failure *failure)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < STATE_KEY_REQUESTS_MAX; i++)
        count += ppn_node_id_equal(&requests->rows[i].machine, machine) &&
                 state_key_decide(&requests->rows[i], true, NULL);
    return count > 0
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no request from that machine is waiting");
}

enum ppn_error node_state_keys_decide(struct node_state_keys *keys,
                                      const struct ppn_node_id *machine, const char *words,
                                      bool sealed, struct ppn_failure *failure)
{
    const struct node_pool *pool = keys->flows->pool;
    if (!node_shared_trusted(pool, &pool->identity.id))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "this machine is rented or does not have the `operate` permission, so it "
                        "cannot unlock disks; use one of your own");
    enum ppn_error error;
    if (words == NULL) {
        error = refuse(&keys->requests, machine, failure);
    } else {
        struct state_key_request *request =
            state_key_by_words(&keys->requests, machine, words, failure);
        error = request != NULL ? agree(keys, request, sealed, failure) : failure->code;
    }
    node_tell_alarms(pool);
    return error;
}

const struct state_key_request *node_state_keys_next(const struct node_state_keys *keys,
                                                     uint32_t *cursor)
{
    struct node_member member;
    while (keys != NULL && *cursor < STATE_KEY_REQUESTS_MAX) {
        const struct state_key_request *request = &keys->requests.rows[(*cursor)++];
        if (is_open(request) && node_member_by_id(keys->flows->pool, &request->machine, &member))
            return request;
    }
    return NULL;
}

/* ---- open and close ---- */

static void tick(void *context)
{
    struct node_state_keys *keys = context;
    const struct node_pool *pool = keys->flows->pool;
    for (uint32_t i = 0; pool->phase == NODE_MEMBER && i < pool->options.recovery_count; i++) {
        struct admission_key recovery;
        memcpy(recovery.bytes, pool->options.recovery[i], sizeof(recovery.bytes));
        node_state_keys_offer(keys, &recovery);
    }
    repin(keys);
    if (state_key_expire(&keys->requests, os_now(pool->loop)))
        node_tell_alarms(pool);
    os_timer_poll(&keys->timer, ppn_seconds(TICK_S));
}

struct node_state_keys *node_state_keys_open(const struct node_flows *flows)
{
    struct node_state_keys *keys = calloc(1, sizeof(*keys));
    if (keys == NULL)
        return NULL;
    keys->flows = flows;
    for (uint32_t i = 0; i <= STATE_KEY_REQUESTS_MAX; i++)
        keys->broadcasts[i].keys = keys;
    os_timer_init(&keys->timer, flows->pool->loop, tick, keys);
    os_timer_after(&keys->timer, ppn_ms(0));
    return keys;
}

void node_state_keys_close(struct node_state_keys *keys)
{
    if (keys == NULL)
        return;
    for (uint32_t i = 0; i <= STATE_KEY_REQUESTS_MAX; i++) {
        if (keys->broadcasts[i].survey != NULL)
            node_survey_cancel(keys->broadcasts[i].survey);
    }
    os_timer_stop(&keys->timer);
    free(keys);
}
