// SPDX-License-Identifier: ISC
#pragma once

/* True if the environment has PPN_LAB=1, which allows the simulated parts of a test lab.
 * ppn-node(8) lists them, and `ppn doctor` reports the setting. */
bool os_in_lab(void);
