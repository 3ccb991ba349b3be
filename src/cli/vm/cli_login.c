// SPDX-License-Identifier: ISC
#include "cli/vm/cli_login.h"

#include <crypt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/name.h"
#include "cli/sign/cli_ask.h"

bool cli_login_password(char hash[static PPN_PASSWORD_HASH_MAX + 1])
{
    char first[ADMISSION_PASSPHRASE_MAX + 1] = "", second[ADMISSION_PASSPHRASE_MAX + 1] = "";
    char salt[CRYPT_GENSALT_OUTPUT_SIZE];
    bool asked = cli_ask_exact("Password for the console: ", first) &&
                 cli_ask("The same again: ", true, second);
    /* The guest's login does not trim, so the person must know what to type there. */
    if (input_secret_trim(first))
        (void)fputs("The blanks at the ends are no part of the password.\n", stderr);
    const char *made = NULL;
    if (!asked)
        (void)fputs("ppn run: --password asks on a terminal, and there is none\n", stderr);
    else if (first[0] == '\0' || strcmp(first, second) != 0)
        (void)fputs("ppn run: the two passwords differ, or are empty; no VM was made\n", stderr);
    else if (crypt_gensalt_rn("$6$", 0, NULL, 0, salt, sizeof(salt)) != NULL)
        made = crypt(first, salt);
    explicit_bzero(first, sizeof(first));
    explicit_bzero(second, sizeof(second));
    return made != NULL && ppn_text_copy(hash, PPN_PASSWORD_HASH_MAX + 1, made);
}
