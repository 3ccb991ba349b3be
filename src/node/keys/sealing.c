// SPDX-License-Identifier: ISC

/* The owner's requests about sealing. */

#include "node/keys/sealing.h"

#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/host/os_release.h"
#include "node/keys/keys_internal.h"
#include "node/pool/pool.h"

static enum ppn_error fail_unsealed(const struct node_keys *keys, struct ppn_failure *failure)
{
    struct node_sealing_state state = node_sealing_state(keys, &keys->config.pool->identity.id);
    return ppn_fail_with(failure, PPN_ERROR_UNSUPPORTED, state.advice,
                         "this machine is not sealed: %s. Next: %s", state.cause, state.fix);
}

bool node_sealing_lost(const struct node_keys *keys)
{
    char folder[HOST_PATH_MAX], path[OS_PATH_MAX];
    host_os_folder(keys->config.pool->options.socket, folder);
    return !node_sealing_confirmed(keys) &&
           os_path_join(path, sizeof(path), folder, "sealed") == PPN_OK && access(path, F_OK) == 0;
}

enum ppn_error node_sealing_seal(struct node_keys *keys, const struct keys_pool_secret *pool,
                                 const struct keys_pool_secret *sealing, node_keys_done_fn *done,
                                 void *context, struct ppn_failure *failure)
{
    char folder[HOST_PATH_MAX];
    struct host_os_release running;
    host_os_folder(keys->config.pool->options.socket, folder);
    if (keys->config.pool->profile.sealable != PPN_SEALABLE_YES ||
        !host_os_release(folder, &running) || !node_keys_open_sealing(keys))
        return fail_unsealed(keys, failure);
    if (!node_keys_public(keys, NULL))
        return node_keys_explain(keys, PPN_ERROR_CONFLICT, failure);
    if (!(node_keys_public(keys->sealing, NULL) ? node_keys_is_present(keys->sealing, sealing)
                                                : node_keys_is_present(keys, pool)))
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "that is not the recovery phrase of this pool's encrypted VMs: use the newest one");
    struct attest_release release = {running.hash, running.uki, running.kernel};
    node_keys_read_boot(keys->sealing);
    /* The manifest is not measured, so it is used only for a release that is not in the policy. */
    const struct attest_release *listed =
        attest_release_of(node_sealing_policy(keys), &keys->sealing->boot.measured);
    if (listed != NULL)
        release = *listed;
    enum ppn_error error =
        keys_seal(keys->sealing->core, sealing, &release, node_keys_refreshed(keys->sealing));
    if (error == PPN_ERROR_FULL)
        return ppn_fail(failure, error,
                        "a pool can have at most %d sealed machines and %d releases for them: "
                        "remove one in the web UI",
                        ATTEST_MACHINES_MAX, ATTEST_RELEASES_MAX);
    if (error == PPN_ERROR_UNSUPPORTED)
        return ppn_fail(failure, error, "its TPM's measurements do not match this release: %s",
                        node_sealing_verdict(ATTEST_OTHER_SYSTEM).fix);
    /* Until now any member could allow a new recovery phrase. That permission ends here, because it
     * would let the sealing key be replaced. */
    keys->new_phrase_until = (struct ppn_instant){0};
    if (error == PPN_OK)
        ppn_log(PPN_LOG_INFO, "keys-sealed", "release=%s", running.version);
    return node_keys_await(keys->sealing, error, done, context, failure);
}

enum ppn_error node_sealing_change(struct node_keys *keys, const struct attest_policy *policy,
                                   node_keys_done_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    if (!node_keys_sealed(keys, NULL))
        return fail_unsealed(keys, failure);
    enum ppn_error error =
        keys_change_policy(keys->sealing->core, policy, node_keys_refreshed(keys->sealing));
    if (error == PPN_ERROR_INVALID)
        return ppn_fail(failure, error,
                        "%s would no longer be sealed, and it must sign this change: upgrade it "
                        "first, or use a device of another sealed machine",
                        keys->config.pool->name);
    return node_keys_await(keys->sealing, error, done, context, failure);
}

void node_sealing_hold(struct node_keys *keys, const struct keys_pool_secret *sealing)
{
    if (node_sealing_confirmed(keys))
        (void)!keys_hold(keys->sealing->core, sealing, node_keys_refreshed(keys->sealing));
}
