// SPDX-License-Identifier: ISC
#pragma once

#include "vm/host/vm_instance.h"

/* Every few seconds: syncs a state that has changed. True: the VM has lost its swtpm. */
bool vm_tpm_care(struct vm_instance *instance);
