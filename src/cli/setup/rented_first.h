// SPDX-License-Identifier: ISC
#pragma once

/* Keeps a new pool's admin key and recovery phrase off a machine that appears to be rented, because
 * its provider can read the disk and the terminal. */

/* Returns CLI_OK if this machine does not appear to be rented, or if the owner answers that it is
 * trusted. Otherwise it prints why the pool is not created. */
int setup_rented_first(bool may_ask);
