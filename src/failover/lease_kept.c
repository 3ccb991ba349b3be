// SPDX-License-Identifier: ISC
#include "failover/lease_kept.h"

#include <stdlib.h>

#include "base/log.h"
#include "failover/core/keeper.h"
#include "node/pool/pool.h"
#include "os/os_clock.h"
#include "os/os_random.h"

struct node_kept_term {
    struct node_lease_entry entry;
    struct node_kept_term *next;
    struct lease_keeper core;
    bool unreadable; /* the row may hold a vote, so this node says nothing about the VM */
    bool unable;     /* this node cannot take the VM, and has logged that */
};

static struct node_kept_term *add(struct node_kept *kept, const struct node_lease_entry *entry,
                                  const struct lease_row *row)
{
    struct node_kept_term *term = calloc(1, sizeof(*term));
    if (term == NULL)
        return NULL;
    term->entry = *entry;
    lease_keeper_init(&term->core, &kept->side->config.pool->identity.id, row, os_random_u64(),
                      os_clock_boottime());
    term->next = kept->first;
    kept->first = term;
    kept->count++;
    return term;
}

bool node_kept_load(struct node_kept *kept, const struct node_lease_entry *entry,
                    const struct lease_row *row)
{
    struct node_kept_term *term = add(kept, entry, row);
    if (term != NULL)
        term->unreadable = row == NULL;
    return term != NULL;
}

void node_kept_close(struct node_kept *kept)
{
    while (kept->first != NULL) {
        struct node_kept_term *term = kept->first;
        kept->first = term->next;
        free(term);
    }
}

static bool can_take(const struct node_kept *kept, struct node_kept_term *term,
                     const struct lease_term *about)
{
    const struct node_leases_hooks *hooks = &kept->side->config.hooks;
    struct ppn_failure failure = {0};
    char vm[PPN_UUID_TEXT];
    bool unable = hooks->can_take(hooks->context, &about->vm, &about->owner, about->epoch,
                                  &failure) != PPN_OK;
    ppn_request_id_text(&about->vm, vm);
    if (unable && !term->unable)
        ppn_log(PPN_LOG_WARN, "vm-keepers", "step=unable vm=%s text=\"%s\"", vm, failure.text);
    term->unable = unable;
    return !unable;
}

static struct lease_keeper_facts facts_of(const struct node_kept *kept, struct node_kept_term *term,
                                          const struct lease_term *about)
{
    const struct node_pool *pool = kept->side->config.pool;
    struct node_member owner;
    struct lease_keeper_facts facts = {.willing = !node_lease_leaves(kept->side),
                                       .later = node_lease_later(kept->side, about),
                                       .owner_removed =
                                           !node_member_now(pool, &about->owner, &owner)};
    if (facts.willing && facts.later == LEASE_NO_LATER && !term->core.taking &&
        ppn_node_id_equal(&about->holder, &pool->identity.id))
        facts.willing = can_take(kept, term, about);
    return facts;
}

static void give_up(struct node_kept_term *term, const struct ppn_failure *failure)
{
    char vm[PPN_UUID_TEXT];
    ppn_request_id_text(&term->entry.vm, vm);
    ppn_log(PPN_LOG_ERROR, "vm-keepers", "step=not-taken vm=%s text=\"%s\"", vm, failure->text);
    lease_keeper_failed(&term->core, os_clock_boottime());
}

static void carry(struct node_kept *kept, struct node_kept_term *term,
                  const struct lease_updates *updates)
{
    const struct node_leases_hooks *hooks = &kept->side->config.hooks;
    const struct lease_row *row = &term->core.row;
    struct ppn_failure failure = {0};
    node_lease_carry(kept->side, &term->entry, row, &term->core.disk, updates);
    if (updates->store && row->voted && !term->core.disk.failed)
        node_lease_log(kept->side, &row->term, "vote");
    if (!updates->take)
        return;
    node_lease_log(kept->side, &row->term, "take");
    if (hooks->take(hooks->context, &row->term.vm, row->term.epoch, &failure) != PPN_OK)
        give_up(term, &failure);
}

static void step(struct node_kept *kept, struct node_kept_term *term, struct ppn_instant now)
{
    struct lease_keeper_facts facts = facts_of(kept, term, &term->core.row.term);
    struct lease_updates updates;
    lease_keeper_step(&term->core, now, &facts, &updates);
    carry(kept, term, &updates);
    if (!node_lease_leaves(kept->side) || term->core.row.voted)
        return;
    lease_keeper_leave(&term->core, &updates);
    carry(kept, term, &updates);
}

struct ppn_instant node_kept_step(struct node_kept *kept, struct ppn_instant now)
{
    for (struct node_kept_term **at = &kept->first; *at != NULL;) {
        struct node_kept_term *term = *at;
        step(kept, term, now);
        if (term->unreadable || !lease_keeper_idle(&term->core, now)) {
            at = &term->next;
            continue;
        }
        *at = term->next;
        kept->count--;
        free(term);
    }
    return kept->first == NULL ? PPN_NEVER : ppn_after(now, ppn_ms(LEASE_CLAIM_MS));
}

/* Only the owner's own messages add an entry, so that nobody else can use up the owner's limit. */
static struct node_kept_term *find_or_add(struct node_kept *kept, const struct lease_term *about,
                                          bool by_owner, struct node_kept_term *passing)
{
    const struct node_lease_entry entry = {.vm = about->vm, .owner = about->owner};
    uint32_t of_owner = 0;
    for (struct node_kept_term *term = kept->first; term != NULL; term = term->next) {
        bool same = ppn_node_id_equal(&term->entry.owner, &entry.owner);
        if (same && ppn_request_id_equal(&term->entry.vm, &entry.vm))
            return term;
        of_owner += same;
    }
    if (by_owner)
        return of_owner < PPN_VMS_MAX && kept->count < NODE_KEPT_MAX ? add(kept, &entry, NULL)
                                                                     : NULL;
    *passing = (struct node_kept_term){.entry = entry};
    lease_keeper_init(&passing->core, &kept->side->config.pool->identity.id, NULL, 0,
                      os_clock_boottime());
    return passing;
}

void node_kept_hear(struct node_kept *kept, const struct ppn_node_id *from,
                    const struct lease_message *message)
{
    struct node_kept_term passing;
    struct lease_updates updates;
    bool by_owner = node_member_was(kept->side->config.pool, from, &message->term.owner);
    uint32_t count = kept->count;
    struct node_kept_term *term = find_or_add(kept, &message->term, by_owner, &passing);
    if (term == NULL || term->unreadable)
        return;
    struct lease_keeper_facts facts = facts_of(kept, term, &message->term);
    lease_keeper_hear(&term->core, os_clock_boottime(), by_owner ? &message->term.owner : from,
                      message, &facts, &updates);
    carry(kept, term, &updates);
    if (kept->count != count || term->core.disk.dirty || term->core.vote_due)
        node_lease_wake(kept->side);
}

void node_kept_not_taken(struct node_kept *kept, const struct ppn_request_id *vm,
                         const struct ppn_failure *failure)
{
    for (struct node_kept_term *term = kept->first; term != NULL; term = term->next) {
        if (term->core.taking && ppn_request_id_equal(&term->entry.vm, vm))
            give_up(term, failure);
    }
}

bool node_kept_any(const struct node_kept *kept)
{
    for (const struct node_kept_term *term = kept->first; term != NULL; term = term->next) {
        if (term->core.row.term.id != 0 || !lease_written(&term->core.disk))
            return true;
    }
    return false;
}
