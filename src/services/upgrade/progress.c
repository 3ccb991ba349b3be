// SPDX-License-Identifier: ISC
/* The progress of the upgrade, for other members and for users. */

#include <stdio.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "node/api/action.h"
#include "node/keys/sealing.h"
#include "services/upgrade/record_json.h"
#include "services/upgrade/upgrade_state.h"

bool upgrade_is_behind(const struct node_upgrade *upgrade)
{
    return upgrade->running.format != 0 && upgrade->approved.approval != 0 &&
           !admission_release_is(&upgrade->approved, &upgrade->running.hash) &&
           !upgrade_stopped(&upgrade->record, upgrade->approved.approval);
}

const char *upgrade_slot_error(const struct node_upgrade *upgrade, enum upgrade_action request,
                               uint64_t request_for)
{
    bool same = upgrade->request == request && upgrade->request_for == request_for;
    return same && upgrade->error[0] != '\0' ? upgrade->error : NULL;
}

static void say(struct upgrade_progress *progress, const char *state, const char *text)
{
    (void)ppn_text_copy(progress->state, sizeof(progress->state), state);
    upgrade_text_copy(progress->text, text);
    progress->advice = (struct ppn_advice){0};
}

static void describe_wait(const struct node_upgrade *upgrade, struct upgrade_progress *progress)
{
    const struct upgrade_record *record = &upgrade->record;
    char scratch[PPN_FINGERPRINT_TEXT];
    say(progress, "waiting",
        "is waiting for its turn; more than half of the machines must be on, not only this one");
    if (record->step == UPGRADE_IDLE && !ppn_node_id_is_zero(&record->vote))
        (void)snprintf(progress->text, sizeof(progress->text), "is waiting until %s is done",
                       node_member_name(upgrade->flows->pool, &record->vote, scratch));
}

/* Returns whether the machine will continue automatically soon. */
static bool describe_preparation(const struct node_upgrade *upgrade,
                                 struct upgrade_progress *progress)
{
    const struct release_file *file = &upgrade->file;
    const struct release_facts *facts = release_file_of(file, progress->approval);
    const char *error = upgrade_slot_error(upgrade, UPGRADE_WRITE, progress->approval);
    if (facts != NULL && facts->release.built_unix_s < upgrade->running.built_unix_s) {
        say(progress, "newer", "runs a newer release, and keeps it");
        return false;
    }
    if (facts != NULL && !upgrade_policy_allows(upgrade, &facts->release.hash)) {
        say(progress, "unapproved",
            "is no longer sealed, and accepts no release until it is sealed again or reinstalled");
        if (node_sealing_lost(upgrade->flows->keys))
            return false;
        progress->advice = PPN_NEXT(APPROVE_RELEASE);
        ppn_advise(progress->text, sizeof(progress->text), &progress->advice,
                   "is sealed, and is waiting for the owner: if you know the release, approve it "
                   "on a trusted device, or with {next}");
        return false;
    }
    if (error != NULL) {
        say(progress, "problem", error);
        return ppn_due(upgrade->retry_at, os_now(upgrade->flows->pool->loop));
    }
    if (upgrade->written == progress->approval)
        describe_wait(upgrade, progress);
    else if (facts != NULL)
        say(progress, "writing", "is writing the release to its disk");
    else if (file->failure.code != PPN_OK)
        say(progress, "problem", file->failure.text);
    else if (file->checking || file->stale)
        say(progress, "fetching", "is checking the file");
    else
        say(progress, "fetching", "is waiting for a machine that has the file");
    if (file->pull != NULL)
        (void)snprintf(progress->text, sizeof(progress->text), "is fetching the release: %u%%",
                       file->percent);
    return true;
}

bool upgrade_own_progress(const struct node_upgrade *upgrade, struct upgrade_progress *progress)
{
    static const char *const turn[][2] = {
        [UPGRADE_DRAINING] = {"draining", "is moving its VMs away"},
        [UPGRADE_TRIED] = {"rebooting", "is rebooting into the release"},
        [UPGRADE_TRIAL] = {"trial", "is running the release on trial"},
        [UPGRADE_RETURNING] = {"returning", "is getting its VMs back"}};
    const struct upgrade_record *record = &upgrade->record;
    const struct release_facts *facts = release_file_of(&upgrade->file, upgrade->approved.approval);
    bool busy = upgrade->trial || !ppn_node_id_is_zero(&record->vote);
    *progress = (struct upgrade_progress){.approval = upgrade->approved.approval,
                                          .file_bytes = facts != NULL ? facts->bytes : 0};
    if (record->step >= UPGRADE_DRAINING)
        say(progress, turn[record->step][0], turn[record->step][1]);
    else if (upgrade_is_behind(upgrade))
        busy |= describe_preparation(upgrade, progress);
    else if (admission_release_is(&upgrade->approved, &upgrade->running.hash))
        say(progress, "current", "runs the approved release");
    else if (!upgrade_stopped(record, progress->approval))
        say(progress, "none", "");
    else if (ppn_node_id_equal(&record->failure.node, &upgrade->flows->pool->identity.id))
        say(progress, "failed", "could not install the release");
    else
        say(progress, "stopped", "keeps its release");
    return busy;
}

static void answer_member(const struct node_call *call)
{
    struct node_upgrade *upgrade = call->flows->upgrade;
    struct upgrade_progress own;
    (void)upgrade_own_progress(upgrade, &own);
    if (api_request_parameter(call->request, "wake") != NULL)
        upgrade_members_wake(upgrade);
    release_file_offer(&upgrade->file, &call->asker);
    json_t *answer = json_pack("{so ss ss sI sI}", "record", upgrade_record_json(&upgrade->record),
                               "state", own.state, "text", own.text, "approval",
                               (json_int_t)own.approval, "file_bytes", (json_int_t)own.file_bytes);
    api_reply_json(call->request, ppn_advice_add(answer, &own.advice));
}

const struct node_action node_action_host_upgrade = {.no_vm = true, .run = answer_member};

/* ---- the pool ---- */

static void member_progress(const struct node_upgrade *upgrade, const struct ppn_node_id *id,
                            const struct ppn_profile *profile, struct upgrade_progress *progress)
{
    const struct node_pool *pool = upgrade->flows->pool;
    const struct upgrade_progress *said = upgrade_member_progress(upgrade, id);
    if (ppn_node_id_equal(id, &pool->identity.id))
        (void)upgrade_own_progress(upgrade, progress);
    else if (said != NULL && (node_member_alive(pool, id) || strcmp(said->state, "rebooting") == 0))
        *progress = *said;
    else if (upgrade->approved.approval == 0)
        say(progress, "none", "");
    else if (memcmp(profile->os_release.bytes, upgrade->approved.hash, PPN_IMAGE_TAG_SIZE) == 0)
        say(progress, "current", "runs the approved release");
    else
        say(progress, "unknown", "has not answered");
}

static json_t *nodes_json(const struct node_upgrade *upgrade)
{
    const struct node_pool *pool = upgrade->flows->pool;
    json_t *nodes = json_array();
    struct upgrade_progress progress;
    struct ppn_profile profile;
    struct node_member member;
    char release[PPN_HEX_MAX];
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (!node_profile_by_id(pool, &member.id, &profile) || profile.os_packages_day == 0)
            continue;
        member_progress(upgrade, &member.id, &profile, &progress);
        ppn_hex(profile.os_release.bytes, PPN_IMAGE_TAG_SIZE, release);
        json_t *row = json_pack("{ss ss sI ss ss}", "name", member.name, "release", release,
                                "packages_unix_ms", (json_int_t)profile.os_packages_day * 86400000,
                                "state", progress.state, "text", progress.text);
        (void)json_array_append_new(nodes, ppn_advice_add(row, &progress.advice));
    }
    return nodes;
}

static void show(const struct node_call *call)
{
    const struct node_upgrade *upgrade = call->flows->upgrade;
    const struct upgrade_failure *failure = &upgrade->record.failure;
    char hash[PPN_HEX_MAX], scratch[PPN_FINGERPRINT_TEXT];
    json_t *approved = NULL, *stopped = NULL;
    ppn_hex(upgrade->approved.hash, ADMISSION_RELEASE_SIZE, hash);
    if (upgrade->approved.approval != 0)
        approved = json_pack("{ss sI}", "release", hash, "unix_ms",
                             (json_int_t)upgrade->approved.time_unix_ms);
    if (upgrade_stopped(&upgrade->record, upgrade->approved.approval))
        stopped = json_pack("{ss ss}", "node",
                            node_member_name(call->flows->pool, &failure->node, scratch), "cause",
                            failure->cause);
    api_reply_json(call->request,
                   json_pack("{so* so* so so*}", "approved", approved, "stopped", stopped, "nodes",
                             nodes_json(upgrade), "feed", feed_view_json(call->flows->upgrade)));
}

const struct node_action node_action_upgrade = {.no_vm = true, .run = show};
