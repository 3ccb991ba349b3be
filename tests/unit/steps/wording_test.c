// SPDX-License-Identifier: ISC

/* How ppn words a step. tests/system/setup/stick has the steps at another member. */

#include <criterion/criterion.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "lib/host/os_release.h"

static const struct cli cli = {.socket = "/nonexistent/ppn.sock"};

static void pretend_ppn_os(void)
{
    char folder[] = "/tmp/ppn-steps-XXXXXX";
    cr_assert(mkdtemp(folder) != NULL && chdir(folder) == 0 && mkdir("ppn-os", 0700) == 0);
    FILE *file = fopen("ppn-os/release", "w");
    cr_assert_not_null(file);
    cr_assert(fputs("format=1\nversion=1\nbuilt=1\npackages=1\n", file) >= 0 && fclose(file) == 0);
    cr_assert_eq(setenv("PPN_LAB", "1", 1), 0);
    host_os_detect("./ppn.sock");
    cr_assert(unlink("ppn-os/release") == 0 && rmdir("ppn-os") == 0 && rmdir(folder) == 0);
    cr_assert(host_runs_os());
}

static const char *worded(const char *text, struct ppn_advice advice)
{
    static char out[CLI_ADVISED_MAX];
    return cli_advised(&cli, text, &advice, out);
}

Test(wording, a_terminal_gets_the_command)
{
    cr_expect_str_eq(worded("Try: ppn start web.", PPN_NEXT(START, "web")), "Try: ppn start web.");
    cr_expect_str_eq(worded("Start it.", PPN_NEXT(START, "web")), "Start it (ppn start web).");
    cr_expect_str_eq(worded("It is off", PPN_NEXT(SWITCH_ON, "attic")), "It is off");
}

Test(wording, ppn_os_gets_the_key_or_the_page, .init = pretend_ppn_os)
{
    cr_expect_str_eq(
        worded("With the paper: sudo ppn unlock --recovery-phrase.", PPN_NEXT(UNLOCK_PHRASE)),
        "With the paper: the keys p then u on the machine's screen.");
    cr_expect_str_eq(worded("It is off", PPN_NEXT(TAKEOVER, "attic")),
                     "It is off (\"Fail over\" for attic in the web UI)");
    cr_expect_str_eq(worded("\"ppn start web\" tries again", PPN_NEXT(START, "web")),
                     "\"Start\" for web in the web UI tries again");
    cr_expect_str_eq(worded("There: sudo apt install ovmf", PPN_NEXT(INSTALL, "ovmf")),
                     "There: sudo apt install ovmf");
}

Test(wording, one_command_may_begin_the_other, .init = pretend_ppn_os)
{
    struct ppn_advice advice = PPN_NEXT_OR(PPN_STEP(LIST_TASKS), PPN_STEP(WAIT_TASK, "7"));
    cr_expect_str_eq(worded("ppn tasks wait 7, or ppn tasks", advice),
                     "Activity in the web UI, or Activity in the web UI");
}

Test(wording, a_text_without_a_step_stays, .init = pretend_ppn_os)
{
    cr_expect_str_eq(worded("Büro: ppn start web", CLI_NO_ADVICE), "Büro: ppn start web");
}

Test(wording, a_field_has_its_own_advice, .init = pretend_ppn_os)
{
    json_auto_t *vm =
        json_pack("{ss s{s{ss}} ss s{ss}}", "reason", "see ppn nodes\a", "reason_advice", "next",
                  "action", "list-nodes", "fix", "see ppn ps", "next", "action", "list-vms");
    cr_expect_str_eq(CLI_ADVISED(&cli, vm, "reason"), "see Machines in the web UI?");
    cr_expect_str_eq(CLI_ADVISED(&cli, vm, "fix"), "see VMs in the web UI");
}
