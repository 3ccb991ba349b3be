// SPDX-License-Identifier: ISC

/* The releases that sealed machines accept. The log chooses among them, but only a request with
 * authority adds one (docs/internals/sealing.md#upgrades). */

#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/keys/sealing.h"
#include "services/upgrade/upgrade_state.h"

enum { AGAIN_S = 5 };

static bool is_same(const struct ppn_hash *file, const uint8_t first[static ADMISSION_RELEASE_SIZE])
{
    return memcmp(file->bytes, first, ADMISSION_RELEASE_SIZE) == 0;
}

/* Returns policy->release_count if the release is not in the policy. */
static uint32_t index_of(const struct attest_policy *policy,
                         const uint8_t hash[static ADMISSION_RELEASE_SIZE])
{
    uint32_t at = 0;
    while (at < policy->release_count && !is_same(&policy->releases[at].file, hash))
        at++;
    return at;
}

static void remove_at(struct attest_policy *policy, uint32_t at)
{
    policy->releases[at] = policy->releases[--policy->release_count];
    memset(&policy->releases[policy->release_count], 0, sizeof(*policy->releases));
}

bool upgrade_policy_allows(const struct node_upgrade *upgrade, const struct ppn_hash *release)
{
    const struct attest_policy *policy = node_sealing_policy(upgrade->flows->keys);
    uint32_t at = index_of(policy, release->bytes);
    if (!node_sealing_confirmed(upgrade->flows->keys))
        return !node_sealing_lost(upgrade->flows->keys);
    return at < policy->release_count && ppn_hash_equal(&policy->releases[at].file, release);
}

/* A machine that is in the middle of its turn may boot either of two releases. */
static bool may_roll_back(const struct node_upgrade *upgrade)
{
    bool tries = upgrade->trial || upgrade->record.step >= UPGRADE_TRIED;
    for (uint32_t i = 0; i < upgrade->peer_count; i++) {
        const struct upgrade_peer *peer = &upgrade->peers[i];
        tries |= attest_pin_of(node_sealing_policy(upgrade->flows->keys), &peer->id) != NULL &&
                 peer->record.step >= UPGRADE_TRIED;
    }
    return tries;
}

/* A member that is off needs the release that it last ran. If that is not known, it may need any
 * release. */
static bool is_needed(const struct node_upgrade *upgrade, const struct attest_policy *policy,
                      const struct attest_release *release)
{
    const struct node_flows *flows = upgrade->flows;
    static struct ppn_profile profile;
    struct node_member member;
    bool needed = may_roll_back(upgrade);
    for (uint32_t i = 0; i < policy->pin_count && !needed; i++) {
        const struct ppn_node_id *node = &policy->pins[i].node;
        const struct attest_boot *boot = node_sealing_boot(flows->keys, node);
        if (boot != NULL)
            needed = attest_release_of(policy, boot) == release;
        else if (node_member_by_id(flows->pool, node, &member))
            needed = !node_profile_by_id(flows->pool, node, &profile) ||
                     memcmp(profile.os_release.bytes, release->file.bytes, PPN_IMAGE_TAG_SIZE) == 0;
    }
    return needed;
}

enum ppn_error upgrade_policy_add(struct node_upgrade *upgrade, struct attest_policy *policy,
                                  const struct ppn_hash *hash, struct ppn_failure *failure)
{
    const struct release_facts *facts = release_file_of(&upgrade->file, upgrade->approved.approval);
    if (index_of(policy, hash->bytes) < policy->release_count)
        return PPN_OK;
    if (!admission_release_is(&upgrade->approved, hash))
        return ppn_fail_with(
            failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(UPGRADE_TO),
            "the pool is not upgrading to that release; upload the file first: {next}");
    if (facts == NULL || !is_same(&facts->release.hash, hash->bytes))
        return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_NEXT(UPGRADE),
                             "%s does not have the file yet; see {next}, and try again",
                             upgrade->flows->pool->name);
    const struct attest_release release = {facts->release.hash, facts->release.uki,
                                           facts->release.kernel};
    if (ppn_hash_is_zero(&release.uki) || ppn_hash_is_zero(&release.kernel))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "that release does not list its TPM measurements; use a newer one");
    for (uint32_t i = policy->release_count; i-- > 0;) {
        if (!is_needed(upgrade, policy, &policy->releases[i]))
            remove_at(policy, i);
    }
    if (attest_approve(policy, &release) != PPN_OK)
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(SHOW_SEALING),
                             "sealed machines accept at most %d releases; withdraw one: {next}",
                             ATTEST_RELEASES_MAX);
    return PPN_OK;
}

bool upgrade_policy_remove(struct node_upgrade *upgrade, struct attest_policy *policy,
                           const struct ppn_hash *hash)
{
    uint32_t at = index_of(policy, hash->bytes);
    if (is_same(&upgrade->policy_request.release, hash->bytes))
        upgrade->policy_request.open = false;
    if (at == policy->release_count)
        return false;
    remove_at(policy, at);
    return true;
}

/* ---- what follows an approval or a withdrawal in the log ---- */

void node_upgrade_authorize(struct node_upgrade *upgrade, const struct ppn_hash *hash)
{
    upgrade->policy_request =
        (struct upgrade_policy_request){.open = true, .withdraws = ppn_hash_is_zero(hash)};
    memcpy(upgrade->policy_request.release.bytes,
           upgrade->policy_request.withdraws ? upgrade->approved.hash : hash->bytes,
           ADMISSION_RELEASE_SIZE);
}

/* The change is retried until the policy shows it, so the result is not needed. */
static void on_changed(void *, const struct ppn_failure *failure)
{
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "upgrade-policy", "cause=\"%s\"", failure->text);
}

void upgrade_policy_follow(struct node_upgrade *upgrade)
{
    struct upgrade_policy_request *policy_request = &upgrade->policy_request;
    struct ppn_instant now = os_now(upgrade->flows->pool->loop);
    struct ppn_failure failure;
    if (!policy_request->open)
        return;
    struct attest_policy policy = *node_sealing_policy(upgrade->flows->keys);
    uint32_t at = index_of(&policy, policy_request->release.bytes);
    bool listed = at < policy.release_count;
    policy_request->open = policy_request->withdraws
                               ? listed && !is_needed(upgrade, &policy, &policy.releases[at])
                               : !listed;
    if (!policy_request->open || !ppn_due(policy_request->again_at, now))
        return;
    if (policy_request->withdraws)
        remove_at(&policy, at);
    else if (upgrade_policy_add(upgrade, &policy, &policy_request->release, &failure) != PPN_OK)
        return;
    policy_request->again_at = ppn_after(now, ppn_seconds(AGAIN_S));
    if (node_sealing_change(upgrade->flows->keys, &policy, on_changed, NULL, &failure) != PPN_OK)
        on_changed(NULL, &failure);
}
