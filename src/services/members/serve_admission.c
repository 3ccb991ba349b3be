// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "pool/admission/author.h"
#include "pool/admission/newcomer.h"
#include "pool/admission/releases.h"
#include "pool/admission/token.h"
#include "api/api_json.h"
#include "api/api_request.h"
#include "lib/base/host.h"
#include "node/pool/flows.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/pool/pool.h"
#include "services/members/versions.h"
#include "services/status/views.h"
#include "node/api/sealed.h"
#include "node/api/set_shared.h"
#include "node/keys/keys.h"
#include "node/membership/joins.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/pool/former.h"
#include "lib/os/os_address.h"
#include "services/upgrade/feed_view.h"
#include "services/upgrade/upgrade.h"

enum { LATEST_WAIT_S = 8, LATEST_LOOK_MS = 100 };

/* An entry that is being written, and its request. */
struct deciding {
    struct api_request *request; /* NULL: the asker left; the entry is still written */
    struct ppn_node_id id;       /* of the machine, or the key of the invite */
    char name[PPN_NAME_MAX + 1];
    bool invite;
    uint32_t uses;
    int64_t expires_unix_ms;
    char token[ADMISSION_TOKEN_TEXT_MAX];
    /* For an admission, and the entries that follow it. */
    const struct node_flows *flows;
    bool closes_invite;
    struct admission_key invite_key;
    struct ppn_node_id replaced;
    char replaced_name[PPN_NAME_MAX + 1]; /* "": it replaces no machine */
};

static void on_gone(void *context, struct api_request *request)
{
    struct deciding *deciding = context;
    (void)request;
    deciding->request = NULL;
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct deciding *deciding = context;
    struct api_request *request = deciding->request;
    if (request != NULL && failure != NULL) {
        api_reply_failure(request, failure);
    } else if (request != NULL && deciding->invite) {
        char id[PPN_FINGERPRINT_TEXT];
        struct api_invite_view view = {id, deciding->token, deciding->uses,
                                       deciding->expires_unix_ms};
        ppn_fingerprint(&deciding->id, id);
        api_reply_invite(request, &view);
    } else if (request != NULL) {
        api_reply_node(request, &deciding->id, deciding->name);
    }
    sodium_memzero(deciding, sizeof(*deciding));
    free(deciding);
}

static void refuse_old(struct api_request *request)
{
    api_reply_error(request, PPN_ERROR_REFUSED,
                    "no other machine could be asked whether the log here is the latest; signing "
                    "with an old log would disable the admin key permanently. Switch on another "
                    "machine of your own (not a rented one); if those are all lost, add --force");
}

/* Only a local person on the machine with the admin key may decide. False: the request got an
 * error. */
static bool may_decide(const struct node_flows *flows, struct api_request *request)
{
    if (!flows->pool->identity.has_admin) {
        api_reply_with(request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(USE_ADMIN_KEY),
                       "this machine holds no admin key. Run this on the machine that has it, "
                       "usually the first one. If you have the key file, use: {next}. Never copy "
                       "that file to a rented machine");
        return false;
    }
    if (!api_request_asker(request).local) {
        api_reply_error(request, PPN_ERROR_UNAUTHORIZED,
                        "only a person on this machine may use its admin key");
        return false;
    }
    if (!node_log_latest(flows->log)) {
        refuse_old(request);
        return false;
    }
    return true;
}

/* The admin key of this node, and the entry that it signs. */
struct signing {
    struct admission_keypair pair;
    struct admission_signer signer;
    struct admission_made made;
    struct ppn_failure why;
};

/* The result is valid until the next call. end_signing wipes its key. */
static struct signing *begin_signing(const struct node_pool *pool)
{
    static struct signing signing;
    memcpy(signing.pair.key.bytes, pool->identity.admin_id.bytes, sizeof(signing.pair.key.bytes));
    memcpy(signing.pair.secret, pool->identity.admin_secret, sizeof(signing.pair.secret));
    signing.signer = admission_keypair_signer(&signing.pair);
    signing.why = (struct ppn_failure){0};
    return &signing;
}

/* False: no entry was made, and the request got the reason. */
static bool end_signing(const struct node_call *call, struct signing *signing, enum ppn_error error)
{
    admission_keypair_wipe(&signing->pair);
    if (error != PPN_OK)
        api_reply_failure(call->request, &signing->why);
    return error == PPN_OK;
}

/* Writes an entry about a machine or an invite, and answers with that. */
static void submit(const struct node_call *call, struct ppn_slice entry, struct deciding *deciding)
{
    api_request_watch(call->request, &(struct api_watch){.context = deciding, .gone = on_gone});
    deciding->request = call->request;
    node_log_submit(call->flows->log, entry, on_done, deciding);
}

static void submit_about(const struct node_call *call, struct ppn_slice entry,
                         const struct ppn_node_id *id, const char *name)
{
    struct deciding *deciding = node_call_allocate(call, sizeof(*deciding));
    if (deciding == NULL)
        return;
    deciding->id = *id;
    (void)ppn_text_copy(deciding->name, sizeof(deciding->name), name);
    submit(call, entry, deciding);
}

static void serve_joins(const struct node_call *call)
{
    static struct node_view_buffer buffer;
    const struct node_flows *flows = call->flows;
    uint32_t count = node_joins_count(flows->joins);
    api_list_begin(call->request, API_LIST_JOINS);
    for (uint32_t i = 0; i < count; i++) {
        struct api_join_view view;
        const struct node_join *join = node_joins_at(flows->joins, i);
        node_view_join(flows, join, &buffer, &view);
        json_t *object = api_json_join(&view);
        node_view_join_origin(join, object);
        api_list_add_json(call->request, object);
    }
    api_list_end(call->request);
}

const struct node_action node_action_joins = {.no_vm = true, .run = serve_joins};

static bool matches(const struct node_join *join, const struct api_who *who)
{
    char fingerprint[PPN_FINGERPRINT_TEXT];
    switch (who->kind) {
    case API_WHO_NAME:
        return strcmp(join->request.name, who->text) == 0;
    case API_WHO_FINGERPRINT:
        ppn_fingerprint(&join->request.node, fingerprint);
        return strcmp(fingerprint, who->text) == 0;
    case API_WHO_ID:
        return ppn_node_id_equal(&join->request.node, &who->id);
    }
    return false;
}

/* NULL: the request got an error. */
static const struct node_join *find_join(const struct node_flows *flows,
                                         struct api_request *request, const struct api_who *who)
{
    const struct node_join *found = NULL;
    uint32_t count = node_joins_count(flows->joins);
    for (uint32_t i = 0; i < count; i++) {
        const struct node_join *join = node_joins_at(flows->joins, i);
        if (!matches(join, who))
            continue;
        if (found != NULL) {
            api_reply_with(
                request, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_JOINS),
                "several machines are asking to join as %s; name one by its fingerprint: {next}",
                who->text);
            return NULL;
        }
        found = join;
    }
    if (found == NULL)
        api_reply_with(request, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_JOINS),
                       "no machine is asking to join as %s; see {next}", who->text);
    return found;
}

/* What an admission, an invite or a change of rights gives to a machine. */
struct terms {
    char rights[64];        /* as ppn_rights_parse reads them; "": not given */
    bool relay; /* adds the permission `relay` */
    uint32_t lease_seconds; /* how long it is a member, unless renewed; 0: for ever */
    struct admission_labels labels;
    char replaces[PPN_NAME_MAX + 2]; /* a node whose VMs it gets, by name or fingerprint; or "" */
    uint32_t uses, ttl_seconds;      /* of an invite */
    bool own;                        /* an invite also works outside the office */
};

static bool rights_valid(const char *text)
{
    uint32_t rights;
    return ppn_rights_parse(text, &rights) == PPN_OK;
}

#define RIGHTS_ROW                                                                                 \
    API_CHECKED(struct terms, rights, "rights", rights_valid,                                      \
                "a comma-separated list of host, operate, relay and rented, or none")

/* The rows that admissions and invites share. */
#define TERMS_ROWS                                                                                 \
    {RIGHTS_ROW},                                                                                  \
    {API_POSITIVE(struct terms, lease_seconds, "lease_seconds", API_LEASE_SECONDS_MAX)},           \
    {API_FIELD(struct terms, labels.items, "labels", LABELS,                                       \
               .count_offset = offsetof(struct terms, labels.count))}

static uint32_t rights_of(const struct terms *terms, uint32_t usual)
{
    uint32_t rights;
    if (ppn_rights_parse(terms->rights, &rights) != PPN_OK)
        rights = usual;
    return rights | (terms->relay ? PPN_RIGHT_RELAY : 0);
}

static int compare_labels(const void *a, const void *b)
{
    return strcmp(((const struct ppn_label *)a)->key, ((const struct ppn_label *)b)->key);
}

static void sort_labels(struct api_fields *fields, void *arguments)
{
    struct admission_labels *labels = &((struct terms *)arguments)->labels;
    (void)fields;
    qsort(labels->items, labels->count, sizeof(labels->items[0]), compare_labels);
}

static const struct api_field admit_fields[] = {TERMS_ROWS,
                                                {API_TEXT(struct terms, replaces, "replaces")},
                                                {API_BOOL(struct terms, relay, "relay")},
                                                API_FIELDS_END};

/* Signs and writes a revocation that follows an admission. */
static void revoke_next(struct deciding *deciding, const struct admission_key *subject,
                        const char *reason, void (*done)(void *, const struct ppn_failure *))
{
    const struct node_flows *flows = deciding->flows;
    struct signing *signing = begin_signing(flows->pool);
    enum ppn_error error =
        admission_make_revoke(flows->pool->log, &signing->signer, node_time_now(flows->time),
                              subject, reason, &signing->made, &signing->why);
    admission_keypair_wipe(&signing->pair);
    if (error != PPN_OK)
        done(deciding, &signing->why);
    else
        node_log_submit(flows->log, admission_made_slice(&signing->made), done, deciding);
}

/* Answers for the admission, which stands even if the revocation has failed. */
static void on_replaced(void *context, const struct ppn_failure *failure)
{
    struct deciding *deciding = context;
    json_t *old = api_json_member(&deciding->replaced, deciding->replaced_name);
    (void)json_object_update_new(old, json_pack("{sb ss*}", "revoked", failure == NULL, "reason",
                                                failure != NULL ? failure->text : NULL));
    json_t *answer =
        json_pack("{so so}", "node", api_json_member(&deciding->id, deciding->name), "replaced", old);
    if (deciding->request != NULL)
        api_reply_json(deciding->request, answer);
    else
        json_decref(answer);
    free(deciding);
}

/* A replaced machine is revoked, because whoever gets it could otherwise rejoin. One that is online
 * may still be serving the office. Like one that this key cannot revoke, it stays a member, and is
 * the problem node-replaced. */
static void revoke_replaced(struct deciding *deciding)
{
    const struct node_flows *flows = deciding->flows;
    if (deciding->replaced_name[0] == '\0') {
        on_done(deciding, NULL);
        return;
    }
    if (admission_membership(flows->pool->log, &deciding->replaced) == ADMISSION_REVOKED) {
        on_replaced(deciding, NULL);
        return;
    }
    if (flows->pool->stopping || node_member_is_online(flows->pool, &deciding->replaced)) {
        on_replaced(deciding, &PPN_FAILURE(PPN_ERROR_CONFLICT, "it is online"));
        return;
    }

    struct admission_key subject = admission_node_key(&deciding->replaced);
    revoke_next(deciding, &subject, "replaced", on_replaced);
}

/* The admission stands even if its invite cannot be closed. */
static void on_invite_closed(void *context, const struct ppn_failure *failure)
{
    struct deciding *deciding = context;
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "invite-left-open", "name=%s cause=\"%s\"", deciding->name,
                failure->text);
    revoke_replaced(deciding);
}

static void on_admitted(void *context, const struct ppn_failure *failure)
{
    struct deciding *deciding = context;
    if (failure != NULL)
        on_done(deciding, failure);
    else if (deciding->closes_invite && !deciding->flows->pool->stopping)
        revoke_next(deciding, &deciding->invite_key, ADMISSION_INVITE_SPENT, on_invite_closed);
    else
        revoke_replaced(deciding);
}

static void submit_admission(const struct node_call *call, struct ppn_slice entry,
                             const struct admission_admit *admit,
                             const struct admission_request *request, bool replaces)
{
    const struct node_pool *pool = call->flows->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    struct deciding *deciding = node_call_allocate(call, sizeof(*deciding));
    if (deciding == NULL)
        return;
    *deciding = (struct deciding){.request = call->request,
                                  .id = admit->node,
                                  .flows = call->flows,
                                  .invite_key = request->invite,
                                  .replaced = admit->replaces};
    deciding->closes_invite = request->has_invite &&
                              admission_invite_is_spent(pool->log, &request->invite, admit->rights);
    (void)ppn_text_copy(deciding->name, sizeof(deciding->name), admit->name);
    if (replaces)
        (void)ppn_text_copy(deciding->replaced_name, sizeof(deciding->replaced_name),
                            node_former_name(pool, &admit->replaces, scratch));
    api_request_watch(call->request, &(struct api_watch){.context = deciding, .gone = on_gone});
    node_log_submit(call->flows->log, entry, on_admitted, deciding);
}

/* A machine outside the office gets no default permissions. False: the request got an error. */
static bool knows_whose(struct api_request *request, const struct node_join *join,
                        const struct terms *asked)
{
    char address[OS_ENDPOINT_TEXT];
    struct ppn_failure why = {};
    if (!join->outside || asked->rights[0] != '\0')
        return true;
    os_address_text(join->from.address, address);
    (void)admission_refuse_outside(join->request.name, address, &why);
    api_reply_failure(request, &why);
    return false;
}

static void serve_join_admit(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct admission *log = flows->pool->log;
    const struct terms *asked = call->arguments;
    const struct node_join *join =
        may_decide(flows, call->request) ? find_join(flows, call->request, &call->who) : NULL;
    if (join == NULL || !knows_whose(call->request, join, asked))
        return;
    struct admission_admit admit = {
        .node = join->request.node,
        .lease_ms = (uint64_t)asked->lease_seconds * 1000,
        .rights = rights_of(asked, admission_rights_before(log, &join->request.node)),
        .labels = asked->labels,
        .replaces = admission_replaced(log, &join->request.node)};
    if (asked->replaces[0] != '\0' && !admission_node_find(log, asked->replaces, &admit.replaces)) {
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(SHOW_LOG),
                       "no node was ever named %s; {next} shows the old fingerprint. If the "
                       "machine was never a member, leave out --replaces",
                       asked->replaces);
        return;
    }
    memcpy(admit.wg_key, join->request.wg_key, sizeof(admit.wg_key));
    (void)ppn_text_copy(admit.name, sizeof(admit.name), join->request.name);
    struct signing *signing = begin_signing(flows->pool);
    enum ppn_error error = admission_check_lease(&join->request, node_time_now(flows->time),
                                                 admit.lease_ms, &signing->why);
    if (error == PPN_OK)
        error = admission_make_admit(log, &signing->signer, node_time_now(flows->time), &admit,
                                     &signing->made, &signing->why);
    if (!end_signing(call, signing, error))
        return;
    node_keys_admitted(flows->keys, &admit.node);
    submit_admission(call, admission_made_slice(&signing->made), &admit, &join->request,
                     asked->replaces[0] != '\0' && !ppn_node_id_equal(&admit.replaces, &admit.node));
}

const struct node_action node_action_join_admit = {
    .no_vm = true, .star = NODE_STAR_NODE, .arguments_size = sizeof(struct terms),
    .fields = admit_fields, .read = sort_labels, .run = serve_join_admit};

static void serve_join_deny(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct node_join *join =
        may_decide(flows, call->request) ? find_join(flows, call->request, &call->who) : NULL;
    if (join == NULL)
        return;
    struct signing *signing = begin_signing(flows->pool);
    enum ppn_error error =
        admission_make_deny(flows->pool->log, &signing->signer, node_time_now(flows->time),
                            &join->request.node, "", &signing->made, &signing->why);
    if (end_signing(call, signing, error))
        submit_about(call, admission_made_slice(&signing->made), &join->request.node,
                     join->request.name);
}

const struct node_action node_action_join_deny = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_join_deny};

struct revocation {
    bool dry_run; /* only check whether it is possible */
    char reason[PPN_REASON_MAX + 1];
};

static bool is_one_line(const char *text)
{
    while ((unsigned char)*text >= ' ' && *text != 0x7f)
        text++;
    return *text == '\0';
}

static const struct api_field revoke_fields[] = {
    {API_BOOL(struct revocation, dry_run, "dry_run")},
    {API_FIELD(struct revocation, reason, "reason", TEXT, .flags = PPN_FIELD_EMPTY,
               .valid = is_one_line, .rule = "it must be one line of text")},
    API_FIELDS_END};

static void serve_node_revoke(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct revocation *asked = call->arguments;
    struct node_member member;
    if (!may_decide(flows, call->request) ||
        !node_serve_member(flows, call->request, &call->who, &member))
        return;
    struct admission_key subject = admission_node_key(&member.id);
    struct signing *signing = begin_signing(flows->pool);
    enum ppn_error error =
        admission_make_revoke(flows->pool->log, &signing->signer, node_time_now(flows->time),
                              &subject, asked->reason, &signing->made, &signing->why);
    if (!end_signing(call, signing, error))
        return;
    if (asked->dry_run)
        api_reply_done(call->request, NULL);
    else
        submit_about(call, admission_made_slice(&signing->made), &member.id, member.name);
}

const struct node_action node_action_node_revoke = {
    .no_vm = true, .star = NODE_STAR_NODE, .arguments_size = sizeof(struct revocation),
    .fields = revoke_fields, .run = serve_node_revoke};

static const struct api_field rights_fields[] = {{RIGHTS_ROW, .required = true}, API_FIELDS_END};

static void serve_node_rights(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct node_member member;
    if (!may_decide(flows, call->request) ||
        !node_serve_member(flows, call->request, &call->who, &member))
        return;
    struct admission_rights rights = {member.id, rights_of(call->arguments, 0)};
    struct signing *signing = begin_signing(flows->pool);
    enum ppn_error error =
        admission_make_rights(flows->pool->log, &signing->signer, node_time_now(flows->time),
                              &rights, &signing->made, &signing->why);
    if (end_signing(call, signing, error))
        submit_about(call, admission_made_slice(&signing->made), &member.id, member.name);
}

const struct node_action node_action_node_rights = {
    .no_vm = true, .star = NODE_STAR_NODE, .arguments_size = sizeof(struct terms),
    .fields = rights_fields, .run = serve_node_rights};

struct approval {
    char release[PPN_HEX_MAX];
    bool withdraw, offered;
};

static const struct api_field approval_fields[] = {
    {API_TEXT(struct approval, release, "release")},
    {API_BOOL(struct approval, withdraw, "withdraw")},
    {API_BOOL(struct approval, offered, "offered")},
    API_FIELDS_END};

/* NULL: no entry was made, and the request got the reason. */
static struct signing *sign_mark(const struct node_call *call, struct ppn_node_id mark)
{
    const struct node_flows *flows = call->flows;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights.node = mark};
    if (!may_decide(flows, call->request))
        return NULL;
    struct signing *signing = begin_signing(flows->pool);
    enum ppn_error error =
        admission_make(flows->pool->log, (struct admission_authors){&signing->signer, 1},
                       node_time_now(flows->time), &entry, &signing->made, &signing->why);
    return end_signing(call, signing, error) ? signing : NULL;
}

static void approve_release(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct approval *asked = call->arguments;
    struct ppn_hash hash = {{0}};
    bool named = ppn_unhex(asked->release, hash.bytes, PPN_HASH_SIZE) == PPN_OK ||
                 ppn_unhex(asked->release, hash.bytes, ADMISSION_RELEASE_SIZE) == PPN_OK;
    if (asked->withdraw ? asked->release[0] != '\0' : !named) {
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "give either \"release\", a SHA-256 or its first 48 digits, or \"withdraw\"");
        return;
    }
    if (asked->offered && !feed_offers(flows->upgrade, &hash)) {
        api_reply_with(
            call->request, PPN_ERROR_CONFLICT, PPN_NEXT(UPGRADE),
            "the release feed no longer offers that release, so nothing was approved; see {next}");
        return;
    }
    struct signing *signing = sign_mark(call, admission_release_mark(&hash));
    if (signing == NULL)
        return;
    /* Fewer digits are what "try again" has read from the log, where any admin key can put them. */
    if (node_request_is_sealed(flows, call->request) &&
        (asked->withdraw || strlen(asked->release) == 2 * sizeof(hash.bytes)))
        node_upgrade_authorize(flows->upgrade, &hash);
    node_log_submit(flows->log, admission_made_slice(&signing->made), node_serve_done,
                    call->request);
}

const struct node_action node_action_release_approve = {.no_vm = true,
                                                        .arguments_size = sizeof(struct approval),
                                                        .fields = approval_fields,
                                                        .run = approve_release};

struct following {
    char url[FEED_URL_MAX + 1], key_text[FEED_KEY_FILE_MAX + 1];
    struct feed_key key;
    const struct node_flows *flows;
    struct api_request *request;
};

static const struct api_field following_fields[] = {
    {API_TEXT(struct following, url, "url"), .required = true},
    {API_TEXT(struct following, key_text, "key"), .required = true},
    API_FIELDS_END};

static void on_feed_key(void *context, const struct ppn_failure *failure)
{
    struct following *asked = context;
    if (failure != NULL)
        api_reply_failure(asked->request, failure);
    else if (asked->flows->pool->stopping)
        api_reply_error(asked->request, PPN_ERROR_CLOSED,
                        "ppn-node is stopping; enter the release feed again");
    else
        feed_follow(asked->flows, asked->request, asked->url, &asked->key);
    free(asked);
}

static void follow_feed(const struct node_call *call)
{
    struct following *asked = call->arguments;
    struct ppn_slice text = ppn_slice(asked->key_text, strlen(asked->key_text));
    struct ppn_failure failure;
    if (ppn_host_check(asked->url, &failure) != PPN_OK ||
        feed_setting_read(asked->url, text, &asked->key, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    struct ppn_hash hash = feed_setting_hash(asked->url, &asked->key);
    if (admission_feed_key_is(call->flows->pool->log, hash)) {
        feed_follow(call->flows, call->request, asked->url, &asked->key);
        return;
    }
    struct signing *signing = sign_mark(call, admission_feed_key_mark(hash));
    struct following *kept = signing != NULL ? node_call_allocate(call, sizeof(*kept)) : NULL;
    if (kept == NULL)
        return;
    *kept = *asked;
    kept->flows = call->flows;
    kept->request = call->request;
    node_log_submit(call->flows->log, admission_made_slice(&signing->made), on_feed_key, kept);
}

const struct node_action node_action_feed_follow = {.no_vm = true,
                                                    .arguments_size = sizeof(struct following),
                                                    .fields = following_fields,
                                                    .run = follow_feed};

/* Public addresses first; a token carries a few. */
static void token_endpoints(const struct node_flows *flows, struct admission_token *token)
{
    const struct ppn_profile *profile = &flows->pool->profile;
    for (uint32_t i = 0;
         i < profile->candidate_count && token->endpoint_count < ADMISSION_TOKEN_ENDPOINTS_MAX; i++)
        token->endpoints[token->endpoint_count++] = profile->candidates[i].endpoint;
}

static const struct api_field invite_fields[] = {
    TERMS_ROWS,
    {API_POSITIVE(struct terms, uses, "uses", API_INVITE_USES_MAX), .fallback = 1},
    {API_POSITIVE(struct terms, ttl_seconds, "ttl_seconds", API_TTL_SECONDS_MAX), .fallback = 3600},
    {API_BOOL(struct terms, own, "own")},
    API_FIELDS_END};

static void serve_invite(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct terms *asked = call->arguments;
    struct admission_keypair once;
    struct admission_token token = {.network = flows->pool->network};
    struct deciding *deciding =
        may_decide(flows, call->request) ? node_call_allocate(call, sizeof(*deciding)) : NULL;
    if (deciding == NULL)
        return;
    randombytes_buf(token.seed, sizeof(token.seed));
    admission_keypair_from_seed(token.seed, &once);
    token_endpoints(flows, &token);
    struct admission_invite invite = {
        .key = once.key,
        .uses = asked->uses,
        .expires_unix_ms = node_time_now(flows->time).unix_ms + (int64_t)asked->ttl_seconds * 1000,
        .rights = rights_of(asked, PPN_RIGHTS_OWN),
        .lease_ms = (uint64_t)asked->lease_seconds * 1000,
        .labels = asked->labels,
    };
    admission_keypair_wipe(&once);
    struct signing *signing = begin_signing(flows->pool);
    enum ppn_error error = asked->own ? admission_invite_mark_own(&invite, &signing->why) : PPN_OK;
    if (error == PPN_OK)
        error = admission_make_invite(flows->pool->log, &signing->signer,
                                      node_time_now(flows->time), &invite, &signing->made,
                                      &signing->why);
    if (error == PPN_OK)
        error = admission_token_text(&token, deciding->token);
    if (error != PPN_OK && signing->why.code == PPN_OK)
        (void)ppn_fail(&signing->why, error,
                       "this node has no address that a new machine could connect to; start it "
                       "with --advertise");
    sodium_memzero(token.seed, sizeof(token.seed));
    if (!end_signing(call, signing, error)) {
        free(deciding);
        return;
    }
    deciding->invite = true;
    deciding->id = admission_key_node(&invite.key);
    deciding->uses = asked->uses;
    deciding->expires_unix_ms = invite.expires_unix_ms;
    submit(call, admission_made_slice(&signing->made), deciding);
}

const struct node_action node_action_invite = {
    .no_vm = true, .arguments_size = sizeof(struct terms), .fields = invite_fields,
    .read = sort_labels, .run = serve_invite};

/* ---- the log ---- */

static void serve_log(const struct node_call *call)
{
    static struct node_view_buffer buffer;
    const struct node_flows *flows = call->flows;
    uint32_t count = admission_entry_count(flows->pool->log);
    api_list_begin(call->request, API_LIST_LOG);
    for (uint32_t i = 0; i < count; i++) {
        struct api_log_entry_view view;
        node_view_entry(flows, i, &buffer, &view);
        api_list_add_entry(call->request, &view);
    }
    api_list_end(call->request);
}

const struct node_action node_action_log = {.no_vm = true, .run = serve_log};

/* The export format: the length of each envelope (4 bytes, big-endian), then the envelope. */
struct exporting {
    const struct node_flows *flows;
    uint32_t next;
};

static void export_on(void *context, struct api_request *request)
{
    struct exporting *exporting = context;
    const struct admission *log = exporting->flows->pool->log;
    while (exporting->next < admission_entry_count(log)) {
        uint8_t bytes[4 + ADMISSION_ENVELOPE_MAX];
        struct ppn_slice envelope = admission_record_at(log, exporting->next).envelope;
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        ppn_write_u32(&writer, (uint32_t)envelope.size);
        ppn_write(&writer, envelope);
        if (api_stream_bytes(request, ppn_written(&writer)) != PPN_OK)
            return;
        exporting->next++;
    }
    free(exporting);
    api_stream_end(request);
}

static void export_gone(void *context, struct api_request *request)
{
    (void)request;
    free(context);
}

static void serve_log_export(const struct node_call *call)
{
    struct exporting *exporting = node_call_allocate(call, sizeof(*exporting));
    struct api_watch watch = {.context = exporting, .writable = export_on, .gone = export_gone};
    if (exporting == NULL)
        return;
    exporting->flows = call->flows;
    api_request_watch(call->request, &watch);
    api_stream_begin(call->request, API_STREAM_BYTES);
    export_on(exporting, call->request);
}

const struct node_action node_action_log_export = {.no_vm = true, .run = serve_log_export};

/* A request that waits until the log has been compared with another member's. */
struct comparing {
    const struct node_flows *flows;
    struct api_request *request;
    struct os_timer timer;
    struct ppn_instant until;
};

static void comparing_gone(void *context, struct api_request *request)
{
    struct comparing *comparing = context;
    (void)request;
    os_timer_stop(&comparing->timer);
    free(comparing);
}

static void look_again(void *context)
{
    struct comparing *comparing = context;
    bool latest = node_log_latest(comparing->flows->log);
    if (!latest && !ppn_due(comparing->until, os_now(comparing->flows->pool->loop))) {
        os_timer_after(&comparing->timer, ppn_ms(LATEST_LOOK_MS));
        return;
    }
    if (latest)
        api_reply_done(comparing->request, NULL);
    else
        refuse_old(comparing->request);
    free(comparing);
}

struct latest {
    bool force; /* a person confirms that no other member is left */
};

static const struct api_field latest_parameters[] = {{API_BOOL(struct latest, force, "force")},
                                                     API_FIELDS_END};

/* Answers when the log has been compared with another member's since the start, or refuses
 * after some seconds. The admin key of this node signs nothing before that comparison. */
static void serve_log_latest(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct latest *asked = call->arguments;
    if (asked->force && !node_log_latest(flows->log)) {
        ppn_log(PPN_LOG_WARN, "log-latest",
                "text=\"a user confirmed that no other machine has the log\"");
        node_log_set_latest(flows->log);
    }
    if (!flows->pool->identity.has_admin || node_log_latest(flows->log)) {
        api_reply_done(call->request, NULL);
        return;
    }
    struct comparing *comparing = node_call_allocate(call, sizeof(*comparing));
    if (comparing == NULL)
        return;
    *comparing = (struct comparing){
        .flows = flows,
        .request = call->request,
        .until = ppn_after(os_now(flows->pool->loop), ppn_seconds(LATEST_WAIT_S)),
    };
    struct api_watch watch = {.context = comparing, .gone = comparing_gone};
    api_request_watch(call->request, &watch);
    os_timer_init(&comparing->timer, flows->pool->loop, look_again, comparing);
    os_timer_after(&comparing->timer, ppn_ms(LATEST_LOOK_MS));
}

const struct node_action node_action_log_latest = {
    .no_vm = true, .arguments_size = sizeof(struct latest), .parameters = latest_parameters,
    .run = serve_log_latest};

/* Whether the log has another entry of this author with this number. Accepting both would prove a
 * contradiction and remove the author. But the cause may be harmless: the person signed from a
 * slightly old copy of the log, or has one key on two machines. */
static bool overtaken(const struct admission *log, struct ppn_slice envelope)
{
    struct admission_envelope parts;
    struct admission_entry entry;
    if (admission_envelope_decode(envelope, &parts) != PPN_OK ||
        admission_body_decode(parts.body, &entry) != PPN_OK)
        return false;
    struct ppn_hash id = admission_body_id(admission_crypto_sodium(), parts.body);
    for (uint32_t i = admission_entry_count(log); i-- > 0;) {
        struct admission_record record = admission_record_at(log, i);
        if (record.seq == entry.seq && admission_key_equal(&record.author, &entry.author))
            return !ppn_hash_equal(&record.id, &id);
    }
    return false;
}

/* Signed by a command that read the key of this node. */
static bool by_own_key(const struct node_flows *flows, struct ppn_slice envelope)
{
    struct admission_envelope parts;
    struct admission_entry entry;
    struct admission_key own;
    memcpy(own.bytes, flows->pool->identity.admin_id.bytes, sizeof(own.bytes));
    return flows->pool->identity.has_admin &&
           admission_envelope_decode(envelope, &parts) == PPN_OK &&
           admission_body_decode(parts.body, &entry) == PPN_OK &&
           admission_key_equal(&entry.author, &own);
}

/* For an entry that comes alone. False: the request got an error. */
static bool may_submit(const struct node_call *call, struct ppn_slice envelope)
{
    const struct node_flows *flows = call->flows;
    struct ppn_failure why = {0};
    if (!node_log_latest(flows->log) && by_own_key(flows, envelope))
        refuse_old(call->request);
    else if (overtaken(flows->pool->log, envelope))
        api_reply_error(
            call->request, PPN_ERROR_CONFLICT,
            "another entry was signed with this key in the meantime; run the command again");
    else if (node_versions_check(flows->pool, envelope, &why) != PPN_OK)
        api_reply_failure(call->request, &why);
    else
        return true;
    return false;
}

static void submit_entries(const struct node_call *call, struct ppn_slice left)
{
    const struct node_pool *pool = call->flows->pool;
    uint32_t count = 0;
    for (; left.size >= 4; count++) {
        uint32_t size = ppn_read_u32(left.data);
        if (size > left.size - 4 || size > ADMISSION_ENVELOPE_MAX)
            break;
        struct ppn_slice envelope = ppn_slice(left.data + 4, size);
        left = ppn_slice(left.data + 4 + size, left.size - 4 - size);
        if (left.size == 0) {
            if (count > 0 || may_submit(call, envelope))
                submit_about(call, envelope, &pool->identity.id, pool->name);
            return;
        }
        node_log_submit(call->flows->log, envelope, NULL, NULL);
    }
    api_reply_with(call->request, PPN_ERROR_INVALID, PPN_NEXT(EXPORT_LOG),
                   "entry %u is incomplete or malformed; send what {next} wrote", count + 1);
}

static void serve_log_submit(const struct node_call *call)
{
    struct ppn_slice all = api_request_body_bytes(call->request);
    struct admission_envelope parts;
    struct admission_entry entry;
    /* A node counts as at home only if a person on this machine admits it. */
    if (api_request_socket(call->request) == API_SOCKET_MAIN &&
        all.size >= 4 && ppn_read_u32(all.data) == all.size - 4 &&
        admission_envelope_decode(ppn_slice(all.data + 4, all.size - 4), &parts) == PPN_OK &&
        admission_body_decode(parts.body, &entry) == PPN_OK && entry.kind == ADMISSION_ADMIT)
        node_keys_admitted(call->flows->keys, &entry.as.admit.node);
    if (all.size == 0)
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "the body is empty: send signed entries as GET /v1/log/export gives them");
    else
        submit_entries(call, all);
}

const struct node_action node_action_log_submit = {
    .no_vm = true, .raw_body = true, .run = serve_log_submit};
