// SPDX-License-Identifier: ISC
#include "services/failover/lease_voters.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/retry.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "node/pool/pool.h"
#include "node/pool/too_old.h"

struct node_voter {
    struct node_lease_entry entry;
    struct node_voter *next;
    struct lease_voter core;
    bool unreadable; /* the row may contain a vote, so this node sends no answers about the VM */
    bool unable;     /* this node cannot take the VM over, and has logged that */

    /* The takeovers that failed or could not begin since the owner fell silent, and the last cause. */
    struct ppn_streak takeovers;
    struct ppn_failure failure;
};

static struct node_voter *add(struct node_voters *voters, const struct node_lease_entry *entry,
                              const struct lease_row *row)
{
    struct node_voter *lease = calloc(1, sizeof(*lease));
    if (lease == NULL)
        return NULL;
    lease->entry = *entry;
    lease_voter_init(&lease->core, &voters->side->config.pool->identity.id, row, os_random_u64(),
                     os_clock_boottime());
    lease->next = voters->first;
    voters->first = lease;
    voters->count++;
    return lease;
}

bool node_voters_load(struct node_voters *voters, const struct node_lease_entry *entry,
                      const struct lease_row *row)
{
    struct node_voter *lease = add(voters, entry, row);
    if (lease != NULL)
        lease->unreadable = row == NULL;
    return lease != NULL;
}

void node_voters_close(struct node_voters *voters)
{
    while (voters->first != NULL) {
        struct node_voter *lease = voters->first;
        voters->first = lease->next;
        free(lease);
    }
}

static bool can_take(const struct node_voters *voters, struct node_voter *lease,
                     const struct lease *about)
{
    const struct node_leases_hooks *hooks = &voters->side->config.hooks;
    struct ppn_failure failure = {0};
    char vm[PPN_UUID_TEXT];
    bool unable = hooks->can_take(hooks->context, &about->vm, &about->owner, about->epoch,
                                  &failure) != PPN_OK;
    ppn_request_id_text(&about->vm, vm);
    if (unable && !lease->unable && !about->manual)
        ppn_log(PPN_LOG_WARN, "vm-keepers", "step=unable vm=%s text=\"%s\"", vm, failure.text);
    lease->unable = unable;
    if (unable)
        lease->failure = failure;
    return !unable;
}

/* A target does not accept a new lease until it knows the owner's release. A stored lease then never
 * belongs to a replica that this node has stopped updating, even if a restart has lost the owner's
 * profile. */
static bool may_be_target(const struct node_pool *pool, const struct node_voter *lease,
                          const struct lease *about)
{
    struct ppn_profile profile;
    return node_profile_by_id(pool, &about->owner, &profile)
               ? !ppn_is_too_old(&profile)
               : lease_equal(about, &lease->core.row.lease);
}

static struct lease_voter_facts facts_of(const struct node_voters *voters, struct node_voter *lease,
                                         const struct lease *about)
{
    const struct node_pool *pool = voters->side->config.pool;
    struct node_member owner;
    struct lease_voter_facts facts = {
        .willing = !node_lease_is_leaving(voters->side) && !node_disk_failed(pool),
        .later = node_lease_later(voters->side, about),
        .owner_removed = !node_member_now(pool, &about->owner, &owner)};
    if (facts.willing && facts.later == LEASE_NO_LATER && !lease->core.taking &&
        ppn_node_id_equal(&about->target, &pool->identity.id)) {
        /* An unwilling voter still makes promises, so the owner ends the lease without a freeze. */
        facts.willing = may_be_target(pool, lease, about);
        facts.unable = facts.willing && !can_take(voters, lease, about);
    }
    facts.willing &= about->manual || !facts.unable;
    return facts;
}

static void give_up(struct node_voter *lease, const struct ppn_failure *failure)
{
    char vm[PPN_UUID_TEXT];
    ppn_request_id_text(&lease->entry.vm, vm);
    ppn_log(PPN_LOG_ERROR, "vm-keepers", "step=not-taken vm=%s text=\"%s\"", vm, failure->text);
    lease_voter_failed(&lease->core, os_clock_boottime());
    lease->failure = *failure;
    ppn_streak_fail_at(&lease->takeovers, os_clock_boottime());
}

static void carry(struct node_voters *voters, struct node_voter *lease,
                  const struct lease_updates *updates)
{
    const struct node_leases_hooks *hooks = &voters->side->config.hooks;
    const struct lease_row *row = &lease->core.row;
    struct ppn_failure failure = {0};
    node_lease_perform_updates(voters->side, &lease->entry, row, &lease->core.disk, updates);
    if (updates->store && row->voted && !lease->core.disk.failed)
        node_lease_log(voters->side, &row->lease, "vote");
    if (!updates->take)
        return;
    node_lease_log(voters->side, &row->lease, "take");
    if (hooks->take(hooks->context, &row->lease.vm, row->lease.epoch, &failure) != PPN_OK)
        give_up(lease, &failure);
}

static void step(struct node_voters *voters, struct node_voter *lease, struct ppn_instant now)
{
    struct lease_voter_facts facts = facts_of(voters, lease, &lease->core.row.lease);
    struct lease_updates updates;
    const struct lease *held = &lease->core.row.lease;

    if (held->id == 0 || held->manual || facts.later != LEASE_NO_LATER ||
        !ppn_due(lease->core.promise, now))
        lease->takeovers = (struct ppn_streak){0};
    else if (facts.unable)
        ppn_streak_fail_at(&lease->takeovers, now);

    lease_voter_step(&lease->core, now, &facts, &updates);
    carry(voters, lease, &updates);
    if (!node_lease_is_leaving(voters->side) || lease->core.row.voted)
        return;
    lease_voter_leave(&lease->core, now, &updates);
    carry(voters, lease, &updates);
}

struct ppn_instant node_voters_step(struct node_voters *voters, struct ppn_instant now)
{
    for (struct node_voter **at = &voters->first; *at != NULL;) {
        struct node_voter *lease = *at;
        step(voters, lease, now);
        if (lease->unreadable || !lease_voter_idle(&lease->core, now)) {
            at = &lease->next;
            continue;
        }
        *at = lease->next;
        voters->count--;
        free(lease);
    }
    return voters->first == NULL ? PPN_NEVER : ppn_after(now, ppn_ms(LEASE_CLAIM_MS));
}

/* Only the owner's own messages add an entry, so that nobody else can use up the owner's limit. */
static struct node_voter *find_or_add(struct node_voters *voters, const struct lease *about,
                                      bool by_owner, struct node_voter *passing)
{
    const struct node_lease_entry entry = {.vm = about->vm, .owner = about->owner};
    uint32_t of_owner = 0;
    for (struct node_voter *lease = voters->first; lease != NULL; lease = lease->next) {
        bool same = ppn_node_id_equal(&lease->entry.owner, &entry.owner);
        if (same && ppn_request_id_equal(&lease->entry.vm, &entry.vm))
            return lease;
        of_owner += same;
    }
    if (by_owner)
        return of_owner < PPN_VMS_MAX && voters->count < NODE_VOTERS_MAX ? add(voters, &entry, NULL)
                                                                         : NULL;
    *passing = (struct node_voter){.entry = entry};
    lease_voter_init(&passing->core, &voters->side->config.pool->identity.id, NULL, 0,
                     os_clock_boottime());
    return passing;
}

void node_voters_receive(struct node_voters *voters, const struct ppn_node_id *from,
                         const struct lease_message *message)
{
    struct node_voter passing;
    struct lease_updates updates;
    bool by_owner = node_member_was(voters->side->config.pool, from, &message->lease.owner);
    uint32_t count = voters->count;
    struct node_voter *lease = find_or_add(voters, &message->lease, by_owner, &passing);
    if (lease == NULL || lease->unreadable)
        return;
    struct lease_voter_facts facts = facts_of(voters, lease, &message->lease);
    lease_voter_receive(&lease->core, os_clock_boottime(), by_owner ? &message->lease.owner : from,
                        message, &facts, &updates);
    carry(voters, lease, &updates);
    if (voters->count != count || lease->core.disk.dirty || lease->core.vote_due)
        node_lease_wake(voters->side);
}

void node_voters_connected(struct node_voters *voters, const struct ppn_node_id *member,
                           uint64_t run)
{
    for (struct node_voter *lease = voters->first; lease != NULL; lease = lease->next) {
        if (node_member_was(voters->side->config.pool, member, &lease->entry.owner))
            lease_voter_connected(&lease->core, os_clock_boottime(), run);
    }
}

void node_voters_not_taken(struct node_voters *voters, const struct ppn_request_id *vm,
                           const struct ppn_failure *failure)
{
    for (struct node_voter *lease = voters->first; lease != NULL; lease = lease->next) {
        if (lease->core.taking && ppn_request_id_equal(&lease->entry.vm, vm))
            give_up(lease, failure);
    }
}

const struct ppn_failure *node_voters_failing_takeover(const struct node_voters *voters,
                                                       const struct ppn_request_id *vm)
{
    for (const struct node_voter *lease = voters->first; lease != NULL; lease = lease->next) {
        if (ppn_request_id_equal(&lease->entry.vm, vm) &&
            ppn_streak_exceeds(&lease->takeovers, ppn_seconds(LEASE_RETRY_S)))
            return &lease->failure;
    }
    return NULL;
}

void node_voters_pin(struct node_voters *voters, const struct ppn_request_id *vm, bool pinning)
{
    for (struct node_voter *lease = voters->first; lease != NULL; lease = lease->next) {
        if (ppn_request_id_equal(&lease->entry.vm, vm))
            lease->core.pinning = pinning;
    }
}

const struct lease_voter *node_voters_find(const struct node_voters *voters,
                                           const struct ppn_request_id *vm,
                                           const struct ppn_node_id *owner)
{
    for (const struct node_voter *lease = voters->first; lease != NULL; lease = lease->next) {
        if (ppn_request_id_equal(&lease->entry.vm, vm) &&
            ppn_node_id_equal(&lease->entry.owner, owner) &&
            node_lease_later(voters->side, &lease->core.row.lease) == LEASE_NO_LATER)
            return &lease->core;
    }
    return NULL;
}

bool node_voters_any(const struct node_voters *voters)
{
    for (const struct node_voter *lease = voters->first; lease != NULL; lease = lease->next) {
        if (lease->core.row.lease.id != 0 || !lease_written(&lease->core.disk))
            return true;
    }
    return false;
}
