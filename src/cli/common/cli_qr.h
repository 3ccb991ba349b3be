// SPDX-License-Identifier: ISC
#pragma once

#include <stdio.h>

/* Prints the text as a QR code, with two rows of modules per line. Returns false without printing
 * anything if the text is too long or memory runs out. */
bool cli_qr_print(const char *text, FILE *out);
