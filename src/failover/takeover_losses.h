// SPDX-License-Identifier: ISC
#pragma once

/* The settings that a takeover loses, because they were changed after the copy's last update.
 * Pure. */

#include <jansson.h>

#include "base/vm.h"

/* What people can change, as a holder reports it of its copy. NULL: out of memory. */
json_t *node_takeover_settings(const struct ppn_vm_config *config);

/* An array of phrases for people. `listed` is the VM as its dead machine last listed it, with its
 * publications. `offer` is a member's word, and has "settings" unless that member runs 0.3.0. */
json_t *node_takeover_losses(const struct ppn_vm_info *listed, const json_t *offer);
