// SPDX-License-Identifier: ISC
#pragma once

/* The file `format` in the state directory holds the format number of the store, and the first
 * version of ppn-node that wrote this format there. An older program that finds a higher number
 * changes nothing, and tells the user which version is needed. */

#include "lib/base/error.h"

/* Call it at start-up, with the directory locked. It writes the file if it is missing or has a
 * lower number. VERSION: a newer program wrote the store. */
enum ppn_error store_format_check(const char *directory, struct ppn_failure *failure) PPN_CHECK;
