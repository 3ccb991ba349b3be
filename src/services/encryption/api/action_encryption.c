// SPDX-License-Identifier: ISC

/* The routes /v1/encryption, POST /v1/nodes/NODE/unlock and POST /v1/nodes/NODE/new-paper. All but
 * the last are for local users only, because a stolen member could otherwise unlock itself. The
 * body is the pool's secret as 32 raw bytes, followed on PPN OS by the sealing key. It is not JSON,
 * because a JSON body is copied several times into memory that is never wiped, and the history
 * reads it. */

#include <sodium.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/api/sealed.h"
#include "node/keys/new_vms.h"
#include "node/keys/rotation.h"
#include "node/keys/sealing.h"
#include "node/pool/shared_settings.h"
#include "services/encryption/api/encryption_view.h"

/* Checks that this caller may manage keys. If not, it answers the request with an error and returns
 * false. */
static bool allows(const struct node_call *call, bool with_phrase)
{
    const struct node_pool *pool = call->flows->pool;
    struct api_asker asker = api_request_asker(call->request);
    bool by_page = strcmp(asker.actor.via, "web") == 0 || asker.actor.owner;
    const char *why = NULL;
    if (strcmp(asker.actor.via, "cli") != 0 && !by_page)
        why = "a phone or laptop without PPN may not do that; run the command on a machine";
    else if (with_phrase && by_page)
        why = "never enter the recovery phrase in a browser; run the command in a terminal";
    else if (with_phrase && (node_rights(pool) & PPN_RIGHT_RENTED) != 0)
        why = "this machine is rented, and its provider could read the key; use one of your own";
    else if (!with_phrase && (node_rights(pool) & PPN_RIGHT_RENTED) != 0)
        why = "this machine is rented, so it cannot manage keys; use one of your own";
    if (why != NULL)
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED, "%s", why);
    return why == NULL;
}

/* ---- requests that wait ---- */

#define PHRASE_KEYS_SIZE sizeof(struct node_phrase_secrets)

/* A request in progress. It is in locked memory, because it holds the pool's secret. */
struct pending {
    const struct node_flows *flows;
    struct api_request *request;
    bool by_default, awaits_swap, rotates;
    size_t size;
    struct node_phrase_secrets secret;
    /* the current phrase, which may follow in a rotation's body */
    struct node_phrase_secrets present;
    void (*use)(struct pending *pending);
};

static void on_gone(void *context, struct api_request *)
{
    struct pending *pending = context;
    node_keys_forget(pending->flows->keys, pending);
    node_shared_forget(pending->flows->shared, pending);
    sodium_free(pending);
}

/* `more` is added to the answer; it may be NULL. */
static void finish(struct pending *pending, const struct ppn_failure *failure, json_t *more)
{
    struct api_request *request = pending->request;
    const struct node_flows *flows = pending->flows;
    api_request_watch(request, &(struct api_watch){.context = NULL});
    sodium_free(pending);
    if (failure != NULL) {
        api_reply_failure(request, failure);
        return;
    }
    json_t *answer = node_encryption_json(flows);
    (void)json_object_update_new(answer, more);
    api_reply_json(request, answer);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    finish(context, failure, NULL);
}

/* A record that remains is harmless if the signed default is on. */
static void on_waiting_removed(void *context, const struct ppn_failure *failure)
{
    struct pending *pending = context;
    finish(pending, pending->by_default ? NULL : failure, NULL);
}

/* The owner's choice of a default replaces the waiting for swap (new_vms.h). */
static void on_default_chosen(void *context, const struct ppn_failure *cause)
{
    struct pending *pending = context;
    struct node_shared *shared = pending->flows->shared;
    struct ppn_failure failure;
    if (cause != NULL || node_shared_get(shared, NODE_AWAITS_SWAP) == NULL)
        finish(pending, cause, NULL);
    else if (node_shared_set(shared, NODE_AWAITS_SWAP, NULL, NODE_SHARED_ALL, on_waiting_removed,
                             pending, &failure) != PPN_OK)
        on_waiting_removed(pending, &failure);
}

static size_t on_body(void *context, struct api_request *, struct ppn_slice bytes)
{
    struct pending *pending = context;
    for (size_t i = 0, at = pending->size; i < bytes.size && at < 2 * PHRASE_KEYS_SIZE; i++, at++)
        ((uint8_t *)(at < PHRASE_KEYS_SIZE ? &pending->secret
                                           : &pending->present))[at % PHRASE_KEYS_SIZE] =
            bytes.data[i];
    pending->size += bytes.size;
    /* The body is in the HTTP server's buffer, which would otherwise keep the secret after the
     * connection ends. */
    sodium_memzero((void *)bytes.data, bytes.size);
    return bytes.size;
}

static void on_body_end(void *context, struct api_request *)
{
    struct pending *pending = context;
    struct ppn_failure failure;
    if (pending->size == KEYS_SIZE || pending->size == PHRASE_KEYS_SIZE ||
        (pending->rotates && pending->size == 2 * PHRASE_KEYS_SIZE)) {
        pending->use(pending);
        return;
    }
    (void)ppn_fail(&failure, PPN_ERROR_INVALID,
                   "the body must be the %d bytes that ppn derives from the recovery phrase",
                   KEYS_SIZE);
    finish(pending, &failure, NULL);
}

/* `use`, if not NULL, is called with the secret from the body. Returns NULL if the request was
 * refused. */
static struct pending *begin(const struct node_call *call, void (*use)(struct pending *pending))
{
    if (!allows(call, use != NULL))
        return NULL;
    struct pending *pending = sodium_malloc(sizeof(*pending));
    if (pending == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return NULL;
    }
    *pending = (struct pending){.flows = call->flows, .request = call->request, .use = use};
    api_request_watch(call->request,
                      &(struct api_watch){.context = pending,
                                          .body = use != NULL ? on_body : NULL,
                                          .body_end = use != NULL ? on_body_end : NULL,
                                          .gone = on_gone});
    return pending;
}

/* ---- the recovery phrase ---- */

static void switch_on(struct pending *pending)
{
    struct ppn_failure failure;
    enum ppn_error error =
        node_keys_switch_on(pending->flows->keys, &pending->secret.pool, pending->by_default,
                            pending->awaits_swap ? on_done : on_default_chosen, pending, &failure);
    sodium_memzero(&pending->secret, sizeof(pending->secret));
    if (error != PPN_OK)
        finish(pending, &failure, NULL);
}

/* Without the record, nothing would report or end the exception, so it is not made. */
static void on_waiting_stored(void *context, const struct ppn_failure *failure)
{
    struct pending *pending = context;
    pending->by_default = failure != NULL;
    switch_on(pending);
}

/* A pool that has its key keeps the default that it has. */
static void switch_on_and_await_swap(struct pending *pending)
{
    const struct node_flows *flows = pending->flows;
    struct ppn_failure failure;
    json_auto_t *waiting = json_object();
    if (node_keys_public(flows->keys, NULL)) {
        (void)ppn_fail_with(&failure, PPN_ERROR_EXISTS, PPN_NEXT(SHOW_ENCRYPTION),
                            "the pool already has a key; see {next}");
        finish(pending, &failure, NULL);
    } else if (waiting == NULL ||
               node_shared_set(flows->shared, NODE_AWAITS_SWAP, waiting, NODE_SHARED_ALL,
                               on_waiting_stored, pending, &failure) != PPN_OK) {
        on_waiting_stored(pending, &failure);
    }
}

static void run_key(const struct node_call *call)
{
    const char *setting = api_request_parameter(call->request, "default");
    const char *awaits = api_request_parameter(call->request, "await_swap");
    if (setting == NULL || (strcmp(setting, "0") != 0 && strcmp(setting, "1") != 0)) {
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "say whether new VMs are encrypted: ?default=1 or ?default=0");
        return;
    }
    if (awaits != NULL && (strcmp(awaits, "1") != 0 || setting[0] != '1')) {
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "await_swap must be 1, and requires default=1");
        return;
    }
    struct pending *pending = begin(call, awaits != NULL ? switch_on_and_await_swap : switch_on);
    if (pending != NULL) {
        pending->by_default = setting[0] == '1';
        pending->awaits_swap = awaits != NULL;
    }
}

static void hold(struct pending *pending)
{
    struct ppn_failure failure;
    bool own = false;
    if (pending->size > KEYS_SIZE)
        node_sealing_hold(pending->flows->keys, &pending->secret.sealing);
    if (node_keys_hold(pending->flows->keys, &pending->secret.pool, &own, &failure) == PPN_OK)
        finish(pending, NULL, json_pack("{sb sb}", "own_paper", own, "takes_backup_key", true));
    else
        finish(pending, &failure, NULL);
}

static void run_phrase(const struct node_call *call)
{
    (void)begin(call, hold);
}

static void on_sealed(void *context, const struct ppn_failure *failure)
{
    struct pending *pending = context;
    struct ppn_failure unset;
    json_t *empty = json_object();
    if (failure == NULL && node_shared_set(pending->flows->shared, NODE_WAS_SEALED, empty,
                                           NODE_SHARED_ALL, NULL, NULL, &unset) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "keys-unstored", "text=\"%s\"", unset.text);
    json_decref(empty);
    finish(pending, failure, NULL);
}

static void seal(struct pending *pending)
{
    struct ppn_failure failure;
    enum ppn_error error =
        pending->size > KEYS_SIZE
            ? node_sealing_seal(pending->flows->keys, &pending->secret.pool,
                                &pending->secret.sealing, on_sealed, pending, &failure)
            : ppn_fail(&failure, PPN_ERROR_INVALID, "the body does not contain the sealing key");
    sodium_memzero(&pending->secret, sizeof(pending->secret));
    if (error != PPN_OK)
        finish(pending, &failure, NULL);
}

static void run_seal(const struct node_call *call)
{
    (void)begin(call, seal);
}

/* ---- rotation ---- */

static void on_rotated(void *context, const struct ppn_failure *failure)
{
    if (failure == NULL)
        ppn_log(PPN_LOG_INFO, "keys-rotated", "key=pool");
    finish(context, failure, NULL);
}

static void rotate_pool_key(void *context, const struct ppn_failure *cause)
{
    struct pending *pending = context;
    struct ppn_failure failure;
    if (cause != NULL) {
        finish(pending, cause, NULL);
        return;
    }
    ppn_log(PPN_LOG_INFO, "keys-rotated", "key=sealing");
    if (node_keys_rotate(pending->flows->keys, &pending->secret.pool, on_rotated, pending,
                         &failure) != PPN_OK)
        finish(pending, &failure, NULL);
}

static void rotate(struct pending *pending)
{
    const struct node_flows *flows = pending->flows;
    struct ppn_failure failure;
    bool both = node_keys_public(node_keys_sealing(flows->keys), NULL);
    if (node_rotation_begin(flows->keys, flows->shared, &pending->secret,
                            pending->size > PHRASE_KEYS_SIZE ? &pending->present : NULL,
                            both ? rotate_pool_key : on_rotated, pending, &failure) != PPN_OK)
        finish(pending, &failure, NULL);
}

static void run_new_key(const struct node_call *call)
{
    struct pending *pending = begin(call, rotate);
    if (pending != NULL)
        pending->rotates = true;
}

/* A sealed machine accepts only a request with sealing authority. Any other machine accepts one
 * from a member that is at home. */
static enum ppn_error check_new_phrase(const struct node_call *call, struct ppn_failure *failure)
{
    const struct node_flows *flows = call->flows;
    if (node_sealing_confirmed(flows->keys))
        return node_sealed_check(flows, call->request, failure);
    if (!node_shared_trusted(flows->pool, &call->asker))
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "only your own machines with the `operate` permission may allow a new recovery phrase");
    return node_keys_allows(flows->keys, &call->asker, failure);
}

static void run_new_phrase(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct ppn_failure failure;
    struct node_member member;
    bool local = api_request_asker(call->request).local;
    if ((local && !allows(call, false)) || !node_serve_path_member(flows, call->request, &member))
        return;
    if (!ppn_node_id_equal(&member.id, &flows->pool->identity.id)) {
        if (!local)
            api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                            "send this request to %s directly", member.name);
        else
            node_remote_forward(flows->remote, call->request, &member.id);
    } else if (check_new_phrase(call, &failure) != PPN_OK ||
               node_rotation_check(flows->keys, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else {
        node_rotation_allow(flows->keys);
        api_reply_json(call->request, node_encryption_json(flows));
    }
}

/* ---- the settings of encryption ---- */

struct settings {
    struct node_keys_change change;
    struct api_who named[KEYS_NAMED_MAX];
};

static void read_settings(struct api_fields *fields, void *arguments)
{
    struct settings *settings = arguments;
    struct node_keys_change *change = &settings->change;
    change->sets_default = api_fields_has(fields, "default");
    api_field_bool(fields, "default", &change->by_default);
    json_t *names = api_field_take(fields, "helpers");
    change->sets_helpers = names != NULL;
    bool valid =
        names == NULL || (json_is_array(names) && json_array_size(names) <= KEYS_NAMED_MAX);
    for (size_t i = 0; valid && i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        struct ppn_failure unused;
        valid = name != NULL &&
                api_who_parse(name, &settings->named[change->named_count++], &unused) == PPN_OK;
    }
    json_decref(names);
    if (!valid && fields->error == PPN_OK)
        fields->error = ppn_fail_with(fields->failure, PPN_ERROR_INVALID, PPN_NEXT(LIST_NODES),
                                      "field \"helpers\" must list at most %d nodes; see {next}",
                                      KEYS_NAMED_MAX);
    else if (!change->sets_default && !change->sets_helpers)
        api_fields_fail(fields, "give the field \"default\", \"helpers\", or both");
}

static void run_settings(const struct node_call *call)
{
    const struct settings *settings = call->arguments;
    struct node_keys_change change = settings->change;
    struct ppn_failure failure;
    change.named_count = 0;
    for (uint32_t i = 0; i < settings->change.named_count; i++) {
        struct node_member member;
        bool repeated = false;
        if (!node_serve_member(call->flows, call->request, &settings->named[i], &member))
            return;
        for (uint32_t k = 0; k < change.named_count; k++)
            repeated = repeated || ppn_node_id_equal(&change.named[k], &member.id);
        if (!repeated)
            change.named[change.named_count++] = member.id;
    }
    struct pending *pending = begin(call, NULL);
    if (pending == NULL)
        return;
    pending->by_default = change.by_default;
    if (node_keys_change(call->flows->keys, &change,
                         change.sets_default ? on_default_chosen : on_done, pending,
                         &failure) != PPN_OK)
        finish(pending, &failure, NULL);
}

static void run_unlock(const struct node_call *call)
{
    struct ppn_failure failure;
    struct node_member member;
    if (!node_serve_path_member(call->flows, call->request, &member))
        return;
    struct pending *pending = begin(call, NULL);
    if (pending != NULL &&
        node_keys_unlock(call->flows->keys, &member.id, on_done, pending, &failure) != PPN_OK)
        finish(pending, &failure, NULL);
}

static void run_state(const struct node_call *call)
{
    api_reply_json(call->request, node_encryption_json(call->flows));
}

const struct node_action node_action_encryption = {.no_vm = true, .run = run_state};
const struct node_action node_action_encryption_settings = {.no_vm = true,
                                                            .arguments_size =
                                                                sizeof(struct settings),
                                                            .read = read_settings,
                                                            .run = run_settings};
const struct node_action node_action_encryption_key = {.no_vm = true, .run = run_key};
const struct node_action node_action_recovery_phrase = {.no_vm = true, .run = run_phrase};
const struct node_action node_action_seal_machine = {.no_vm = true, .run = run_seal};
const struct node_action node_action_new_key = {.no_vm = true, .run = run_new_key};
const struct node_action node_action_new_phrase = {.no_vm = true, .run = run_new_phrase};
const struct node_action node_action_unlock = {.no_vm = true, .run = run_unlock};
