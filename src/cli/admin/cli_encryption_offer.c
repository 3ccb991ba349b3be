// SPDX-License-Identifier: ISC
#include "cli/admin/cli_encryption_offer.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/admin/cli_encryption.h"
#include "cli/common/cli_print.h"

enum { ANSWER_MAX = 4096 }; /* a terminal's limit for one line */

static bool is_own(const json_t *node)
{
    return node != NULL && !ppn_json_is(node, "opens", "rented");
}

static size_t count_own(const json_t *state)
{
    const json_t *nodes = json_object_get(state, "nodes");
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(nodes); i++)
        count += is_own(json_array_get(nodes, i));
    return count;
}

bool cli_encryption_may_offer(const json_t *state)
{
    return is_own(cli_encryption_self(state)) && !cli_flag(state, "on") &&
           cli_encryption_other_key(state) == NULL;
}

bool cli_encryption_ask(const json_t *state)
{
    bool usual = count_own(state) >= 2;
    char answer[ANSWER_MAX];

    (void)puts("\nPPN can encrypt new VMs and the backup passwords, so that anyone who steals a "
               "machine\n"
               "cannot read them. You enter the recovery phrase once. After that, the machines "
               "unlock\n"
               "each other's disks.");
    if (json_array_size(json_object_get(state, "nodes")) < 2)
        (void)puts(
            "Until there is a second machine, you must also enter the phrase after each reboot.");
    (void)printf("Encrypt new VMs? %s ", usual ? "[Y/n]" : "[y/N]");
    (void)fflush(stdout);
    if (fgets(answer, sizeof(answer), stdin) == NULL) {
        (void)putchar('\n');
        return false;
    }

    char *word = answer + strspn(answer, " \t");
    word[strcspn(word, " \t\r\n")] = '\0';
    return word[0] == '\0' ? usual : strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0;
}

bool cli_encryption_is_interactive(const struct cli *cli)
{
    return !cli->json && cli->terminal && isatty(STDIN_FILENO) == 1;
}

/* With --node, the phrase would be entered on another machine than the one that gets the key. */
json_t *cli_encryption_before_join(struct cli *cli)
{
    bool asks = cli_encryption_is_interactive(cli) && cli->tunnel == NULL;
    return asks ? cli_fetch(cli, "/v1/encryption") : NULL;
}

bool cli_encryption_ask_after_join(struct cli *cli, const json_t *before)
{
    json_auto_t *state = count_own(before) == 1 ? cli_fetch(cli, "/v1/encryption") : NULL;
    return count_own(state) == 2 && cli_encryption_may_offer(state) && cli_encryption_ask(state);
}
