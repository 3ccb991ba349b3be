// SPDX-License-Identifier: ISC
#pragma once

/* Changes the hardware id of a VM (ppn_vm_hardware_id), together with its LAN MAC address. */

#include "vm/host/vm_host.h"

/* Only a VM in the trash is changed. Its record is stored when it leaves the trash. */
void vm_host_set_hardware_id(struct vm_host *host, const struct ppn_request_id *id,
                             const struct ppn_request_id *hardware_id);

/* After a rollback, PPN 0.4.0 drops the hardware id from a record but keeps the MAC address, which
 * other machines would then refuse as forged. This gives such a record an id that fits again. */
void vm_hardware_id_infer(struct vm_record *record);
