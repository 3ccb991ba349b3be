// SPDX-License-Identifier: ISC
#include <stddef.h>

#include "lib/model/rights.h"
#include "pool/ownership/ownership.h"
#include "world.h"

static const struct ppn_ownership_record moved = {.epoch = 2,
                                                  .kind = PPN_OWNERSHIP_MOVE,
                                                  .node = {{1}},
                                                  .from = {{2}},
                                                  .attempt = 1,
                                                  .granted_unix_ms = 1};
static const struct ppn_ownership_record claimed = {
    .epoch = 2, .kind = PPN_OWNERSHIP_CLAIM, .node = {{1}}, .issuer = {{1}}, .granted_unix_ms = 1};
static const struct ppn_ownership_record lost = {
    .epoch = 2, .kind = PPN_OWNERSHIP_LOST, .granted_unix_ms = 1, .ended_unix_ms = 1};
static const struct ppn_ownership_record kept = {
    .epoch = 2, .kind = PPN_OWNERSHIP_MOVE, .extension_size = 96};

#define SAYS(...)                                                                                  \
    .says = &(const struct ppn_vm_ownership)                                                       \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }
#define HERE .signed_here = true, .in_pool = true

static const char *launches(void)
{
    const struct {
        const char *otherwise;
        struct ownership_copy copy;
        enum ownership_verdict verdict;
    } stories[] = {
        {"a VM of 0.2.0 does not run", {SAYS(0), HERE}, OWNERSHIP_MAY_RUN},
        {"a machine between two pools runs nothing", {SAYS(0)}, OWNERSHIP_MAY_RUN},
        {"rm --lost on a node of 0.2.0 is ignored",
         {SAYS(0), HERE, .log = OWNERSHIP_LOG_LOST},
         OWNERSHIP_LOST},
        {"a claim by a node of 0.2.0 is ignored",
         {SAYS(0), HERE, .log = OWNERSHIP_LOG_TAKEN},
         OWNERSHIP_TAKEN},
        {"what a node of 0.2.0 restored stays lost",
         {SAYS(.assignment.attempt = 1), HERE, .record = &lost},
         OWNERSHIP_MAY_RUN},
        {"a later attempt beats a move",
         {SAYS(.assignment.attempt = 9), HERE, .record = &moved},
         OWNERSHIP_TAKEN},
        {"the trash does not say that it was lost",
         {SAYS(0), HERE, .record = &lost},
         OWNERSHIP_LOST},
        {"a released copy runs after its machine lost its store",
         {SAYS(.standing = PPN_STANDING_RELEASED), HERE},
         OWNERSHIP_MOVED},
        {"a superseded copy runs after its machine lost its store",
         {SAYS(.standing = PPN_STANDING_SUPERSEDED), HERE},
         OWNERSHIP_TAKEN},
        {"a removed VM runs again", {SAYS(0), HERE, .removed = true}, OWNERSHIP_REMOVED},
        {"the old disk of a VM that was removed later may be deleted early",
         {SAYS(0), HERE, .record = &claimed, .removed = true},
         OWNERSHIP_TAKEN},
        {"a VM runs against terms that this version does not know",
         {SAYS(.epoch = 2), HERE, .record = &kept, .record_here = true},
         OWNERSHIP_TOO_NEW},
    };
    for (size_t i = 0; i < sizeof(stories) / sizeof(stories[0]); i++) {
        if (ownership_judge(&stories[i].copy) != stories[i].verdict)
            return stories[i].otherwise;
    }
    return NULL;
}

static const char *claims(void)
{
    static const struct {
        const char *otherwise;
        struct ownership_claimant claimant;
        bool claims;
    } stories[] = {
        {"a removed VM is not claimed", {OWNERSHIP_HOLDER_NONE, false, true, false}, true},
        {"an old copy replaces a removed VM", {OWNERSHIP_HOLDER_NONE, true, false, true}, false},
        {"the VM of a dead machine is not claimed",
         {OWNERSHIP_HOLDER_OFF, true, false, false},
         true},
        {"a copy takes the VM of a machine that is on",
         {OWNERSHIP_HOLDER_ON, true, false, false},
         false},
        {"a stopped copy takes the VM", {OWNERSHIP_HOLDER_OFF, false, false, false}, false},
        {"a forgotten copy takes the VM", {OWNERSHIP_HOLDER_OFF, true, true, false}, false},
    };
    for (size_t i = 0; i < sizeof(stories) / sizeof(stories[0]); i++) {
        if ((ownership_may_claim(&stories[i].claimant) == OWNERSHIP_CLAIM) != stories[i].claims)
            return stories[i].otherwise;
    }
    return NULL;
}

static bool counts(const struct ppn_ownership_record *record, struct ownership_signers signers)
{
    signers.log_entries += 1;
    return ownership_check(record, &signers) == OWNERSHIP_SOUND;
}

static const char *signers(void)
{
    const struct ownership_signers own = {.issuer_rights = PPN_RIGHTS_OWN};
    struct ppn_ownership_record stolen = claimed, for_another = claimed;
    stolen.epoch = ownership_epoch_limit(1) + 1;
    for_another.node = moved.from;
    if (counts(&for_another, own))
        return "a member claims a VM for another one";
    if (counts(&stolen, own))
        return "a thief signs an epoch that nobody can beat";
    if (!counts(&stolen,
                (struct ownership_signers){.issuer_rights = PPN_RIGHTS_OWN, .log_entries = 1}))
        return "a thief's highest epoch stands after his revocation";
    if (!counts(&moved, (struct ownership_signers){.accepted_before = true}))
        return "a new member does not learn what a retired machine moved";
    if (counts(&claimed, (struct ownership_signers){.issuer_rights = PPN_RIGHTS_ALL}))
        return "a rented machine with the right operate takes a VM";
    if (counts(&moved,
               (struct ownership_signers){.issuer_rights = PPN_RIGHTS_OWN, .may_have_ended = true}))
        return "a former holder brings back the record of a VM that ended long ago";
    return NULL;
}

static const char *attempts(void)
{
    struct ppn_vm_ownership copy = ownership_of_record(&claimed);
    struct ownership_copy facts = {.says = &copy, HERE, .record = &claimed, .record_here = true};
    struct ppn_ownership_record grant = moved;
    grant.epoch = 3;
    grant.attempt = claimed.attempt;
    if (ownership_check_release(&facts, &claimed, &grant) == OWNERSHIP_SOUND)
        return "the log's entry for a claim cancels the move after it";
    grant.epoch = claimed.epoch;
    grant.grant[0] = 1;
    if (ownership_grant_state(&grant, &claimed) != OWNERSHIP_GRANT_OVERTAKEN)
        return "a source takes a claim for its own release, and deletes its copy";
    copy = ownership_of_record(&moved);
    if (ownership_move_attempt(&copy, &moved) != moved.attempt)
        return "moves use up the attempts";
    return NULL;
}

static const char *takeovers(void)
{
    const struct ownership_signers own = {.issuer_rights = PPN_RIGHTS_OWN};
    struct ppn_ownership_record taken = claimed, failed_over = claimed;
    struct ppn_vm_ownership old = {0};
    taken.kind = PPN_OWNERSHIP_TAKEOVER;
    failed_over.kind = PPN_OWNERSHIP_FAILOVER;
    taken.node = failed_over.node = moved.from;
    if (!counts(&taken, own))
        return "a person cannot give a VM to the holder of its copy";
    if (counts(&failed_over, own))
        return "a VM goes to another machine without a person";
    if (counts(&taken, (struct ownership_signers){.issuer_rights = PPN_RIGHTS_ALL}))
        return "a rented machine signs a takeover";
    if (ownership_takeover_attempt(&old, &moved) <= moved.attempt)
        return "the list of the dead machine is as good as that of the new one";
    taken.attempt = ownership_takeover_attempt(&old, NULL);
    if (ownership_judge(&(struct ownership_copy){.says = &old, HERE, .record = &taken}) !=
        OWNERSHIP_TAKEN)
        return "a machine that returns runs its old disk";
    return NULL;
}

const char *stories_play(void)
{
    const char *(*const parts[])(void) = {launches, claims, signers, attempts, takeovers};
    const char *broken = NULL;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]) && broken == NULL; i++)
        broken = parts[i]();
    return broken;
}
