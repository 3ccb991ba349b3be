// SPDX-License-Identifier: ISC
#pragma once

/* Keeps all backups of an app that reports lost data, because the newer ones may be worthless.
 *
 *   free -> held   the app reports the error "mass-change" or "files-damaged"
 *   held -> held   it is stopped, starting or unreachable
 *   held -> free   it reports again, without either error
 *
 * The hold is stored as a REPORT_WAITED event whose waiting time never grows. */

#include "services/backup/state/report.h"

/* The `repo` of a REPORT_WAITED event tells an ordinary wait from a hold. */
#define WAIT_KEY ""
#define HOLD_KEY "hold"

/* Whether the waiting period that this REPORT_WAITED event counts is still running. */
bool retention_waits(const struct report_event *waited);

bool backup_is_held(const struct node_report *report, const struct ppn_vm_info *vm);

/* Stores the VM's hold. Returns whether it wrote anything. */
bool backup_hold_store(struct node_report *report, const struct ppn_vm_info *vm);

/* Ends the hold if the app has recovered. `vm` must be current, because an old status may predate
 * the error. */
void backup_hold_release(struct node_report *report, const struct ppn_vm_info *vm);
