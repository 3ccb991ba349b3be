// SPDX-License-Identifier: ISC
#include "node/membership/join_client.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "pool/admission/request.h"
#include "pool/admission/token.h"
#include "pool/admission/words.h"
#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/step.h"
#include "node/membership/log.h"
#include "node/pool/pool.h"
#include "node/pool/settings.h"
#include "lib/os/os_address.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_notify.h"
#include "lib/os/os_random.h"
#include "lib/os/os_stream.h"
#include "pool/wire/channel.h"
#include "pool/wire/join.h"
#include "pool/wire/stored.h"

enum {
    ANSWER_TIMEOUT_S = 20,
    CONNECT_TIMEOUT_S = 8,
    PATIENT_ATTEMPTS = 6 /* so many attempts more than seeds set the longest retry delay */
};

struct node_join_client {
    struct node_pool *pool;
    struct node_log *log;
    struct node_join_client_hooks hooks;
    bool up;
    bool quiet; /* a member asks again, and does not log its progress each time */
    bool done;  /* a seed has answered, and no attempt follows */
    bool looks; /* the seed's name is being resolved */
    struct node_host seeds[PPN_SEEDS_MAX];
    uint32_t seed_count, seed;
    bool has_token;
    struct admission_keypair invite;
    struct os_timer timer;     /* the next attempt */
    struct os_timer keepalive; /* of the present connection */
    struct os_stream *stream;
    struct ppn_endpoint to;
    struct ppn_node_id server; /* the node that answers at `to` */
    struct ppn_instant heard;
    uint32_t attempts;
    bool ready, shown, settled;
    bool got_log; /* the server sent its whole log in this attempt */
    struct ppn_random random;
    struct wire_channel channel;
    uint8_t cookie[WIRE_CHANNEL_COOKIE_SIZE];
    struct node_join_phase phase;
    struct ppn_failure refusal;
    uint8_t buffer[WIRE_CHANNEL_RECORD_MAX];
};

const struct node_join_phase *node_join_client_phase(const struct node_join_client *client)
{
    static const struct node_join_phase not_up = {.code = "joining", .text = "joining"};
    return client->up ? &client->phase : &not_up;
}

const char *node_join_client_refusal(const struct node_join_client *client)
{
    return client->up ? client->refusal.text : "";
}

struct ppn_advice node_join_client_refusal_advice(const struct node_join_client *client)
{
    return client->refusal.advice;
}

static void __attribute__((format(printf, 5, 6))) show(struct node_join_client *client,
                                                       const char *event, const char *code,
                                                       struct ppn_advice advice, const char *format,
                                                       ...)
{
    struct node_join_phase phase = {.code = code, .advice = advice};
    char status[sizeof(phase.text) + 8];
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(phase.text, sizeof(phase.text), &advice, format, arguments);
    va_end(arguments);
    if ((client->quiet && client->pool->phase == NODE_MEMBER) ||
        strcmp(client->phase.text, phase.text) == 0)
        return;
    client->phase = phase;
    ppn_log(PPN_LOG_INFO, event, "text=\"%s\"", phase.text);
    (void)snprintf(status, sizeof(status), "STATUS=%s", phase.text);
    os_notify(status);
}

static void retry(struct node_join_client *client)
{
    int64_t wait = NODE_JOIN_RETRY_FIRST_MS;
    if (client->stream != NULL)
        os_stream_close(client->stream);
    client->stream = NULL;
    client->ready = client->got_log = false;
    wire_channel_wipe(&client->channel);
    os_timer_stop(&client->keepalive);
    client->seed = (client->seed + 1) % client->seed_count;
    for (uint32_t i = client->seed_count; i < client->attempts && wait < NODE_JOIN_RETRY_MAX_MS;
         i++)
        wait *= 2;
    if (wait > NODE_JOIN_RETRY_MAX_MS)
        wait = NODE_JOIN_RETRY_MAX_MS;
    client->attempts++;
    wait += (int64_t)ppn_random_below(&client->random, (uint64_t)wait);
    os_timer_after(&client->timer, ppn_ms(wait));
}

static void fail(struct node_join_client *client, const char *cause)
{
    const struct node_host *seed = &client->seeds[client->seed];
    show(client, "join-retry", "joining", (struct ppn_advice){0},
         "joining: %.100s port %u: %.100s; trying again", seed->host, seed->port, cause);
    retry(client);
}

static bool send_message(struct node_join_client *client, const struct wire_join_message *message)
{
    static uint8_t encoded_bytes[WIRE_JOIN_MESSAGE_MAX];
    static uint8_t record_bytes[WIRE_CHANNEL_RECORD_MAX];
    struct ppn_writer encoded = ppn_writer(encoded_bytes, sizeof(encoded_bytes));
    struct ppn_writer record = ppn_writer(record_bytes, sizeof(record_bytes));
    return wire_join_encode(message, &encoded) == PPN_OK &&
           wire_channel_send(&client->channel, ppn_written(&encoded), false, &record) == PPN_OK &&
           os_stream_write(client->stream, ppn_written(&record)) == PPN_OK;
}

static void describe(struct node_join_client *client, struct admission_request *request)
{
    struct node_pool *pool = client->pool;
    const struct ppn_profile *profile = &pool->profile;
    request->network = pool->network;
    request->node = pool->identity.id;
    admission_wg_prove(pool->identity.wg_private, &pool->network, &pool->identity.id,
                       request->wg_key, &request->wg_proof);
    (void)ppn_text_copy(request->name, sizeof(request->name), pool->name);
    request->time_unix_ms = os_clock_wall().unix_ms;
    (void)ppn_text_copy(request->offers.arch, sizeof(request->offers.arch), profile->arch);
    struct utsname system;
    if (uname(&system) == 0)
        (void)snprintf(request->offers.os, sizeof(request->offers.os), "%.20s %.40s",
                       system.sysname, system.release);
    request->offers.cpus = profile->cpus;
    request->offers.memory_bytes = profile->memory_total_bytes;
    request->offers.disk_bytes = profile->disk_total_bytes;
    request->offers.kvm = profile->kvm;
}

static bool send_request(struct node_join_client *client)
{
    uint8_t bytes[ADMISSION_REQUEST_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct admission_request request = {0};
    struct admission_keypair pair;
    struct wire_join_message message = {.kind = WIRE_JOIN_REQUEST};
    struct admission_signer node_signer = node_identity_signer(&client->pool->identity, &pair);
    struct admission_signer invite_signer = admission_keypair_signer(&client->invite);
    describe(client, &request);
    enum ppn_error error = admission_request_make(
        &request, &node_signer, client->has_token ? &invite_signer : NULL, &writer);
    admission_keypair_wipe(&pair);
    PPN_ASSERT(error == PPN_OK);
    message.request = ppn_written(&writer);
    return send_message(client, &message);
}

/* Shows the identities of joiner and network. Two people compare them before one types `ppn
 * admit`. */
static void show_identities(struct node_join_client *client, const struct ppn_node_id *seed)
{
    struct node_pool *pool = client->pool;
    char words[ADMISSION_WORDS_TEXT], network[ADMISSION_WORDS_TEXT];
    char own[PPN_FINGERPRINT_TEXT], their[PPN_FINGERPRINT_TEXT];
    if (client->shown)
        return;
    client->shown = true;
    admission_words(admission_crypto_sodium(), &pool->network, &pool->identity.id,
                    pool->identity.wg_public, words);
    admission_network_words(admission_crypto_sodium(), &pool->network, network);
    ppn_fingerprint(&pool->identity.id, own);
    ppn_fingerprint(seed, their);
    ppn_log(PPN_LOG_INFO, "join-identity", "name=%s fingerprint=%s words=\"%s\"", pool->name, own,
            words);
    ppn_log(PPN_LOG_INFO, "join-network", "words=\"%s\" seed=%s", network, their);
}

static void on_ready(struct node_join_client *client, const struct wire_channel_event *event)
{
    struct node_pool *pool = client->pool;
    struct ppn_failure failure = {0};
    if (node_log_pin(client->log, &event->network, &failure) != PPN_OK) {
        fail(client, failure.text);
        return;
    }
    if (!ppn_hash_equal(&pool->settings.network, &event->network)) {
        pool->settings.network = event->network;
        node_settings_save(pool, NULL, NULL);
    }
    client->ready = true;
    client->server = event->peer;
    node_settings_add_seed(pool, &client->to);
    client->hooks.reached(client->hooks.context, &event->peer, &client->to, 1);
    show_identities(client, &event->peer);
    if (!send_request(client))
        fail(client, "the connection is stuck");
}

static void take_hints(struct node_join_client *client, struct ppn_slice bytes)
{
    static struct wire_join_hint hints[WIRE_JOIN_HINTS_MAX];
    const struct node_join_client_hooks *hooks = &client->hooks;
    uint32_t count;
    if (wire_join_hints_decode(bytes, hints, WIRE_JOIN_HINTS_MAX, &count) != PPN_OK)
        return;
    for (uint32_t i = 0; i < count; i++) {
        /* Skip the seed's hint about itself: this node already has an endpoint that works. */
        if (hints[i].endpoint_count > 0 && !ppn_node_id_equal(&hints[i].node, &client->server))
            hooks->reached(hooks->context, &hints[i].node, hints[i].endpoints,
                           hints[i].endpoint_count);
    }
}

static void on_settled(void *context, const struct ppn_failure *failure)
{
    struct node_join_client *client = context;
    const struct node_pool *pool = client->pool;
    if (!client->settled)
        return;
    client->settled = false;
    if (failure == NULL &&
        admission_membership(pool->log, &pool->identity.id) == ADMISSION_MEMBER) {
        struct node_member server;
        if (client->got_log && node_member_by_id(pool, &client->server, &server) &&
            node_log_may_vouch(pool, &client->server) &&
            !ppn_node_id_equal(&client->server, &pool->identity.id))
            node_log_set_latest(client->log);
        show(client, "joined", "member", (struct ppn_advice){0}, "member");
        os_timer_stop(&client->timer);
        client->done = true;
        client->hooks.joined(client->hooks.context);
        return;
    }
    retry(client);
}

static struct ppn_failure read_denial(const struct wire_join_status *status)
{
    struct ppn_failure why = {.code = status->error,
                              .advice.next =
                                  ppn_step(ppn_action_parse(status->action), NULL, NULL)};
    (void)snprintf(why.text, sizeof(why.text), "%.*s", (int)status->reason.size,
                   (const char *)status->reason.data);
    return why;
}

static void note_refusal(struct node_join_client *client, const struct ppn_failure *why)
{
    struct node_member member;
    if (client->refusal.text[0] != '\0' ||
        !node_member_by_id(client->pool, &client->server, &member))
        return;
    (void)ppn_fail_with(&client->refusal, PPN_ERROR_REFUSED, why->advice, "%s says: %s",
                        member.name, why->text);
    ppn_log(PPN_LOG_WARN, "join-refused", "text=\"%s\"", client->refusal.text);
}

static void take_status(struct node_join_client *client, const struct wire_join_status *status)
{
    struct node_pool *pool = client->pool;
    if (status->network_name[0] != '\0')
        (void)ppn_text_copy(pool->network_name, sizeof(pool->network_name), status->network_name);
    if (status->state == WIRE_JOIN_ADMITTED) {
        client->refusal = (struct ppn_failure){0};
        /* The seed counts this machine as a member, and the log here does not. */
        if (admission_membership(pool->log, &pool->identity.id) == ADMISSION_EXPIRED)
            show(client, "join-admitted", "admitted", PPN_NEXT(INSTALL_TIME_SERVICE),
                 "admitted, but the lease has ended according to this machine's clock: set the "
                 "clock ({next})");
        else
            show(client, "join-admitted", "admitted", (struct ppn_advice){0},
                 "admitted: fetching the pool's log");
        return;
    }
    if (status->state == WIRE_JOIN_PENDING) {
        client->attempts = 0;
        show(client, "join-waiting", "waiting", PPN_NEXT(ADMIT, pool->name),
             "waiting for approval: an admin of the pool must run {next}");
        return;
    }
    struct ppn_failure why = read_denial(status);
    /* A seed cannot end a membership; only the log can. */
    if (pool->phase == NODE_MEMBER) {
        note_refusal(client, &why);
        return;
    }
    pool->phase = NODE_DENIED;
    if (status->error != PPN_ERROR_BUSY) /* the answer will not change soon */
        client->attempts = client->seed_count + PATIENT_ATTEMPTS;
    show(client, "join-refused", "refused", why.advice, "refused: %s", why.text);
}

static void take_message(struct node_join_client *client, struct ppn_slice bytes, bool last)
{
    struct wire_join_message message;
    struct ppn_failure failure = {0};
    bool more;
    if (wire_join_decode(bytes, &message) != PPN_OK) {
        fail(client, "it answers with a protocol that this version does not know");
        return;
    }
    switch (message.kind) {
    case WIRE_JOIN_STATUS:
        take_status(client, &message.status);
        break;
    case WIRE_JOIN_LOG_BATCH:
        if (node_log_batch(client->log, &client->server, message.batch, &more, &failure) !=
            PPN_OK) {
            fail(client, failure.text);
            return;
        }
        client->got_log = !more;
        break;
    case WIRE_JOIN_PEER_HINTS:
        take_hints(client, message.hints);
        break;
    case WIRE_JOIN_DONE:
    case WIRE_JOIN_KEEPALIVE:
    case WIRE_JOIN_REQUEST:
    case WIRE_JOIN_ADMIN:
    case WIRE_JOIN_DATA:
    case WIRE_JOIN_STATE_KEY:
        break;
    }
    if (last && client->pool->phase != NODE_DENIED) {
        client->settled = true;
        os_stream_close(client->stream);
        client->stream = NULL;
        os_timer_stop(&client->keepalive);
        node_log_settled(client->log, on_settled, client);
    } else if (last) {
        client->pool->phase = NODE_JOINING;
        retry(client);
    }
}

static void take_event(struct node_join_client *client, const struct wire_channel_event *event)
{
    switch (event->kind) {
    case WIRE_CHANNEL_NOTHING:
        return;
    case WIRE_CHANNEL_READY:
        on_ready(client, event);
        return;
    case WIRE_CHANNEL_MESSAGE:
    case WIRE_CHANNEL_ENDED:
        take_message(client, event->message, event->kind == WIRE_CHANNEL_ENDED);
        return;
    }
    PPN_UNREACHABLE();
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct node_join_client *client = context;
    size_t all = bytes.size;
    client->heard = os_now(client->pool->loop);
    while (bytes.size > 0 && client->stream != NULL) {
        uint8_t handshake[WIRE_CHANNEL_HANDSHAKE_MAX];
        struct ppn_writer out = ppn_writer(handshake, sizeof(handshake));
        struct wire_channel_event event;
        enum ppn_error error = wire_channel_receive(&client->channel, &bytes, &out, &event);
        wire_channel_cookie(&client->channel, client->cookie);
        if (out.size > 0 && os_stream_write(client->stream, ppn_written(&out)) != PPN_OK)
            error = PPN_ERROR_FULL;
        if (error != PPN_OK) {
            fail(client, error == PPN_ERROR_CONFLICT ? "another machine or pool answers there"
                                                     : ppn_error_text(error));
            return all;
        }
        take_event(client, &event);
    }
    return all;
}

static void on_connect(void *context)
{
    struct node_join_client *client = context;
    struct node_pool *pool = client->pool;
    uint8_t hello[WIRE_CHANNEL_HANDSHAKE_MAX];
    struct ppn_writer out = ppn_writer(hello, sizeof(hello));
    struct wire_channel_config config = {
        .role = WIRE_CHANNEL_CLIENT,
        .self = pool->identity.id,
        .secret_key = pool->identity.secret_key,
        .network = pool->network,
        .buffer = client->buffer,
        .buffer_size = sizeof(client->buffer),
    };
    os_random_bytes(config.randomness, sizeof(config.randomness));
    memcpy(config.cookie, client->cookie, sizeof(config.cookie));
    if (wire_channel_init(&client->channel, &config, &out) != PPN_OK ||
        os_stream_write(client->stream, ppn_written(&out)) != PPN_OK) {
        fail(client, "the connection is stuck");
        return;
    }
    client->heard = os_now(pool->loop);
    os_timer_after(&client->keepalive, ppn_ms(WIRE_JOIN_KEEPALIVE_MS));
}

static void on_close(void *context, enum ppn_error reason, const char *text)
{
    struct node_join_client *client = context;
    client->stream = NULL;
    fail(client, text != NULL ? text : ppn_error_text(reason));
}

static const struct os_stream_handler stream_handler = {
    .on_connect = on_connect, .on_read = on_read, .on_close = on_close};

static void on_keepalive(void *context)
{
    struct node_join_client *client = context;
    struct wire_join_message message = {.kind = WIRE_JOIN_KEEPALIVE};
    struct ppn_instant late = ppn_after(client->heard, ppn_seconds(3 * ANSWER_TIMEOUT_S));
    if (ppn_due(late, os_now(client->pool->loop)) ||
        (client->ready && !send_message(client, &message))) {
        fail(client, "no answer in time");
        return;
    }
    os_timer_after(&client->keepalive, ppn_ms(WIRE_JOIN_KEEPALIVE_MS));
}

static void on_resolved(void *context, enum ppn_error error, const struct ppn_endpoint *endpoints,
                        uint32_t count)
{
    struct node_join_client *client = context;
    struct ppn_failure failure = {0};
    struct os_stream_target target = {0};
    struct os_stream_config config = {
        .handler = &stream_handler,
        .context = client,
        .connect_timeout = ppn_seconds(CONNECT_TIMEOUT_S),
    };
    if (!client->looks)
        return; /* it was stopped meanwhile */
    client->looks = false;
    if (error != PPN_OK || count == 0) {
        fail(client, "the name cannot be resolved");
        return;
    }
    client->to = target.to = endpoints[ppn_random_below(&client->random, count)];
    if (os_stream_connect(client->pool->loop, &target, &config, &client->stream, &failure) !=
        PPN_OK) {
        client->stream = NULL;
        fail(client, failure.text);
    }
}

static void attempt(void *context)
{
    struct node_join_client *client = context;
    const struct node_host *seed = &client->seeds[client->seed];
    client->looks =
        os_resolve(client->pool->worker, seed->host, seed->port, on_resolved, client) == PPN_OK;
    if (!client->looks)
        retry(client);
}

static void add_seed(struct node_join_client *client, const char *host, uint16_t port)
{
    if (client->seed_count == PPN_SEEDS_MAX)
        return;
    struct node_host *seed = &client->seeds[client->seed_count++];
    (void)ppn_text_copy(seed->host, sizeof(seed->host), host);
    seed->port = port != 0 ? port : PPN_PORT_PUBLIC;
}

static void add_endpoints(struct node_join_client *client, const struct ppn_endpoint *endpoints,
                          uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        char host[OS_ENDPOINT_TEXT];
        os_address_text(endpoints[i].address, host);
        add_seed(client, host, endpoints[i].port);
    }
}

/* Adds a member's stored endpoint as a seed. A founder never joined, so it has no other seeds. */
static bool add_path(void *context, struct ppn_slice key, struct ppn_slice value,
                     enum ppn_error error)
{
    struct node_join_client *client = context;
    struct wire_reached reached;
    (void)key;
    if (error != PPN_OK || wire_reached_decode(value, &reached) != PPN_OK || reached.count == 0)
        return true;
    add_endpoints(client, reached.endpoints, 1);
    return client->seed_count < PPN_SEEDS_MAX;
}

static enum ppn_error take_token(struct node_join_client *client, struct ppn_failure *failure)
{
    struct admission_token token;
    char text[NODE_TOKEN_MAX + 1];
    enum ppn_error error = node_options_token(&client->pool->options, text, failure);
    if (error == PPN_OK)
        error = admission_token_parse(text, &token, failure);
    sodium_memzero(text, sizeof(text));
    if (error != PPN_OK)
        return error;
    admission_keypair_from_seed(token.seed, &client->invite);
    sodium_memzero(token.seed, sizeof(token.seed));
    client->has_token = true;
    add_endpoints(client, token.endpoints, token.endpoint_count);
    return node_log_pin(client->log, &token.network, failure);
}

/* Fills the list of seeds to try. */
static enum ppn_error choose_seeds(struct node_join_client *client, bool was_member,
                                   struct ppn_failure *failure)
{
    const struct node_pool *pool = client->pool;
    enum ppn_error error = PPN_OK;
    for (uint32_t i = 0; i < pool->options.seed_count; i++)
        add_seed(client, pool->options.seeds[i].host, pool->options.seeds[i].port);
    /* Only a node without a log reads the token. The token file may have been deleted after the
     * join. */
    if (pool->options.token[0] != '\0' && !admission_founded(pool->log))
        error = take_token(client, failure);
    if (client->seed_count == 0)
        add_endpoints(client, pool->settings.seeds, pool->settings.seed_count);
    if (error == PPN_OK && client->seed_count == 0 && was_member)
        error = store_scan(pool->store, STORE_VIEW_PATHS, ppn_slice(NULL, 0), add_path, client);
    if (error == PPN_OK && client->seed_count == 0)
        error = ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                         "this machine does not belong to a pool yet: start it once with "
                         "--create-pool NAME to create one, or with --seed HOST (or --token) to "
                         "join one");
    return error;
}

static void init(struct node_join_client *client, const struct node_join_client_config *config)
{
    memset(client, 0, sizeof(*client));
    client->pool = config->pool;
    client->log = config->log;
    client->hooks = config->hooks;
    ppn_random_init(&client->random, os_random_u64());
    os_timer_init(&client->timer, config->pool->loop, attempt, client);
    os_timer_init(&client->keepalive, config->pool->loop, on_keepalive, client);
}

struct node_join_client *node_join_client_new(const struct node_join_client_config *config)
{
    struct node_join_client *client = malloc(sizeof(*client));
    if (client != NULL)
        init(client, config);
    return client;
}

enum ppn_error node_join_client_start(struct node_join_client *client, bool was_member,
                                      struct ppn_failure *failure)
{
    node_join_client_stop(client);
    client->up = true;
    enum ppn_error error = choose_seeds(client, was_member, failure);
    if (error != PPN_OK) {
        node_join_client_stop(client);
        return error;
    }
    client->phase.code = "joining";
    (void)snprintf(client->phase.text, sizeof(client->phase.text), "joining: asking %.200s port %u",
                   client->seeds[0].host, client->seeds[0].port);
    os_timer_after(&client->timer, ppn_ms((int64_t)ppn_random_below(&client->random, 100)));
    return PPN_OK;
}

void node_join_client_stop(struct node_join_client *client)
{
    if (client == NULL || !client->up)
        return;
    struct node_join_client_config config = {client->pool, client->log, client->hooks};
    os_timer_stop(&client->timer);
    os_timer_stop(&client->keepalive);
    os_stream_close(client->stream);
    wire_channel_wipe(&client->channel);
    admission_keypair_wipe(&client->invite);
    init(client, &config);
}

void node_join_client_free(struct node_join_client *client)
{
    node_join_client_stop(client);
    free(client);
}

void node_join_client_ask(struct node_join_client *client)
{
    if (!client->up) {
        (void)!node_join_client_start(client, true, &(struct ppn_failure){0});
    } else if (client->done) {
        client->done = false;
        client->quiet = true;
        retry(client);
    }
}
