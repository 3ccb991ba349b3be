// SPDX-License-Identifier: ISC
#pragma once

/* With encryption on, a device may operate only after a machine at home has unlocked it. */

#include "cli/common/cli.h"

/* `id` is in hex. Returns an exit code, and has said why if it failed. */
int cli_device_unlock(struct cli *cli, const char *id);
/* Unlocks a device after a command that locked it. False: it may be locked; a note says so. */
bool cli_device_unlock_or_warn(struct cli *cli, const char *id, const char *name);
/* The same for all devices that may operate, or are a person's. */
void cli_devices_unlock_or_warn(struct cli *cli);
