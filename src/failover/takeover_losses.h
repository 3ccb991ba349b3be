// SPDX-License-Identifier: ISC
#pragma once

/* Lists the settings that a takeover loses, because they were changed after the replica's last
 * update. Pure. */

#include <jansson.h>

#include "base/vm.h"

/* Returns the settings that people can change, as a holder reports them. NULL: out of memory. */
json_t *node_takeover_settings(const struct ppn_vm_config *config);

/* Returns an array of phrases for people. `listed` is the VM as its dead machine last listed it,
 * with its publications. `offer` is untrusted, and lacks "settings" if its sender runs 0.3.0. */
json_t *node_takeover_losses(const struct ppn_vm_info *listed, const json_t *offer);
