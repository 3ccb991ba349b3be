// SPDX-License-Identifier: ISC

/* Compares a boot with the owner's policy, and edits that policy. */

#include <sodium.h>
#include <string.h>

#include "lib/attest/attest.h"

static bool same_tpm(const struct attest_pin *pin, const struct attest_boot *boot)
{
    return memcmp(pin->key.bytes, boot->key.bytes, sizeof(pin->key.bytes)) == 0;
}

static bool has_default_settings(const struct attest_boot *boot)
{
    return ppn_hash_is_zero(&boot->command_line) && ppn_hash_is_zero(&boot->extensions);
}

/* Returns how many of the last events belong to the release, or 0 if the machine did not boot it.
 * With Secure Boot, the kernel inside the UKI gets no event of its own. */
static uint32_t events_of(const struct attest_release *release, const struct attest_boot *boot)
{
    uint32_t count = boot->event_count;
    if (count >= 1 && ppn_hash_equal(&boot->events[count - 1], &release->uki))
        return 1;
    bool both = count >= 2 && ppn_hash_equal(&boot->events[count - 2], &release->uki) &&
                ppn_hash_equal(&boot->events[count - 1], &release->kernel);
    return both ? 2 : 0;
}

static struct ppn_hash loader_of(const struct attest_release *release,
                                 const struct attest_boot *boot)
{
    return attest_replay(boot->events, boot->event_count - events_of(release, boot));
}

const struct attest_release *attest_release_of(const struct attest_policy *policy,
                                               const struct attest_boot *boot)
{
    for (uint32_t i = 0; i < policy->release_count; i++) {
        if (events_of(&policy->releases[i], boot) != 0)
            return &policy->releases[i];
    }
    return NULL;
}

const struct attest_pin *attest_pin_of(const struct attest_policy *policy,
                                       const struct ppn_node_id *node)
{
    for (uint32_t i = 0; i < policy->pin_count; i++) {
        if (ppn_node_id_equal(&policy->pins[i].node, node))
            return &policy->pins[i];
    }
    return NULL;
}

enum attest_verdict attest_evaluate(const struct attest_policy *policy,
                                    const struct ppn_node_id *node, const struct attest_boot *boot)
{
    const struct attest_pin *pin = attest_pin_of(policy, node);
    const struct attest_release *release = attest_release_of(policy, boot);
    if (pin == NULL)
        return ATTEST_UNPINNED;
    if (!same_tpm(pin, boot))
        return ATTEST_OTHER_TPM;
    if (!has_default_settings(boot))
        return ATTEST_COMMAND_LINE;
    if (release == NULL)
        return ATTEST_OTHER_SYSTEM;
    if (!ppn_hash_equal(&boot->state, &pin->state))
        return ATTEST_OTHER_STATE;
    struct ppn_hash loader = loader_of(release, boot);
    if (!ppn_hash_equal(&loader, &pin->loader))
        return ATTEST_OTHER_LOADER;
    if (!ppn_hash_equal(&boot->firmware, &pin->firmware))
        return ATTEST_OTHER_FIRMWARE;
    if (!ppn_hash_equal(&boot->option_roms, &pin->option_roms))
        return ATTEST_OTHER_OPTION_ROMS;
    return ATTEST_GOOD;
}

enum ppn_error attest_approve(struct attest_policy *policy, const struct attest_release *release)
{
    for (uint32_t i = 0; i < policy->release_count; i++) {
        if (memcmp(&policy->releases[i], release, sizeof(*release)) == 0)
            return PPN_OK;
    }
    if (policy->release_count == ATTEST_RELEASES_MAX)
        return PPN_ERROR_FULL;
    policy->releases[policy->release_count++] = *release;
    return PPN_OK;
}

void attest_unpin(struct attest_policy *policy, const struct ppn_node_id *node)
{
    const struct attest_pin *pin = attest_pin_of(policy, node);
    if (pin == NULL)
        return;
    policy->pins[pin - policy->pins] = policy->pins[--policy->pin_count];
    memset(&policy->pins[policy->pin_count], 0, sizeof(*pin));
}

enum ppn_error attest_pin(struct attest_policy *policy, const struct ppn_node_id *node,
                          const struct attest_boot *boot)
{
    const struct attest_release *release = attest_release_of(policy, boot);
    if (release == NULL || !has_default_settings(boot))
        return PPN_ERROR_UNSUPPORTED;
    attest_unpin(policy, node);
    for (uint32_t i = policy->pin_count; i-- > 0;) {
        if (same_tpm(&policy->pins[i], boot))
            attest_unpin(policy, &policy->pins[i].node);
    }
    if (policy->pin_count == ATTEST_MACHINES_MAX)
        return PPN_ERROR_FULL;
    policy->pins[policy->pin_count++] = (struct attest_pin){.node = *node,
                                                            .key = boot->key,
                                                            .firmware = boot->firmware,
                                                            .option_roms = boot->option_roms,
                                                            .loader = loader_of(release, boot),
                                                            .state = boot->state};
    return PPN_OK;
}

/* The three lists hold only bytes, so they have no padding and no byte order. */
struct ppn_hash attest_policy_digest(const struct attest_policy *policy)
{
    struct ppn_hash parts[3], digest;
    crypto_hash_sha256(parts[0].bytes, (const uint8_t *)policy->pins,
                       policy->pin_count * sizeof(*policy->pins));
    crypto_hash_sha256(parts[1].bytes, (const uint8_t *)policy->releases,
                       policy->release_count * sizeof(*policy->releases));
    crypto_hash_sha256(parts[2].bytes, (const uint8_t *)policy->devices,
                       policy->device_count * sizeof(*policy->devices));
    crypto_hash_sha256(digest.bytes, (const uint8_t *)parts, sizeof(parts));
    return digest;
}
