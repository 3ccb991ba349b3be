// SPDX-License-Identifier: ISC
#include "cli/setup/offer_encryption.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "cli/admin/cli_encryption.h"
#include "cli/admin/cli_encryption_offer.h"
#include "cli/common/cli_print.h"
#include "cli/setup/ask.h"
#include "cli/setup/program.h"
#include "cli/setup/swap.h"
#include "lib/host/os_release.h"
#include "lib/host/prerequisites.h"
#include "lib/host/swap.h"

enum { NOTICE_MS = 12000 /* ppn-node checks the swap every 10 s */, POLL_MS = 250 };

bool setup_swap_choice_parse(const char *word, enum setup_swap_choice *choice)
{
    static const char *const words[] = {
        [SETUP_SWAP_ENCRYPT] = "encrypt", [SETUP_SWAP_OFF] = "off", [SETUP_SWAP_KEEP] = "keep"};
    for (enum setup_swap_choice i = SETUP_SWAP_ENCRYPT; i <= SETUP_SWAP_KEEP; i++) {
        if (strcmp(word, words[i]) == 0) {
            *choice = i;
            return true;
        }
    }
    return false;
}

static bool has_terminal(void)
{
    int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
    if (fd >= 0)
        (void)close(fd);
    return fd >= 0;
}

int setup_encryption_check(struct cli *cli, const struct setup_encryption *choice, bool founds)
{
    if (!choice->by_default || has_terminal())
        return CLI_OK;
    json_t *state = cli_fetch(cli, "/v1/encryption");
    bool needs_phrase = !cli_flag(state, "on") && (founds || cli_encryption_self(state) != NULL);
    json_decref(state);
    if (!needs_phrase)
        return CLI_OK;
    (void)fputs("ppn setup: --encrypt: the pool has no key yet, and you must enter the recovery "
                "phrase once. Nothing was changed.\n"
                "Leave the option out now, and later run on a terminal: sudo ppn encryption on\n",
                stderr);
    return CLI_REFUSED;
}

static bool self_opens(const json_t *state, const char *how)
{
    return ppn_json_is(cli_encryption_self(state), "opens", how);
}

static void wait_for_notice(struct cli *cli)
{
    for (int64_t end_ms = setup_clock_ms() + NOTICE_MS; setup_clock_ms() < end_ms;) {
        json_t *state = cli_fetch(cli, "/v1/encryption");
        bool stale = self_opens(state, "swap");
        json_decref(state);
        if (!stale)
            return;
        setup_pause_ms(POLL_MS);
    }
}

static enum setup_swap_choice ask_swap(void)
{
    static const enum setup_swap_choice modes[] = {SETUP_SWAP_KEEP, SETUP_SWAP_ENCRYPT,
                                                   SETUP_SWAP_OFF, SETUP_SWAP_KEEP};
    (void)puts("\nThis machine's swap is not encrypted. It could store a VM's memory and key, so "
               "encrypted\n"
               "VMs cannot run here. If you choose 1 or 2, the machine can no longer hibernate.\n"
               "  1  Encrypt it, with a new key at each boot; you never type one\n"
               "  2  Switch it off\n"
               "  3  Leave it as it is");
    return modes[setup_ask_number(3)];
}

static int settle_swap(struct cli *cli, enum setup_swap_choice choice, bool asks)
{
    if (choice == SETUP_SWAP_ASK && asks && host_runs_vms() && host_has_unencrypted_swap(""))
        choice = ask_swap();
    if (choice != SETUP_SWAP_ENCRYPT && choice != SETUP_SWAP_OFF)
        return CLI_OK;
    int code = setup_swap_secure(cli, choice == SETUP_SWAP_ENCRYPT);
    if (code == CLI_OK)
        wait_for_notice(cli);
    return code;
}

/* Standard output of ppn setup --json has only the status. */
static int set_default(struct cli *cli, bool by_default)
{
    int saved = cli->json ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0) : -1;
    (void)fflush(stdout);
    if (saved >= 0)
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    int code = cli_encryption_on(cli, by_default, false);
    (void)fflush(stdout);
    if (saved >= 0) {
        (void)dup2(saved, STDOUT_FILENO);
        (void)close(saved);
    }
    return code;
}

int setup_encryption_apply(struct cli *cli, const struct setup_encryption *choice, bool asks)
{
    json_t *state = asks || choice->sets_default ? cli_fetch(cli, "/v1/encryption") : NULL;
    bool on = cli_flag(state, "on");
    bool accepted = choice->accepted;
    asks = asks && !cli->json && cli_encryption_self(state) != NULL && !self_opens(state, "rented");
    if (asks && !accepted && !choice->sets_default && cli_encryption_may_offer(state))
        accepted = cli_encryption_ask(state);
    json_decref(state);
    bool sets = accepted || (choice->sets_default && (choice->by_default || on));
    int code = settle_swap(cli, choice->swap, asks && (on || sets));
    if (code == CLI_OK && sets)
        code = accepted ? cli_encryption_accept(cli, false) : set_default(cli, choice->by_default);
    if (code != CLI_OK && sets)
        (void)fprintf(stderr, "The rest is set up. To try that again: %s\n",
                      host_runs_os() ? "press p, then e" : "sudo ppn setup");
    return code;
}
