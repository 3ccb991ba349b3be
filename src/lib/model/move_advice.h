// SPDX-License-Identifier: ISC
#pragma once

/* The step that moves a VM off its machine. If the VM is pinned to a machine, the move must name
 * its target. */

#include "lib/base/step.h"
#include "lib/model/vm.h"

struct ppn_step ppn_move_step(const struct ppn_vm_config *config);
#define PPN_NEXT_MOVE(config) ((struct ppn_advice){.next = ppn_move_step(config)})

/* Replaces MOVE_AWAY with that step. Use it for advice that was created without knowing the VM's
 * settings. */
void ppn_move_adapt(const struct ppn_vm_config *config, struct ppn_advice *advice);
