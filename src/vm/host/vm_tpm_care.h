// SPDX-License-Identifier: ISC
#pragma once

#include "vm/host/vm_instance.h"

/* Every few seconds: notices that a VM's swtpm has ended, and syncs a state that has changed. */
void vm_tpm_care(struct vm_instance *instance);
