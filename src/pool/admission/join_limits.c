// SPDX-License-Identifier: ISC
#include "pool/admission/join_limits.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/step.h"

void join_limits_init(struct join_limits *limits, struct ppn_instant now, uint64_t seed)
{
    memset(limits, 0, sizeof *limits);
    limits->key = (struct ppn_hash_key){seed, ~seed};
    limits->minute = ppn_after(now, ppn_seconds(60));
}

static struct join_session *find(struct join_limits *limits, uint64_t id)
{
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        if (limits->sessions[i].state != JOIN_FREE && limits->sessions[i].id == id)
            return &limits->sessions[i];
    }
    return NULL;
}

enum join_state join_limits_state(const struct join_limits *limits, uint64_t id)
{
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        if (limits->sessions[i].state != JOIN_FREE && limits->sessions[i].id == id)
            return limits->sessions[i].state;
    }
    return JOIN_FREE;
}

uint32_t join_limits_count(const struct join_limits *limits, enum join_state state)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++)
        count += limits->sessions[i].state == state;
    return count;
}

static void say(struct join_update *update, enum join_act act, const struct join_session *session)
{
    PPN_ASSERT(update->act == JOIN_NOTHING);
    update->act = act;
    update->session = session->id;
}

static void end(struct join_session *session, struct join_update *update)
{
    say(update, JOIN_END, session);
    session->state = JOIN_FREE;
}

static void deny(struct join_session *session, enum join_denial why, struct join_update *update)
{
    say(update, JOIN_DENY, session);
    update->denial = why;
    session->state = JOIN_FREE;
}

static void turn_minute(struct join_limits *limits, struct ppn_instant now)
{
    if (!ppn_due(limits->minute, now))
        return;
    memset(limits->handshakes, 0, sizeof limits->handshakes);
    limits->news = 0;
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++)
        limits->sessions[i].messages = 0;
    limits->minute = ppn_after(now, ppn_seconds(60));
}

/* A machine can use every address of its IPv6 /64, so all of them count as one network. */
static bool one_network(const uint8_t a[static 16], const uint8_t b[static 16])
{
    return memcmp(a, b, 8) == 0 && !ppn_address_is_ipv4(a) && !ppn_address_is_ipv4(b);
}

/* A local user can connect from any address of 127.0.0.0/8, so all of them are one source. */
static void source_of(const uint8_t address[static 16], uint8_t source[static 16])
{
    static const uint8_t loopback[13] = {[10] = 0xff, 0xff, 127};
    memcpy(source, address, 16);
    if (memcmp(address, loopback, sizeof loopback) == 0)
        memset(source + sizeof loopback, 0, 16 - sizeof loopback);
}

/* A keyed hash chooses the counters of a source, so that an attacker cannot choose whose counters
 * he shares. Each source has two: if an attacker uses up one of them, the other one still lets the
 * source in. */
static bool may_shake_hands(struct join_limits *limits, const uint8_t source[static 16])
{
    uint16_t *counters[JOIN_SOURCE_ROWS];
    uint32_t least = JOIN_HANDSHAKES_PER_MIN;
    for (uint32_t row = 0; row < JOIN_SOURCE_ROWS; row++) {
        struct ppn_hash_key key = {limits->key.low + row, limits->key.high};
        uint64_t hash = ppn_hash64(key, ppn_slice(source, ppn_address_is_ipv4(source) ? 16 : 8));
        counters[row] = &limits->handshakes[row][hash % JOIN_SOURCES];
        least = *counters[row] < least ? *counters[row] : least;
    }
    if (least >= JOIN_HANDSHAKES_PER_MIN)
        return false;
    for (uint32_t row = 0; row < JOIN_SOURCE_ROWS; row++) {
        if (*counters[row] == least)
            (*counters[row])++;
    }
    return true;
}

/* Decides on a new connection, before any byte of it is read. */
static void accept(struct join_limits *limits, struct ppn_instant now,
                   const uint8_t address[static 16], struct join_update *update)
{
    uint8_t source[16];
    source_of(address, source);
    struct join_session *free = NULL;
    uint32_t same = 0, network = 0;
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        struct join_session *session = &limits->sessions[i];
        if (session->state == JOIN_FREE)
            free = free == NULL ? session : free;
        else
            same += memcmp(session->source, source, sizeof session->source) == 0;
        network += session->state != JOIN_FREE && one_network(session->source, source);
    }
    update->act = JOIN_BUSY;
    if (free == NULL || same >= JOIN_SESSIONS_PER_SOURCE || network >= JOIN_SESSIONS_PER_NETWORK ||
        !may_shake_hands(limits, source))
        return;
    update->act = JOIN_NOTHING;
    update->cookie = join_limits_count(limits, JOIN_HANDSHAKE) >= JOIN_COOKIES_ABOVE;
    *free = (struct join_session){.state = JOIN_HANDSHAKE,
                                  .id = ++limits->last_id,
                                  .deadline = ppn_after(now, ppn_seconds(JOIN_HANDSHAKE_S)),
                                  .silence = PPN_NEVER,
                                  .tell_at = PPN_NEVER,
                                  .until = PPN_NEVER};
    memcpy(free->source, source, sizeof free->source);
    say(update, JOIN_OPEN, free);
}

static void admit(struct join_session *session, struct ppn_instant now, struct join_update *update)
{
    session->state = JOIN_SENDING;
    session->silence = session->tell_at = PPN_NEVER;
    session->deadline = ppn_after(now, ppn_seconds(JOIN_PROGRESS_S));
    session->until = ppn_after(now, ppn_seconds(JOIN_SENDING_S));
    say(update, JOIN_ADMIT, session);
}

static void wait(struct join_limits *limits, struct join_session *session, struct ppn_instant now,
                 struct join_update *update)
{
    if (session->state == JOIN_PENDING)
        return;
    if (join_limits_count(limits, JOIN_PENDING) >= JOIN_PENDING_MAX) {
        deny(session, JOIN_DENIED_FULL, update);
        return;
    }
    session->state = JOIN_PENDING;
    session->deadline = PPN_NEVER;
    session->silence = ppn_after(now, ppn_seconds(JOIN_SILENCE_S));
    session->tell_at = ppn_after(now, ppn_seconds(JOIN_REPEAT_S));
    say(update, JOIN_WAIT, session);
    update->tell = limits->news < JOIN_NEWS_PER_MIN;
    limits->news += update->tell;
}

/* Decides the request from the machine's present membership. */
static void decide(struct join_limits *limits, struct join_session *session, struct ppn_instant now,
                   enum admission_membership membership, struct join_update *update)
{
    switch (membership) {
    case ADMISSION_MEMBER:
        admit(session, now, update);
        return;
    case ADMISSION_REVOKED:
        deny(session, JOIN_DENIED_REVOKED, update);
        return;
    case ADMISSION_DENIED:
        deny(session, JOIN_DENIED_BY_ADMIN, update);
        return;
    case ADMISSION_VOID:
    case ADMISSION_STRANGER:
    case ADMISSION_EXPIRED:
        break;
    }
    if (session->state == JOIN_REDEEMING) {
        deny(session, JOIN_DENIED_INVITE, update);
    } else if (session->invited) {
        PPN_ASSERT(session->state == JOIN_REQUEST);
        session->state = JOIN_REDEEMING;
        session->deadline = PPN_NEVER;
        session->silence = ppn_after(now, ppn_seconds(JOIN_SILENCE_S));
        say(update, JOIN_REDEEM, session);
    } else {
        wait(limits, session, now, update);
    }
}

static void take_request(struct join_limits *limits, struct join_session *session,
                         struct ppn_instant now, const struct join_event *event,
                         struct join_update *update)
{
    if (session->state != JOIN_REQUEST) {
        end(session, update);
        return;
    }
    session->invited = event->has_invite;
    decide(limits, session, now, event->membership, update);
}

static void take_redeemed(struct join_limits *limits, struct join_session *session,
                          struct ppn_instant now, const struct join_event *event,
                          struct join_update *update)
{
    if (session->state != JOIN_REDEEMING)
        return;
    if (event->written)
        decide(limits, session, now, event->membership, update);
    else
        deny(session, JOIN_DENIED_INVITE, update);
}

static void take_admin(struct join_limits *limits, struct join_session *session,
                       struct ppn_instant now, bool admin, struct join_update *update)
{
    if (session->state != JOIN_REQUEST) {
        end(session, update);
    } else if (!admin) {
        deny(session, JOIN_DENIED_NO_ADMIN, update);
    } else if (join_limits_count(limits, JOIN_ADMIN) >= JOIN_ADMINS_MAX) {
        deny(session, JOIN_DENIED_ADMINS, update);
    } else {
        session->state = JOIN_ADMIN;
        session->deadline = PPN_NEVER;
        session->silence = ppn_after(now, ppn_seconds(JOIN_ADMIN_SILENCE_S));
        session->until = ppn_after(now, ppn_seconds(JOIN_ADMIN_S));
        say(update, JOIN_SERVE, session);
    }
}

/* Ends the session if it sends too many messages, or if it is the session of an admin who has been
 * removed. No message can come before the handshake has ended. */
static void take_message(struct join_session *session, struct ppn_instant now, bool admin,
                         struct join_update *update)
{
    bool serving = session->state == JOIN_ADMIN;
    uint32_t most = serving ? JOIN_ADMIN_MESSAGES_PER_MIN : JOIN_MESSAGES_PER_MIN;
    PPN_ASSERT(session->state != JOIN_HANDSHAKE);
    if (++session->messages > most || (serving && !admin))
        end(session, update);
    else if (session->silence.ns != PPN_NEVER.ns)
        session->silence =
            ppn_after(now, ppn_seconds(serving ? JOIN_ADMIN_SILENCE_S : JOIN_SILENCE_S));
}

static void tick(struct join_limits *limits, struct ppn_instant now, struct join_update *update)
{
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        struct join_session *session = &limits->sessions[i];
        if (session->state == JOIN_FREE)
            continue;
        if (ppn_due(session->deadline, now) || ppn_due(session->silence, now) ||
            ppn_due(session->until, now)) {
            end(session, update);
            return;
        }
        if (ppn_due(session->tell_at, now)) {
            session->tell_at = ppn_after(now, ppn_seconds(JOIN_REPEAT_S));
            say(update, JOIN_TELL, session);
            return;
        }
    }
}

void join_limits_step(struct join_limits *limits, struct ppn_instant now,
                      const struct join_event *event, struct join_update *update)
{
    *update = (struct join_update){.act = JOIN_NOTHING};
    turn_minute(limits, now);
    if (event->kind == JOIN_EVENT_ACCEPT) {
        accept(limits, now, event->source, update);
        return;
    }
    if (event->kind == JOIN_EVENT_TICK) {
        tick(limits, now, update);
        return;
    }
    struct join_session *session = find(limits, event->session);
    if (session == NULL)
        return;
    switch (event->kind) {
    case JOIN_EVENT_PROVEN:
        PPN_ASSERT(session->state == JOIN_HANDSHAKE);
        session->state = JOIN_REQUEST;
        return;
    case JOIN_EVENT_MESSAGE:
        take_message(session, now, event->admin, update);
        return;
    case JOIN_EVENT_REQUEST:
        take_request(limits, session, now, event, update);
        return;
    case JOIN_EVENT_ADMIN:
        take_admin(limits, session, now, event->admin, update);
        return;
    case JOIN_EVENT_REDEEMED:
        take_redeemed(limits, session, now, event, update);
        return;
    case JOIN_EVENT_MEMBERSHIP:
        if (session->state == JOIN_PENDING)
            decide(limits, session, now, event->membership, update);
        else if (session->state == JOIN_ADMIN && !event->admin)
            end(session, update);
        return;
    case JOIN_EVENT_DRAINED:
        if (session->state == JOIN_SENDING)
            session->deadline = ppn_after(now, ppn_seconds(JOIN_PROGRESS_S));
        else if (session->state == JOIN_ADMIN)
            session->silence = ppn_after(now, ppn_seconds(JOIN_ADMIN_SILENCE_S));
        return;
    case JOIN_EVENT_CLOSED:
        session->state = JOIN_FREE;
        return;
    case JOIN_EVENT_ACCEPT:
    case JOIN_EVENT_TICK:
        break;
    }
    PPN_UNREACHABLE();
}

struct ppn_instant join_limits_deadline(const struct join_limits *limits)
{
    struct ppn_instant at = PPN_NEVER;
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        const struct join_session *session = &limits->sessions[i];
        if (session->state == JOIN_FREE)
            continue;
        at = ppn_earlier(at, ppn_earlier(session->deadline, session->silence));
        at = ppn_earlier(at, ppn_earlier(session->tell_at, session->until));
    }
    return at;
}

enum ppn_error join_denial(enum join_denial why, struct ppn_failure *failure)
{
    switch (why) {
    case JOIN_DENIED_REVOKED:
        return ppn_fail_with(
            failure, PPN_ERROR_REFUSED, PPN_NEXT(REJOIN),
            "this machine was revoked; to join again with a new identity and keep its VMs: {next}");
    case JOIN_DENIED_BY_ADMIN:
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(REJOIN),
                             "an admin denied this machine; if that was a mistake, ask again with "
                             "a new identity: {next}");
    case JOIN_DENIED_INVITE:
        return ppn_fail(
            failure, PPN_ERROR_REFUSED,
            "the invite does not admit this machine: it was used up or closed elsewhere");
    case JOIN_DENIED_FULL:
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "too many machines are waiting for approval; this machine will try again");
    case JOIN_DENIED_NO_ADMIN:
        return ppn_fail_with(
            failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_ADMINS),
            "this key is not an admin of the pool; {next} on a member lists the admins");
    case JOIN_DENIED_ADMINS:
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "too many admin requests are in progress here; try again");
    }
    PPN_UNREACHABLE();
}
