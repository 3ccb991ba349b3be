// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "admission/author.h"
#include "admission/releases.h"
#include "admission/token.h"
#include "api/api_request.h"
#include "node/pool/flows.h"
#include "daemon/api/serve_internal.h"
#include "daemon/api/versions.h"
#include "daemon/api/views.h"
#include "node/api/sealed.h"
#include "node/api/set_shared.h"
#include "encryption/keys/keys.h"
#include "node/membership/joins.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "os/os_address.h"
#include "upgrade/upgrade.h"

enum { LATEST_WAIT_S = 8, LATEST_LOOK_MS = 100 };

/* An entry that is being written, and its request. */
struct deciding {
    const struct node_flows *flows;
    struct api_request *request; /* NULL: the asker left; the entry is still written */
    struct ppn_node_id id;       /* of the machine, or the key of the invite */
    char name[PPN_NAME_MAX + 1];
    bool invite;
    uint32_t uses;
    int64_t expires_unix_ms;
    char token[ADMISSION_TOKEN_TEXT_MAX];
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
        api_reply_error(request, PPN_ERROR_UNAUTHORIZED,
                        "this machine holds no admin key. Run this on the machine that has it, "
                        "usually the first one; or where the key's file is: ppn --node HOST --key "
                        "FILE COMMAND. Never copy that file to a rented machine");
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

static struct admission_signer admin_signer(const struct node_flows *flows,
                                            struct admission_keypair *pair)
{
    memcpy(pair->key.bytes, flows->pool->identity.admin_id.bytes, sizeof(pair->key.bytes));
    memcpy(pair->secret, flows->pool->identity.admin_secret, sizeof(pair->secret));
    return admission_keypair_signer(pair);
}

static struct deciding *new_deciding(const struct node_flows *flows, struct api_request *request,
                                     const struct ppn_node_id *id, const char *name)
{
    struct deciding *deciding = calloc(1, sizeof(*deciding));
    struct api_watch watch = {.context = deciding, .gone = on_gone};
    if (deciding == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return NULL;
    }
    deciding->flows = flows;
    deciding->request = request;
    if (id != NULL)
        deciding->id = *id;
    (void)ppn_text_copy(deciding->name, sizeof(deciding->name), name);
    api_request_watch(request, &watch);
    return deciding;
}

static void serve_joins(void *context, struct api_request *request)
{
    static struct node_view_buffer buffer;
    const struct node_flows *flows = context;
    uint32_t count = node_joins_count(flows->joins);
    api_list_begin(request, API_LIST_JOINS);
    for (uint32_t i = 0; i < count; i++) {
        struct api_join_view view;
        node_view_join(flows, node_joins_at(flows->joins, i), &buffer, &view);
        api_list_add_join(request, &view);
    }
    api_list_end(request);
}

const struct node_action node_action_joins = {.direct = {.serve = serve_joins}};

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
            api_reply_error(request, PPN_ERROR_CONFLICT,
                            "several machines ask as %s; name one by its fingerprint: ppn joins",
                            who->text);
            return NULL;
        }
        found = join;
    }
    if (found == NULL)
        api_reply_error(request, PPN_ERROR_NOT_FOUND, "nobody asks to join as %s; see ppn joins",
                        who->text);
    return found;
}

static int compare_labels(const void *a, const void *b)
{
    return strcmp(((const struct ppn_label *)a)->key, ((const struct ppn_label *)b)->key);
}

static void take_labels(struct admission_labels *to, const struct ppn_label *labels, uint32_t count)
{
    to->count = count;
    memcpy(to->items, labels, count * sizeof(*labels));
    qsort(to->items, count, sizeof(to->items[0]), compare_labels);
}

static void serve_join_admit(void *context, struct api_request *request)
{
    static struct admission_made made;
    const struct node_flows *flows = context;
    const struct api_admit *asked = api_request_arguments(request);
    struct ppn_failure why = {0};
    struct admission_keypair pair;
    if (!may_decide(flows, request))
        return;
    const struct node_join *join = find_join(flows, request, &asked->who);
    if (join == NULL)
        return;
    struct admission_admit admit = {
        .node = join->request.node,
        .lease_ms = (uint64_t)asked->lease_seconds * 1000,
        .rights = asked->has_rights
                      ? asked->rights
                      : admission_rights_before(flows->pool->log, &join->request.node),
        .replaces = admission_replaced(flows->pool->log, &join->request.node)};
    if (asked->replaces[0] != '\0' &&
        !admission_node_find(flows->pool->log, asked->replaces, &admit.replaces)) {
        api_reply_error(request, PPN_ERROR_NOT_FOUND,
                        "no node was ever named %s; the old fingerprint is in ppn log. "
                        "A machine that never was a member replaces none: leave --replaces out",
                        asked->replaces);
        return;
    }
    admit.rights |= asked->relay ? PPN_RIGHT_RELAY : 0;
    memcpy(admit.wg_key, join->request.wg_key, sizeof(admit.wg_key));
    (void)ppn_text_copy(admit.name, sizeof(admit.name), join->request.name);
    take_labels(&admit.labels, asked->labels, asked->label_count);
    if (admission_check_lease(&join->request, node_time_now(flows->time), admit.lease_ms, &why) !=
        PPN_OK) {
        api_reply_failure(request, &why);
        return;
    }
    struct admission_signer signer = admin_signer(flows, &pair);
    enum ppn_error error = admission_make_admit(flows->pool->log, &signer,
                                                node_time_now(flows->time), &admit, &made, &why);
    admission_keypair_wipe(&pair);
    struct deciding *deciding =
        error == PPN_OK ? new_deciding(flows, request, &admit.node, admit.name) : NULL;
    if (deciding != NULL)
        node_keys_admitted(flows->keys, &admit.node);
    if (error != PPN_OK)
        api_reply_failure(request, &why);
    else if (deciding != NULL)
        node_log_submit(flows->log, admission_made_slice(&made), on_done, deciding);
}

const struct node_action node_action_join_admit = {
    .direct = {.serve = serve_join_admit, .parse = api_parse_admit,
               .size = sizeof(struct api_admit)}};

static void serve_join_deny(void *context, struct api_request *request)
{
    static struct admission_made made;
    const struct node_flows *flows = context;
    const struct api_who *who = api_request_arguments(request);
    struct ppn_failure why = {0};
    struct admission_keypair pair;
    if (!may_decide(flows, request))
        return;
    const struct node_join *join = find_join(flows, request, who);
    if (join == NULL)
        return;
    struct ppn_node_id id = join->request.node;
    char name[PPN_NAME_MAX + 1];
    (void)ppn_text_copy(name, sizeof(name), join->request.name);
    struct admission_signer signer = admin_signer(flows, &pair);
    enum ppn_error error = admission_make_deny(flows->pool->log, &signer,
                                               node_time_now(flows->time), &id, "", &made, &why);
    admission_keypair_wipe(&pair);
    struct deciding *deciding = error == PPN_OK ? new_deciding(flows, request, &id, name) : NULL;
    if (error != PPN_OK)
        api_reply_failure(request, &why);
    else if (deciding != NULL)
        node_log_submit(flows->log, admission_made_slice(&made), on_done, deciding);
}

const struct node_action node_action_join_deny = {
    .direct = {.serve = serve_join_deny, .parse = api_parse_who, .size = sizeof(struct api_who)}};

static void serve_node_revoke(void *context, struct api_request *request)
{
    static struct admission_made made;
    const struct node_flows *flows = context;
    const struct api_revoke *revoke = api_request_arguments(request);
    struct node_member member;
    struct ppn_failure why = {0};
    struct admission_keypair pair;
    if (!may_decide(flows, request) || !node_serve_member(flows, request, &revoke->who, &member))
        return;
    struct admission_key subject = admission_node_key(&member.id);
    struct admission_signer signer = admin_signer(flows, &pair);
    enum ppn_error error =
        admission_make_revoke(flows->pool->log, &signer, node_time_now(flows->time), &subject,
                              revoke->reason, &made, &why);
    admission_keypair_wipe(&pair);
    if (error == PPN_OK && revoke->dry_run) {
        api_reply_done(request, NULL);
        return;
    }
    struct deciding *deciding =
        error == PPN_OK ? new_deciding(flows, request, &member.id, member.name) : NULL;
    if (error != PPN_OK)
        api_reply_failure(request, &why);
    else if (deciding != NULL)
        node_log_submit(flows->log, admission_made_slice(&made), on_done, deciding);
}

const struct node_action node_action_node_revoke = {
    .direct = {.serve = serve_node_revoke, .parse = api_parse_revoke,
               .size = sizeof(struct api_revoke)}};

static void serve_node_rights(void *context, struct api_request *request)
{
    static struct admission_made made;
    const struct node_flows *flows = context;
    const struct api_rights *asked = api_request_arguments(request);
    struct node_member member;
    struct ppn_failure why = {0};
    struct admission_keypair pair;
    if (!may_decide(flows, request) || !node_serve_member(flows, request, &asked->who, &member))
        return;
    struct admission_rights rights = {member.id, asked->rights};
    struct admission_signer signer = admin_signer(flows, &pair);
    enum ppn_error error = admission_make_rights(flows->pool->log, &signer,
                                                 node_time_now(flows->time), &rights, &made, &why);
    admission_keypair_wipe(&pair);
    struct deciding *deciding =
        error == PPN_OK ? new_deciding(flows, request, &member.id, member.name) : NULL;
    if (error != PPN_OK)
        api_reply_failure(request, &why);
    else if (deciding != NULL)
        node_log_submit(flows->log, admission_made_slice(&made), on_done, deciding);
}

const struct node_action node_action_node_rights = {
    .direct = {.serve = serve_node_rights, .parse = api_parse_rights,
               .size = sizeof(struct api_rights)}};

struct approval {
    char release[PPN_HEX_MAX];
    bool withdraw;
};

static const struct api_field approval_fields[] = {
    {API_TEXT(struct approval, release, "release")},
    {API_BOOL(struct approval, withdraw, "withdraw")},
    API_FIELDS_END};

static void approve_release(const struct node_call *call)
{
    static struct admission_made made;
    const struct node_flows *flows = call->flows;
    const struct approval *asked = call->arguments;
    struct ppn_hash hash = {{0}};
    struct ppn_failure why = {0};
    struct admission_keypair pair;
    bool named = ppn_unhex(asked->release, hash.bytes, PPN_HASH_SIZE) == PPN_OK ||
                 ppn_unhex(asked->release, hash.bytes, ADMISSION_RELEASE_SIZE) == PPN_OK;
    if (asked->withdraw ? asked->release[0] != '\0' : !named) {
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "give either \"release\", a SHA-256 or its first 48 digits, or \"withdraw\"");
        return;
    }
    if (!may_decide(flows, call->request))
        return;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS,
                                    .as.rights.node = admission_release_mark(&hash)};
    struct admission_signer signer = admin_signer(flows, &pair);
    enum ppn_error error = admission_make(flows->pool->log, (struct admission_authors){&signer, 1},
                                          node_time_now(flows->time), &entry, &made, &why);
    admission_keypair_wipe(&pair);
    /* Fewer digits are what "try again" has read from the log, where any admin key can put them. */
    if (error == PPN_OK && node_request_is_sealed(flows, call->request) &&
        (asked->withdraw || strlen(asked->release) == 2 * sizeof(hash.bytes)))
        node_upgrade_authorize(flows->upgrade, &hash);
    if (error != PPN_OK)
        api_reply_failure(call->request, &why);
    else
        node_log_submit(flows->log, admission_made_slice(&made), node_serve_done, call->request);
}

const struct node_action node_action_release_approve = {.no_vm = true,
                                                        .arguments_size = sizeof(struct approval),
                                                        .fields = approval_fields,
                                                        .run = approve_release};

/* Public addresses first; a token carries a few. */
static void token_endpoints(const struct node_flows *flows, struct admission_token *token)
{
    const struct ppn_profile *profile = &flows->pool->profile;
    for (uint32_t i = 0;
         i < profile->candidate_count && token->endpoint_count < ADMISSION_TOKEN_ENDPOINTS_MAX; i++)
        token->endpoints[token->endpoint_count++] = profile->candidates[i].endpoint;
}

static void serve_invite(void *context, struct api_request *request)
{
    static struct admission_made made;
    const struct node_flows *flows = context;
    const struct api_invite *asked = api_request_arguments(request);
    struct ppn_failure why = {0};
    struct admission_keypair pair, once;
    struct admission_token token = {.network = flows->pool->network};
    if (!may_decide(flows, request))
        return;
    struct deciding *deciding = new_deciding(flows, request, NULL, "");
    if (deciding == NULL)
        return;
    randombytes_buf(token.seed, sizeof(token.seed));
    admission_keypair_from_seed(token.seed, &once);
    token_endpoints(flows, &token);
    struct admission_invite invite = {
        .key = once.key,
        .uses = asked->uses,
        .expires_unix_ms = node_time_now(flows->time).unix_ms + (int64_t)asked->ttl_seconds * 1000,
        .rights = asked->rights,
        .lease_ms = (uint64_t)asked->lease_seconds * 1000,
    };
    take_labels(&invite.labels, asked->labels, asked->label_count);
    admission_keypair_wipe(&once);
    struct admission_signer signer = admin_signer(flows, &pair);
    enum ppn_error error = admission_make_invite(flows->pool->log, &signer,
                                                 node_time_now(flows->time), &invite, &made, &why);
    admission_keypair_wipe(&pair);
    if (error == PPN_OK)
        error = admission_token_text(&token, deciding->token);
    if (error != PPN_OK && why.code == PPN_OK)
        (void)ppn_fail(
            &why, error,
            "this node has no address that a joiner could try; start it with --advertise");
    sodium_memzero(token.seed, sizeof(token.seed));
    if (error != PPN_OK) {
        free(deciding);
        api_reply_failure(request, &why);
        return;
    }
    deciding->invite = true;
    deciding->id = admission_key_node(&invite.key);
    deciding->uses = asked->uses;
    deciding->expires_unix_ms = invite.expires_unix_ms;
    node_log_submit(flows->log, admission_made_slice(&made), on_done, deciding);
}

const struct node_action node_action_invite = {
    .direct = {.serve = serve_invite, .parse = api_parse_invite,
               .size = sizeof(struct api_invite)}};

/* ---- the log ---- */

static void serve_log(void *context, struct api_request *request)
{
    static struct node_view_buffer buffer;
    const struct node_flows *flows = context;
    uint32_t count = admission_entry_count(flows->pool->log);
    api_list_begin(request, API_LIST_LOG);
    for (uint32_t i = 0; i < count; i++) {
        struct api_log_entry_view view;
        node_view_entry(flows, i, &buffer, &view);
        api_list_add_entry(request, &view);
    }
    api_list_end(request);
}

const struct node_action node_action_log = {.direct = {.serve = serve_log}};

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

static void serve_log_export(void *context, struct api_request *request)
{
    struct exporting *exporting = calloc(1, sizeof(*exporting));
    struct api_watch watch = {.context = exporting, .writable = export_on, .gone = export_gone};
    if (exporting == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    exporting->flows = context;
    api_request_watch(request, &watch);
    api_stream_begin(request, API_STREAM_BYTES);
    export_on(exporting, request);
}

const struct node_action node_action_log_export = {.direct = {.serve = serve_log_export}};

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

/* Answers when the log has been compared with another member's since the start, or refuses
 * after some seconds. The admin key of this node signs nothing before that comparison. */
static void serve_log_latest(void *context, struct api_request *request)
{
    const struct node_flows *flows = context;
    const struct api_latest *asked = api_request_arguments(request);
    struct comparing *comparing = NULL;
    if (asked->force && !node_log_latest(flows->log)) {
        ppn_log(PPN_LOG_WARN, "log-latest", "text=\"a person says that no other log is left\"");
        node_log_set_latest(flows->log);
    }
    if (!flows->pool->identity.has_admin || node_log_latest(flows->log)) {
        api_reply_done(request, NULL);
        return;
    }
    comparing = calloc(1, sizeof(*comparing));
    if (comparing == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *comparing = (struct comparing){
        .flows = flows,
        .request = request,
        .until = ppn_after(os_now(flows->pool->loop), ppn_seconds(LATEST_WAIT_S)),
    };
    struct api_watch watch = {.context = comparing, .gone = comparing_gone};
    api_request_watch(request, &watch);
    os_timer_init(&comparing->timer, flows->pool->loop, look_again, comparing);
    os_timer_after(&comparing->timer, ppn_ms(LATEST_LOOK_MS));
}

const struct node_action node_action_log_latest = {
    .direct = {.serve = serve_log_latest, .parse = api_parse_latest,
               .size = sizeof(struct api_latest)}};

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

static void submit_entries(const struct node_flows *flows, struct api_request *request,
                           const struct api_entries *entries)
{
    struct ppn_slice left = entries->bytes;
    uint32_t count = 0;
    while (left.size >= 4) {
        uint32_t size = ppn_read_u32(left.data);
        if (size > left.size - 4 || size > ADMISSION_ENVELOPE_MAX)
            break;
        struct deciding *deciding = NULL;
        bool last = left.size - 4 == size;
        if (last && count == 0 && !node_log_latest(flows->log) &&
            by_own_key(flows, ppn_slice(left.data + 4, size))) {
            refuse_old(request);
            return;
        }
        if (last && count == 0 && overtaken(flows->pool->log, ppn_slice(left.data + 4, size))) {
            api_reply_error(
                request, PPN_ERROR_CONFLICT,
                "another entry was signed with this key meanwhile; run the command again");
            return;
        }
        struct ppn_failure why = {0};
        if (last && count == 0 &&
            node_versions_check(flows->pool, ppn_slice(left.data + 4, size), &why) != PPN_OK) {
            api_reply_failure(request, &why);
            return;
        }
        if (last) {
            deciding = new_deciding(flows, request, &flows->pool->identity.id, flows->pool->name);
            if (deciding == NULL)
                return;
        }
        node_log_submit(flows->log, ppn_slice(left.data + 4, size), last ? on_done : NULL,
                        deciding);
        left = ppn_slice(left.data + 4 + size, left.size - 4 - size);
        count++;
        if (last)
            return;
    }
    api_reply_error(request, PPN_ERROR_INVALID,
                    "entry %u is incomplete or malformed; send what ppn log --export wrote",
                    count + 1);
}

static void serve_log_submit(void *context, struct api_request *request)
{
    const struct node_flows *flows = context;
    const struct api_entries *entries = api_request_arguments(request);
    struct ppn_slice all = entries->bytes;
    struct admission_envelope parts;
    struct admission_entry entry;
    /* A node counts as at home only if a person on this machine admits it. */
    if (api_request_socket(request) == API_SOCKET_MAIN &&
        all.size >= 4 && ppn_read_u32(all.data) == all.size - 4 &&
        admission_envelope_decode(ppn_slice(all.data + 4, all.size - 4), &parts) == PPN_OK &&
        admission_body_decode(parts.body, &entry) == PPN_OK && entry.kind == ADMISSION_ADMIT)
        node_keys_admitted(flows->keys, &entry.as.admit.node);
    submit_entries(flows, request, entries);
}

const struct node_action node_action_log_submit = {
    .direct = {.serve = serve_log_submit, .parse = api_parse_entries,
               .size = sizeof(struct api_entries)}};
