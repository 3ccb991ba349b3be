// SPDX-License-Identifier: ISC
#include "services/upgrade/core/upgrade.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"

static bool is_open(const struct upgrade_record *record, const struct upgrade_view *view)
{
    return view->approval != 0 && !upgrade_stopped(record, view->approval);
}

static bool has_witness(const struct upgrade_view *view)
{
    bool heard = view->peer_count == 0;
    for (uint32_t i = 0; i < view->peer_count; i++)
        heard |= view->peers[i].heard;
    return heard;
}

static bool is_lower(const struct ppn_node_id *one, const struct ppn_node_id *other)
{
    return memcmp(one->bytes, other->bytes, sizeof(one->bytes)) < 0;
}

/* The other member with the lowest id that claims a turn for this approval, or NULL. */
static const struct upgrade_peer *first_claimant(const struct upgrade_view *view)
{
    const struct upgrade_peer *first = NULL;
    for (uint32_t i = 0; i < view->peer_count; i++) {
        const struct upgrade_peer *peer = &view->peers[i];
        if (peer->recorded && peer->record.step == UPGRADE_CLAIMING &&
            peer->record.approval == view->approval &&
            (first == NULL || is_lower(&peer->id, &first->id)))
            first = peer;
    }
    return first;
}

static bool has_majority(const struct upgrade_record *record, const struct upgrade_view *view)
{
    uint32_t votes = 1;
    for (uint32_t i = 0; i < view->peer_count; i++) {
        const struct upgrade_peer *peer = &view->peers[i];
        votes += peer->recorded && peer->record.vote_claim == record->claim &&
                 ppn_node_id_equal(&peer->record.vote, &view->self);
    }
    return 2 * votes > view->peer_count + 1;
}

/* ---- each of these returns whether it has changed the record ---- */

static bool learn_failure(struct upgrade_record *record, const struct upgrade_view *view)
{
    for (uint32_t i = 0; i < view->peer_count && is_open(record, view); i++) {
        const struct upgrade_peer *peer = &view->peers[i];
        if (peer->recorded && upgrade_stopped(&peer->record, view->approval)) {
            record->failure = peer->record.failure;
            return true;
        }
    }
    return false;
}

static bool go(struct upgrade_record *record, enum upgrade_step step)
{
    record->step = step;
    if (step == UPGRADE_IDLE)
        record->vote = (struct ppn_node_id){{0}};
    return true;
}

static bool fail(struct upgrade_record *record, const struct upgrade_view *view, const char *cause)
{
    record->failure = (struct upgrade_failure){.approval = record->approval, .node = view->self};
    (void)ppn_text_copy(record->failure.cause, sizeof(record->failure.cause), cause);
    return go(record, UPGRADE_RETURNING);
}

static bool take_vote_back(struct upgrade_record *record, const struct upgrade_view *view)
{
    for (uint32_t i = 0; i < view->peer_count; i++) {
        const struct upgrade_peer *peer = &view->peers[i];
        if (ppn_node_id_equal(&peer->id, &record->vote) &&
            (!peer->recorded ||
             (peer->record.claim == record->vote_claim && peer->record.step != UPGRADE_IDLE)))
            return false;
    }
    return go(record, UPGRADE_IDLE);
}

static bool vote_or_claim(struct upgrade_record *record, const struct upgrade_view *view)
{
    const struct upgrade_peer *claimant = first_claimant(view);
    if (claimant != NULL) {
        record->vote = claimant->id;
        record->vote_claim = claimant->record.claim;
        return true;
    }
    if (!view->written || !view->may_claim || view->trial || ppn_hash_is_zero(&view->release))
        return false;
    record->vote = view->self;
    record->vote_claim = ++record->claim;
    record->approval = view->approval;
    record->boot = view->boot;
    record->release = view->release;
    record->task = view->new_task;
    return go(record, UPGRADE_CLAIMING);
}

static bool claim(struct upgrade_record *record, const struct upgrade_view *view)
{
    const struct upgrade_peer *rival = first_claimant(view);
    if (!is_open(record, view) || record->approval != view->approval || !view->written ||
        !view->may_claim || (rival != NULL && is_lower(&rival->id, &view->self)))
        return go(record, UPGRADE_IDLE);
    return has_majority(record, view) && has_witness(view) && go(record, UPGRADE_DRAINING);
}

static bool before_boot(struct upgrade_record *record, const struct upgrade_view *view)
{
    if (view->slot_busy)
        return false;
    if (view->task == UPGRADE_TASK_ENDED)
        return fail(record, view, view->task_error);
    if (view->try_error != NULL)
        return fail(record, view, view->try_error);
    if (record->approval != view->approval && !view->armed)
        return go(record, UPGRADE_RETURNING);
    return record->step == UPGRADE_DRAINING && view->task == UPGRADE_TASK_DRAINED &&
           go(record, UPGRADE_TRIED);
}

static bool after_boot(struct upgrade_record *record, const struct upgrade_view *view)
{
    bool tried = record->step == UPGRADE_TRIED;
    if (!ppn_hash_equal(&view->running, &record->release))
        return fail(record, view,
                    tried ? "the release did not boot, or PPN did not start in it; the machine "
                            "was rolled back"
                          : "the release booted, but found no other machine, hung or lost power; "
                            "the machine was rolled back");
    if (!view->trial)
        return go(record, UPGRADE_RETURNING);
    return tried && go(record, UPGRADE_TRIAL);
}

static bool advance(struct upgrade_record *record, const struct upgrade_view *view)
{
    bool rebooted = record->boot != view->boot;
    switch (record->step) {
    case UPGRADE_IDLE:
        if (!ppn_node_id_is_zero(&record->vote))
            return take_vote_back(record, view);
        return is_open(record, view) && vote_or_claim(record, view);
    case UPGRADE_CLAIMING:
        return claim(record, view);
    case UPGRADE_DRAINING:
        return rebooted ? go(record, UPGRADE_RETURNING) : before_boot(record, view);
    case UPGRADE_TRIED:
    case UPGRADE_TRIAL:
        return rebooted ? after_boot(record, view) : before_boot(record, view);
    case UPGRADE_RETURNING:
        return (view->task == UPGRADE_TASK_NONE || view->task == UPGRADE_TASK_ENDED) &&
               go(record, UPGRADE_IDLE);
    }
    PPN_UNREACHABLE();
}

enum upgrade_action upgrade_decide(struct upgrade_record *record, const struct upgrade_view *view)
{
    /* Check for a failure first, because the answer that frees a vote may also report one. */
    if (learn_failure(record, view) || advance(record, view))
        return UPGRADE_STORE;
    if (view->slot_busy)
        return UPGRADE_WAIT;
    if (view->trial)
        return has_witness(view) ? UPGRADE_KEEP : UPGRADE_WAIT;
    if (record->step == UPGRADE_DRAINING && view->task == UPGRADE_TASK_NONE)
        return UPGRADE_DRAIN;
    if (record->step == UPGRADE_TRIED && !view->armed)
        return UPGRADE_TRY;
    bool due = record->step == UPGRADE_IDLE && is_open(record, view) &&
               !ppn_hash_is_zero(&view->release) && !view->written;
    return due ? UPGRADE_WRITE : UPGRADE_WAIT;
}

enum upgrade_reboot upgrade_reboot(const struct upgrade_record *record,
                                   const struct upgrade_view *view)
{
    if (record->step == UPGRADE_TRIED && view->armed)
        return UPGRADE_REBOOT_NOW;
    bool waits = record->step >= UPGRADE_DRAINING && record->step <= UPGRADE_TRIAL;
    return waits ? UPGRADE_REBOOT_LATER : UPGRADE_REBOOT_OVER;
}
