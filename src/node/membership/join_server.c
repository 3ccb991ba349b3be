// SPDX-License-Identifier: ISC
#include "node/membership/join_server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pool/admission/join_limits.h"
#include "pool/admission/newcomer.h"
#include "pool/admission/recovery.h"
#include "pool/admission/request.h"
#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/membership/admin_pipe.h"
#include "node/membership/join_hints.h"
#include "node/membership/join_origin.h"
#include "node/membership/joins.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_random.h"
#include "lib/os/os_stream.h"
#include "pool/wire/channel.h"
#include "pool/wire/join.h"
#include "pool/wire/log.h"

enum { COOKIE_LIFE_S = 60 };

_Static_assert(JOIN_SILENCE_S * 1000 == 3 * WIRE_JOIN_KEEPALIVE_MS, "as both ends promise");
_Static_assert((int)JOIN_REPEAT_S == (int)NODE_JOIN_REPEAT_S, "a waiting row never expires");

struct session {
    struct node_join_server *server;
    struct os_stream *stream;
    struct ppn_endpoint from;
    uint64_t id; /* of the session in join_limits */
    struct wire_channel channel;
    struct ppn_node_id peer;
    uint32_t next_entry;
    struct node_admin_pipe *pipe; /* only in an admin session */
    struct admission_request request;
    size_t request_size;
    uint8_t request_bytes[ADMISSION_REQUEST_MAX];
    uint8_t buffer[WIRE_CHANNEL_SERVER_BUFFER];
};

struct node_join_server {
    const struct node_pool *pool;
    struct node_time *time;
    struct node_log *log;
    struct node_joins *joins;
    struct node_join_server_hooks hooks;
    struct os_listener *listener; /* NULL: it does not listen */
    struct os_timer timer;
    struct join_limits limits;
    struct ppn_instant cookie_until;
    uint8_t cookie_secrets[2][32];
    struct session *sessions[JOIN_SESSIONS_MAX];
    uint8_t message[WIRE_JOIN_MESSAGE_MAX];
    uint8_t record[WIRE_CHANNEL_RECORD_MAX];
};

static struct session *find(struct node_join_server *server, uint64_t id)
{
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        if (server->sessions[i] != NULL && server->sessions[i]->id == id)
            return server->sessions[i];
    }
    return NULL;
}

static void arm(struct node_join_server *server)
{
    os_timer_at(&server->timer, join_limits_deadline(&server->limits));
}

static void step(struct node_join_server *server, const struct join_event *event,
                 struct join_update *update)
{
    join_limits_step(&server->limits, os_now(server->pool->loop), event, update);
    arm(server);
}

/* join_limits may have ended the session already. */
static void end_session(struct session *session, bool flush)
{
    struct node_join_server *server = session->server;
    struct join_event event = {.kind = JOIN_EVENT_CLOSED, .session = session->id};
    struct join_update update;
    step(server, &event, &update);
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        if (server->sessions[i] == session)
            server->sessions[i] = NULL;
    }
    if (session->stream != NULL) {
        if (flush)
            os_stream_close_after_write(session->stream);
        else
            os_stream_close(session->stream);
    }
    wire_channel_wipe(&session->channel);
    node_admin_pipe_close(session->pipe);
    free(session);
    os_listener_release(server->listener);
}

static bool send_message(struct session *session, const struct wire_join_message *message)
{
    struct node_join_server *server = session->server;
    struct ppn_writer encoded = ppn_writer(server->message, sizeof(server->message));
    struct ppn_writer record = ppn_writer(server->record, sizeof(server->record));
    bool final = message->kind == WIRE_JOIN_DONE;
    return wire_join_encode(message, &encoded) == PPN_OK &&
           wire_channel_send(&session->channel, ppn_written(&encoded), final, &record) == PPN_OK &&
           os_stream_write(session->stream, ppn_written(&record)) == PPN_OK;
}

/* `why` is the reason of a denial, and else NULL. */
static bool send_status(struct session *session, enum wire_join_state state,
                        const struct ppn_failure *why)
{
    struct wire_join_message message = {.kind = WIRE_JOIN_STATUS,
                                        .status = {.state = state, .reason = ppn_slice("", 0)}};
    if (why != NULL) {
        message.status.error = why->code;
        message.status.reason = ppn_slice(why->text, strnlen(why->text, WIRE_JOIN_REASON_MAX));
        (void)ppn_text_copy(message.status.action, sizeof(message.status.action),
                            ppn_action_name(why->advice.next.action));
    }
    if (state == WIRE_JOIN_ADMITTED) /* strangers do not get the network's name */
        (void)ppn_text_copy(message.status.network_name, sizeof(message.status.network_name),
                            session->server->pool->network_name);
    return send_message(session, &message);
}

/* Sends the reason of the denial and ends the session. */
static void deny(struct session *session, const struct ppn_failure *why)
{
    struct wire_join_message done = {.kind = WIRE_JOIN_DONE};
    bool told = send_status(session, WIRE_JOIN_DENIED, why) && send_message(session, &done);
    end_session(session, told);
}

static bool send_hints(struct session *session)
{
    static uint8_t bytes[WIRE_JOIN_HINTS_BYTES_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    const struct node_join_server_hooks *hooks = &session->server->hooks;
    struct node_join_hints wanted = {&session->peer, hooks->endpoint, hooks->context};
    struct wire_join_message message = {.kind = WIRE_JOIN_PEER_HINTS};
    uint32_t count = 0;
    if (node_join_hints_write(session->server->pool, &wanted, &writer, &count) != PPN_OK)
        return false;
    message.hints = ppn_written(&writer);
    return count == 0 || send_message(session, &message);
}

/* Sends the log until the connection is congested. on_drain continues. */
static void send_log(struct session *session)
{
    static uint8_t bytes[WIRE_LOG_BATCH_MAX];
    const struct admission *log = session->server->pool->log;
    uint32_t count = admission_entry_count(log);
    struct wire_join_message done = {.kind = WIRE_JOIN_DONE};
    bool sent = true;
    while (sent && session->next_entry < count && !os_stream_congested(session->stream)) {
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        struct wire_log_batch batch;
        struct wire_join_message message = {.kind = WIRE_JOIN_LOG_BATCH};
        wire_log_batch_start(&batch, &writer);
        while (session->next_entry < count &&
               wire_log_batch_add(&batch, admission_record_at(log, session->next_entry).envelope))
            session->next_entry++;
        sent = wire_log_batch_finish(&batch, session->next_entry < count) == PPN_OK;
        message.batch = ppn_written(&writer);
        sent = sent && send_message(session, &message);
    }
    if (sent && session->next_entry < count)
        return;
    sent = sent && send_hints(session) && send_message(session, &done);
    end_session(session, sent);
}

static void admit(struct session *session)
{
    if (send_status(session, WIRE_JOIN_ADMITTED, NULL))
        send_log(session);
    else
        end_session(session, false);
}

static void tell_members(struct session *session)
{
    node_joins_knock(session->server->joins, &session->request,
                     ppn_slice(session->request_bytes, session->request_size), &session->from);
}

/* Holds the session's id, because the session may end before the entry is stored. */
struct redemption {
    struct node_join_server *server;
    uint64_t session;
};

static void handle_event(struct session *session, struct join_event *event);

static bool on_api_data(void *context, struct ppn_slice bytes)
{
    struct session *session = context;
    struct wire_join_message message = {.kind = WIRE_JOIN_DATA, .data = bytes};
    if (!send_message(session, &message)) {
        end_session(session, false);
        return false;
    }
    return !os_stream_congested(session->stream);
}

static void on_api_end(void *context)
{
    struct session *session = context;
    struct wire_join_message done = {.kind = WIRE_JOIN_DONE};
    session->pipe = NULL;
    end_session(session, send_message(session, &done));
}

static void serve_admin(struct session *session)
{
    const struct node_join_server *server = session->server;
    struct node_admin_pipe_config config = {
        .loop = server->pool->loop,
        .socket = server->hooks.admin_socket(server->hooks.context),
        .context = session,
        .on_data = on_api_data,
        .on_end = on_api_end,
    };
    struct ppn_failure why = {0};
    enum ppn_error error = node_admin_pipe_open(&config, &session->pipe, &why);
    if (error != PPN_OK)
        deny(session, &why);
    else if (!send_status(session, WIRE_JOIN_ADMITTED, NULL))
        end_session(session, false);
}

static enum admission_membership membership_of(const struct session *session)
{
    return admission_membership(session->server->pool->log, &session->peer);
}

/* A recovery key counts as an admin here, because it can name new root keys in any case. A rented
 * server without SSH has no other way to receive that entry. */
static bool is_admin(const struct session *session)
{
    struct admission_key key = admission_node_key(&session->peer);
    return node_log_admin(session->server->log, &session->peer) ||
           admission_is_recovery_key(session->server->pool->log, &key);
}

static void on_redeemed(void *context, const struct ppn_failure *failure)
{
    struct redemption *redemption = context;
    struct session *session = find(redemption->server, redemption->session);
    free(redemption);
    if (session == NULL)
        return;
    if (failure != NULL) {
        deny(session, failure);
        return;
    }
    struct join_event event = {
        .kind = JOIN_EVENT_REDEEMED, .written = true, .membership = membership_of(session)};
    handle_event(session, &event);
}

static void redeem(struct session *session)
{
    static struct admission_made made;
    struct node_join_server *server = session->server;
    const struct node_pool *pool = server->pool;
    struct ppn_failure why = {0};
    struct admission_keypair pair;
    struct redemption *redemption = calloc(1, sizeof(*redemption));
    struct admission_signer signer = node_identity_signer(&pool->identity, &pair);
    enum ppn_error error = redemption != NULL
                               ? node_log_check_latest(server->log, &why)
                               : ppn_fail(&why, PPN_ERROR_NO_MEMORY, "out of memory");
    if (error == PPN_OK)
        error = admission_make_redeem(pool->log, &signer, node_time_now(server->time),
                                      &session->request, &made, &why);
    admission_keypair_wipe(&pair);
    if (error != PPN_OK) {
        free(redemption);
        why.code = error;
        deny(session, &why);
        return;
    }
    *redemption = (struct redemption){server, session->id};
    node_log_submit(server->log, admission_made_slice(&made), on_redeemed, redemption);
}

/* Passes an event to join_limits and carries out the decision. This may free the session. */
static void handle_event(struct session *session, struct join_event *event)
{
    struct join_update update;
    struct ppn_failure why;
    event->session = session->id;
    step(session->server, event, &update);
    switch (update.act) {
    case JOIN_NOTHING:
    case JOIN_BUSY:
    case JOIN_OPEN:
        return;
    case JOIN_END:
        end_session(session, false);
        return;
    case JOIN_ADMIT:
        admit(session);
        return;
    case JOIN_REDEEM:
        redeem(session);
        return;
    case JOIN_DENY:
        (void)join_denial(update.denial, &why);
        deny(session, &why);
        return;
    case JOIN_WAIT:
        if (update.tell)
            tell_members(session);
        if (!send_status(session, WIRE_JOIN_PENDING, NULL))
            end_session(session, false);
        return;
    case JOIN_TELL:
        tell_members(session);
        return;
    case JOIN_SERVE:
        serve_admin(session);
        return;
    }
    PPN_UNREACHABLE();
}

/* Outside the office, an invite must say whose machine it is for. Otherwise the machine waits for an
 * admin, like one without an invite. */
static bool may_redeem(const struct session *session)
{
    const struct node_pool *pool = session->server->pool;
    return session->request.has_invite &&
           !(admission_invite_is_for_office(pool->log, node_time_now(session->server->time),
                                            &session->request) &&
             node_join_is_outside(pool, &pool->identity.id, session->from.address));
}

static void take_request(struct session *session, const struct wire_join_message *message)
{
    const struct node_pool *pool = session->server->pool;
    struct ppn_slice bytes = message->request;
    if (bytes.size > sizeof(session->request_bytes) ||
        admission_request_decode(admission_crypto_sodium(), bytes, &session->request) != PPN_OK ||
        !ppn_node_id_equal(&session->request.node, &session->peer)) {
        deny(session, &PPN_FAILURE(PPN_ERROR_INVALID, "the join request is malformed"));
        return;
    }
    if (!ppn_hash_equal(&session->request.network, &pool->network)) {
        deny(session,
             &PPN_FAILURE(PPN_ERROR_CONFLICT, "this machine is asking to join another pool"));
        return;
    }
    struct ppn_failure why = {};
    if (admission_check_name(pool->log, &session->peer, session->request.name, &why) != PPN_OK) {
        deny(session, &why);
        return;
    }
    memcpy(session->request_bytes, bytes.data, bytes.size);
    session->request_size = bytes.size;
    struct join_event event = {.kind = JOIN_EVENT_REQUEST,
                               .membership = membership_of(session),
                               .has_invite = may_redeem(session)};
    handle_event(session, &event);
}

/* The session ends at once, and the machine asks again. So it holds no place while it waits. */
static void take_state_key(struct session *session, struct ppn_slice request)
{
    const struct node_join_server_hooks *hooks = &session->server->hooks;
    struct wire_join_message answer = {.kind = WIRE_JOIN_DATA}, done = {.kind = WIRE_JOIN_DONE};
    struct ppn_failure why = {0};
    if (hooks->state_key(hooks->context, &session->peer, request, &answer.data, &why) != PPN_OK) {
        deny(session, &why);
        return;
    }
    bool sent = answer.data.size > 0 ? send_message(session, &answer)
                                     : send_status(session, WIRE_JOIN_PENDING, NULL);
    end_session(session, sent && send_message(session, &done));
}

/* Checks the limits before it decodes the message. False: the session has ended. */
static bool take_message(struct session *session, struct ppn_slice bytes)
{
    struct wire_join_message message;
    struct node_join_server *server = session->server;
    struct join_event event = {.kind = JOIN_EVENT_MESSAGE, .admin = is_admin(session)};
    uint64_t id = session->id;
    handle_event(session, &event);
    if (find(server, id) == NULL)
        return false;
    enum join_state state = join_limits_state(&server->limits, id);
    if (wire_join_decode(bytes, &message) != PPN_OK) {
        end_session(session, false);
    } else if (message.kind == WIRE_JOIN_REQUEST && state == JOIN_REQUEST) {
        take_request(session, &message);
    } else if (message.kind == WIRE_JOIN_STATE_KEY && state == JOIN_REQUEST) {
        take_state_key(session, message.data);
    } else if (message.kind == WIRE_JOIN_ADMIN) {
        event.kind = JOIN_EVENT_ADMIN;
        handle_event(session, &event);
    } else if (message.kind == WIRE_JOIN_DATA) {
        if (state != JOIN_ADMIN || node_admin_pipe_write(session->pipe, message.data) != PPN_OK)
            end_session(session, false);
    } else if (message.kind == WIRE_JOIN_KEEPALIVE && state == JOIN_PENDING) {
        struct wire_join_message answer = {.kind = WIRE_JOIN_KEEPALIVE};
        if (!send_message(session, &answer))
            end_session(session, false);
    } else if (message.kind == WIRE_JOIN_DONE || message.kind == WIRE_JOIN_REQUEST) {
        end_session(session, false);
    }
    return find(server, id) != NULL;
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct session *session = context;
    size_t all = bytes.size;
    while (bytes.size > 0) {
        uint8_t handshake[WIRE_CHANNEL_HANDSHAKE_MAX];
        struct ppn_writer out = ppn_writer(handshake, sizeof(handshake));
        struct wire_channel_event event;
        enum ppn_error error = wire_channel_receive(&session->channel, &bytes, &out, &event);
        if (out.size > 0 && os_stream_write(session->stream, ppn_written(&out)) != PPN_OK)
            error = PPN_ERROR_FULL;
        if (error != PPN_OK) {
            ppn_log(PPN_LOG_DEBUG, "join-channel", "cause=\"%s\"", ppn_error_text(error));
            end_session(session, true);
            return all;
        }
        if (event.kind == WIRE_CHANNEL_READY) {
            struct join_event proven = {.kind = JOIN_EVENT_PROVEN};
            session->peer = event.peer;
            handle_event(session, &proven);
        } else if (event.kind == WIRE_CHANNEL_ENDED) {
            end_session(session, true);
            return all;
        } else if (event.kind == WIRE_CHANNEL_MESSAGE && !take_message(session, event.message)) {
            return all;
        }
    }
    return all;
}

static void on_drain(void *context)
{
    struct session *session = context;
    struct join_event event = {.kind = JOIN_EVENT_DRAINED};
    enum join_state state = join_limits_state(&session->server->limits, session->id);
    if (state != JOIN_SENDING && state != JOIN_ADMIN)
        return;
    handle_event(session, &event);
    if (state == JOIN_SENDING)
        send_log(session);
    else
        node_admin_pipe_resume(session->pipe);
}

static void on_close(void *context, enum ppn_error reason, const char *text)
{
    struct session *session = context;
    (void)reason;
    (void)text;
    session->stream = NULL;
    end_session(session, false);
}

static const struct os_stream_handler stream_handler = {
    .on_read = on_read, .on_drain = on_drain, .on_close = on_close};

/* Replaces an old secret when a connection comes. A cookie is valid for one or two periods of
 * COOKIE_LIFE_S. */
static void rotate_secrets(struct node_join_server *server)
{
    struct ppn_instant now = os_now(server->pool->loop);
    struct ppn_instant long_ago = ppn_after(server->cookie_until, ppn_seconds(COOKIE_LIFE_S));
    if (!ppn_due(server->cookie_until, now))
        return;
    if (ppn_due(long_ago, now))
        os_random_bytes(server->cookie_secrets[0], 32);
    memcpy(server->cookie_secrets[1], server->cookie_secrets[0], 32);
    os_random_bytes(server->cookie_secrets[0], 32);
    server->cookie_until = ppn_after(now, ppn_seconds(COOKIE_LIFE_S));
}

static enum ppn_error start_channel(struct session *session, bool cookie)
{
    struct node_join_server *server = session->server;
    uint8_t handshake[WIRE_CHANNEL_HANDSHAKE_MAX];
    struct ppn_writer nothing = ppn_writer(handshake, sizeof(handshake));
    rotate_secrets(server);
    struct wire_channel_config config = {
        .role = WIRE_CHANNEL_SERVER,
        .self = server->pool->identity.id,
        .secret_key = server->pool->identity.secret_key,
        .network = server->pool->network,
        .cookie_required = cookie,
        .buffer = session->buffer,
        .buffer_size = sizeof(session->buffer),
    };
    os_random_bytes(config.randomness, sizeof(config.randomness));
    memcpy(config.cookie_secrets, server->cookie_secrets, sizeof(config.cookie_secrets));
    memcpy(config.source, session->from.address, sizeof(config.source));
    return wire_channel_init(&session->channel, &config, &nothing);
}

/* Sends "busy" if that does not block, and closes. It keeps no state for the connection. */
static void turn_away(struct node_join_server *server, int fd)
{
    uint8_t bytes[WIRE_CHANNEL_HANDSHAKE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    wire_channel_busy(&writer);
    if (write(fd, writer.data, writer.size) < 0)
        ppn_log(PPN_LOG_DEBUG, "join-busy-unsent", "cause=\"%s\"", strerror(errno));
    (void)close(fd);
    os_listener_release(server->listener);
}

static void on_accept(void *context, int fd, const struct ppn_endpoint *from)
{
    struct node_join_server *server = context;
    struct ppn_failure failure = {0};
    struct join_event event = {.kind = JOIN_EVENT_ACCEPT};
    struct join_update update;
    uint32_t slot = 0;
    memcpy(event.source, from->address, sizeof(event.source));
    step(server, &event, &update);
    struct session *session = update.act == JOIN_OPEN ? calloc(1, sizeof(*session)) : NULL;
    if (session == NULL) {
        event = (struct join_event){.kind = JOIN_EVENT_CLOSED, .session = update.session};
        step(server, &event, &update);
        turn_away(server, fd);
        return;
    }
    while (server->sessions[slot] != NULL)
        slot++;
    PPN_ASSERT(slot < JOIN_SESSIONS_MAX);
    *session = (struct session){.server = server, .from = *from, .id = update.session};
    struct os_stream_config config = {.handler = &stream_handler, .context = session};
    server->sessions[slot] = session;
    if (os_stream_adopt(server->pool->loop, fd, &config, &session->stream, &failure) != PPN_OK) {
        session->stream = NULL;
        end_session(session, false);
    } else if (start_channel(session, update.cookie) != PPN_OK) {
        end_session(session, false);
    }
}

static void on_timer(void *context)
{
    struct node_join_server *server = context;
    struct join_event event = {.kind = JOIN_EVENT_TICK};
    struct join_update update;
    for (step(server, &event, &update); update.act != JOIN_NOTHING; step(server, &event, &update)) {
        struct session *session = find(server, update.session);
        PPN_ASSERT(session != NULL);
        if (update.act == JOIN_TELL)
            tell_members(session);
        else
            end_session(session, false);
    }
}

void node_join_server_members(struct node_join_server *server)
{
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        struct session *session = server->sessions[i];
        enum join_state state =
            session != NULL ? join_limits_state(&server->limits, session->id) : JOIN_FREE;
        if (state != JOIN_PENDING && state != JOIN_ADMIN)
            continue;
        struct join_event event = {.kind = JOIN_EVENT_MEMBERSHIP,
                                   .membership = membership_of(session),
                                   .admin = is_admin(session)};
        handle_event(session, &event);
    }
}

struct node_join_server *node_join_server_new(const struct node_join_server_config *config)
{
    struct node_join_server *server = calloc(1, sizeof(*server));
    if (server == NULL)
        return NULL;
    server->pool = config->pool;
    server->time = config->time;
    server->log = config->log;
    server->joins = config->joins;
    server->hooks = config->hooks;
    os_random_bytes(server->cookie_secrets, sizeof(server->cookie_secrets));
    join_limits_init(&server->limits, os_now(config->pool->loop), os_random_u64());
    os_timer_init(&server->timer, config->pool->loop, on_timer, server);
    return server;
}

enum ppn_error node_join_server_listen(struct node_join_server *server, struct ppn_failure *failure)
{
    const struct node_options *options = &server->pool->options;
    struct os_listener_config config = {
        .bind.port = options->listen.port,
        .connections_max = JOIN_SESSIONS_MAX + 1, /* one more, to answer "busy" */
        .on_accept = on_accept,
        .context = server,
    };
    PPN_ASSERT(server->listener == NULL);
    if (options->listen.host[0] != '\0' &&
        os_endpoint_parse(options->listen.host, options->listen.port, &config.bind) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_INVALID, "listen: '%s' is not a numeric address",
                        options->listen.host);
    return os_listener_open(server->pool->loop, &config, &server->listener, failure);
}

bool node_join_server_up(const struct node_join_server *server)
{
    return server->listener != NULL;
}

void node_join_server_shut(struct node_join_server *server)
{
    if (server == NULL || server->listener == NULL)
        return;
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        if (server->sessions[i] != NULL)
            end_session(server->sessions[i], false);
    }
    os_timer_stop(&server->timer);
    os_listener_close(server->listener);
    server->listener = NULL;
}

void node_join_server_free(struct node_join_server *server)
{
    node_join_server_shut(server);
    free(server);
}
