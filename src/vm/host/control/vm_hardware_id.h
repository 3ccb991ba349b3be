// SPDX-License-Identifier: ISC
#pragma once

/* Changes the hardware id of a VM (ppn_vm_hardware_id), together with its LAN MAC address. */

#include "vm/host/state/vm_host_types.h"

/* Copies `hardware_id` and `mac`. Only a VM in the trash is changed. Its record is stored when it
 * leaves the trash. */
void vm_host_set_hardware_id(struct vm_host *host, const struct ppn_request_id *id,
                             const struct ppn_demand *from);

/* After a rollback, PPN 0.4.0 drops both fields from a record but keeps the interface's address,
 * which other machines would then refuse as forged. This makes the config fit that address again. */
void vm_hardware_id_infer(struct vm_record *record);
