// SPDX-License-Identifier: ISC
#pragma once

/* Reconciles the CD drives of a VM with its config. Only the config is stored. After a change, and
 * with each new QEMU or daemon, this asks QEMU what the drives hold and corrects any difference,
 * one command at a time. So no crash leaves anything half done.
 *
 *   what goes wrong              then
 *   the ISO is not on this node  the drive is empty, and the VM's note says so
 *   the guest locked the tray    it is opened by force, because the user asked for it
 *   QEMU refuses or is silent    a line in the log, and another try after VM_CDS_RETRY_S */

#include "lib/model/vm.h"

struct vm_host;
struct vm_instance;
struct vm_launch;

enum { VM_CDS_RETRY_S = 10 };

/* Fills what->cd_fds. */
void vm_cds_open(const struct vm_host *host, struct vm_launch *what);
/* Sets `text` if an ISO is missing. */
struct ppn_advice vm_cds_note(const struct vm_launch *what, char text[static PPN_REASON_MAX + 1]);
void vm_cds_close(struct vm_launch *what);

/* Starts to correct the drives that differ from the config. It is cheap if none does. */
void vm_cds_reconcile(struct vm_instance *instance);
/* Call it when the VM's QEMU has ended, or before the instance is freed. */
void vm_cds_forget(struct vm_instance *instance);
