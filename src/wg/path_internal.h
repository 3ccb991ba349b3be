// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the path core's files only. */

#include "lib/model/endpoint.h"
#include "wg/path.h"

void path_emit(struct path_updates *updates, const struct path_update *update);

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

/* path_current.c */

struct path_candidate *path_used(struct path *path);
/* Packets were sent within the last minute, or no path is proven. */
bool path_needed(const struct path *path, struct ppn_instant now);
/* How long to wait for an answer. */
struct ppn_duration path_timeout(const struct path_candidate *candidate);
/* Time until the next ping on a proven path. */
struct ppn_duration path_pace(const struct path *path, const struct path_candidate *candidate,
                              struct ppn_instant now);

/* path_answer.c */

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

/* path_quiet.c */

bool path_is_quiet(const struct path *path, struct ppn_instant now);
/* When a proven candidate needs its next ping. */
struct ppn_instant path_next_ping(const struct path *path, const struct path_candidate *candidate,
                                  struct ppn_instant now);
/* Moves the pings of proven candidates forward, if path_next_ping is now earlier. */
void path_advance_pings(struct path *path, struct ppn_instant now);
/* The path may have changed, so it is not quiet for PATH_QUIET_AFTER_MS. */
void path_end_quiet(struct path *path, struct ppn_instant now);
/* WireGuard has carried this many bytes since its last reading, at path->looked_at. */
void path_take_bytes(struct path *path, struct ppn_instant now, uint64_t sent, uint64_t received);
/* The path in use has just worked in both directions. */
void path_clear_doubts(struct path_quiet *quiet);
/* The peer's ping on the path in use counts as PATH_GOSSIP_PING_RECEIVED. */
void path_take_gossip(struct path *path, struct ppn_instant now, enum path_gossip gossip);

/* path_mtu.c */

void path_mtu_init(struct path_mtu *mtu);
/* Sends a large PING if one is due. */
void path_mtu_run(struct path *path, struct path_candidate *candidate, struct ppn_instant now,
                  struct path_updates *updates);
void path_mtu_answered(struct path_mtu *mtu, struct ppn_instant now);
void path_mtu_failed(struct path_mtu *mtu, struct ppn_instant now, bool certain);
struct ppn_instant path_mtu_deadline(const struct path *path,
                                     const struct path_candidate *candidate);
