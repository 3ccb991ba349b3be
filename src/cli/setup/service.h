// SPDX-License-Identifier: ISC
#pragma once

/* What ppn setup does to the machine besides the settings: systemd and the network managers. */

#include "lib/base/error.h"

bool setup_has_systemd(void);

/* Makes the folder, and lets the service write there and wait for its disk. */
enum ppn_error setup_allow_state_dir(const char *path, struct ppn_failure *failure) PPN_CHECK;

/* Enables and restarts ppn-node; VMs keep running. On failure it prints the end of the journal. */
enum ppn_error setup_start_service(struct ppn_failure *failure) PPN_CHECK;
