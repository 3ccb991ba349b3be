// SPDX-License-Identifier: ISC
#pragma once

/* In a pool with a key, a device operates only after a machine at home has unlocked it. */

#include "cli/common/cli.h"

/* `id` is in hex. Returns an exit code, and has said why if it failed. */
int cli_device_unlock(struct cli *cli, const char *id);
/* After a command that locks this device. False: it may be locked still, and a note has said so. */
bool cli_device_unlock_or_warn(struct cli *cli, const char *id, const char *name);
/* The same for all devices that may operate. */
void cli_devices_unlock_or_warn(struct cli *cli);
