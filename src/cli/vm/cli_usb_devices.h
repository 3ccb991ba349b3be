// SPDX-License-Identifier: ISC
#pragma once

#include "cli/common/cli.h"

/* The lines of `ppn show` about the VM's USB devices. */
void cli_usb_devices_show(const struct cli *cli, const json_t *vm);
