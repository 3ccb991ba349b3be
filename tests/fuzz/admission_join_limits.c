// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/join_limits.h"
#include "fuzz.h"

/* Any events at a join port in any order: the limits and deadlines hold, and in the end no session
 * is left. */

enum { KNOWN = 64 };

static void check(const struct join_limits *limits, struct ppn_instant now)
{
    PPN_ASSERT(join_limits_count(limits, JOIN_PENDING) <= JOIN_PENDING_MAX);
    for (uint32_t i = 0; i < JOIN_SESSIONS_MAX; i++) {
        const struct join_session *session = &limits->sessions[i];
        uint32_t same = 0;
        if (session->state == JOIN_FREE)
            continue;
        for (uint32_t k = 0; k < JOIN_SESSIONS_MAX; k++)
            same += limits->sessions[k].state != JOIN_FREE &&
                    memcmp(limits->sessions[k].source, session->source, 16) == 0;
        PPN_ASSERT(same <= JOIN_SESSIONS_PER_SOURCE);
        bool young = session->state == JOIN_HANDSHAKE || session->state == JOIN_REQUEST;
        PPN_ASSERT(!young || session->deadline.ns - now.ns <= ppn_seconds(JOIN_HANDSHAKE_S).ns);
        PPN_ASSERT(join_limits_deadline(limits).ns != PPN_NEVER.ns);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct join_limits limits;
    struct join_update update;
    struct ppn_instant now = {0};
    uint64_t known[KNOWN] = {0};
    join_limits_init(&limits, now, size);
    for (size_t i = 0; i + 4 <= size; i += 4) {
        struct join_event event = {
            .kind = (enum join_event_kind)(data[i] % (JOIN_EVENT_TICK + 1)),
            .session = known[data[i + 1] % KNOWN],
            .membership = (enum admission_membership)(data[i + 2] % (ADMISSION_VOID + 1)),
            .has_invite = (data[i + 2] & 64) != 0,
            .written = (data[i + 2] & 128) != 0,
            .admin = (data[i + 2] & 32) != 0};
        enum join_state state = join_limits_state(&limits, event.session);
        event.source[15] = data[i + 2];
        now = ppn_after(now, ppn_ms((int64_t)data[i + 3] * data[i + 3]));
        /* The channel says these in order. */
        if ((event.kind == JOIN_EVENT_PROVEN && state != JOIN_HANDSHAKE) ||
            (event.kind == JOIN_EVENT_MESSAGE && state == JOIN_HANDSHAKE))
            continue;
        join_limits_step(&limits, now, &event, &update);
        if (update.act == JOIN_OPEN)
            known[data[i + 1] % KNOWN] = update.session;
        if (update.act == JOIN_END || update.act == JOIN_DENY)
            PPN_ASSERT(join_limits_state(&limits, update.session) == JOIN_FREE);
        check(&limits, now);
    }
    for (int round = 0; round < 4; round++) {
        struct join_event tick = {.kind = JOIN_EVENT_TICK};
        now = ppn_after(now, ppn_seconds(JOIN_SENDING_S));
        do
            join_limits_step(&limits, now, &tick, &update);
        while (update.act != JOIN_NOTHING);
    }
    PPN_ASSERT(join_limits_count(&limits, JOIN_FREE) == JOIN_SESSIONS_MAX);
    return 0;
}
