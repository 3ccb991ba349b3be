// SPDX-License-Identifier: ISC
#pragma once

/* Reads secrets and other answers from the terminal or from a file (lib/input/secret.h). */

#include "lib/input/certificate.h"
#include "lib/input/secret.h"
#include "pool/admission/admin/admin_key.h"

/* Reads a trimmed line from the controlling terminal. Returns false if there is no terminal or the
 * input ended. The caller must wipe the text. */
bool cli_ask(const char *prompt, bool hidden, char text[static ADMISSION_PASSPHRASE_MAX + 1]);

/* The same, but without echo or trimming, for use with input_secret_spelling. */
bool cli_ask_exact(const char *prompt, char line[static INPUT_SECRET_MAX + 1]);

/* These functions read from a file, or from standard input for "-". They print any error, and
 * return an exit code. */
int cli_read_secret(const char *path, char secret[static INPUT_SECRET_MAX + 1]);
int cli_read_secret_exact(const char *path, char line[static INPUT_SECRET_MAX + 1]);
int cli_read_certificate(const char *path, char pem[static INPUT_CERTIFICATE_MAX + 1]);

/* An admin_ask_fn that prompts on the terminal. */
bool cli_ask_passphrase(void *context, const char *path,
                        char text[static ADMISSION_PASSPHRASE_MAX + 1]);
