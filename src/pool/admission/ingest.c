// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/state.h"
#include "lib/base/assert.h"
#include "lib/model/rights.h"

/* Takes an envelope into the log: checks its shape, its id and its signatures, finds its parents,
 * accepts or refuses the entry, and folds it. */

static enum ppn_error check_network(const struct admission *log,
                                    const struct admission_attempt *attempt,
                                    struct ppn_failure *why)
{
    bool genesis = attempt->entry.kind == ADMISSION_GENESIS;
    const struct ppn_hash *network = genesis ? &attempt->id : &attempt->entry.network;
    if (!ppn_hash_is_zero(&log->network) && !ppn_hash_equal(network, &log->network))
        return ppn_fail(why, PPN_ERROR_CONFLICT, "it belongs to another pool");
    return PPN_OK;
}

static enum ppn_error check_signatures(const struct admission *log,
                                       const struct admission_attempt *attempt,
                                       struct ppn_failure *why)
{
    uint8_t buffer[ADMISSION_SIGN_TRANSCRIPT];
    struct ppn_slice transcript = admission_sign_transcript(&attempt->id, buffer);
    for (uint32_t i = 0; i < attempt->envelope.signature_count; i++) {
        const struct admission_key *key =
            i == 0 ? &attempt->entry.author : &attempt->entry.cosigners[i - 1];
        if (!log->crypto->verify(log->crypto->ctx, key, transcript,
                                 &attempt->envelope.signatures[i]))
            return ppn_fail(why, PPN_ERROR_SIGNATURE, "a signature does not match");
    }
    return PPN_OK;
}

static bool is_waiting(const struct admission *log, const struct ppn_hash *id)
{
    for (uint32_t i = 0; i < log->waiting_count; i++) {
        if (ppn_hash_equal(&log->waiting[i].id, id))
            return true;
    }
    return false;
}

static enum ppn_error wait_for(struct admission *log, const struct admission_attempt *attempt,
                               const struct ppn_hash *missing, const struct ppn_node_id *sender,
                               struct ppn_failure *why)
{
    uint32_t held = 0;
    for (uint32_t i = 0; i < log->waiting_count; i++)
        held += ppn_node_id_equal(&log->waiting[i].sender, sender);
    if (log->waiting_count >= ADMISSION_PENDING_MAX ||
        (!ppn_node_id_is_zero(sender) && held >= ADMISSION_PENDING_PER_SOURCE))
        return ppn_fail(why, PPN_ERROR_BUSY, "too many entries are waiting for their parents");
    void *waiting = log->waiting;
    admission_grow(&waiting, &log->waiting_capacity, log->waiting_count + 1, sizeof *log->waiting);
    log->waiting = waiting;
    struct admission_waiting *new = &log->waiting[log->waiting_count++];
    *new = (struct admission_waiting){attempt->id, *missing, admission_take(attempt->bytes.size, 1),
                                      (uint16_t)attempt->bytes.size, *sender};
    memcpy(new->bytes, attempt->bytes.data, attempt->bytes.size);
    return PPN_OK;
}

/* The limit of forks for this sender. Entries from the node itself have no limit, because it must
 * be able to load all entries that it has stored. */
static uint32_t forks_max(const struct admission *log, const struct admission_key *author,
                          const struct ppn_node_id *sender)
{
    struct admission_key key = admission_node_key(sender);
    const struct admission_member *member = admission_member_by_id(log, sender);
    if (ppn_node_id_is_zero(sender))
        return UINT32_MAX;
    if (admission_key_equal(&key, author))
        return ADMISSION_FORKS_FROM_AUTHOR;
    return member == NULL || (member->rights & PPN_RIGHT_RENTED) != 0 ? ADMISSION_FORKS_FROM_RENTED
                                                                      : ADMISSION_FORKS_FROM_OWN;
}

/* Whether the author is a node without a valid admission. A member can make any number of such keys
 * with an invite that is used up. */
static bool by_unadmitted(const struct admission *log, const struct admission_entry *entry)
{
    uint32_t author;
    return admission_by_node(entry->kind) &&
           admission_identity_find(log, &entry->author, &author) &&
           log->identities[author].force == 0 && !log->identities[author].revoked;
}

static enum ppn_error check_room(const struct admission *log,
                                 const struct admission_attempt *attempt,
                                 const struct ppn_node_id *sender, struct ppn_failure *why)
{
    uint32_t author, other;
    if (log->count >= ADMISSION_ENTRIES_MAX)
        return ppn_fail(why, PPN_ERROR_FULL,
                        "the log has reached its limit of %d entries: create a new pool",
                        ADMISSION_ENTRIES_MAX);
    if (admission_identity_find(log, &attempt->entry.author, &author) &&
        admission_by_seq(log, author, attempt->entry.seq, &other) &&
        log->identities[author].forks >= forks_max(log, &attempt->entry.author, sender))
        return ppn_fail(why, PPN_ERROR_FULL,
                        "its author has contradicted itself %u times: further entries are refused",
                        log->identities[author].forks);
    if (by_unadmitted(log, &attempt->entry) &&
        log->unadmitted >= forks_max(log, &attempt->entry.author, sender))
        return ppn_fail(
            why, PPN_ERROR_FULL,
            "machines without a valid admission made %u entries: further entries are refused",
            log->unadmitted);
    return PPN_OK;
}

/* Adds an entry to the log. All its parents are there, and its signatures were checked. */
static enum ppn_error enter(struct admission *log, struct admission_attempt *attempt,
                            const struct ppn_node_id *sender, struct admission_update *update,
                            struct ppn_failure *why)
{
    enum ppn_error error = check_room(log, attempt, sender, why);
    if (error == PPN_OK)
        error = admission_accept(log, attempt, why);
    if (error != PPN_OK) {
        admission_ancestors_free(&attempt->ancestors);
        return error;
    }
    log->unadmitted += by_unadmitted(log, &attempt->entry);
    uint32_t index = admission_insert(log, attempt);
    struct admission_update_item *persist = admission_update_add(update, ADMISSION_PERSIST);
    persist->id = log->items[index].id;
    persist->bytes = ppn_slice(log->items[index].bytes, log->items[index].size);
    admission_fold_entry(log, index, update);
    uint32_t first;
    bool known = admission_by_seq(log, log->items[index].author, attempt->entry.seq, &first);
    PPN_ASSERT(known);
    if (first != index)
        admission_update_add(update, ADMISSION_EQUIVOCATION)->author = attempt->entry.author;
    return PPN_OK;
}

/* Adds the pending entries whose parents are there now, until none is left. An entry that is
 * refused is dropped without a report. */
static void release(struct admission *log, struct admission_update *update)
{
    struct admission_attempt attempt;
    uint32_t index;
    for (uint32_t i = 0; i < log->waiting_count;) {
        struct admission_waiting *waiting = &log->waiting[i];
        if (!admission_item_find(log, &waiting->missing, &index)) {
            i++;
            continue;
        }
        struct admission_waiting taken = *waiting;
        enum ppn_error error =
            admission_read_attempt(log, ppn_slice(taken.bytes, taken.size), &attempt, NULL);
        PPN_ASSERT(error == PPN_OK);
        if (!admission_find_parents(log, &attempt, &waiting->missing)) {
            i++;
            continue;
        }
        log->waiting[i] = log->waiting[--log->waiting_count];
        if (check_network(log, &attempt, NULL) == PPN_OK)
            error = enter(log, &attempt, &taken.sender, update, NULL);
        free(taken.bytes);
        i = 0;
    }
}

static void raise_alarms(struct admission *log, struct admission_update *update)
{
    const struct admission_authority *now = admission_authority_now(log);
    bool frozen = now->policy.version > ADMISSION_VERSION;
    if (frozen && !log->alarmed_frozen)
        admission_update_add(update, ADMISSION_FROZEN);
    log->alarmed_frozen = frozen;
    if (now->conflict != 0 && now->conflict != log->conflict_alarmed)
        admission_update_add(update, ADMISSION_SEAL_CONFLICT);
    log->conflict_alarmed = now->conflict;
}

enum admission_verdict admission_ingest(struct admission *log, struct ppn_wall now,
                                        const struct ppn_node_id *sender, struct ppn_slice envelope,
                                        struct admission_update *update, struct ppn_failure *why)
{
    struct admission_attempt attempt;
    struct ppn_hash missing;
    uint32_t index;
    const struct ppn_node_id from = sender != NULL ? *sender : (struct ppn_node_id){{0}};
    log->now_unix_ms = now.unix_ms;
    if (admission_read_attempt(log, envelope, &attempt, why) != PPN_OK)
        return ADMISSION_REFUSED;
    if (admission_item_find(log, &attempt.id, &index) || is_waiting(log, &attempt.id))
        return ADMISSION_KNOWN;
    if (check_network(log, &attempt, why) != PPN_OK ||
        check_signatures(log, &attempt, why) != PPN_OK)
        return ADMISSION_REFUSED;
    if (!admission_find_parents(log, &attempt, &missing))
        return wait_for(log, &attempt, &missing, &from, why) == PPN_OK ? ADMISSION_PENDING
                                                                       : ADMISSION_REFUSED;
    if (enter(log, &attempt, &from, update, why) != PPN_OK)
        return ADMISSION_REFUSED;
    release(log, update);
    raise_alarms(log, update);
    admission_update_add(update, ADMISSION_HEADS_CHANGED);
    return ADMISSION_ACCEPTED;
}
