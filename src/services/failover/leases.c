// SPDX-License-Identifier: ISC
#include "services/failover/leases.h"

#include <stdlib.h>

#include "lib/base/step.h"
#include "lib/os/os_clock.h"
#include "node/pool/pool.h"
#include "pool/wire/peer.h"
#include "services/failover/core/lease_codec.h"
#include "services/failover/lease_owned.h"
#include "services/failover/lease_voters.h"

/* The daemon keeps running this long, so that its last answers reach the owners, and its last
 * orders reach the log senders. */
enum { LINGER_MS = 5 * LEASE_FAST_REPEAT_MS };

struct node_leases {
    struct node_lease_side side;
    struct node_owned owned;
    struct node_voters voters;
    struct os_timer timer, leave;
    bool lingers;
};

static bool has_leases(const struct node_leases *leases)
{
    return node_owned_any(&leases->owned) || node_voters_any(&leases->voters);
}

static void step(void *context)
{
    struct node_leases *leases = context;
    struct ppn_instant now = os_clock_boottime();
    struct ppn_instant due = node_owned_step(&leases->owned, now);
    due = ppn_earlier(due, node_voters_step(&leases->voters, now));
    if (due.ns != PPN_NEVER.ns && !os_timer_armed(&leases->timer))
        os_timer_after(&leases->timer, ppn_ns(ppn_before(now, due) ? due.ns - now.ns : 0));
    if (leases->side.leaving && !leases->lingers && !has_leases(leases)) {
        leases->lingers = true;
        os_timer_after(&leases->leave, ppn_ms(LINGER_MS));
    }
}

static bool load(void *context, const struct node_lease_entry *entry, const struct lease_row *row)
{
    struct node_leases *leases = context;
    return ppn_node_id_is_zero(&entry->owner) ? node_owned_load(&leases->owned, &entry->vm, row)
                                              : node_voters_load(&leases->voters, entry, row);
}

enum ppn_error node_leases_open(const struct node_leases_config *config, struct node_leases **out,
                                struct ppn_failure *failure)
{
    struct node_leases *leases = calloc(1, sizeof(*leases));
    if (leases == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *out = leases;
    leases->side = (struct node_lease_side){.config = *config, .timer = &leases->timer};
    leases->owned.side = leases->voters.side = &leases->side;
    os_timer_init(&leases->timer, config->pool->loop, step, leases);
    enum ppn_error error = node_lease_load(&leases->side, load, leases, failure);
    if (error != PPN_OK)
        return error;
    node_owned_open(&leases->owned);
    node_lease_wake(&leases->side);
    return PPN_OK;
}

static enum replica_sync_lease sync_state(void *context, const struct ppn_request_id *vm)
{
    const struct node_leases *leases = context;
    return node_owned_sync_state(&leases->owned, vm);
}

static void on_log_changed(void *context)
{
    const struct node_leases *leases = context;
    node_lease_wake(&leases->side);
}

void node_leases_set_replicas(struct node_leases *leases, struct node_replicas *replicas)
{
    leases->side.replicas = replicas;
    node_replicas_set_leases(replicas,
                             &(struct node_replicas_leases){sync_state, on_log_changed, leases});
}

void node_leases_close(struct node_leases *leases)
{
    if (leases == NULL)
        return;
    os_timer_stop(&leases->timer);
    if (leases->side.leaving)
        os_timer_stop(&leases->leave);
    node_lease_forget_writes(&leases->side);
    node_owned_close(&leases->owned);
    node_voters_close(&leases->voters);
    free(leases);
}

void node_leases_touch(struct node_leases *leases, const struct ppn_vm_info *info)
{
    if (leases != NULL)
        node_owned_vm_changed(&leases->owned, info);
}

void node_leases_not_taken(struct node_leases *leases, const struct ppn_request_id *vm,
                           const struct ppn_failure *failure)
{
    if (leases != NULL)
        node_voters_not_taken(&leases->voters, vm, failure);
}

bool node_leases_leave(struct node_leases *leases, os_fn *done, void *context)
{
    if (leases == NULL || leases->side.leaving || !has_leases(leases))
        return false;
    leases->side.leaving = true;
    os_timer_init(&leases->leave, leases->side.config.pool->loop, done, context);
    os_timer_after(&leases->leave, ppn_seconds(NODE_LEAVE_S));
    node_lease_wake(&leases->side);
    return true;
}

enum ppn_error node_leases_frame(struct node_leases *leases, const struct ppn_node_id *from,
                                 const struct wire_peer_frame *frame)
{
    const struct node_pool *pool = leases->side.config.pool;
    struct lease_message message;
    enum ppn_error error = wire_lease_decode(frame->lease, &message);
    if (error != PPN_OK)
        return error == PPN_ERROR_VERSION ? PPN_ERROR_UNSUPPORTED : error;
    if (node_member_was(pool, &pool->identity.id, &message.lease.owner))
        node_owned_receive(&leases->owned, from, &message);
    else
        node_voters_receive(&leases->voters, from, &message);
    return PPN_OK;
}

void node_leases_connected(struct node_leases *leases, const struct ppn_node_id *member,
                           uint64_t run)
{
    if (leases != NULL)
        node_voters_connected(&leases->voters, member, run);
}

const struct ppn_failure *node_leases_failing_takeover(const struct node_leases *leases,
                                                       const struct ppn_request_id *vm)
{
    return leases != NULL ? node_voters_failing_takeover(&leases->voters, vm) : NULL;
}

bool node_leases_claims(const struct node_leases *leases, const struct ppn_request_id *vm,
                        const struct ppn_node_id *owner)
{
    const struct lease_voter *voter =
        leases != NULL ? node_voters_find(&leases->voters, vm, owner) : NULL;

    return voter != NULL && voter->row.lease.id != 0 && !voter->row.lease.manual &&
           ppn_node_id_equal(&voter->row.lease.target, &voter->self);
}

void node_leases_pin(struct node_leases *leases, const struct ppn_request_id *vm, bool pinning)
{
    if (leases != NULL)
        node_voters_pin(&leases->voters, vm, pinning);
}

enum lease_verdict node_leases_verdict(const struct node_leases *leases,
                                       const struct ppn_request_id *vm,
                                       const struct ppn_node_id *owner,
                                       const struct lease_verdict_facts *facts)
{
    return lease_verdict(node_voters_find(&leases->voters, vm, owner), os_clock_boottime(), facts);
}

bool node_leases_stalled(const struct node_leases *leases, const struct ppn_request_id *vm,
                         struct ppn_failure *why)
{
    const struct ppn_failure *stall = node_owned_stall(&leases->owned, vm);
    if (stall != NULL)
        *why = *stall;
    return stall != NULL;
}

enum ppn_error node_leases_thaw(struct node_leases *leases, const struct ppn_vm_info *info,
                                struct ppn_failure *warning, struct ppn_failure *failure)
{
    if (node_owned_stall(&leases->owned, &info->id) == NULL)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                             "VM %s is not waiting for its voters; {next} shows its state",
                             info->config.name);
    if (node_owned_sync_state(&leases->owned, &info->id) == REPLICA_SYNC_LEASED)
        (void)ppn_fail(warning, PPN_ERROR_UNREACHABLE,
                       "%s now writes without its replica. If one of its other voters is actually "
                       "still on, a takeover may wrongly report that nothing was lost, until the "
                       "voters reach this machine again.",
                       info->config.name);
    node_owned_force(&leases->owned, &info->id);
    return PPN_OK;
}
