// SPDX-License-Identifier: ISC
#pragma once

/* Lists the settings that a takeover loses, because they were changed after the replica's last
 * update. Pure. */

#include <jansson.h>

#include "lib/model/vm.h"

/* Returns the settings that users can change, in the form in which the replica's machine reports
 * them. Returns NULL if memory runs out. */
json_t *node_takeover_settings(const struct ppn_vm_config *config);

/* Returns an array of phrases for the user. `listed` is the VM as its dead machine last listed it,
 * with its publications. `offer` is untrusted. */
json_t *node_takeover_losses(const struct ppn_vm_info *listed, const json_t *offer);
