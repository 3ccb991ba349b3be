// SPDX-License-Identifier: ISC
#pragma once

/* The UEFI firmware for VMs, from Debian's package ovmf. Debian 12 and 13 both have this build for
 * a flash chip of 4 MiB. It has no Secure Boot, so it starts any boot loader. */

#define PPN_OVMF_CODE "/usr/share/OVMF/OVMF_CODE_4M.fd"
#define PPN_OVMF_VARS "/usr/share/OVMF/OVMF_VARS_4M.fd" /* with no variable set */

/* The build with Secure Boot, for Windows. It needs SMM. Secure Boot stays off until someone enrols
 * keys. */
#define PPN_OVMF_SECURE_CODE "/usr/share/OVMF/OVMF_CODE_4M.secboot.fd"
