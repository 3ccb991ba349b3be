// SPDX-License-Identifier: ISC
#pragma once

/* The certificates with which a server of one's own is checked. */

#include "base/error.h"
#include "base/slice.h"

enum { INPUT_CERTIFICATE_MAX = 16 * 1024, INPUT_CERTIFICATE_FILE_MAX = 2 * INPUT_CERTIFICATE_MAX };

/* Gives PEM for a file in PEM or in DER, which Windows exports unless told otherwise. It does not
 * look into the certificates. INVALID and TOO_BIG complete "FILE ...". */
enum ppn_error input_certificate(struct ppn_slice file, char pem[static INPUT_CERTIFICATE_MAX + 1],
                                 struct ppn_failure *failure) PPN_CHECK;
