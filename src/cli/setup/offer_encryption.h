// SPDX-License-Identifier: ISC
#pragma once

/* What ppn setup does about encrypted VMs: the pool's default, and this machine's swap. */

#include "cli/common/cli.h"

enum setup_swap_choice { SETUP_SWAP_ASK, SETUP_SWAP_ENCRYPT, SETUP_SWAP_OFF, SETUP_SWAP_KEEP };

struct setup_encryption {
    bool sets_default, by_default; /* --encrypt or --no-encrypt */
    bool accepted;                 /* the user has already accepted the offer */
    enum setup_swap_choice swap;
};

/* The value of --swap. */
bool setup_swap_choice_parse(const char *word, enum setup_swap_choice *choice);

/* Refuses --encrypt, before any change, if it needs the recovery phrase but has no terminal. */
int setup_encryption_check(struct cli *cli, const struct setup_encryption *choice, bool founds);

/* Carries out the options. With `asks`, it prompts on the terminal for the choices that they leave
 * open. */
int setup_encryption_apply(struct cli *cli, const struct setup_encryption *choice, bool asks);
