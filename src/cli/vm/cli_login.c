// SPDX-License-Identifier: ISC
#include "cli/vm/cli_login.h"

#include <crypt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "cli/sign/cli_ask.h"

static bool make_hash(const char *password, char hash[static PPN_PASSWORD_HASH_MAX + 1])
{
    char salt[CRYPT_GENSALT_OUTPUT_SIZE];
    const char *made =
        crypt_gensalt_rn("$6$", 0, NULL, 0, salt, sizeof(salt)) ? crypt(password, salt) : NULL;
    if (made != NULL && made[0] == '$' && ppn_text_copy(hash, PPN_PASSWORD_HASH_MAX + 1, made))
        return true;
    (void)fputs("ppn: the password cannot be hashed; choose a shorter one\n", stderr);
    return false;
}

bool cli_login_password_file(const char *path, char hash[static PPN_PASSWORD_HASH_MAX + 1])
{
    char secret[INPUT_SECRET_MAX + 1] = "";
    bool made = cli_read_secret(path, secret) == 0 && make_hash(secret, hash);
    explicit_bzero(secret, sizeof(secret));
    return made;
}

bool cli_login_password(const char *command, char hash[static PPN_PASSWORD_HASH_MAX + 1])
{
    char first[ADMISSION_PASSPHRASE_MAX + 1] = "", second[ADMISSION_PASSPHRASE_MAX + 1] = "";
    bool asked = cli_ask_exact("Password for the console: ", first) &&
                 cli_ask("The same again: ", true, second);
    /* The guest's login does not trim, so the person must know what to type there. */
    if (input_secret_trim(first))
        (void)fputs("Leading and trailing spaces are not part of the password.\n", stderr);
    bool made = false;
    if (!asked)
        (void)fprintf(stderr,
                      "ppn %s: a terminal is needed to ask for the password, and there is none\n",
                      command);
    else if (first[0] == '\0' || strcmp(first, second) != 0)
        (void)fprintf(stderr, "ppn %s: the two passwords differ, or are empty; nothing was done\n",
                      command);
    else
        made = make_hash(first, hash);
    explicit_bzero(first, sizeof(first));
    explicit_bzero(second, sizeof(second));
    return made;
}
