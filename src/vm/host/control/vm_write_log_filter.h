// SPDX-License-Identifier: ISC
#pragma once

/* Steps of a script with a scope (vm/host/state/vm_scope.h). Both need a sender that holds no flush. */

#include "vm/job/vm_script.h"

void vm_write_log_attach(struct vm_script *script);
/* This also undoes a partial attach or detach. */
void vm_write_log_detach(struct vm_script *script);
