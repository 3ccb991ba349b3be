// SPDX-License-Identifier: ISC
#include "pool/fleet/fleet.h"

#include <stdlib.h>
#include <string.h>

#include "pool/fleet/fleet_internal.h"

/* THE LIFE OF A REQUEST
 *
 * The origin is the node that a person asked for a VM; it owns the request. The target is the node
 * that runs the VM. For each request and origin the target keeps one record, the hold. Origin and
 * target may be the same node.
 *
 *   origin                                       target
 *   ------                                       ------
 *   [CLAIMING] who else has this id?
 *   PLACING    rank, take the first
 *   PREPARING(n) =disk=  -- PREPARE(n) -------->  FITTING: does it fit into this node now?
 *      accepted                                   PREPARING(n) =disk=  reserved; image, disk, seed
 *                     <------- WORKING(n) ------
 *                     <------- PREPARED(n) -----  PREPARED(n)
 *   COMMITTED(n) =disk=  -- COMMIT(n) --------->  LAUNCHING(n) =disk=  starts QEMU
 *                     <------- IN_SERVICE(n) ---  IN_SERVICE =disk=
 *   IN_SERVICE
 *
 * `=disk=` means: the record is durable before the next step in the diagram begins. n is the number
 * of the attempt. Each candidate that the origin tries is one attempt.
 *
 * INVARIANTS
 *   1. The origin commits an attempt at most once, and never an attempt that it has abandoned. At
 *      any time at most one attempt of a request can still become a VM.
 *   2. After COMMITTED(n) is durable, the origin gives up attempt n only if the target says
 *      CANCELLED or FAILED. These are durable at the target. REFUSED is not: it ends only an
 *      attempt that was not committed, because it may be the answer to an older copy of PREPARE
 *      than the one that was accepted.
 *   3. The target launches attempt n only if it is PREPARED(n) and COMMIT(n) has come, and only
 *      after LAUNCHING(n) is durable. It never launches an attempt with the number of a tombstone
 *      or a lower one, however late a message arrives.
 *   4. The target says CANCELLED or FAILED only after the tombstone is durable. This also holds for
 *      an attempt that it has never heard of.
 *   5. The origin tells the client "accepted" only after PREPARING(1) is durable, and "there is no
 *      VM" only after FAILED is durable.
 *   6. Every reservation ends: the VM is in service, or the origin cancels the attempt, or the
 *      target writes a tombstone after a long silence of the origin.
 *
 * So a request at one origin ends with exactly one VM, or with a final "no". It never gives two
 * VMs.
 *
 * WHAT CAN FAIL, AND WHAT HAPPENS THEN
 *   a message is lost                    It is sent again until it is answered or not needed any
 *                                        more.
 *   a message comes twice or late        The receiver answers from its records. Attempt numbers and
 *                                        tombstones show that a message is old.
 *   the target refuses                   It says REFUSED. The origin tries the next candidate.
 *   the origin asks for too many at once The target says WORKING and keeps nothing. A repeated
 *                                        PREPARE gets the next free place.
 *   the target does not answer PREPARE   After prepare_silence the origin abandons the attempt,
 *                                        with a durable record. It sends CANCEL until it gets
 *                                        CANCELLED. Meanwhile it tries the next candidate.
 *   the target dies before COMMIT        The same, but at once.
 *   the target dies after COMMIT         The request is shown as lost with its node. COMMIT is sent
 *                                        again. The request is settled when the node returns, and
 *                                        is final when the node is removed from the network.
 *   the VM does not start                The target writes a tombstone and says FAILED. The origin
 *                                        tries the next candidate.
 *   the origin dies before COMMIT        The target asks the origin after hold_query and releases
 *                                        the reservation after hold_release. If COMMIT comes later,
 *                                        the tombstone answers it, and the origin tries the next
 *                                        candidate.
 *   the origin restarts                  It reads its state from the disk and sends PREPARE or
 *                                        COMMIT again.
 *   the target restarts in PREPARING     It prepares again from scratch. If COMMIT comes meanwhile,
 *                                        it waits.
 *   the target restarts in LAUNCHING     It asks for LAUNCH again. If the VM runs already, LAUNCH
 *                                        only reports that.
 *   the disk of the origin is full       Before acceptance: FAILED (no_space), and nothing is kept.
 *                                        Later: it tries to write again.
 *   the disk of the target is full       Before the reservation is durable: REFUSED (no_space).
 *                                        Later: it tries to write again, and the origin waits.
 *   there is no candidate                Before acceptance: FAILED at once, and nothing is kept.
 *                                        Later: FAILED, too. But if a node did not answer, or the
 *                                        origin restarted, the origin first waits up to `patience`
 *                                        for a candidate.
 *   the same id again at the same        The origin reports the state or the result again. Nothing
 *   origin                               is done twice.
 *   the same id at another origin        The origins ask all members (claim.c). One origin wins,
 *                                        and the other follows it.
 *   the same, and a member is            If the member was heard of after the id was made, the
 *   unreachable                          request fails and names the member. If not, the member was
 *                                        off or disconnected before the id existed, and the origin
 *                                        goes on without it. So if a client reaches both sides of
 *                                        such a partition and gives both the same id, it gets two
 *                                        VMs. To refuse the request instead would stop every
 *                                        repeated request while any node is off.
 *   somebody removes the VM              The hold becomes a tombstone of the kind REMOVED. It
 *                                        answers a late COMMIT or CLAIM: the VM was in service. The
 *                                        VM is not started again.
 *   old records are deleted after days   The origin refuses ids older than history_keep (STALE). If
 *                                        an attempt was committed longer ago than commit_trust and
 *                                        the target does not know it, the request is LOST and is
 *                                        not done again. */

static void defaults(struct fleet_config *config)
{
    struct {
        struct ppn_duration *field, value;
    } const table[] = {
        {&config->retry_first, ppn_ms(500)},
        {&config->retry_max, ppn_seconds(15)},
        {&config->prepare_silence, ppn_seconds(8)},
        {&config->prepare_max, ppn_seconds(3600)},
        {&config->patience, ppn_seconds(120)},
        {&config->claim_patience, ppn_seconds(10)},
        {&config->fit_silence, ppn_seconds(5)},
        {&config->hold_query, ppn_seconds(30)},
        {&config->hold_release, ppn_seconds(600)},
        {&config->clock_skew, ppn_seconds(60)},
        {&config->history_keep, ppn_seconds(3 * 24 * 3600)},
        {&config->commit_trust, ppn_seconds(24 * 3600)},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++)
        if (table[i].field->ns == 0)
            *table[i].field = table[i].value;
    /* A tombstone must be kept longer than commit_trust. Otherwise a late commit could start its VM
     * a second time. */
    PPN_ASSERT(config->commit_trust.ns + config->clock_skew.ns < config->history_keep.ns);
    PPN_ASSERT(config->hold_query.ns < config->hold_release.ns);
}

struct fleet *fleet_init(const struct fleet_config *config, struct ppn_instant now, uint64_t seed)
{
    PPN_ASSERT(!ppn_node_id_is_zero(&config->self));
    struct fleet *fleet = calloc(1, sizeof(*fleet));
    if (fleet == NULL)
        return NULL;
    fleet->config = *config;
    defaults(&fleet->config);
    fleet->now = now;
    fleet->next = PPN_NEVER;
    ppn_random_init(&fleet->random, seed);
    return fleet;
}

static void free_garbage(struct fleet *fleet)
{
    while (fleet->garbage != NULL) {
        struct blob *blob = fleet->garbage;
        fleet->garbage = blob->next;
        free(blob);
    }
}

void fleet_free(struct fleet *fleet)
{
    if (fleet == NULL)
        return;
    for (uint32_t i = 0; i < fleet->request_count; i++)
        fleet_request_free(fleet, fleet->requests[i]);
    for (uint32_t i = 0; i < fleet->hold_count; i++)
        fleet_hold_free(fleet, fleet->holds[i]);
    free_garbage(fleet);
    free(fleet);
}

enum {
    /* A record may act, be written and act again within one step. Further work waits for the next
     * step. */
    ROUNDS_MAX = 4,
    PERSIST_RETRY_MS = 1000,
    SWEEP_S = 600,
    SLEPT_MS = 5000
};

static void run_request(struct fleet *fleet, struct request *request)
{
    for (int round = 0; round < ROUNDS_MAX && !request->gone; round++) {
        if (request->node_state != FLEET_NODE_REACHABLE)
            fleet_request_on_node_state(fleet, request);
        if (request->gone || !ppn_due(request->due, fleet->now))
            return;
        if (request->disk.dirty && request->disk.ticket == 0) {
            struct fleet_row row;
            fleet_request_row(request, &row);
            fleet_persist(fleet, &row, &request->disk);
        }
        if (request->disk.ticket != 0)
            request->due = PPN_NEVER; /* until PERSISTED */
        else
            fleet_request_act(fleet, request);
    }
}

static void run_hold(struct fleet *fleet, struct hold *hold)
{
    for (int round = 0; round < ROUNDS_MAX && !hold->gone; round++) {
        if (!ppn_due(hold->due, fleet->now))
            return;
        if (hold->disk.dirty && hold->disk.ticket == 0) {
            struct fleet_row row;
            fleet_hold_row(hold, &row);
            fleet_persist(fleet, &row, &hold->disk);
        }
        if (hold->disk.ticket != 0)
            hold->due = PPN_NEVER;
        else
            fleet_hold_act(fleet, hold);
    }
}

static void sweep(struct fleet *fleet)
{
    if (!ppn_due(fleet->sweep, fleet->now))
        return;
    if (fleet_expire(fleet))
        fleet->sweep = ppn_after(fleet->now, ppn_seconds(SWEEP_S));
}

/* Frees the records that are marked `gone`, and computes the next deadline. */
static void settle_tables(struct fleet *fleet)
{
    struct ppn_instant next = fleet->sweep;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < fleet->request_count; i++) {
        struct request *request = fleet->requests[i];
        if (request->gone) {
            fleet_request_free(fleet, request);
            continue;
        }
        next = ppn_earlier(next, request->due);
        if (request->node_state != FLEET_NODE_REACHABLE)
            next = fleet->now;
        fleet->requests[kept++] = request;
    }
    fleet->request_count = kept;
    kept = 0;
    for (uint32_t i = 0; i < fleet->hold_count; i++) {
        struct hold *hold = fleet->holds[i];
        if (hold->gone) {
            fleet_hold_free(fleet, hold);
            continue;
        }
        next = ppn_earlier(next, hold->due);
        fleet->holds[kept++] = hold;
    }
    fleet->hold_count = kept;
    fleet->next = fleet->request_count + fleet->hold_count ? next : PPN_NEVER;
}

/* A record that finds no room for its actions stays due, so the next step comes at once. */
static void run(struct fleet *fleet)
{
    sweep(fleet);
    fleet_trim_requests(fleet);
    for (uint32_t i = 0; i < fleet->request_count && fleet_has_room(fleet); i++)
        run_request(fleet, fleet->requests[i]);
    for (uint32_t i = 0; i < fleet->hold_count && fleet_has_room(fleet); i++)
        run_hold(fleet, fleet->holds[i]);
    settle_tables(fleet);
}

static void request_persisted(struct fleet *fleet, struct request *request, enum ppn_error code)
{
    request->disk.ticket = 0;
    request->due = fleet->now;
    if (code == PPN_OK) {
        request->disk.stored = true;
        return;
    }
    if (request->disk.stored) {
        request->disk.dirty = true;
        request->due = ppn_after(fleet->now, ppn_ms(PERSIST_RETRY_MS));
        return;
    }
    request->disk.dirty = false;
    fleet_request_settle(fleet, request, FLEET_REQUEST_FAILED,
                         fleet_settled(request) ? request->code : code,
                         fleet_settled(request) ? request->reason : NULL);
}

static void hold_persisted(struct fleet *fleet, struct hold *hold, enum ppn_error code)
{
    hold->disk.ticket = 0;
    hold->due = fleet->now;
    if (code == PPN_OK) {
        hold->disk.stored = true;
    } else if (!hold->disk.stored && hold->state == FLEET_HOLD_PREPARING) {
        fleet_hold_refused_by_disk(fleet, hold, code);
    } else {
        hold->disk.dirty = true;
        hold->due = ppn_after(fleet->now, ppn_ms(PERSIST_RETRY_MS));
    }
}

static enum ppn_error on_persisted(struct fleet *fleet, const struct fleet_event *event)
{
    enum ppn_error code = event->kind == FLEET_EVENT_PERSISTED ? PPN_OK
                          : event->code == PPN_OK              ? PPN_ERROR_IO
                                                               : event->code;
    for (uint32_t i = 0; event->ticket != 0 && i < fleet->request_count; i++) {
        if (fleet->requests[i]->disk.ticket == event->ticket) {
            request_persisted(fleet, fleet->requests[i], code);
            return PPN_OK;
        }
    }
    for (uint32_t i = 0; event->ticket != 0 && i < fleet->hold_count; i++) {
        if (fleet->holds[i]->disk.ticket == event->ticket) {
            hold_persisted(fleet, fleet->holds[i], code);
            return PPN_OK;
        }
    }
    return PPN_OK; /* the ticket belongs to a deleted record */
}

/* Refuses numbers that no correct node sends. A target may write a record for each attempt, so this
 * limits how much one origin can make it write. */
static bool well_formed(const struct fleet_msg *message)
{
    bool per_request = message->kind == FLEET_MSG_QUERY || message->kind == FLEET_MSG_STATUS ||
                       message->kind == FLEET_MSG_CLAIM || message->kind == FLEET_MSG_CLAIM_ANSWER;
    return (message->attempt > 0 || per_request) && message->attempt <= FLEET_ATTEMPTS_MAX &&
           (unsigned)message->step < FLEET_STEP_COUNT && message->percent <= 100 &&
           (unsigned)message->phase < FLEET_PHASE_COUNT &&
           (unsigned)message->code < PPN_ERROR_COUNT &&
           memchr(message->reason, '\0', sizeof(message->reason)) != NULL;
}

static void on_message(struct fleet *fleet, const struct ppn_node_id *from,
                       const struct fleet_msg *message)
{
    if (!well_formed(message) || ppn_node_id_is_zero(from))
        return;
    switch (message->kind) {
    case FLEET_MSG_PREPARE:
    case FLEET_MSG_COMMIT:
    case FLEET_MSG_CANCEL:
        fleet_hold_on_message(fleet, from, message);
        break;
    case FLEET_MSG_STATUS:
        if (message->attempt > 0) {
            fleet_hold_on_message(fleet, from, message);
            break;
        }
        fleet_request_on_message(fleet, from, message);
        break;
    case FLEET_MSG_WORKING:
    case FLEET_MSG_PREPARED:
    case FLEET_MSG_REFUSED:
    case FLEET_MSG_IN_SERVICE:
    case FLEET_MSG_FAILED:
    case FLEET_MSG_CANCELLED:
        fleet_request_on_message(fleet, from, message);
        break;
    case FLEET_MSG_QUERY:
        fleet_on_query(fleet, from, message);
        break;
    case FLEET_MSG_CLAIM:
        fleet_on_claim(fleet, from, message);
        break;
    case FLEET_MSG_CLAIM_ANSWER:
        fleet_on_claim_answer(fleet, from, message);
        break;
    }
}

static enum ppn_error handle(struct fleet *fleet, const struct fleet_event *event)
{
    switch (event->kind) {
    case FLEET_EVENT_TICK:
    case FLEET_EVENT_START:
        return PPN_OK;
    case FLEET_EVENT_RESTORE:
        return PPN_ERROR_CONFLICT; /* too late */
    case FLEET_EVENT_SUBMIT:
        return fleet_on_submit(fleet, event);
    case FLEET_EVENT_GIVE_UP:
        return fleet_on_give_up(fleet, event);
    case FLEET_EVENT_CANDIDATES:
        return fleet_on_candidates(fleet, event);
    case FLEET_EVENT_MEMBERS:
        return fleet_on_members(fleet, event);
    case FLEET_EVENT_FIT:
    case FLEET_EVENT_WORKING:
    case FLEET_EVENT_WORK_DONE:
    case FLEET_EVENT_LAUNCHED:
    case FLEET_EVENT_RELEASED:
    case FLEET_EVENT_VM_REMOVED:
        return fleet_on_work(fleet, event);
    case FLEET_EVENT_MESSAGE:
        on_message(fleet, &event->node, event->message);
        return PPN_OK;
    case FLEET_EVENT_NODE:
        fleet_request_on_node(fleet, event);
        fleet_hold_on_node(fleet, event);
        return PPN_OK;
    case FLEET_EVENT_PERSISTED:
    case FLEET_EVENT_PERSIST_FAILED:
        return on_persisted(fleet, event);
    }
    return PPN_ERROR_INVALID;
}

/* If the wall clock and the monotonic clock differ, the machine slept or somebody set its clock.
 * Then this node may have missed messages, so its listening time starts again. */
static void keep_time(struct fleet *fleet, struct ppn_instant now, struct ppn_wall wall)
{
    int64_t parted_ms =
        wall.unix_ms - fleet->wall.unix_ms - ppn_to_ms(ppn_between(fleet->now, now));
    if (!fleet->started || parted_ms > SLEPT_MS || parted_ms < -SLEPT_MS)
        fleet->listening_unix_ms = wall.unix_ms;
    fleet->now = now;
    fleet->wall = wall;
}

enum ppn_error fleet_step(struct fleet *fleet, struct ppn_instant now,
                          const struct fleet_event *event, struct fleet_update *update)
{
    enum ppn_error error;
    PPN_ASSERT(!ppn_before(now, fleet->now));
    keep_time(fleet, now, event->wall);
    fleet->action_count = 0;
    free_garbage(fleet);
    if (!fleet->started && event->kind == FLEET_EVENT_RESTORE) {
        error = fleet_on_restore(fleet, event->row);
    } else if (!fleet->started && event->kind != FLEET_EVENT_START) {
        error = event->kind == FLEET_EVENT_MESSAGE || event->kind == FLEET_EVENT_NODE ||
                        event->kind == FLEET_EVENT_TICK
                    ? PPN_OK
                    : PPN_ERROR_BUSY;
    } else {
        fleet->started = true;
        error = handle(fleet, event);
        run(fleet);
    }
    *update = (struct fleet_update){fleet->actions, fleet->action_count};
    return error;
}

struct ppn_instant fleet_deadline(const struct fleet *fleet)
{
    return fleet->next;
}
