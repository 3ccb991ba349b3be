// SPDX-License-Identifier: ISC
#pragma once

/* Upgrades of PPN OS. This module does the I/O for services/upgrade/core/upgrade.h. */

#include "pool/admission/releases.h"
#include "services/upgrade/core/upgrade.h"

struct attest_policy;
struct node_flows;
struct node_upgrade;

/* Sets flows->upgrade and flows->reboot_hook. Call it before tasks are resumed. */
enum ppn_error node_upgrade_open(struct node_flows *flows, struct ppn_failure *failure) PPN_CHECK;
/* Call this after the tasks have closed. NULL is allowed. */
void node_upgrade_close(struct node_upgrade *upgrade);

const struct admission_release *node_upgrade_approved(const struct node_upgrade *upgrade);
/* The last failure that this node knows of. It may belong to an earlier approval, or be all
 * zeros. */
const struct upgrade_failure *node_upgrade_failure(const struct node_upgrade *upgrade);

/* ---- the releases of sealed machines; the first ADMISSION_RELEASE_SIZE bytes of a hash count ---- */

/* Call this when a request with authority approves this release. A zero hash withdraws the approved
 * release. The sealing policy is updated once the file is here, unless the daemon restarts
 * first. */
void node_upgrade_authorize(struct node_upgrade *upgrade, const struct ppn_hash *hash);
/* These change a copy of the policy. The first adds only the release that the log approves, and
 * drops the releases that no machine needs. The second returns whether the release was in the
 * policy. */
enum ppn_error upgrade_policy_add(struct node_upgrade *upgrade, struct attest_policy *policy,
                                  const struct ppn_hash *hash,
                                  struct ppn_failure *failure) PPN_CHECK;
bool upgrade_policy_remove(struct node_upgrade *upgrade, struct attest_policy *policy,
                           const struct ppn_hash *hash);
