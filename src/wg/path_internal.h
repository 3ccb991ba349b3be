// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the path core's files only. */

#include "base/endpoint.h"
#include "wg/path.h"

void path_emit(struct path_updates *updates, const struct path_update *update);
struct path_candidate *path_used(struct path *path);

/* Marks a request as sent, with a new nonce. */
void path_request_sent(struct path *path, struct path_request *request,
                       const struct path_candidate *candidate, struct ppn_instant now);

/* Whether the time to wait for the answer is over. If this machine was busy and checks late, it
 * waits a little longer: the answer may be in the socket already. */
bool path_request_missed(struct path_request *request, struct ppn_instant now);

static inline struct ppn_duration path_shorter(struct ppn_duration a, struct ppn_duration b)
{
    return a.ns < b.ns ? a : b;
}

/* path_answer.c */

/* Time until the next ping on a proven path. */
struct ppn_duration path_pace(const struct path *path, const struct path_candidate *candidate,
                              struct ppn_instant now);
void path_outcome(struct path_candidate *candidate, bool answered);
void path_take_answer(struct path *path, struct ppn_instant now, const struct path_event *event);
void path_take_stale(struct path *path, struct ppn_instant now, uint64_t nonce);
void path_take_too_big(struct path *path, struct ppn_instant now, uint64_t nonce);

/* path_candidates.c */

enum ppn_error path_take_candidates(struct path *path, struct ppn_instant now,
                                    const struct path_event *event);
/* The candidate for an endpoint that the peer sent from; a new one if needed. NULL: the endpoint is
 * most likely a relay's. */
struct path_candidate *path_heard_candidate(struct path *path, const struct ppn_endpoint *from,
                                            struct ppn_instant now);
/* Handles the relay's answer with the port of the peer's mailbox. 0: no mailbox is free. */
void path_mailbox(struct path *path, struct path_candidate *candidate, uint16_t port,
                  struct ppn_instant now);

/* path_mtu.c */

void path_mtu_init(struct path_mtu *mtu);
/* Sends a large PING if one is due. */
void path_mtu_run(struct path *path, struct path_candidate *candidate, struct ppn_instant now,
                  struct path_updates *updates);
void path_mtu_answered(struct path_mtu *mtu, struct ppn_instant now);
void path_mtu_failed(struct path_mtu *mtu, struct ppn_instant now, bool certain);
struct ppn_instant path_mtu_deadline(const struct path *path,
                                     const struct path_candidate *candidate);
