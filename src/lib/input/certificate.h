// SPDX-License-Identifier: ISC
#pragma once

/* Reads the certificates that are used to verify a self-hosted server. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum { INPUT_CERTIFICATE_MAX = 16 * 1024, INPUT_CERTIFICATE_FILE_MAX = 2 * INPUT_CERTIFICATE_MAX };

/* Converts a file in PEM or DER (the default of Windows) to PEM, without parsing the certificates.
 * The text of INVALID and TOO_BIG is worded to follow the file's name. */
enum ppn_error input_certificate(struct ppn_slice file, char pem[static INPUT_CERTIFICATE_MAX + 1],
                                 struct ppn_failure *failure) PPN_CHECK;
