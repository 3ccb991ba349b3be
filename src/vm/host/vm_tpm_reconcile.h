// SPDX-License-Identifier: ISC
#pragma once

#include "vm/host/vm_instance.h"

/* Call it every few seconds. Syncs a changed TPM state. True: the VM's swtpm has just died. */
bool vm_tpm_reconcile(struct vm_instance *instance);
