// SPDX-License-Identifier: ISC
#pragma once

/* Secrets and other answers of a person, from the terminal or from a file (input/secret.h). */

#include <stdbool.h>

#include "admission/admin/admin_key.h"
#include "input/certificate.h"
#include "input/secret.h"

/* A trimmed line from the controlling terminal. False: there is none, or it ended. Wipe the text. */
bool cli_ask(const char *prompt, bool hidden, char text[static ADMISSION_PASSPHRASE_MAX + 1]);

/* The same, hidden and not trimmed: for input_secret_spelling. */
bool cli_ask_exact(const char *prompt, char line[static INPUT_SECRET_MAX + 1]);

/* From a file, or from standard input for "-". They return an exit code, and have printed an
 * error. */
int cli_read_secret(const char *path, char secret[static INPUT_SECRET_MAX + 1]);
int cli_read_secret_exact(const char *path, char line[static INPUT_SECRET_MAX + 1]);
int cli_read_certificate(const char *path, char pem[static INPUT_CERTIFICATE_MAX + 1]);

/* An admin_ask_fn at the terminal. */
bool cli_ask_passphrase(void *context, const char *path,
                        char text[static ADMISSION_PASSPHRASE_MAX + 1]);
