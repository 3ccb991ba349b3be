// SPDX-License-Identifier: ISC
#pragma once

/* The program that is a VM's TPM, from Debian's package swtpm. */

#define PPN_SWTPM "/usr/bin/swtpm"
