// SPDX-License-Identifier: ISC
#pragma once

/* The firmware that starts a VM's disk. The numbers are stored and sent; never change them. */

enum ppn_firmware { PPN_FIRMWARE_BIOS, PPN_FIRMWARE_UEFI };

/* "bios" or "uefi", as in the API. */
static inline const char *ppn_firmware_name(enum ppn_firmware firmware)
{
    return firmware == PPN_FIRMWARE_UEFI ? "uefi" : "bios";
}
