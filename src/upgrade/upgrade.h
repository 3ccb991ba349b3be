// SPDX-License-Identifier: ISC
#pragma once

/* Upgrades of PPN OS: the shell of upgrade/core/upgrade.h. */

#include "admission/releases.h"
#include "upgrade/core/upgrade.h"

struct node_flows;
struct node_upgrade;

/* Sets flows->upgrade and flows->reboot_hook. Call it before tasks are resumed. */
enum ppn_error node_upgrade_open(struct node_flows *flows, struct ppn_failure *failure) PPN_CHECK;
/* After the tasks have closed. NULL is allowed. */
void node_upgrade_close(struct node_upgrade *upgrade);

const struct admission_release *node_upgrade_approved(const struct node_upgrade *upgrade);
/* The last failure that this node knows of. It may be of an earlier approval, or zeros. */
const struct upgrade_failure *node_upgrade_failure(const struct node_upgrade *upgrade);
